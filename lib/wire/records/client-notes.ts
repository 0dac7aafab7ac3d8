/**
 * Notes in which a learner describes its clients to the leader, so that the leader can explain why
 * a session has expired. They travel in the `authinfo` field of the learner's answers to pings.
 * Leaders that run Apache or an earlier zkcluster version ignore that field.
 */
import type { PeerId, SessionId } from '../ids.ts'
import type { Id } from './data.ts'

const SCHEME = 'zkcluster-client'
/**
 * The maximum length of a text in a note. Longer texts are cut to save memory, because the leader
 * keeps one note for each session.
 */
export const NOTE_TEXT_MAX = 120

/**
 * The reasons why a session can expire:
 * - `silent`: the connection was open, but the client sent nothing.
 * - `disconnected`: the connection ended, and the client didn't come back.
 * - `member`: the member that the client was connected to was stalled, cut off or down.
 */
export const EXPIRY_CAUSES = ['silent', 'disconnected', 'member'] as const
export type ExpiryCause = (typeof EXPIRY_CAUSES)[number]

/** Describes a session's most recent connection to one member. */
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

/** Returns the notes in `authinfo`, skipping entries that aren't valid notes. */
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
