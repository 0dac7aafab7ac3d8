/**
 * Error codes that travel in reply headers (client.md "Error codes"). `npm run generate` copies
 * their comments to docs/reference/client-api.md, so they are written for users of our client.
 */
export const ErrorCode = {
  ok: 0,
  /** A general error of the server. zkcluster's servers don't send it. */
  systemError: -1,
  /** An operation of a `multi` was skipped, because an earlier operation failed. */
  runtimeInconsistency: -2,
  /** The server has found an inconsistency in its data. zkcluster's servers don't send it. */
  dataInconsistency: -3,
  /**
   * The connection was lost before the reply came, or `connect` found no server. Check
   * `mayHaveHappened` before you repeat a write.
   */
  connectionLoss: -4,
  /**
   * A request or a reply can't be read, or the reply to a `multiRead` would be too large. The
   * client also uses this code for a value that isn't valid JSON.
   */
  marshallingError: -5,
  /**
   * The server doesn't support the operation, or the feature is off, as TTL znodes are without
   * `extendedTypesEnabled`.
   */
  unimplemented: -6,
  /** Other client libraries use this code for timeouts. This client uses `requestTimeout`. */
  operationTimeout: -7,
  /**
   * A path, an option or another argument is invalid, or the request is larger than
   * `requestMaxBytes`.
   */
  badArguments: -8,
  /** The server doesn't know the session that sent a write. */
  unknownSession: -12,
  /** A `reconfig` was refused, because too few of the new voters are connected and up to date. */
  newConfigNoQuorum: -13,
  /** A `reconfig` was refused, because another one hasn't finished yet. */
  reconfigInProgress: -14,
  /** The server has sent a code that this client doesn't know. The message has its number. */
  apiError: -100,
  /** The znode doesn't exist. For `create`, its parent or the client's chroot doesn't exist. */
  noNode: -101,
  /** The ACL doesn't give this client the permission that it needs. */
  noAuth: -102,
  /**
   * The znode's version differs from the option `version`, usually because another client has
   * changed the znode. Read it again, or use `update`.
   */
  badVersion: -103,
  /** The parent is an ephemeral znode, which can't have children. */
  noChildrenForEphemerals: -108,
  /** The znode already exists. */
  nodeExists: -110,
  /**
   * The znode can't be deleted, because it has children. The option `recursive` deletes them too.
   */
  notEmpty: -111,
  /**
   * The session has expired, and its ephemeral znodes are gone. Connect again, or use the option
   * `renew`.
   */
  sessionExpired: -112,
  /** Only other client libraries use this code. */
  invalidCallback: -113,
  /**
   * The ACL is empty or malformed, or it uses the scheme `auth` although the client hasn't logged
   * in.
   */
  invalidAcl: -114,
  /** The server doesn't accept the credentials, or the client can't get a Kerberos ticket. */
  authFailed: -115,
  /** The client has been closed. */
  closing: -116,
  /**
   * The session has moved to another server. zkcluster's servers close the old connection instead
   * of sending this code.
   */
  sessionMoved: -118,
  /**
   * The server refuses the write, because it has no quorum, its disk or memory is full, or its
   * files were deleted.
   */
  notReadOnly: -119,
  /**
   * A local session can't create ephemeral znodes unless the servers have
   * `localSessionsUpgradingEnabled`.
   */
  ephemeralOnLocalSession: -120,
  /** The watch that you want to remove doesn't exist. */
  noWatcher: -121,
  /**
   * No server answered within the session timeout. Check `mayHaveHappened` before you repeat a
   * write.
   */
  requestTimeout: -122,
  /** A `reconfig` was refused, because the servers don't have `reconfigEnabled=true`. */
  reconfigDisabled: -123,
  /** The servers require a login, and this client hasn't logged in. */
  sessionClosedRequireSaslAuth: -124,
  /**
   * A write would exceed a hard quota or `session.maxEphemerals`. For a read, the server refuses
   * the watch, because of `session.maxWatches` or because it is short of memory.
   */
  quotaExceeded: -125,
  /** The server is overloaded, or the session has exceeded its request rate. */
  throttledOp: -127,
} as const
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode]

const NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]))

/** A readable name of a code; `error -N` for an unknown one. */
export function errorName(code: number): string {
  return NAMES.get(code) ?? `error ${code}`
}
