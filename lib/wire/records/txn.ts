/**
 * Transactions, as the log holds them and as PROPOSAL and INFORM carry them (quorum.md "Transaction
 * records"). An entry is TxnHeader (32 bytes) + body + optional TxnDigest (12 bytes).
 */
import { unreachable } from '../../base/invariant.ts'
import { ErrorCode } from '../errors.ts'
import type { SessionId, Zxid } from '../ids.ts'
import { OpCode } from '../opcodes.ts'
import { JuteError, type Reader } from '../reader.ts'
import { Writer } from '../writer.ts'
import { type CreateTxn, readCreate, writeCreate } from './create.ts'
import { type Acl, readAcls, writeAcl } from './data.ts'
import { readSetDataRecord, type SetDataRecord } from './set-data.ts'

export interface DeleteTxn {
  readonly type: typeof OpCode.delete | typeof OpCode.deleteContainer
  readonly path: string
}

export interface SetAclTxn {
  readonly type: typeof OpCode.setAcl
  readonly path: string
  readonly acl: readonly Acl[]
  /** The znode's `aversion` after this transaction. */
  readonly version: number
}

/** A version check, which occurs only inside a multi. */
export interface CheckTxn {
  readonly type: typeof OpCode.check
  readonly path: string
  /** The znode's current version plus one, because that is what Apache writes here. */
  readonly version: number
}

export interface CreateSessionTxn {
  readonly type: typeof OpCode.createSession
  readonly timeoutMs: number
}

export interface CloseSessionTxn {
  readonly type: typeof OpCode.closeSession
  /**
   * The ephemeral znodes to delete. It is null in logs that were written with
   * closeSessionTxn.enabled=false. In that case, all ephemeral znodes that the session still owns
   * are deleted.
   */
  readonly paths: readonly string[] | null
}

export interface ErrorTxn {
  readonly type: typeof OpCode.error
  readonly err: number
}

export type SingleTxn =
  | CreateTxn
  | DeleteTxn
  | SetDataRecord
  | SetAclTxn
  | CheckTxn
  | CreateSessionTxn
  | CloseSessionTxn
  | ErrorTxn

export interface MultiTxn {
  readonly type: typeof OpCode.multi
  readonly txns: readonly SingleTxn[]
}

export type TxnBody = SingleTxn | MultiTxn

/** The leader's digest of the whole tree after the transaction. */
export interface TxnDigest {
  readonly version: number
  readonly treeDigest: bigint
}

export const DIGEST_VERSION = 2

export interface Txn {
  readonly clientId: SessionId
  readonly cxid: number
  readonly zxid: Zxid
  /** The leader's wall-clock time, in milliseconds. */
  readonly timeMs: number
  readonly body: TxnBody
  readonly digest: TxnDigest | null
}

/** Reads one entry that ends where the reader's bytes end. Throws JuteError. */
export function readTxn(reader: Reader): Txn {
  const clientId = reader.long() as SessionId
  const cxid = reader.int()
  const zxid = reader.long() as Zxid
  const timeMs = reader.longAsNumber()
  const type = reader.int()
  const body = type === OpCode.multi ? readMulti(reader) : readSingle(type, reader)
  const digest =
    reader.remaining >= 12 ? { version: reader.int(), treeDigest: reader.long() } : null
  return { clientId, cxid, zxid, timeMs, body, digest }
}

export function writeTxn(writer: Writer, txn: Txn): void {
  writer
    .long(txn.clientId)
    .int(txn.cxid)
    .long(txn.zxid)
    .longFromNumber(txn.timeMs)
    .int(txn.body.type)
  writeTxnBody(writer, txn.body)
  if (txn.digest !== null) writer.int(txn.digest.version).long(txn.digest.treeDigest)
}

function readMulti(reader: Reader): MultiTxn {
  return { type: OpCode.multi, txns: reader.vector(readInner) ?? [] }
}

/** Reads one part of a multi in place, without copying its bytes. */
function readInner(reader: Reader): SingleTxn {
  const type = reader.int()
  const length = reader.range()
  if (length < 0) throw new JuteError(`null body of a ${type} inside a multi`)
  // When Apache applies a failed multi, it changes the type of each operation before the failing
  // one to `error`, but keeps the operation's original body. We read such an operation as an error
  // with the code OK.
  if (type === OpCode.error && length > 4) return { type, err: ErrorCode.ok }
  const { end, position: next } = reader
  reader.position = reader.rangeStart
  reader.end = next
  const txn = readSingle(type, reader)
  reader.position = next
  reader.end = end
  return txn
}

function readSingle(type: number, reader: Reader): SingleTxn {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      return withPath(readCreate(type, reader))
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { type, path: reader.text() }
    case OpCode.setData:
    case OpCode.reconfig:
      return withPath(readSetDataRecord(type, reader))
    case OpCode.setAcl:
      return { type, path: reader.text(), acl: acls(reader), version: reader.int() }
    case OpCode.check:
      return { type, path: reader.text(), version: reader.int() }
    case OpCode.createSession:
      return { type, timeoutMs: reader.int() }
    case OpCode.closeSession:
      // The transaction may have no list of paths, for example with closeSessionTxn.enabled=false
      // or if the list was too long. Then either nothing is left to read, or only the 12-byte
      // digest.
      return {
        type,
        paths: reader.remaining === 0 || reader.remaining === 12 ? null : paths(reader),
      }
    case OpCode.error:
      return { type, err: reader.int() }
    default:
      throw new JuteError(`transaction of unknown type ${type}`)
  }
}

function withPath<Body extends CreateTxn | SetDataRecord>(body: Body): Body {
  if (body.znode.pathLength < 0) throw new JuteError('null string')
  return body
}

function acls(reader: Reader): readonly Acl[] {
  return readAcls(reader) ?? []
}

function paths(reader: Reader): string[] {
  return reader.strings() ?? []
}

/** The body alone, as it appears inside an entry or a multi. */
export function writeTxnBody(writer: Writer, body: TxnBody): void {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      writeCreate(writer, body)
      return
    case OpCode.delete:
    case OpCode.deleteContainer:
      writer.string(body.path)
      return
    case OpCode.setData:
    case OpCode.reconfig:
      body.znode.write(writer).int(body.version)
      return
    case OpCode.setAcl:
      writer.string(body.path).vector(body.acl, writeAcl).int(body.version)
      return
    case OpCode.check:
      writer.string(body.path).int(body.version)
      return
    case OpCode.createSession:
      writer.int(body.timeoutMs)
      return
    case OpCode.closeSession:
      if (body.paths !== null) writer.strings(body.paths)
      return
    case OpCode.error:
      writer.int(body.err)
      return
    case OpCode.multi:
      writer.int(body.txns.length)
      for (const part of body.txns) writeInner(writer, part)
      return
    default:
      unreachable(body)
  }
}

function writeInner(writer: Writer, body: SingleTxn): void {
  writer.int(body.type)
  const mark = writer.beginFrame()
  writeTxnBody(writer, body)
  writer.endFrame(mark)
}
