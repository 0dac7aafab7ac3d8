import { Ring } from '../../lib/base/ring.ts'
import { NO_ZXID, type SessionId, type Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { encodeTouches } from '../../lib/wire/records/quorum.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import type { Session, SessionTracker } from '../sessions/tracker.ts'
import type { Connection } from './connection.ts'
import type { ForwardedWrite, OpenSync, OpenSyncOf } from './request.ts'
import type { Sessions } from './sessions.ts'

export interface Revalidation {
  readonly connection: Connection
  readonly id: SessionId
  readonly timeoutMs: number
  /** The value of `connection.doubt` when the revalidation was sent. */
  readonly doubt: Connection['doubt']
}

/** What a learner has sent to its leader and has no answer to yet. */
export class SentToLeader {
  /**
   * Connections whose session is being created. A connection that ends stays here until its
   * transaction arrives. Removing it earlier would need a search, and thousands of connections may
   * end together.
   */
  readonly #creating = new Map<SessionId, Connection>()
  /** The unanswered revalidations by session, oldest first. */
  readonly #revalidations = new Map<SessionId, Revalidation[]>()
  /** Syncs in the order in which they were sent, including those of closed connections. */
  readonly #syncs: Ring<OpenSyncOf> = new Ring()
  #touched: Session[] = []
  /**
   * For each re-attached connection, the leader's last zxid when it confirmed the session. The
   * session's transactions up to that zxid were requested by an earlier connection.
   */
  readonly #since = new Map<Connection, Zxid>()
  /**
   * For each connection, how many writes of its local session were already in flight when it
   * attached.
   */
  readonly #toSkip = new Map<Connection, number>()
  /** The connections whose session has committed a write that came from another connection. */
  readonly #moved = new WeakSet<Connection>()
  /** Sessions of the observers that follow this member, with their time-outs. */
  readonly #relayed = new Map<SessionId, number>()
  readonly #beforeReport: () => void

  /**
   * `beforeReport` is called before each PING reply is built. Sessions that it touches are still
   * included in that reply.
   */
  constructor(beforeReport: () => void = () => {}) {
    this.#beforeReport = beforeReport
  }

  /**
   * Handles the loss of the leader. Writes that were sent to it keep waiting, because their outcome
   * becomes known later.
   */
  end(): void {
    this.#creating.clear()
    this.#revalidations.clear()
    this.#syncs.clear()
    this.#touched = []
    this.#relayed.clear()
  }

  /** Starts over with a new leader, which has received no requests yet. */
  begin(): void {
    this.#toSkip.clear()
  }

  forget(connection: Connection): void {
    this.#since.delete(connection)
    this.#toSkip.delete(connection)
  }

  /** Notes that a session is alive, which the next ping reply tells the leader. */
  touch(session: Session): void {
    session.isTouched = true
    this.#touched.push(session)
  }

  /** Notes that an observer has heard from a session, so that this member can tell the leader. */
  relayTouch(session: SessionId, timeoutMs: number): void {
    this.#relayed.set(session, timeoutMs)
  }

  /** Data of the next PING reply. */
  takeTouches(): Uint8Array {
    this.#beforeReport()
    const touched = this.#touched
    this.#touched = []
    for (const session of touched) session.isTouched = false
    const heardOf = touched.map(({ id, timeoutMs }) => ({ session: id, timeoutMs }))
    for (const [session, timeoutMs] of this.#relayed) heardOf.push({ session, timeoutMs })
    this.#relayed.clear()
    return encodeTouches(heardOf)
  }

  /**
   * Skips the next `count` commits of the connection's session, which this connection didn't
   * request.
   */
  passOver(connection: Connection, count: number): void {
    if (count > 0) this.#toSkip.set(connection, count)
  }

  /**
   * Whether the session still has writes in flight that this connection did not request (see
   * `passOver`).
   */
  isPassingOver(connection: Connection): boolean {
    return this.#toSkip.has(connection)
  }

  creating(id: SessionId, connection: Connection): void {
    this.#creating.set(id, connection)
  }

  /**
   * Closes connections that wait for a revalidation of the session. The leader's answer to that
   * revalidation will be ignored.
   */
  closeRevalidating(id: SessionId, reason: string): void {
    for (const { connection } of this.#revalidations.get(id) ?? []) connection.close(reason)
  }

  revalidating(revalidation: Revalidation): void {
    const { id } = revalidation
    const open = this.#revalidations.get(id)
    if (open === undefined) this.#revalidations.set(id, [revalidation])
    else open.push(revalidation)
  }

  syncing(connection: Connection, sync: OpenSync): void {
    this.#syncs.push({ connection, sync })
  }

  /**
   * Finds the connection that is waiting for this transaction. Its oldest forwarded write must have
   * the same cxid.
   */
  askedBy(
    { attached, local }: Sessions,
    txn: Txn,
  ): { readonly connection: Connection; readonly request: ForwardedWrite } | undefined {
    const isNew = txn.body.type === OpCode.createSession
    const connection = isNew ? this.#creating.get(txn.clientId) : attached.get(txn.clientId)
    if (isNew) this.#creating.delete(txn.clientId)
    else localCommitted(local, txn.clientId)
    if (connection === undefined || (!isNew && this.#isSkipped(connection))) return undefined
    if (this.#since.size > 0 && txn.zxid <= (this.#since.get(connection) ?? NO_ZXID))
      return undefined
    const request = oldestForwarded(connection)
    if (request?.xid !== txn.cxid) {
      // A transaction that this connection isn't waiting for means that the session has moved. The
      // exception is an upgrade to a global session, for which no client waits.
      if (!isNew) this.#moved.add(connection)
      return undefined
    }
    return { connection, request }
  }

  /**
   * Whether the session was used through another connection. If so, this connection must close, or
   * its unread requests would be executed after those of the new connection.
   */
  isMoved(connection: Connection): boolean {
    return this.#moved.has(connection)
  }

  #isSkipped(connection: Connection): boolean {
    const left = this.#toSkip.size === 0 ? undefined : this.#toSkip.get(connection)
    if (left === undefined) return false
    if (left > 1) this.#toSkip.set(connection, left - 1)
    else this.#toSkip.delete(connection)
    return true
  }

  /** The oldest sync that the leader has not answered; its connection may have ended. */
  takeSync(): OpenSyncOf | undefined {
    return this.#syncs.shift()
  }

  /** The oldest revalidation of the session that the leader has not answered. */
  takeRevalidation(id: SessionId): Revalidation | undefined {
    const open = this.#revalidations.get(id)
    const oldest = open?.shift()
    if (open?.length === 0) this.#revalidations.delete(id)
    return oldest
  }

  /**
   * Records that the leader has confirmed the session. The connection did not request transactions
   * up to `zxid`.
   */
  revalidated(connection: Connection, zxid: Zxid): void {
    this.#since.set(connection, zxid)
  }
}

/**
 * Returns the connection's oldest forwarded write. An unconfirmed sync, and reads after it, may
 * precede that write.
 */
export function oldestForwarded({ waiting }: Connection): ForwardedWrite | undefined {
  for (let i = 0; i < waiting.length; i++) {
    const request = waiting.at(i)
    if (request?.waits === 'forwarded') return request
  }
  return undefined
}

function localCommitted(localTracker: SessionTracker, id: SessionId): void {
  const session = localTracker.size === 0 ? undefined : localTracker.get(id)
  if (session !== undefined && session.writesForwarded > 0) session.writesForwarded--
}
