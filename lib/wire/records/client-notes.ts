/**
 * What a learner tells its leader about the clients that it serves, so that the leader can explain
 * why a session has expired. The notes travel in the `authinfo` of the answers to pings, which
 * Apache's leader and earlier versions ignore.
 */
import type { PeerId, SessionId } from '../ids.ts'
import type { Id } from './data.ts'

const SCHEME = 'zkcluster-client'
/** Longer texts are cut, because the leader keeps one note for each session. */
export const NOTE_TEXT_MAX = 120

/**
 * - `silent`: the connection was open, but the client sent nothing.
 * - `disconnected`: the connection ended, and the client didn't come back.
 * - `member`: the client's member was stalled, cut off or down.
 */
export const EXPIRY_CAUSES = ['silent', 'disconnected', 'member'] as const
export type ExpiryCause = (typeof EXPIRY_CAUSES)[number]

/** The newest connection of a session on one member. */
export interface ClientNote {
  readonly session: SessionId
  readonly member: PeerId
  /** `host:port`. */
  readonly address: string
  /** The names with which the client has logged in, or ''. */
  readonly identity: string
  readonly connectedAgoMs: number
  /** The cause that would be reported if the session expired now. */
  readonly cause: ExpiryCause
  /** Why the connection has ended, or '' while it is open. */
  readonly reason: string
}

export function encodeClientNote(note: ClientNote): Id {
  const { session, member, address, identity, connectedAgoMs, cause, reason } = note
  const fields = [
    String(session),
    member,
    address,
    identity,
    Math.round(connectedAgoMs),
    cause,
    reason,
  ]
  return { scheme: SCHEME, id: JSON.stringify(fields) }
}

/** Ignores everything that is not a readable note. */
export function readClientNotes(authinfo: readonly Id[] | null): readonly ClientNote[] {
  return (authinfo ?? []).flatMap(({ scheme, id }) => (scheme === SCHEME && noteOf(id)) || [])
}

function noteOf(json: string): ClientNote | undefined {
  const text = (field: unknown): string => String(field).slice(0, NOTE_TEXT_MAX)
  try {
    const [session, member, address, identity, agoMs, stated, reason] = JSON.parse(
      json,
    ) as unknown[]
    const cause = EXPIRY_CAUSES.find(each => each === stated)
    if (cause === undefined || typeof member !== 'number' || typeof agoMs !== 'number')
      return undefined
    return {
      session: BigInt(text(session)) as SessionId,
      member,
      address: text(address),
      identity: text(identity),
      connectedAgoMs: agoMs,
      cause,
      reason: text(reason),
    }
  } catch {
    return undefined
  }
}
