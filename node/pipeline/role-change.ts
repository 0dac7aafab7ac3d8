/**
 * Keeps clients connected across a change of roles. Apache closes every connection of every member
 * when the leader is lost. Here, clients stay connected, and their pending requests are answered
 * once the member has its next role.
 *
 * Suppose a write was sent to a leader of epoch e, and has no reply yet. Its outcome is certain
 * once this member serves in a later epoch. Either the write is in the new leader's history, and
 * was answered when that history was delivered (`SentToLeader.askedBy`). Or it will never be
 * committed, and is sent again. There are two cases in which the outcome stays unknown. If the
 * member serves in epoch e again, the leader may still propose the write. If the member received a
 * snapshot or had to rebuild its tree, it has not seen the individual transactions. In both cases,
 * the connection is closed.
 */
import { failInvariant, invariant } from '../../lib/base/invariant.ts'
import { readTimeoutMs } from '../sessions/lease-times.ts'
import { LOCAL_OWNER, type Session } from '../sessions/tracker.ts'
import type { Database } from '../tree/database.ts'
import { type Connection, Phase } from './connection.ts'
import { claimSession } from './learner.ts'
import { Pause } from './pause.ts'
import type { Pipeline, RoleName } from './pipeline.ts'
import { executeFrame } from './receive.ts'
import { answerInTurn } from './replies.ts'
import type { Waiting } from './request.ts'
import { oldestForwarded } from './sent-to-leader.ts'

/** An established role, and what it means for earlier requests. */
export interface EstablishedEpoch {
  readonly epoch: number
  /**
   * True if this member has applied every transaction of earlier epochs that will ever be
   * committed.
   */
  readonly isHistoryWhole: boolean
}

/** Takes no further requests; those in flight are still answered. */
export function suspend(pipeline: Pipeline): void {
  pipeline.checkDigest()
  pipeline.isServing = false
  for (const connection of pipeline.connections) {
    // Don't pause a connection that has sent nothing yet. It may be a probe that asks whether this
    // member is serving.
    if (connection.phase !== Phase.fresh) connection.pause(Pause.noRole)
  }
}

/**
 * Handles the end of a role, which may not have served yet. Clients wait for the next role if they
 * can. They may get their replies from the transactions that the next role delivers before it
 * starts serving.
 */
export function loseRole(pipeline: Pipeline, reason: string): void {
  suspend(pipeline)
  const { connections, database, lastRole, ports } = pipeline
  // If several roles end in a row, keep the record of the first one. It has the database from which
  // the clients were last served, and that database may be replaced between two roles.
  lastRole.loss ??= { database, atMs: ports.clock.monotonicMs() }
  for (const connection of connections) {
    if (connection.phase === Phase.fresh || mayWait(pipeline, connection)) continue
    connection.close(reason)
  }
  forgetRequests(pipeline)
}

/** Stops serving; requests in flight get no reply. */
export function abandon(pipeline: Pipeline, reason: string): void {
  pipeline.checkDigest()
  pipeline.isServing = false
  for (const connection of pipeline.connections) {
    if (connection.phase !== Phase.fresh) connection.close(reason)
  }
  forgetRequests(pipeline)
}

/** Replaces the tree between two roles. Clients lose their watches and their pending requests. */
export function useDatabase(pipeline: Pipeline, database: Database): void {
  pipeline.database = database
  abandon(pipeline, 'what it watches was replaced')
}

/** Abandons this member's proposals. The connections that stay open keep their pending requests. */
function forgetRequests({ leaderSyncs, limits, proposed, sentToLeader }: Pipeline): void {
  for (let own = proposed.shift(); own !== undefined; own = proposed.shift()) {
    own.isAbandoned = true
    limits.answered(own)
  }
  sentToLeader.end()
  leaderSyncs.clear()
}

/**
 * Takes on an established role, with the current database. A client that waited during the
 * election stays connected if its session still exists, the tree that has its watches wasn't
 * replaced, and this member knows the outcome of all its requests.
 */
export function assume(pipeline: Pipeline, role: RoleName, established?: EstablishedEpoch): void {
  const { connections, lastRole, ports } = pipeline
  invariant(connections.size === 0 || !pipeline.isServing, 'no client is served between two roles')
  pipeline.role = role
  forgetRequests(pipeline)
  pipeline.sentToLeader.begin()
  pipeline.startOver(pipeline.database)
  const nowMs = ports.clock.monotonicMs()
  for (const connection of connections) {
    // These connections have sent no request yet.
    if (connection.phase === Phase.fresh || connection.wanted !== undefined) continue
    const reason = closeReason(pipeline, connection, established, nowMs)
    if (reason !== undefined) connection.close(reason)
    else if (connection.session !== undefined) {
      keep(pipeline, connection.session, nowMs)
      // The new leader does not know yet that this member serves the session.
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
  pipeline.turn(() => {
    for (const connection of pipeline.connections) {
      askAgain(pipeline, connection)
      connection.resume(Pause.noRole)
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
  // Close a connection whose session has moved. Its unread requests may be older than the move, and
  // a new leader, which doesn't know of the move, would execute them.
  if (sentToLeader.isMoved(connection)) return 'its session has moved to another member'
  if (oldestForwarded(connection) === undefined) return undefined
  // Writes may be sent again once their outcome is known and no leader will propose them any more.
  const isDecided = established?.isHistoryWhole === true && established.epoch > lastRole.askedIn
  if (!isDecided) return 'the outcome of its requests is unknown'
  const silentMs = nowMs - loss.atMs
  return silentMs < readTimeoutMs(session.timeoutMs)
    ? undefined
    : 'its client has given this member up'
}

/**
 * Whether a connection can stay open until the member has its next role. It can't if it has a local
 * session, which ends with the role. It also can't if it waits for one of this member's own
 * proposals, because the frame isn't kept for resending. A client that is re-attaching here should
 * wait, because it may be coming from a hanging leader, and would go back there if it were refused.
 */
function mayWait({ sentToLeader }: Pipeline, connection: Connection): boolean {
  const { phase, session, waiting } = connection
  if (connection.wanted !== undefined) return !connection.isHungUp
  if (phase !== Phase.attached || session === undefined) return false
  if (session.isLocal || session.isClosing) return false
  for (let i = 0; i < waiting.length; i++) {
    const { waits } = waiting.at(i)!
    if (waits === 'commit') return false
    if (waits === 'forwarded' && sentToLeader.isPassingOver(connection)) return false
  }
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
 * Claims a session after this learner has reconnected to the same leader, which still associates
 * the session with the old link. Without this, the leader would refuse the next write, because the
 * session would seem to have moved. A client that was silent for long may really have moved, so its
 * session is not claimed.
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

/** Resends what a connection still waits for, in order, before any new frame is read. */
function askAgain(pipeline: Pipeline, connection: Connection): void {
  const { waiting, wanted } = connection
  if (wanted !== undefined) {
    connection.touchedAtMs = pipeline.time.nowMs
    pipeline.roleStages.reattach(pipeline, connection, wanted.id, wanted.timeoutMs)
    return
  }
  const requests: Waiting[] = []
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    pipeline.limits.answered(next)
    requests.push(next)
  }
  for (const request of requests) {
    if (!connection.isOpen) return
    if (request.waits === 'commit') failInvariant('a proposal is not asked again')
    if (request.waits === 'answer') answerInTurn(pipeline, connection, request.xid, request.err)
    else executeFrame(pipeline, connection, request.bytes)
  }
}
