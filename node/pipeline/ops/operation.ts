/** The types of the rows in `table.ts`, each of which describes one operation. */
import type { AuditEvent, AuditOperation } from '../../../lib/base/audit.ts'
import type { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import type { SingleTxn, TxnBody } from '../../../lib/wire/records/txn.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { Config } from '../../config/config.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import type { Connection } from '../connections/connection.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'

/**
 * Executes a read immediately. It writes the body of the reply to `out`, or returns the error code
 * to send instead.
 */
export type ReadHandler = (
  database: Database,
  connection: Connection,
  reader: Reader,
  out: Writer,
  config: Config,
) => ErrorCode

export interface ReadOperation {
  /**
   * How the request is routed. On a standalone server, a `sync` is a plain read. In an ensemble, it
   * has to go through the leader.
   */
  readonly route: 'read' | 'sync'
  /** The operation's name, as `cons` prints it. */
  readonly name: string
  /** True if the operation's cost grows with the size of the tree or of the request. */
  readonly mayTakeLong: boolean
  /**
   * False if the reply consists only of a header. If such an operation triggers watch events, the
   * events are sent before the reply.
   */
  readonly hasBody: boolean
  readonly run: ReadHandler
}

/**
 * A write operation. `Request` is the type of its parsed request, and `Body` is the type of its
 * transaction.
 */
export interface WriteOperation<Request = unknown, Body extends TxnBody = TxnBody>
  extends WritePreparation<Request, Body> {
  readonly route: 'write'
  readonly name: string
  readonly mayTakeLong: boolean
  /** Reads the record after the header. Throws JuteError. */
  read(reader: Reader, type: number): Request
  /**
   * Writes the body of the reply, with `node` as it is after the transaction. Without this method,
   * the reply has no body.
   */
  writeResult?(out: Writer, tree: DataTree, txn: Body, node: number): void
  /**
   * Returns the permission that enableEagerACLCheck checks early. Without this method, nothing is
   * checked early.
   */
  neededRight?(request: Request): RequiredPermission | undefined
  /** The operation's name in the audit log. Without it, the operation isn't audited. */
  readonly audit?: AuditOperation
  /** Further details for the audit log, from the request and from its transaction. */
  auditRequest?(request: Request): AuditDetails
  auditTxn?(txn: Body): AuditDetails
}

export interface WritePreparation<Request = unknown, Body extends TxnBody = TxnBody> {
  /**
   * Checks the request against the tree and the pending changes of earlier requests. If the request
   * is valid, adds its changes to the pending ones and returns the transaction. Otherwise returns
   * the error code.
   */
  prepare(checks: WriteChecks, requester: Requester, request: Request): Body | ErrorCode
}

/** An operation inside a multi. */
export type PartOperation<Request = unknown> = Pick<
  WriteOperation<Request, SingleTxn>,
  'read' | 'prepare'
>

export interface RequiredPermission {
  readonly path: string | null
  /**
   * The required permission. The permissions `create` and `delete` are checked on the parent znode.
   */
  readonly perm: number
  /** An ACL in the request, which must be valid. */
  readonly acl?: readonly RawAcl[] | null
}

type AuditDetails = Pick<AuditEvent, 'znode' | 'znodeType' | 'acl'>

export interface OtherOperation {
  /**
   * How the request is routed. With `close`, the connection is closed without a reply. `unknown`
   * marks an operation that isn't allowed as a standalone request. A client that sends one anyway
   * gets error -6 (unimplemented) and is disconnected.
   */
  readonly route: 'auth' | 'sasl' | 'close' | 'unknown'
  readonly name: string
  readonly mayTakeLong: false
}

export type Operation = ReadOperation | WriteOperation | OtherOperation
