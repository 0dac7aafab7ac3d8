/**
 * Keeps a list of the sessions that this member has expired most recently, with the cause of each
 * expiry as far as it is known.
 */
import type { PeerId, SessionId } from '../../../lib/wire/ids.ts'
import type { ExpiryCause } from '../../../lib/wire/records/client-notes.ts'
import type { LastConnection } from './last-connections.ts'

const EXPIRIES_KEPT = 200

export interface SessionExpiry {
  /** When the session expired, by the wall clock. */
  readonly atMs: number
  readonly session: SessionId
  readonly timeoutMs: number
  /** The number of ephemeral znodes that were deleted with the session. */
  readonly ephemerals: number
  /**
   * The client's address. This field and the next two are undefined if no member has reported the
   * session's connection.
   */
  readonly client: string | undefined
  readonly identity: string | undefined
  readonly member: PeerId | undefined
  readonly cause: ExpiryCause | 'unknown'
  /** The cause, explained in a sentence for an administrator. */
  readonly why: string
}

export class RecentExpiries {
  readonly #expiries: SessionExpiry[] = []

  /** The recent expiries, newest first. */
  get all(): readonly SessionExpiry[] {
    return this.#expiries.toReversed()
  }

  add(
    facts: Pick<SessionExpiry, 'atMs' | 'ephemerals' | 'session' | 'timeoutMs'>,
    sighting: LastConnection | undefined,
  ): SessionExpiry {
    const expiry: SessionExpiry = {
      ...facts,
      client: sighting?.address,
      identity: sighting?.identity || undefined,
      member: sighting?.member,
      cause: sighting?.cause ?? 'unknown',
      why: causeText(sighting),
    }
    if (this.#expiries.push(expiry) > EXPIRIES_KEPT) this.#expiries.shift()
    return expiry
  }
}

function causeText(sighting: LastConnection | undefined): string {
  if (sighting === undefined) {
    return 'no member has reported the client, so it was last connected to an earlier leader, or to a server that runs Apache'
  }
  const { cause, member, reason } = sighting
  if (cause === 'silent') return 'the client fell silent on an open connection'
  if (cause === 'disconnected') return `the client disconnected and never came back (${reason})`
  const detail = reason === '' ? '' : ` (${reason})`
  return `member ${member} was stalled, cut off or down${detail}, and the client didn't reach another member in time`
}
