/**
 * `zkcluster --check`: runs those startup steps that change nothing, and reports what they find. It
 * writes no file, takes no lock and listens on no port, so it is safe beside a running server.
 */
import { accessSync, constants, readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { escapeName } from '../../../lib/base/escape-text.ts'
import type { Log } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'
import { ConfigFindings } from '../../config/problems.ts'
import { dataDirs } from '../../storage/file-names.ts'
import { readLastLogged } from '../../storage/metadata/last-logged.ts'
import { RECORD_FILES } from '../../storage/metadata/side-files.ts'
import { findLostLog, isLossAccepted } from '../../storage/recovery/lost-log.ts'
import { StorageError } from '../../storage/storage-error.ts'
import { FileDisk } from '../disk/file-disk.ts'
import { IP_STACK } from '../net/member-lookup.ts'
import { memberKerberos, memberSecurity } from '../process/member-security.ts'
import { userName } from '../process/system-info.ts'
import { describePorts } from './ports.ts'
import { compareWithApache } from './running-apache.ts'

export async function checkConfig(config: Config): Promise<{ text: string; isValid: boolean }> {
  const findings = new ConfigFindings()
  const log = logInto(findings)
  IP_STACK.isIpv4Only = config.features.isIpv4Only
  for (const warning of config.warnings) findings.warn(warning)
  for (const [name, load] of Object.entries({ TLS: memberSecurity, Kerberos: memberKerberos })) {
    await load(config, log).catch((error: unknown) =>
      findings.problem(`${name} cannot be used: ${(error as Error).message}`),
    )
  }
  checkDataAccess(config, findings)
  if (findings.problems.length === 0) await checkLostLog(config, findings, log)
  compareWithApache(config, findings)
  const ports = await describePorts(config, findings, log)
  const isValid = findings.problems.length === 0
  const member = config.quorum ? `Member ${config.quorum.serverId}` : 'A standalone server'
  const lines = [
    ...[...new Set(findings.problems)].map(problem => `Error: ${problem}`),
    ...findings.listed.map(warning => `Warning: ${warning}`),
    `${member} would keep its data in ${config.dataDir}, and listen on these ports:`,
    ...ports.map(line => `  ${line}`),
    `${config.configPath} ${isValid ? 'is valid' : 'cannot be used'} for the user ${userName()}.`,
  ]
  return { text: lines.map(line => `${escapeName(line)}\n`).join(''), isValid }
}

/** Collects the warnings that the start would log. */
function logInto(findings: ConfigFindings): Log {
  const ignore = (): void => {}
  const warn: Log['warn'] = (event, facts = {}) => {
    const details = Object.entries(facts).flatMap(([name, value]) =>
      typeof value === 'string' || typeof value === 'number' ? [`${name}: ${value}`] : [],
    )
    findings.warn([event, ...details].join('; '))
  }
  return { trace: ignore, debug: ignore, info: ignore, warn, error: warn }
}

function checkDataAccess({ dataDir, dataLogDir, storage }: Config, findings: ConfigFindings): void {
  const { snapshots, logs } = dataDirs(dataDir, dataLogDir)
  for (const folder of new Set([snapshots, logs])) {
    // Warn about data in /tmp. This is common, because Apache's sample zoo.cfg and that of Debian
    // 12 have dataDir=/tmp/zookeeper.
    if (folder.startsWith('/tmp/')) {
      findings.warn(`${folder} is in /tmp, which many systems empty at a reboot. Move the data.`)
    }
    try {
      const existing = nearestExisting(folder)
      accessSync(existing, constants.W_OK | constants.X_OK)
      if (existing === folder) checkFiles(folder, findings)
      else if (!storage.createDataDir) {
        findings.problem(`${folder} does not exist, and datadir.autocreate is false.`)
      }
    } catch (error) {
      findings.problem(`The data directory is not accessible: ${(error as Error).message}`)
    }
  }
}

/** Checks whether the start would refuse because the transaction log isn't in `dataLogDir`. */
async function checkLostLog(config: Config, findings: ConfigFindings, log: Log): Promise<void> {
  const dirs = dataDirs(config.dataDir, config.dataLogDir)
  const options = { disk: new FileDisk(), dirs, log, createDirs: config.storage.createDataDir }
  try {
    const loss = await findLostLog(options, await readLastLogged(options))
    // A member of an ensemble starts anyway, and fetches the missing writes from its leader.
    if (loss === undefined || config.quorum !== undefined) return
    if (!(await isLossAccepted(options)))
      throw new StorageError('lostLog', dirs.logs, undefined, loss)
  } catch (error) {
    findings.problem((error as Error).message)
  }
}

function nearestExisting(path: string): string {
  const exists = statSync(path, { throwIfNoEntry: false }) !== undefined
  return exists ? path : nearestExisting(dirname(path))
}

/**
 * Checks that the files in `folder` are accessible. A server that was once started as root leaves
 * files that its usual user can't open.
 */
function checkFiles(folder: string, findings: ConfigFindings): void {
  const names = readdirSync(folder)
  const logs = names.filter(name => /^log\.[0-9a-f]+$/.test(name))
  const newestLog = logs.sort((a, b) => a.length - b.length || (a < b ? -1 : 1)).at(-1)
  for (const name of names) {
    // Only these files need write permission, because a server changes them in place. It replaces
    // all other files with new ones.
    const isWritten = name === newestLog || name === RECORD_FILES.committed
    const path = join(folder, name)
    try {
      accessSync(path, constants.R_OK | (isWritten ? constants.W_OK : 0))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      // The running server may have purged the file meanwhile.
      if (code === 'ENOENT') continue
      if (code !== 'EACCES') throw error
      findings.problem(
        `The user ${userName()} may not ${isWritten ? 'write' : 'read'} ${path}. Run \`chown -RH ${userName()}: ${folder}\` as root, and check the file's permissions.`,
      )
      return
    }
  }
}
