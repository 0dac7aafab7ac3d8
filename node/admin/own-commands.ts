/**
 * Commands that Apache does not have. They change something, so they require POST and the same
 * credentials as snapshot and restore.
 */
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { parseVoters } from '../member/recovery/recovery-marker.ts'
import type { QueryParameters } from './command.ts'
import { recoveryTokenOf } from './quorum-commands.ts'
import type { AdminView } from './view.ts'

interface Outcome {
  /**
   * HTTP status: 200, 400 for a bad argument, 409 if the command is not possible now, 500 if it has
   * failed.
   */
  readonly status: number
  readonly error: string | null
}

/** The error with which a member that is not the leader answers `hand_over`. */
export const NOT_LEADING = 'this member does not lead'

const DONE: Outcome = { status: 200, error: null }
const LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const

type OwnCommand = (view: AdminView, query: QueryParameters) => Outcome | Promise<Outcome>

export const OWN_COMMANDS: ReadonlyMap<string, OwnCommand> = new Map<string, OwnCommand>([
  ['hand_over', handOver],
  ['log_level', setLogLevel],
  ['recover', recover],
  ['save', save],
])

/**
 * Implements `recover`, which declares this member's data to be the right history. With
 * `?voters=1,2`, all other members become observers. With `?token=`, the command runs only if the
 * token still matches the one that the command `disks` shows. So the command is refused if, for
 * example, another recovery has happened since the administrator looked.
 */
async function recover(view: AdminView, query: QueryParameters): Promise<Outcome> {
  const text = query.get('voters')
  const voters = text === undefined ? undefined : parseVoters(text)
  if (text !== undefined && voters === undefined) {
    return { status: 400, error: `voters=${text}: expected ids with commas between them` }
  }
  const token = query.get('token')
  if (token !== undefined && token !== recoveryTokenOf(view)) {
    return {
      status: 409,
      error: 'its state has changed since it was shown. Look at the disks again',
    }
  }
  const error = await view.recover(voters)
  return error === undefined ? DONE : { status: 409, error }
}

/** Writes the member's data from memory to its disk, if the member has lost files. */
async function save(view: AdminView): Promise<Outcome> {
  try {
    await view.snapshots.save()
    return DONE
  } catch (error) {
    const advice = 'The member still has its data in memory. Repair the disk, and try again'
    return { status: 500, error: `The data cannot be saved: ${errorMessageOf(error)}. ${advice}` }
  }
}

/** The leader hands over its leadership, to `?to=N` or to any synchronised voter. */
function handOver(view: AdminView, query: QueryParameters): Outcome {
  const text = query.get('to')
  const to = text === undefined ? undefined : Number(text)
  if (to !== undefined && !Number.isInteger(to)) {
    return { status: 400, error: `to=${text}: expected the id of a voter` }
  }
  const error = view.handOver(to)
  return error === null ? DONE : { status: 409, error }
}

/** Sets the log level from `?level=debug`. It applies until the member restarts. */
function setLogLevel(view: AdminView, query: QueryParameters): Outcome {
  const text = query.get('level')
  const level = LEVELS.find(name => name === text)
  if (level === undefined) {
    return { status: 400, error: `level=${text ?? ''}: expected one of ${LEVELS.join(', ')}` }
  }
  view.setLogLevel(level)
  return DONE
}
