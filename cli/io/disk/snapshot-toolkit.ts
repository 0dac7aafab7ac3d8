/** `zkSnapShotToolkit.sh`: prints a snapshot in the same way as Apache's tool of that name. */
import { basename } from 'node:path'
import { zxidOfName } from '../../../node/storage/file-names.ts'
import { apacheSnapshotJson, apacheSnapshotLines } from '../../disk/apache-text.ts'
import { CommandError } from '../../errors.ts'
import { dateText } from '../local-dates.ts'
import type { Terminal } from '../terminal.ts'
import { readSnapshot } from './snapshot-command.ts'

const USAGE = `USAGE: SnapshotFormatter [-d|-json] snapshot_file
       -d dump the data for each znode
       -json dump znode info in json format`
const EXIT_INVALID = 2

/** Runs the command, and returns its exit code. Rejects with CommandError. */
export async function runSnapshotToolkit(
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const at = args.findIndex(word => word !== '-d' && word !== '-json')
  const options = args.slice(0, Math.max(0, at))
  const [file, more] = args.slice(at)
  if (at === -1 || file === undefined || more !== undefined) {
    throw new CommandError(USAGE, undefined, EXIT_INVALID)
  }
  const withData = options.includes('-d')
  const isJson = options.includes('-json')
  if (withData && isJson) {
    const message = 'Cannot specify both data dump (-d) and json mode (-json) in same call'
    throw new CommandError(message, undefined, EXIT_INVALID)
  }
  const { database, problem } = await readSnapshot(file, terminal)
  if (isJson) {
    for (const part of apacheSnapshotJson(database, Date.now())) terminal.write(part)
  } else {
    const named = zxidOfName(basename(file)) ?? -1n
    for (const line of apacheSnapshotLines(database, named, withData, dateText)) {
      terminal.print(line)
    }
  }
  if (problem === undefined) return 0
  terminal.printError(`${file} is damaged; what is readable was printed: ${problem}`)
  return 1
}
