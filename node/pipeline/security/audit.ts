/** Audit events of committed writes. */
import type { AuditEvent } from '../../../lib/base/audit.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, Reader } from '../../../lib/wire/reader.ts'
import type { SingleTxn, Txn } from '../../../lib/wire/records/txn.ts'
import type { Connection } from '../connections/connection.ts'
import { firstErrorOf } from '../ops/multi.ts'
import { operationOf } from '../ops/table.ts'
import type { Pipeline } from '../pipeline.ts'
import { REQUEST_HEADER_BYTES } from '../requests/replies.ts'

/** The request behind a transaction. */
export interface AuditedRequest {
  readonly connection: Connection | undefined
  readonly type: number
  /** The whole request. */
  readonly frame: Uint8Array | undefined
}

/**
 * Writes the audit events of a transaction. Each member records only the requests of its own
 * clients.
 */
export function auditCommit(pipeline: Pipeline, asked: AuditedRequest, txn: Txn): void {
  const { connection } = asked
  const { body } = txn
  if (body.type === OpCode.closeSession) {
    // Closing a session deletes its ephemeral znodes. No client requested these deletions, so they
    // are recorded under the user that runs the server process.
    for (const znode of body.paths ?? []) {
      pipeline.audit.record({
        session: txn.clientId,
        operation: 'ephemeralZNodeDeletionOnSessionCloseOrExpire',
        znode,
        result: 'success',
      })
    }
    return
  }
  const who = {
    session: txn.clientId,
    user: connection?.ids.map(id => pipeline.schemes.userName(id)).join(','),
    ip: connection?.remote.address,
  }
  const wanted = wantedBy(asked)
  if (firstErrorOf(body) !== undefined) {
    if (wanted !== undefined) pipeline.audit.record({ ...who, ...wanted, result: 'failure' })
    return
  }
  const parts: readonly SingleTxn[] = body.type === OpCode.multi ? body.txns : [body]
  for (const part of parts) {
    const event = eventOf(part)
    if (event === undefined) continue
    // Prefer the znode type from the request, because the transaction doesn't show whether the name
    // was sequential.
    const znodeType = wanted?.znodeType ?? event.znodeType
    pipeline.audit.record({ ...who, ...event, znodeType, result: 'success' })
  }
}

type Described = Omit<AuditEvent, 'result'>

/**
 * Describes the requested operation, even if it failed. Returns undefined if the operation isn't
 * audited.
 */
function wantedBy({ type, frame }: AuditedRequest): Described | undefined {
  const operation = operationOf(type)
  if (operation?.route !== 'write' || operation.audit === undefined) return undefined
  if (operation.auditRequest === undefined) return { operation: operation.audit }
  if (frame === undefined) return undefined
  const reader = new Reader(frame, frame.length)
  reader.position = REQUEST_HEADER_BYTES
  try {
    const request = operation.read(reader, type)
    return { operation: operation.audit, ...operation.auditRequest(request) }
  } catch (error) {
    if (error instanceof JuteError) return undefined
    throw error
  }
}

function eventOf(txn: SingleTxn): Described | undefined {
  const operation = operationOf(txn.type)
  if (operation?.route !== 'write' || operation.audit === undefined) return undefined
  const znode = 'path' in txn ? txn.path : undefined
  return { operation: operation.audit, znode, ...operation.auditTxn?.(txn) }
}
