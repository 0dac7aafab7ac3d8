/** The errors of requests. */
import { ErrorCode, errorName } from '../lib/wire/errors.ts'
import { parentOf } from '../lib/wire/paths.ts'

/**
 * The name of a ZooKeeper error in camel case, such as `noNode`, `badVersion` or `sessionExpired`.
 */
export type ZkErrorCode = Exclude<keyof typeof ErrorCode, 'ok'>

/** Explanations for codes whose name isn't self-explanatory. */
const REASONS: Readonly<Partial<Record<ZkErrorCode, string>>> = {
  noNode: 'there is no such znode',
  nodeExists: 'the znode already exists',
  notEmpty: 'the znode has children',
  noAuth: 'the ACL does not give this client permission',
  badVersion: 'the version of the znode does not match the expected version',
  badArguments: 'the server rejected the arguments as invalid',
  marshallingError: 'the server cannot read or carry out the request',
  unimplemented: 'the server does not support this operation, or the feature is disabled',
  invalidAcl: 'the server does not accept this ACL',
  noChildrenForEphemerals: 'ephemeral znodes cannot have children',
  notReadOnly: 'the server refuses this write: it has no quorum, or its disk or memory is full',
  sessionExpired: 'the session has expired, and its ephemeral znodes are gone',
  closing: 'the client is closed',
  connectionLoss: 'the connection to the server was lost',
  requestTimeout: 'the server did not answer within the session timeout',
  authFailed: 'the server does not accept the credentials',
  noWatcher: 'there is no such watch',
  quotaExceeded: 'the quota of the subtree is used up',
  throttledOp: 'the server is overloaded, or this session is above its request rate',
  reconfigDisabled: 'reconfigEnabled is not set on the servers',
  newConfigNoQuorum: 'no quorum of the new voters is connected and up to date',
  sessionClosedRequireSaslAuth: 'the servers require clients to authenticate',
}

const CODES = new Map<number, ZkErrorCode>(
  Object.entries(ErrorCode).map(([name, code]) => [code, name as ZkErrorCode]),
)

/** Explains a code in words. */
function reasonOf(code: ZkErrorCode): string {
  return REASONS[code] ?? code
}

/** The request to which an error belongs. */
export interface Asked {
  /** The name of the client method that was called, such as `getData`. */
  readonly operation: string
  /** The path as the caller gave it, relative to the chroot. */
  readonly path: string | undefined
}

export interface ErrorDetails {
  /** A text to use instead of the standard explanation of the code. */
  readonly reason?: string | undefined
  readonly mayHaveHappened?: boolean
}

/**
 * The error of a failed request. `code` says why it failed, and `operation` and `path` name the
 * request.
 */
export class ZkError extends Error {
  readonly code: ZkErrorCode
  /** Why the request failed. This is `message` without the operation, the path and the code. */
  readonly reason: string
  readonly operation: string
  readonly path: string | undefined
  /**
   * True if the request was a write whose answer was lost, so the server may have applied it. False
   * if the request certainly changed nothing.
   */
  readonly mayHaveHappened: boolean

  constructor(code: ZkErrorCode, { operation, path }: Asked, details: ErrorDetails = {}) {
    const { reason = reasonOf(code), mayHaveHappened = false } = details
    const doubt = mayHaveHappened ? '; the change may have been applied' : ''
    super(`${path === undefined ? operation : `${operation} ${path}`}: ${reason}${doubt} (${code})`)
    this.name = 'ZkError'
    this.code = code
    this.reason = reason
    this.operation = operation
    this.path = path
    this.mayHaveHappened = mayHaveHappened
  }
}

/** Creates the error for a reply. */
export function replyError(err: number, asked: Asked): ZkError {
  const code = CODES.get(err)
  if (code !== undefined) return new ZkError(code, asked, { reason: causeOf(code, asked) })
  return new ZkError('apiError', asked, { reason: `the server says ${errorName(err)}` })
}

const WATCHING: ReadonlySet<string> = new Set(['exists', 'getData', 'getChildren', 'addWatch'])

/**
 * Whether a read failed because the server refused its watch. Quotas limit only writes, so
 * `quotaExceeded` can mean nothing else for a read.
 */
export function isWatchRefusal(error: unknown): boolean {
  return error instanceof ZkError && error.code === 'quotaExceeded' && WATCHING.has(error.operation)
}

/**
 * Explains what a code means for this operation. Returns undefined if the code needs no
 * explanation.
 */
function causeOf(code: ZkErrorCode, { operation, path }: Asked): string | undefined {
  if (code === 'quotaExceeded' && WATCHING.has(operation)) {
    return 'the server refuses another watch: it is short of memory, or this session has reached session.maxWatches'
  }
  if (code === 'quotaExceeded' && operation === 'create') {
    return `${reasonOf(code)}, or this session has reached session.maxEphemerals`
  }
  if (code !== 'noNode' || operation !== 'create' || path === undefined) return undefined
  const parent = parentOf(path)
  // Even a create directly below the root can fail because the parent is missing. That happens if
  // the client uses a chroot that doesn't exist.
  return `${parent === '' ? 'the chroot of this client' : `the parent ${parent}`} does not exist`
}
