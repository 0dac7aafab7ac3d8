/** The audit log records which user changed what: one event for each request of a client. */

export type AuditOperation =
  | 'serverStart'
  | 'serverStop'
  | 'create'
  | 'delete'
  | 'setData'
  | 'setAcl'
  | 'reconfig'
  | 'multiOperation'
  | 'ephemeralZNodeDeletionOnSessionCloseOrExpire'

type AuditResult = 'success' | 'failure' | 'invoked'

/** One entry of the audit log. Fields without a value are left out of the line. */
export interface AuditEvent {
  readonly session?: bigint | undefined
  /**
   * The user names of all identities that the connection has authenticated as. For events of the
   * server itself, it is the user that runs the process.
   */
  readonly user?: string | undefined
  readonly ip?: string | undefined
  readonly operation: AuditOperation
  readonly znode?: string | undefined
  /** The kind of znode, such as `persistent`, `ephemeral_sequential` or `container`. */
  readonly znodeType?: string | undefined
  /** `scheme:id:cdrwa` entries, joined by commas. */
  readonly acl?: string | undefined
  readonly result: AuditResult
}

/** Destination of audit events. If `isEnabled` is false, callers need not create events. */
export interface AuditRecorder {
  readonly isEnabled: boolean
  record(event: AuditEvent): void
}

export const NO_AUDIT: AuditRecorder = { isEnabled: false, record: () => {} }

/** The event as a line, without the line end: `key=value` joined by tabs. */
export function formatAuditEvent(event: AuditEvent): string {
  const fields: (readonly [string, string | undefined])[] = [
    ['session', event.session === undefined ? undefined : sessionText(event.session)],
    ['user', event.user],
    ['ip', event.ip],
    ['operation', event.operation],
    ['znode', event.znode],
    ['znode_type', event.znodeType],
    ['acl', event.acl],
    ['result', event.result],
  ]
  return fields
    .filter(field => field[1] !== undefined)
    .map(([key, value]) => `${key}=${oneLine(value!)}`)
    .join('\t')
}

function sessionText(session: bigint): string {
  return `0x${BigInt.asUintN(64, session).toString(16)}`
}

/**
 * Replaces tabs and line ends with spaces, so that a client can't forge fields or lines in the
 * audit log by putting them into a path.
 */
function oneLine(text: string): string {
  return text.replace(/[\t\r\n]/g, ' ')
}
