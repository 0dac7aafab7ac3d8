/**
 * Keeps a session's requests in order when its client reconnects. The client doesn't know whether
 * its last writes were applied, so it often reads to find out, as Curator's locks do. That read must
 * not overtake a write that is still being logged or replicated.
 */
import { counterOf, type SessionId, type Zxid } from '../../../lib/wire/ids.ts'
import type { Connection } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { Pipeline } from '../pipeline.ts'

/**
 * Returns a zxid that none of the session's transactions exceeds. It doesn't cover the uncommitted
 * writes of other sessions, because a client shouldn't have to wait for those. Only the leader or a
 * standalone member knows this zxid.
 */
export function lastZxidOfSession({ database, proposed }: Pipeline, id: SessionId): Zxid {
  for (let i = proposed.length - 1; i >= 0; i--) {
    const { txn } = proposed.at(i)!
    if (txn.clientId === id) return txn.zxid
  }
  return database.lastZxid
}

/**
 * Pauses a connection that has just resumed its session, until this member has applied the writes
 * of the session's earlier connections. `zxid` is the result of `lastZxidOfSession`.
 */
export function awaitEarlierWrites(pipeline: Pipeline, connection: Connection, zxid: Zxid): void {
  if (!connection.isOpen || areApplied(pipeline, connection, zxid)) return
  pipeline.sessions.awaitingWrites.set(connection, zxid)
  connection.pause(PauseReason.earlierWrites)
}

/** Resumes the connections whose earlier writes have been applied. Call it after each commit. */
export function resumeAfterEarlierWrites(pipeline: Pipeline): void {
  const { awaitingWrites } = pipeline.sessions
  if (awaitingWrites.size === 0) return
  for (const [connection, zxid] of awaitingWrites) {
    if (!areApplied(pipeline, connection, zxid)) continue
    awaitingWrites.delete(connection)
    connection.resume(PauseReason.earlierWrites)
  }
}

function areApplied({ database }: Pipeline, { session }: Connection, zxid: Zxid): boolean {
  // A learner doesn't ask the leader about a local session, so it counts the session's writes.
  if (session?.isLocal === true && session.writesForwarded > 0) return false
  // A leader may name the start of its epoch, which is the zxid of no transaction.
  return zxid <= database.lastZxid || counterOf(zxid) === 0
}
