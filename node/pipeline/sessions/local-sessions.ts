/**
 * Local sessions (client.md "Local sessions"). Only this member knows them, and they need no
 * transaction. A local session becomes global when it creates an ephemeral znode.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { LOCAL_OWNER, type Session } from '../../sessions/tracker.ts'
import type { Connection } from '../connections/connection.ts'
import { create, isEphemeralMode } from '../ops/create.ts'
import { hasEphemeral, multi } from '../ops/multi.ts'
import type { Pipeline } from '../pipeline.ts'
import { sendErrorInOrder, sendHeader } from '../requests/replies.ts'
import { attachSession } from './attach.ts'
import { awaitEarlierWrites, lastZxidOfSession } from './earlier-writes.ts'

/** Opens a session that no other member knows. */
export function openLocalSession(
  pipeline: Pipeline,
  connection: Connection,
  timeoutMs: number,
): void {
  const id = pipeline.sessions.takeId()
  const session = pipeline.sessions.local.add(id, timeoutMs, pipeline.time.nowMs)
  session.isLocal = true
  session.owner = LOCAL_OWNER
  attachSession(pipeline, connection, session)
}

/**
 * Attaches the connection to the session if that is a local session of this member. Returns false
 * if there is no such session.
 */
export function reattachLocalSession(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): boolean {
  const known = pipeline.sessions.local.get(id)
  if (known === undefined || known.isClosing) return false
  known.isCloseAsked = false
  pipeline.sessions.local.add(id, timeoutMs, pipeline.time.nowMs)
  attachSession(pipeline, connection, known)
  awaitEarlierWrites(pipeline, connection, lastZxidOfSession(pipeline, id))
  return true
}

/** Closes a local session. That needs no transaction, because the session owns no znodes. */
export function closeLocalSession(
  pipeline: Pipeline,
  connection: Connection,
  session: Session,
  xid: number,
): void {
  pipeline.sessions.local.remove(session.id)
  sendHeader(pipeline, connection, xid, pipeline.database.lastZxid, ErrorCode.ok)
  connection.endAfterFlush('session closed by its client')
}

/**
 * Checks whether a write from a local session may proceed. Returns false if this function has
 * refused the write and answered it. Starts the upgrade to a global session if the write needs one.
 */
export function admitLocalWrite(
  pipeline: Pipeline,
  connection: Connection,
  session: Session,
  xid: number,
  type: number,
): boolean {
  // In read-only mode, don't upgrade the session. The write will be refused later anyway, because
  // there is no quorum.
  if (pipeline.role === 'readOnly' || !ownsEphemerals(type, pipeline.reader)) return true
  if (pipeline.config.sessions.localUpgradingEnabled) {
    upgrade(pipeline, session)
    return true
  }
  // Upgrading local sessions is disabled, so the ephemeral znode must be refused. Only a learner
  // refuses it here. A leader or standalone server refuses it in ops/create.ts instead, so that the
  // possible errors of a create are checked in the right order.
  if (pipeline.role !== 'learner' || type === OpCode.multi) return true
  sendErrorInOrder(pipeline, connection, xid, ErrorCode.ephemeralOnLocalSession)
  return false
}

/**
 * Makes a session global after its client has authenticated. If TLS is required, `beginSession`
 * gives a plaintext client only a local session until then. Does nothing if local sessions are
 * enabled anyway.
 */
export function makeGlobalAfterAuth(pipeline: Pipeline, { session }: Connection): void {
  if (session?.isLocal === true && !pipeline.config.sessions.localEnabled)
    upgrade(pipeline, session)
}

/**
 * Makes a local session global. If a create of an ephemeral znode caused the upgrade, the ensemble
 * learns of the session before it gets that create.
 */
function upgrade(pipeline: Pipeline, session: Session): void {
  pipeline.sessions.local.remove(session.id)
  session.isLocal = false
  pipeline.sessions.global.adopt(session, pipeline.time.nowMs)
  pipeline.roleStages.upgradeSession(pipeline, session)
}

/** Whether a write creates an ephemeral znode. Leaves the reader where it was. */
function ownsEphemerals(type: number, reader: Reader): boolean {
  const { position } = reader
  try {
    if (type === OpCode.create || type === OpCode.create2) {
      return isEphemeralMode(create.read(reader, type).flags)
    }
    return type === OpCode.multi && hasEphemeral(multi.read(reader, type))
  } catch (error) {
    // A malformed request needs no handling here. It is refused later, when its transaction is
    // prepared.
    if (error instanceof JuteError) return false
    throw error
  } finally {
    reader.position = position
  }
}
