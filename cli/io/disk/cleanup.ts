/**
 * `zkCleanup.sh`: deletes old snapshots and transaction logs, for cron jobs that were written for
 * Apache.
 */
import { existsSync } from 'node:fs'
import { FileDisk } from '../../../node/io/disk/file-disk.ts'
import { memberArguments } from '../../../node/io/process/health-check.ts'
import { environmentAsMap, readMemberConfig } from '../../../node/io/process/member-config.ts'
import { type DataDirs, dataDirs } from '../../../node/storage/file-names.ts'
import { PURGE_RETAIN_MIN, purgeOldFiles } from '../../../node/storage/purge.ts'
import { CommandError } from '../../errors.ts'
import type { Terminal } from '../terminal.ts'

const USAGE = 'Usage: zkCleanup.sh [[dataLogDir] dataDir] -n count'

/** Runs the command, and returns its exit code. Rejects with CommandError. */
export async function runCleanup(
  words: readonly string[],
  terminal: Pick<Terminal, 'print'>,
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const [flag, count = ''] = words.slice(-2)
  const folders = words.slice(0, -2)
  const isCount = /^\d+$/.test(count) && Number(count) >= PURGE_RETAIN_MIN
  if (flag !== '-n' || !isCount || folders.length > 2) {
    const advice = `count is the number of snapshots to keep, and at least ${PURGE_RETAIN_MIN}`
    throw new CommandError(USAGE, advice)
  }
  const dirs = await dirsOf(folders, env)
  // Fail for a missing folder. Otherwise a cron job with a wrong path would succeed every night
  // while the disk fills up.
  const missing = [dirs.snapshots, dirs.logs].find(folder => !existsSync(folder))
  if (missing !== undefined) throw new CommandError(`${missing} is missing or not accessible.`)
  for (const path of await purgeOldFiles(new FileDisk(), dirs, Number(count))) {
    terminal.print(`Removing file: ${path}`)
  }
  return 0
}

/**
 * Finds the data directories. The tarball's script passes the path of its zoo.cfg in
 * ZK_CLEANUP_CONFIG. In a container, the configuration comes from the running member's arguments.
 */
async function dirsOf(
  [first, second]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<DataDirs> {
  if (first !== undefined) return dataDirs(second ?? first, first)
  const zooCfg = env['ZK_CLEANUP_CONFIG']
  const args = zooCfg === undefined ? await memberArguments('main.js') : [zooCfg]
  const { dataDir, dataLogDir } = readMemberConfig(args, environmentAsMap(env))
  return dataDirs(dataDir, dataLogDir)
}
