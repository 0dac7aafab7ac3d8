import { RingQueue } from '../../../lib/base/ring.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { encodeSessionTouches } from '../../../lib/wire/records/quorum.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { Session, SessionTracker } from '../../sessions/tracker.ts'
import type { Connection } from '../connections/connection.ts'
import type { ForwardedWrite, OpenSync, OpenSyncOf } from '../requests/request.ts'
import type { Sessions } from '../sessions/sessions.ts'

export interface Revalidation {
  readonly connection: Connection
  readonly id: SessionId
  readonly timeoutMs: number
  /**
   * The value of `connection.doubt` when the revalidation was sent. It is set if the learner was
   * unsure whether the session was still alive, and was withholding the connection's output until
   * the leader confirmed the session.
   */
  readonly doubt: Connection['doubt']
}

/** Tracks the requests that a learner has sent to its leader and that haven't been answered yet. */
export class SentToLeader {
  /**
   * Connections whose session is being created. A closed connection stays in this map until its
   * createSession transaction arrives. Removing it earlier would mean searching the map, which is
   * too slow when thousands of connections close together.
   */
  readonly #creating = new Map<SessionId, Connection>()
  /** The unanswered revalidations by session, oldest first. */
  readonly #revalidations = new Map<SessionId, Revalidation[]>()
  /** Syncs in the order in which they were sent, including those of closed connections. */
  readonly #syncs: RingQueue<OpenSyncOf> = new RingQueue()
  #touched: Session[] = []
  /**
   * The connections whose session has moved. A connection is added when a write of its session is
   * committed, but that write came from another connection.
   */
  readonly #moved = new WeakSet<Connection>()
  /** The sessions that this member's observers have reported as active, each with its timeout. */
  readonly #relayed = new Map<SessionId, number>()
  readonly #beforeReport: () => void

  /**
   * `beforeReport` is called before each PING reply is built. If it calls `touch` for a session,
   * that session is included in the same reply.
   */
  constructor(beforeReport: () => void = () => {}) {
    this.#beforeReport = beforeReport
  }

  /**
   * Forgets the pending requests when the leader is lost. Forwarded writes are the exception: they
   * keep waiting, because this member learns later whether they were committed.
   */
  end(): void {
    this.#creating.clear()
    this.#revalidations.clear()
    this.#syncs.clear()
    this.#touched = []
    this.#relayed.clear()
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

  /**
   * Returns the payload of the next PING reply, which lists the sessions that were active since the
   * previous reply. The list is then cleared.
   */
  takeTouches(): Uint8Array {
    this.#beforeReport()
    const touched = this.#touched
    this.#touched = []
    for (const session of touched) session.isTouched = false
    const heardOf = touched.map(({ id, timeoutMs }) => ({ session: id, timeoutMs }))
    for (const [session, timeoutMs] of this.#relayed) heardOf.push({ session, timeoutMs })
    this.#relayed.clear()
    return encodeSessionTouches(heardOf)
  }

  creating(id: SessionId, connection: Connection): void {
    this.#creating.set(id, connection)
  }

  /**
   * Closes the connections that are waiting for the leader to revalidate the session `id`. The
   * leader's answers for those connections will be ignored.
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
   * Finds the connection that is waiting for this transaction. A connection matches only if its
   * oldest forwarded write has the transaction's cxid.
   */
  askedBy(
    { attached, awaitingWrites, local }: Sessions,
    txn: Txn,
  ): { readonly connection: Connection; readonly request: ForwardedWrite } | undefined {
    const isNew = txn.body.type === OpCode.createSession
    const connection = isNew ? this.#creating.get(txn.clientId) : attached.get(txn.clientId)
    if (isNew) this.#creating.delete(txn.clientId)
    else localCommitted(local, txn.clientId)
    // A connection that waits for earlier writes has sent no request yet, and its session hasn't
    // moved away.
    if (connection === undefined || awaitingWrites.has(connection)) return undefined
    const request = oldestForwarded(connection)
    if (request?.xid !== txn.cxid) {
      // This connection didn't request the transaction. So another connection did, which means that
      // the session has moved there. The exception is a createSession that turns a local session
      // into a global one, because no client requests that transaction.
      if (!isNew) this.#moved.add(connection)
      return undefined
    }
    return { connection, request }
  }

  /**
   * Checks whether the session of `connection` has moved to another connection. If so, `connection`
   * must be closed. If it stayed open, its unread requests would be executed after those of the
   * newer connection.
   */
  isMoved(connection: Connection): boolean {
    return this.#moved.has(connection)
  }

  /**
   * Removes and returns the oldest sync that is still waiting for the leader's answer. The sync's
   * connection may already have closed.
   */
  takeSync(): OpenSyncOf | undefined {
    return this.#syncs.shift()
  }

  /**
   * Removes and returns the session's oldest revalidation that is still waiting for the leader's
   * answer.
   */
  takeRevalidation(id: SessionId): Revalidation | undefined {
    const open = this.#revalidations.get(id)
    const oldest = open?.shift()
    if (open?.length === 0) this.#revalidations.delete(id)
    return oldest
  }
}

/**
 * Returns the connection's oldest forwarded write. It isn't always the first waiting request: a
 * sync that the leader hasn't answered, and the reads behind that sync, may come before it.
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
