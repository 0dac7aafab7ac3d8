/**
 * Lets an observer master track where each session's client is connected: to one of the master's
 * observers, or to the master itself. A client may send a write through an observer and then
 * reconnect elsewhere. That write can then arrive after later writes of the same session, and the
 * master must drop it. The leader can't detect such a write, because all of the master's sessions
 * reach the leader over one link.
 */
import { type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { LinkId } from '../inputs.ts'
import { TXN_TYPE_OFFSET } from '../membership/membership-tracker.ts'

const CLOSE_SESSION_BYTE: number = OpCode.closeSession & 0xff

/** The link of an observer, or undefined for this member itself. */
export type SessionRoute = LinkId | undefined

export class SessionRoutes {
  readonly #routes = new Map<SessionId, SessionRoute>()

  /** Records that a client has begun or resumed the session through this route. */
  attached(session: SessionId, route: SessionRoute): void {
    this.#routes.set(session, route)
  }

  /** Whether the session's client is now connected through a different route than `route`. */
  hasMoved(session: SessionId, route: SessionRoute): boolean {
    return this.#routes.has(session) && this.#routes.get(session) !== route
  }

  /** If the transaction closes a session, forgets that session's route. */
  delivered(txn: Uint8Array): void {
    // This runs for every transaction, so check one byte first and avoid creating a DataView.
    if (txn[TXN_TYPE_OFFSET + 3] !== CLOSE_SESSION_BYTE || this.#routes.size === 0) return
    const view = new DataView(txn.buffer, txn.byteOffset, txn.byteLength)
    if (view.getInt32(TXN_TYPE_OFFSET) !== OpCode.closeSession) return
    this.#routes.delete(sessionId(view.getBigInt64(0)))
  }

  linkDown(link: LinkId): void {
    for (const [session, route] of this.#routes) if (route === link) this.#routes.delete(session)
  }
}
