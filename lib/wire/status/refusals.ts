/**
 * A member's record of the connections, logins and requests that it has refused, as it appears in
 * the answer to `zabstate` (docs/reference/failure-kinds.md).
 */
import { omitUndefined } from '../../base/omit-undefined.ts'
import { kindIn } from './failure-kinds.ts'

/** Each kind with its description. A test keeps the reference in step with this table. */
export const REFUSAL_KINDS = {
  login: 'A login with SASL or `addauth` has failed.',
  saslOff: 'A client has tried a SASL login, but the member has no SASL settings for clients.',
  loginRequired: 'A client has sent a request without the login that the member requires.',
  wrongEnsemble: 'A client has asked for an ensemble with another `ensembleAuthName`.',
  noAuth: 'An ACL, or the subtrees of a user, did not allow a request.',
  certificate: "A client's certificate was missing or not accepted.",
  tlsHandshake: 'A TLS handshake has failed for another reason, or the client has broken it off.',
  plaintext: 'A ZooKeeper client has connected without TLS where TLS is required.',
  unexpectedTls: 'A client has begun a TLS handshake on a port without TLS.',
  tooLarge: 'A request was larger than `jute.maxbuffer`.',
  newerZxid: 'A client has seen a newer zxid than the member has.',
  expiredSession: 'A client wanted to resume a session that has expired or is unknown.',
  connectionLimit: '`maxClientCnxns`, `maxCnxns` or the limit on open files was reached.',
  throttled: 'A throttle has turned a connection or a request away.',
  quota: 'A hard quota, or a limit on the watches or ephemeral znodes of a session, was reached.',
  memory: 'A client was refused or disconnected because memory was short.',
  slowClient: 'A client was disconnected because it did not read its replies.',
  readOnly: 'A write or a session was refused because the member accepts no writes.',
  notServing: 'A client has connected while the member did not serve.',
  disabled: 'A request needs a feature that is turned off or unknown, such as TTL znodes.',
  invalidAcl: 'A request has contained an invalid ACL.',
  malformed: 'A request could not be read.',
  fourLetterWord: 'A four-letter word is not in `4lw.commands.whitelist`.',
  notZookeeper: 'The other side spoke another protocol, as port scanners and HTTP probes do.',
  adminLogin: 'The AdminServer or the dashboard has refused a login.',
  httpTls: 'A TLS handshake on the port of the AdminServer or of the metrics has failed.',
  memberTls: 'A TLS handshake on the quorum port or the election port has failed.',
  memberSasl: 'A SASL login on the quorum port or the election port has failed.',
  other: 'Any other refusal.',
} as const

export type RefusalKind = keyof typeof REFUSAL_KINDS
export const ALL_REFUSAL_KINDS = Object.keys(REFUSAL_KINDS) as readonly RefusalKind[]

/**
 * A series of refusals ends after a pause of this length. It is a little more than a minute, so
 * that a job which runs every minute stays in one series.
 */
export const SERIES_PAUSE_MS = 70_000

/** `zk` reads this path, padded to the size in question, to find out `jute.maxbuffer`. */
export const SIZE_PROBE_PATH = '/zk-is-testing-jute.maxbuffer'

/** `zk` offers this protocol in the TLS handshakes of its probes, which mark them as such. */
export const PROBE_PROTOCOL = 'zkcluster-probe'
/** A proxy that speaks ALPN would refuse a list without a protocol that it knows. */
export const PROBE_TLS: { readonly ALPNProtocols: string[] } = {
  ALPNProtocols: [PROBE_PROTOCOL, 'http/1.1'],
}

/** How many addresses a series has besides the latest one. */
export const EARLIER_SOURCES_MAX = 3

/** The last refusal of one address. */
export interface RefusalSource {
  readonly address: string
  readonly agoMs: number
  readonly detail?: string
}

/** The latest series of refusals of one kind. */
export interface RefusalSeries {
  readonly kind: RefusalKind
  /** It is 0 for a probe of `zk`, which is reported only so that `zk` can learn the reason. */
  readonly count: number
  /** The time between its first and its latest refusal. */
  readonly forMs: number
  /** The time since its latest refusal. */
  readonly agoMs: number
  /** The IP address of the latest one. Like `detail`, it may need a login. */
  readonly address?: string
  /** What the member knows about the latest one, as a clause. It never has the name of a login. */
  readonly detail?: string
  /** The other addresses in this series, with the latest first. They may need a login too. */
  readonly earlier?: readonly RefusalSource[]
}

/** Tells the record of a refusal. A probe of `zk` is no application, and isn't counted. */
export type OnRefusal = (
  kind: RefusalKind,
  address: string,
  detail?: string,
  isProbe?: boolean,
) => void

export type RefusalSeriesFields = {
  readonly kind: RefusalKind
  readonly count: number
  readonly for_ms: number
  readonly ago_ms: number
  readonly address?: string
  readonly detail?: string
  readonly earlier?: readonly SourceFields[]
}

type SourceFields = { readonly address: string; readonly ago_ms: number; readonly detail?: string }

export const REFUSAL_DETAIL_MAX = 500

export function refusalSeriesFields(
  { kind, count, forMs, agoMs, address, detail, earlier }: RefusalSeries,
  showsDetails: boolean,
): RefusalSeriesFields {
  const others = earlier?.map(({ agoMs: ms, ...source }) => ({ ...source, ago_ms: ms }))
  const details = showsDetails && omitUndefined({ address, detail, earlier: others })
  return { kind, count, for_ms: forMs, ago_ms: agoMs, ...details }
}

export function readRefusalSeries(value: unknown): RefusalSeries | undefined {
  const fields = Object(value) as { readonly [Name in keyof RefusalSeriesFields]?: unknown }
  const { count, for_ms: forMs, ago_ms: agoMs } = fields
  const kind = kindIn(ALL_REFUSAL_KINDS, fields.kind)
  const hasFigures =
    typeof count === 'number' && typeof forMs === 'number' && typeof agoMs === 'number'
  if (kind === undefined || !hasFigures) return undefined
  const listed = Array.isArray(fields.earlier) ? fields.earlier.slice(0, EARLIER_SOURCES_MAX) : []
  const earlier = listed.flatMap((each: unknown): RefusalSource[] => {
    const source = Object(each) as { readonly [Name in keyof SourceFields]?: unknown }
    const { address, ...rest } = textsOf(source)
    const { ago_ms: ms } = source
    return address === undefined || typeof ms !== 'number' ? [] : [{ address, agoMs: ms, ...rest }]
  })
  return { kind, count, forMs, agoMs, ...textsOf(fields), ...(earlier.length > 0 && { earlier }) }
}

function textsOf(fields: {
  readonly address?: unknown
  readonly detail?: unknown
}): Pick<RefusalSeries, 'address' | 'detail'> {
  const [address, detail] = [fields.address, fields.detail].map(text =>
    typeof text === 'string' ? text.slice(0, REFUSAL_DETAIL_MAX) : undefined,
  )
  return omitUndefined({ address, detail })
}
