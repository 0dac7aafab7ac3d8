/**
 * multi (14): client.md "Multi operations".
 *
 *   request  := { MultiHeader(type, false, -1) record(type) }*  MultiHeader(-1, true, -1)
 *   response := { MultiHeader(type, false, err) result(type) }* MultiHeader(-1, true, -1)
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import type { ErrorTxn, MultiTxn, SingleTxn, TxnBody } from '../../../lib/wire/records/txn.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { aclBytes } from '../../auth/acl.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import { check } from './check.ts'
import { type CreateRequest, create, isCreateMode, isEphemeralMode, isTtlMode } from './create.ts'
import { deleteZnode } from './delete.ts'
import type { PartOperation, WriteOperation } from './operation.ts'
import { setData } from './set-data.ts'

export const multi: WriteOperation<readonly Part[], MultiTxn> = {
  route: 'write',
  name: 'MULT',
  mayTakeLong: true,
  read,
  prepare,
  audit: 'multiOperation',
}

/** A sub-request that has been read. It is checked later, after the parts before it. */
interface Part {
  readonly operation: PartOperation
  readonly request: unknown
}

const createPart: PartOperation<CreateRequest> = { ...create, read: readCreatePart }

/** The operations that a multi may contain. */
const PARTS: ReadonlyMap<number, PartOperation> = new Map<number, PartOperation>([
  [OpCode.create, createPart],
  [OpCode.create2, createPart],
  [OpCode.createContainer, createPart],
  [OpCode.createTtl, createPart],
  [OpCode.delete, deleteZnode],
  [OpCode.setData, setData],
  [OpCode.check, check],
])

/**
 * Reads the sub-requests of a multi. Throws JuteError if the whole request must fail with error -5
 * (marshalling error). In the cases where Apache doesn't create a transaction for that failure, the
 * error is the subclass NoTransaction.
 */
function read(reader: Reader): Part[] {
  const parts: Part[] = []
  let isRead: boolean | undefined
  for (;;) {
    const type = reader.int()
    const done = reader.boolean()
    reader.int()
    if (done) break
    const readsNow = type === OpCode.getData || type === OpCode.getChildren
    if (readsNow) {
      reader.string()
      reader.boolean()
    } else {
      const operation = PARTS.get(type)
      if (operation === undefined) throw new JuteError(`operation ${type} inside a multi`)
      parts.push({ operation, request: operation.read(reader, type) })
    }
    // The first part decides whether this is a multi of reads or of writes.
    isRead ??= readsNow
    if (readsNow !== isRead) throw new JuteError('reads and writes inside one multi')
  }
  if (isRead === true) throw new JuteError('reads inside a multi')
  return parts
}

function readCreatePart(reader: Reader, type: number): CreateRequest {
  const asked = create.read(reader, type)
  const isContainer = asked.flags === CreateMode.container
  if (type === OpCode.createTtl) {
    if (isTtlMode(asked.flags)) return asked
    // In a multi, a createTTL request may have a mode that isn't one of the TTL modes. It then acts
    // as an ordinary create with that mode.
    return { ...asked, type: isContainer ? OpCode.createContainer : OpCode.create, ttlMs: -1 }
  }
  if (!isCreateMode(asked.flags)) throw new JuteError(`create flags ${asked.flags}`)
  // With a null ACL, Apache fails while it is still decoding the request, so it creates no
  // transaction. We do the same.
  if (asked.acl === null) throw new NoTransaction('null ACL list')
  // An ordinary create has no TTL field, so refuse a TTL mode just like an unknown mode.
  if (isTtlMode(asked.flags)) throw new JuteError('a TTL mode without a TTL')
  return type === OpCode.create && isContainer ? { ...asked, type: OpCode.createContainer } : asked
}

/** Whether a part creates an ephemeral znode. */
export function hasEphemeral(parts: readonly Part[]): boolean {
  return parts.some(
    ({ operation, request }) =>
      operation === createPart && isEphemeralMode((request as CreateRequest).flags),
  )
}

/** Thrown to make a multi fail with error -5, without creating a transaction. */
export class NoTransaction extends JuteError {}

/**
 * Prepares all parts of a multi. After a failure, the caller undoes the changes of the earlier
 * parts.
 */
function prepare(
  checks: WriteChecks,
  requester: Requester,
  parts: readonly Part[],
): MultiTxn | ErrorCode {
  const txns: SingleTxn[] = []
  let failed = false
  let listBytes = 0
  let lastAcl = OPEN_ACL
  let lastAclBytes = 0
  for (const part of parts) {
    const txn = failed
      ? ErrorCode.runtimeInconsistency
      : part.operation.prepare(checks, requester, part.request)
    // A marshalling error, such as a null path, fails the whole multi and not just this operation.
    if (txn === ErrorCode.marshallingError) return txn
    if (typeof txn === 'number') failed = true
    if (typeof txn !== 'number' && 'acl' in txn && txn.acl !== OPEN_ACL) {
      if (txn.acl !== lastAcl) lastAclBytes = aclBytes(txn.acl)
      lastAcl = txn.acl
      // Limit the total size of the multi's ACLs. They can be much larger than in the request,
      // because each entry with the scheme `auth` is replaced by all of the client's ids.
      listBytes += lastAclBytes
      if (listBytes > checks.config.limits.maxBufferBytes) return ErrorCode.marshallingError
    }
    txns.push(typeof txn === 'number' ? { type: OpCode.error, err: txn } : txn)
  }
  return { type: OpCode.multi, txns }
}

/**
 * The error of a refused write, or the first error of a failed multi. It is undefined if the write
 * succeeded.
 */
export function firstErrorOf(body: TxnBody): ErrorTxn | undefined {
  if (body.type === OpCode.multi) return body.txns.find(isFailure)
  return body.type === OpCode.error ? body : undefined
}

/**
 * Whether an operation of a multi really failed. When Apache applies a failed multi, it also turns
 * the operations before the failure into errors, but with the code OK.
 */
function isFailure(part: SingleTxn): part is ErrorTxn {
  return part.type === OpCode.error && part.err !== ErrorCode.ok
}

/**
 * Returns an error transaction that replaces `body`. It is used when a write is refused because the
 * tree must not grow any further. In a multi, the error is reported for the first operation that
 * can add data.
 */
export function refusedGrowthTxn(body: TxnBody, err: ErrorCode): TxnBody {
  const error: ErrorTxn = { type: OpCode.error, err }
  if (body.type !== OpCode.multi) return error
  const skipped: ErrorTxn = { type: OpCode.error, err: ErrorCode.runtimeInconsistency }
  const first = body.txns.findIndex(part => 'znode' in part)
  const txns = body.txns.map((part, i) => (i < first ? part : i === first ? error : skipped))
  return { type: OpCode.multi, txns }
}

/**
 * Returns the type code of a part's result. All creates that return a Stat use the code of create2.
 */
export function resultType(type: number): number {
  return type === OpCode.createContainer || type === OpCode.createTtl ? OpCode.create2 : type
}

export function writeMultiHeader(out: Writer, type: number, done: boolean, err: number): void {
  out.int(type).boolean(done).int(err)
}

/**
 * Writes the result of a failed, undone or skipped operation. Both its header and its body carry
 * the code.
 */
export function writeErrorResult(out: Writer, err: number): void {
  writeMultiHeader(out, OpCode.error, false, err)
  out.int(err)
}

export function writeMultiEnd(out: Writer): void {
  writeMultiHeader(out, OpCode.error, true, -1)
}
