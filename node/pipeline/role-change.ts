/**
 * Keeps clients connected while this member changes its role. Apache closes every connection of
 * every member when the leader is lost. In zkcluster, clients stay connected, and their pending
 * requests are answered once the member has its next role.
 *
 * Suppose that a write was sent to the leader of epoch e, and has no reply yet. Once this member
 * serves in a later epoch, the write's outcome is certain:
 * - If the write is in the new leader's history, it was answered when this member applied that
 *   history (`SentToLeader.askedBy`).
 * - Otherwise the write will never be committed, and the member sends it again.
 *
 * In two cases the outcome stays unknown, so the connection is closed:
 * - The member serves in epoch e again. The leader may then still propose the write.
 * - The member received a snapshot or had to rebuild its tree. It then hasn't seen the individual
 *   transactions.
 */
import { failInvariant, invariant } from '../../lib/base/invariant.ts'
import { readTimeoutMs } from '../sessions/lease-times.ts'
import { LOCAL_OWNER, type Session } from '../sessions/tracker.ts'
import type { Database } from '../tree/database.ts'
import { type Connection, ConnectionPhase } from './connections/connection.ts'
import { PauseReason } from './connections/pause-reason.ts'
import { claimSession } from './forwarding/learner.ts'
import { oldestForwarded } from './forwarding/sent-to-leader.ts'
import type { Pipeline, RoleName } from './pipeline.ts'
import { executeFrame } from './requests/receive.ts'
import { sendErrorInOrder } from './requests/replies.ts'
import type { WaitingRequest } from './requests/request.ts'

/**
 * The epoch in which this member starts to serve. The member uses it to decide whether unanswered
 * writes from earlier epochs can be sent again.
 */
export interface EstablishedEpoch {
  readonly epoch: number
  /**
   * True if this member has applied all committed transactions of earlier epochs, and no more of
   * them can be committed later.
   */
  readonly isHistoryWhole: boolean
}

/** Stops accepting requests. Requests that are already in flight are still answered. */
export function suspendRequests(pipeline: Pipeline): void {
  pipeline.checkDigest()
  pipeline.isServing = false
  for (const connection of pipeline.connections) {
    // Don't pause a connection that has sent nothing yet. It may be a health probe that is about to
    // ask whether this member is serving.
    if (connection.phase !== ConnectionPhase.fresh) connection.pause(PauseReason.noRole)
  }
}

/**
 * Handles the end of a role, even one in which the member never started serving. Where possible,
 * clients stay connected and wait for the next role. Their pending writes may be answered even
 * before the member serves again. That happens when the member applies the committed transactions
 * at the start of its next role.
 */
export function loseRole(pipeline: Pipeline, reason: string): void {
  suspendRequests(pipeline)
  const { connections, database, lastRole, ports } = pipeline
  // A role can end before the member has served any client in it. In that case, keep the `loss`
  // that an earlier role recorded. `loss` must name the database from which the clients were last
  // served, and the member may have replaced that database since.
  lastRole.loss ??= { database, atMs: ports.clock.monotonicMs() }
  for (const connection of connections) {
    if (connection.phase === ConnectionPhase.fresh || mayWait(connection)) continue
    connection.close(reason)
  }
  forgetRequests(pipeline)
}

/** Stops serving, and closes the clients' connections. Requests in flight get no reply. */
export function stopServing(pipeline: Pipeline, reason: string): void {
  pipeline.checkDigest()
  pipeline.isServing = false
  for (const connection of pipeline.connections) {
    if (connection.phase !== ConnectionPhase.fresh) connection.close(reason)
  }
  forgetRequests(pipeline)
}

/**
 * Replaces the database after one role has ended and before the next one begins. Clients lose their
 * watches and their pending requests.
 */
export function useDatabase(pipeline: Pipeline, database: Database): void {
  pipeline.database = database
  stopServing(pipeline, 'what it watches was replaced')
}

/**
 * Stops waiting for this member's own proposals, and for answers from the leader. Connections that
 * stay open keep their pending requests.
 */
function forgetRequests(pipeline: Pipeline): void {
  const { leaderSyncs, limits, proposed, sentToLeader, sessions } = pipeline
  for (let own = proposed.shift(); own !== undefined; own = proposed.shift()) {
    own.isAbandoned = true
    limits.answered(own)
  }
  sentToLeader.end()
  leaderSyncs.clear()
  sessions.awaitingEnd.clear()
}

/**
 * Starts a newly established role, using the current database. A client that waited during the
 * election stays connected if all of these hold:
 * - Its session still exists.
 * - The tree that holds its watches wasn't replaced.
 * - This member knows the outcome of all its requests.
 */
export function assumeRole(
  pipeline: Pipeline,
  role: RoleName,
  established?: EstablishedEpoch,
): void {
  const { connections, lastRole, ports } = pipeline
  invariant(connections.size === 0 || !pipeline.isServing, 'no client is served between two roles')
  pipeline.role = role
  forgetRequests(pipeline)
  pipeline.startOver(pipeline.database)
  const nowMs = ports.clock.monotonicMs()
  for (const connection of connections) {
    // Skip connections that can't have sent a request yet, because they are new or are still
    // resuming a session.
    if (connection.phase === ConnectionPhase.fresh || connection.wanted !== undefined) continue
    const reason = closeReason(pipeline, connection, established, nowMs)
    if (reason !== undefined) connection.close(reason)
    else if (connection.session !== undefined) {
      keep(pipeline, connection.session, nowMs)
      // The new leader doesn't know yet that this member serves the session, and might expire it.
      // So mark the session as needing the leader's confirmation.
      pipeline.gate.doubt(connection)
      if (established?.epoch === lastRole.askedIn)
        claim(pipeline, connection, connection.session, nowMs)
    }
  }
  lastRole.loss = undefined
  lastRole.wholeBelow = established?.isHistoryWhole === true ? established.epoch : -1
  if (established !== undefined) lastRole.askedIn = established.epoch
}

/** Starts serving clients. */
export function startServing(pipeline: Pipeline): void {
  pipeline.isServing = true
  pipeline.cycle(() => {
    for (const connection of pipeline.connections) {
      askAgain(pipeline, connection)
      connection.resume(PauseReason.noRole)
    }
  })
}

function closeReason(
  { database, sentToLeader, lastRole, role }: Pipeline,
  connection: Connection,
  established: EstablishedEpoch | undefined,
  nowMs: number,
): string | undefined {
  const { session } = connection
  const { loss } = lastRole
  if (database !== loss?.database || role === 'readOnly' || session === undefined) {
    return 'what it watches was replaced'
  }
  if (!database.sessions.has(session.id)) return 'its session ended while there was no leader'
  // Close the connection if its session has moved to another member. The connection may still hold
  // unread requests from before the move. A new leader doesn't know of the move, and would execute
  // those stale requests.
  if (sentToLeader.isMoved(connection)) return 'its session has moved to another member'
  if (oldestForwarded(connection) === undefined) return undefined
  // A write may be sent again only if the original can never be committed. That is certain once a
  // later epoch has begun, and this member has applied all transactions of the earlier epochs.
  const isDecided = established?.isHistoryWhole === true && established.epoch > lastRole.askedIn
  if (!isDecided) return 'the outcome of its requests is unknown'
  const silentMs = nowMs - loss.atMs
  return silentMs < readTimeoutMs(session.timeoutMs)
    ? undefined
    : 'its client has given this member up'
}

/**
 * Checks whether a connection can stay open until the member has its next role.
 * - A connection with a local session must close, because that session ends with the role.
 * - A connection must close if it waits for a write that this member proposed itself. The member
 *   doesn't keep such a request, so it couldn't send it to the next leader.
 * - A connection must close if it waits for the writes of its session's previous connection,
 *   because those may never be committed.
 * - A connection that is still resuming its session may stay. Its client may have just left a
 *   leader that hangs, and would go back to that leader if this member refused it.
 */
function mayWait(connection: Connection): boolean {
  const { phase, session, waiting } = connection
  if (connection.wanted !== undefined) return !connection.isHungUp
  if (phase !== ConnectionPhase.attached || session === undefined) return false
  if (session.isLocal || session.isClosing) return false
  if (connection.isPausedFor(PauseReason.earlierWrites)) return false
  for (let i = 0; i < waiting.length; i++) if (waiting.at(i)!.waits === 'commit') return false
  return true
}

function keep(pipeline: Pipeline, session: Session, nowMs: number): void {
  session.owner = LOCAL_OWNER
  session.isTouched = false
  pipeline.sessions.global.adopt(session, nowMs)
  // Tell the leader about the session, even if its client is silent.
  if (pipeline.role === 'learner') pipeline.sentToLeader.touch(session)
}

/**
 * Tells the leader that this learner still serves a session, after the learner has reconnected to
 * the same leader. The leader still associates the session with the learner's previous connection.
 * Without this message, the leader would conclude that the session has moved to another member, and
 * would refuse the session's next write. Nothing is sent if the client has been silent for a long
 * time, because that client may really have moved.
 */
function claim(
  pipeline: Pipeline,
  connection: Connection,
  { id, timeoutMs }: Session,
  nowMs: number,
): void {
  const silentMs = nowMs - connection.heardAtMs
  if (pipeline.role !== 'learner' || silentMs >= readTimeoutMs(timeoutMs)) return
  claimSession(pipeline, connection, id, timeoutMs)
}

/**
 * Resubmits the connection's unanswered requests in their original order. This happens before any
 * new request is read from the connection.
 */
function askAgain(pipeline: Pipeline, connection: Connection): void {
  const { waiting, wanted } = connection
  if (wanted !== undefined) {
    connection.touchedAtMs = pipeline.time.nowMs
    pipeline.roleStages.reattach(pipeline, connection, wanted.id, wanted.timeoutMs)
    return
  }
  const requests: WaitingRequest[] = []
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    pipeline.limits.answered(next)
    requests.push(next)
  }
  for (const request of requests) {
    if (!connection.isOpen || connection.isClosePostponed) return
    if (request.waits === 'commit') failInvariant('a proposal is not asked again')
    if (request.waits === 'answer') sendErrorInOrder(pipeline, connection, request.xid, request.err)
    else executeFrame(pipeline, connection, request.bytes)
  }
}
