/** What the rows of `table.ts` say of an operation. */
import type { AuditEvent, AuditOperation } from '../../../lib/base/audit.ts'
import type { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import type { SingleTxn, TxnBody } from '../../../lib/wire/records/txn.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import type { Connection } from '../connection.ts'
import type { Requester, WriteChecks } from '../write-checks.ts'

/** Answers at once: writes the body of the reply, or returns the error that replaces it. */
export type ReadHandler = (
  database: Database,
  connection: Connection,
  reader: Reader,
  out: Writer,
) => ErrorCode

export interface ReadOperation {
  /** `sync`: a plain read on a standalone member. Elsewhere the ensemble is asked first. */
  readonly route: 'read' | 'sync'
  /** As `cons` prints it. */
  readonly name: string
  /** Its cost grows with the tree or with the request. */
  readonly mayTakeLong: boolean
  /** False: the reply is only a header. Events, if any, are sent before it. */
  readonly hasBody: boolean
  readonly run: ReadHandler
}

/** A write: `Request` is its record, `Body` its transaction. */
export interface WriteOperation<Request = unknown, Body extends TxnBody = TxnBody>
  extends Preparation<Request, Body> {
  readonly route: 'write'
  readonly name: string
  readonly mayTakeLong: boolean
  /** Reads the record behind the header. Throws JuteError. */
  read(reader: Reader, type: number): Request
  /** Writes the body of the reply, with `node` as it is after the transaction. Absent: no body. */
  writeResult?(out: Writer, tree: DataTree, txn: Body, node: number): void
  /** Absent: no right is checked early (enableEagerACLCheck). */
  neededRight?(request: Request): NeededRight | undefined
  /** Absent: the operation is not audited. */
  readonly audit?: AuditOperation
  /** What the audit log says besides, of the request and of its transaction. */
  auditRequest?(request: Request): AuditDetails
  auditTxn?(txn: Body): AuditDetails
}

export interface Preparation<Request = unknown, Body extends TxnBody = TxnBody> {
  /**
   * Checks the request against the tree and all pending changes, and adds its own changes to them.
   * Returns the transaction, or the error that refuses the request.
   */
  prepare(checks: WriteChecks, requester: Requester, request: Request): Body | ErrorCode
}

/** An operation inside a multi. */
export type PartOperation<Request = unknown> = Pick<
  WriteOperation<Request, SingleTxn>,
  'read' | 'prepare'
>

export interface NeededRight {
  readonly path: string | null
  /** `create` and `delete` are rights on the parent. */
  readonly perm: number
  /** An ACL in the request, which must be valid. */
  readonly acl?: readonly RawAcl[] | null
}

type AuditDetails = Pick<AuditEvent, 'znode' | 'znodeType' | 'acl'>

export interface OtherOperation {
  /**
   * `close`: the connection is closed without a reply. `unknown`: clients cannot ask for it alone;
   * they get -6, then the connection closes.
   */
  readonly route: 'auth' | 'sasl' | 'close' | 'unknown'
  readonly name: string
  readonly mayTakeLong: false
}

export type Operation = ReadOperation | WriteOperation | OtherOperation
