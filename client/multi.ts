/**
 * Sends several operations in one request. With `multi`, either all writes are executed or none.
 * With `multiRead`, all reads see one consistent state.
 */
import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { type MultiOp, type MultiResult, readMultiResults } from '../lib/wire/records/proto.ts'
import {
  checkArgument,
  checkNoMoreArguments,
  checkOptions,
  LIST_RULE,
  NO_OPTIONS,
} from './arguments.ts'
import type { Chroot } from './chroot.ts'
import { type Asked, replyError, ZkError } from './errors.ts'
import {
  buildCreateRequest,
  buildPathRequest,
  CREATE_RULES,
  type Created,
  type CreateOptions,
  checkedVersion,
  type Data,
  encodeZnodeData,
  type PathRequest,
  ZnodeData,
} from './znodes.ts'

/** One operation of a request; `T` is its result. */
export interface Op<T> extends Asked, PathRequest {
  readonly path: string
  readonly kind: 'write' | 'read'
  /**
   * Text that is appended to the path before the path is validated. It stands for the number of a
   * sequential znode.
   */
  readonly suffix?: string
  readonly read: (result: MultiResult, chroot: Chroot) => T
}

export type WriteOp<T> = Op<T> & { readonly kind: 'write' }
export type ReadOp<T> = Op<T> & { readonly kind: 'read' }

/** The results of the operations, in order. */
export type Results<T extends readonly Op<unknown>[]> = {
  -readonly [K in keyof T]: T[K] extends Op<infer R> ? R : never
}

/** The results of a `multiRead`, in order. A read that has failed has a ZkError as its result. */
export type ReadResults<T extends readonly Op<unknown>[]> = {
  -readonly [K in keyof T]: T[K] extends Op<infer R> ? R | ZkError : never
}

/** The error of a failed `multi`. None of its operations was applied. */
export class MultiError extends ZkError {
  /**
   * The index of the operation that failed. `operation` and `path` also describe that operation.
   */
  readonly index: number

  constructor(error: ZkError, index: number) {
    super(error.code, error, { reason: `${error.reason}, so nothing of the multi happened` })
    this.name = 'MultiError'
    this.index = index
  }
}

/** Functions that build the operations for `multi` and `multiRead`. */
export const op: {
  readonly create: (path: string, data?: Data, options?: CreateOptions) => WriteOp<Created>
  readonly delete: (path: string, version?: number) => WriteOp<undefined>
  readonly setData: (path: string, data: Data, version?: number) => WriteOp<Stat>
  /** Fails the multi unless the znode exists and has this version. */
  readonly check: (path: string, version?: number) => WriteOp<undefined>
  readonly getData: (path: string) => ReadOp<ZnodeData>
  readonly getChildren: (path: string) => ReadOp<readonly string[]>
} = {
  create: (path, data = null, options = NO_OPTIONS, ...[surplus]: unknown[]) => {
    const asked = { operation: 'create', path }
    checkOptions(options, CREATE_RULES, asked, surplus)
    const suffix = options.sequential ? '0' : ''
    const { type, write } = buildCreateRequest(data, options, asked)
    return { operation: 'create', path, kind: 'write', suffix, type, write, read: readCreated }
  },
  delete: (path, version, ...[surplus]: unknown[]) => versioned('delete', path, version, surplus),
  setData: (path, data, given, ...[surplus]: unknown[]) => {
    const asked = { operation: 'setData', path }
    checkNoMoreArguments(surplus, asked)
    const bytes = encodeZnodeData(data, asked)
    const version = checkedVersion(given, asked)
    return {
      ...asked,
      kind: 'write',
      ...buildPathRequest('setData', path => ({ path, data: bytes, version })),
      read: result => (result.type === OpCode.setData ? result.stat : unexpected(result)),
    }
  },
  check: (path, version, ...[surplus]: unknown[]) => versioned('check', path, version, surplus),
  getData: (path, ...[surplus]: unknown[]) => ({
    ...reading('getData', path, surplus),
    read: result =>
      result.type === OpCode.getData ? new ZnodeData(result.data, result.stat) : unexpected(result),
  }),
  getChildren: (path, ...[surplus]: unknown[]) => ({
    ...reading('getChildren', path, surplus),
    read: result =>
      result.type === OpCode.getChildren ? (result.names ?? []) : unexpected(result),
  }),
}

const noResult = (): undefined => undefined

/** For bulk writes, in which decoding the results would take as long as sending the requests. */
export function withoutResult(given: WriteOp<unknown>): WriteOp<undefined> {
  const { operation, path, kind, suffix = '', type, write } = given
  return { operation, path, kind, suffix, type, write, read: noResult }
}

/** Returns the function that reads the answer to a multi, as far as its operations need it. */
export function answerReaderFor(ops: readonly Op<unknown>[]): typeof readMultiResults {
  if (!ops.every(({ read }) => read === noResult)) return readMultiResults
  return reader => {
    // All results of a failed multi are errors, so the type of the first one is enough.
    const { position } = reader
    const hasFailed = reader.int() === OpCode.error
    reader.position = position
    return hasFailed ? readMultiResults(reader) : []
  }
}

function readCreated(result: MultiResult, chroot: Chroot): Created {
  if (result.type !== OpCode.create2 && result.type !== OpCode.create) return unexpected(result)
  const stat = result.type === OpCode.create2 ? result.stat : NO_STAT
  return { path: chroot.strip(result.path ?? ''), stat }
}

function reading(
  operation: 'getData' | 'getChildren',
  path: string,
  surplus: unknown,
): Omit<ReadOp<unknown>, 'read'> {
  const asked = { operation, path }
  checkNoMoreArguments(surplus, asked)
  return {
    ...asked,
    kind: 'read',
    ...buildPathRequest(operation, path => ({ path, watch: false })),
  }
}

function versioned(
  operation: 'delete' | 'check',
  path: string,
  given: number | undefined,
  surplus: unknown,
): WriteOp<undefined> {
  const asked = { operation, path }
  checkNoMoreArguments(surplus, asked)
  const version = checkedVersion(given, asked)
  const { type, write } = buildPathRequest(operation, path => ({ path, version }))
  return { operation, path, kind: 'write', type, write, read: noResult }
}

function unexpected(result: MultiResult): never {
  const reason = `the answer has a result of the unexpected type ${result.type}`
  throw new ZkError('marshallingError', UNKNOWN, { reason, mayHaveHappened: true })
}

/**
 * Converts the operations to the records of one request. Throws ZkError if any operation doesn't
 * match the parameter `kind`, such as a read among the writes of a `multi`.
 */
export function multiRecordsOf(
  ops: readonly Op<unknown>[],
  kind: Op<unknown>['kind'],
  chroot: Chroot,
): readonly MultiOp[] {
  const asked = { operation: kind === 'write' ? 'multi' : 'multiRead', path: undefined }
  checkArgument('ops', ops, LIST_RULE, asked)
  return ops.map((each: Op<unknown> | undefined, index) => {
    if (each?.kind !== kind) {
      throw new ZkError('badArguments', asked, { reason: `operation ${index} is no ${kind} of op` })
    }
    const { operation, path, suffix, type, write } = each
    const full = chroot.full(operation, path, suffix)
    return { type, write: writer => write(writer, full) }
  })
}

/** Returns the results of a multi. Throws MultiError if it failed. */
export function multiResultsOf<const T extends readonly Op<unknown>[]>(
  ops: T,
  results: readonly MultiResult[],
  chroot: Chroot,
): Results<T> {
  const failed = results.findIndex(isCause)
  const cause = results[failed]
  if (cause?.type === OpCode.error) {
    throw new MultiError(replyError(cause.err, ops[failed] ?? UNKNOWN), failed)
  }
  return ops.map((op, i) => op.read(results[i] ?? NOTHING, chroot)) as Results<T>
}

/**
 * Apache before 3.7 answers a create in a multi without a stat, so `statOf` reads it afterwards. If
 * that read fails, the result gets the placeholder `NO_STAT`. Throwing would be wrong, because the
 * multi itself has succeeded.
 */
export async function fillInMissingStats(
  results: readonly MultiResult[],
  statOf: (path: string) => Promise<Stat | undefined>,
): Promise<readonly MultiResult[]> {
  if (results.every(({ type }) => type !== OpCode.create)) return results
  const complete = async (result: MultiResult): Promise<MultiResult> => {
    if (result.type !== OpCode.create) return result
    const stat = await statOf(result.path ?? '').catch(() => undefined)
    return stat === undefined ? result : { type: OpCode.create2, path: result.path, stat }
  }
  return await Promise.all(results.map(complete))
}

/**
 * Whether this is the operation that made the multi fail. Earlier operations return `ok`, and later
 * ones `runtimeInconsistency`.
 */
function isCause(result: MultiResult): boolean {
  if (result.type !== OpCode.error) return false
  return result.err !== ErrorCode.ok && result.err !== ErrorCode.runtimeInconsistency
}

/** Returns the results of a multiRead, with an error for each failed read. */
export function readResultsOf<const T extends readonly Op<unknown>[]>(
  ops: T,
  results: readonly MultiResult[],
  chroot: Chroot,
): ReadResults<T> {
  return ops.map((op, i) => {
    const result = results[i] ?? NOTHING
    return result.type === OpCode.error ? replyError(result.err, op) : op.read(result, chroot)
  }) as ReadResults<T>
}

const UNKNOWN: Asked = { operation: 'multi', path: undefined }
const NOTHING: MultiResult = { type: OpCode.error, err: ErrorCode.systemError }
const NO_STAT: Stat = {
  czxid: 0n,
  mzxid: 0n,
  ctime: 0,
  mtime: 0,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: 0n,
  dataLength: 0,
  numChildren: 0,
  pzxid: 0n,
}
