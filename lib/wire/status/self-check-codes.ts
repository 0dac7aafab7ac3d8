/**
 * The codes that stand beside the sentences of a self-check (docs/reference/ok-to-stop.md).
 * Programs decide by them, so a released code never changes its meaning. A code that only a later
 * release knows is read as `other`. Those of failed connections are in `failure-kinds.ts`.
 */

/** Why a member can't write. `full` includes a used-up disk quota. */
export const WRITE_FAILURES = ['full', 'hung', 'readOnly', 'denied', 'failing', 'other'] as const
export type WriteFailure = (typeof WRITE_FAILURES)[number]

/** Why a member wouldn't start and join again. */
export const START_FAILURES = [
  'config',
  'tls',
  'kerberos',
  /** It would start under another id, or standalone. */
  'identity',
  'dataAccess',
  'dataMoved',
  'dataDamaged',
  'epochs',
  /** A name at which it listens can't be resolved. */
  'unresolved',
  /** An address at which it listens belongs to another machine. */
  'foreignAddress',
  /** Its own name leads to a loopback address, at which the other members can't reach it. */
  'loopback',
  'portTaken',
  'portTwice',
  /** Its TLS clients couldn't connect again. */
  'tlsClients',
  /** It would run without any port for clients. */
  'noClientPort',
  'other',
] as const
export type StartFailure = (typeof START_FAILURES)[number]

/** Why a member can't tell whether it would start again. */
export const START_GAPS = [
  /** A script with its variables has changed. */
  'variables',
  'krb5Conf',
  'jaasFlag',
  'newVoters',
  'clientTrust',
  'programGone',
  'descriptors',
  'slow',
  'other',
] as const
export type StartGap = (typeof START_GAPS)[number]
