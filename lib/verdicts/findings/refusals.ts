/**
 * The findings about clients that the members keep refusing. They are always warnings, because the
 * ensemble itself works.
 */
import { formatCount, formatDuration } from '../../base/amounts.ts'
import {
  type RefusalKind,
  type RefusalSeries,
  SERIES_PAUSE_MS,
} from '../../wire/status/refusals.ts'
import { capitalize, type Finding, inLines, joinNames } from './finding.ts'
import { distinctMembers, type EnsembleSigns, type MemberSigns } from './signs.ts'

/** A port scan or a mistyped password is over sooner, and a person gives up after fewer tries. */
const LASTING_MS = 60_000
const REFUSALS_MIN = 4
/** Members retry within seconds, so a longer pause means that their problem has been solved. */
const MEMBER_PAUSE_MS = 15_000
/** An address that was last refused longer ago has probably been repaired. */
const SOURCE_MS: number = 15 * 60_000
const SOURCES_MAX = 6

interface Rule {
  /** Completes "Member 1 keeps refusing …". */
  readonly whom: string
  readonly remedy: string
  /** Whether another finding already names the cause of this member's refusals. */
  readonly isSaid?: (member: MemberSigns, ensemble: EnsembleSigns) => boolean
  readonly pauseMs?: number
}

function isMemberFailureKnown(_: MemberSigns, { members, stops }: EnsembleSigns): boolean {
  return (
    members.some(({ joinTrouble }) => joinTrouble !== undefined) ||
    stops?.faults.some(({ kind }) => kind === 'connection') === true
  )
}

/**
 * The rules, with likely causes before their consequences. A kind without a rule is only counted,
 * because it is harmless or because a finding about the member itself explains it.
 */
const RULES: Readonly<Record<RefusalKind, Rule | undefined>> = {
  newerZxid: {
    whom: 'clients that have seen a newer zxid than the ensemble has',
    remedy:
      'Restart those applications. They remember writes that are gone, as after a restore or a rebuild of the ensemble, or they come from another ensemble.',
  },
  certificate: {
    whom: 'clients because of their TLS certificates',
    remedy: "Give that client a valid certificate from a CA in the members' ssl.trustStore.",
  },
  plaintext: {
    whom: 'clients that connect without TLS where TLS is required',
    remedy:
      'Turn TLS on in that client (zookeeper.client.secure=true in Java), or give it a port that accepts plain text.',
  },
  unexpectedTls: {
    whom: 'clients that use TLS on a port without TLS',
    remedy: 'Point that client to secureClientPort, or turn TLS off in it.',
  },
  tlsHandshake: {
    whom: 'clients whose TLS handshake fails',
    remedy:
      "Check that the client trusts the CA of the member's certificate, that this certificate has the name which the client uses, and that both sides share a TLS version.",
  },
  login: {
    whom: 'logins',
    remedy:
      "Check that client's user name and password, or its Kerberos ticket, against the members' settings.",
  },
  saslOff: {
    whom: 'SASL logins, because SASL is not set up there',
    remedy:
      'Give that member a JAAS file with a Server section (-Djava.security.auth.login.config), and restart it. If this ensemble is not meant to use SASL, set zookeeper.sasl.client=false in that client.',
  },
  loginRequired: {
    whom: 'clients that have not logged in',
    remedy: 'Give that client a login. If it has one, its log says why it does not use it.',
  },
  wrongEnsemble: {
    whom: 'clients that ask for another ensemble',
    remedy: "Check that client's connect string, and the members' ensembleAuthName.",
  },
  noAuth: {
    whom: 'requests for lack of permission (NoAuth)',
    remedy:
      "Check that client's login, and the ACLs of its znodes with `zk getAcl`. With the scheme digest, a wrong password is accepted at first, and shows only in this way.",
  },
  tooLarge: {
    whom: 'requests that are too large',
    remedy:
      'The client sees only a lost connection. Make it send smaller requests, or raise jute.maxbuffer on all members and clients.',
  },
  connectionLimit: {
    whom: 'connections because of a limit',
    remedy:
      'Check how many connections that application needs. If many clients share one address, raise the limit.',
    isSaid: ({ connectionTrouble }) => connectionTrouble !== undefined,
  },
  memory: {
    whom: 'clients for lack of memory',
    remedy:
      'Check the clients at that address, or give the members more memory (docs/troubleshooting/memory.md).',
    isSaid: ({ memoryTrouble }) => memoryTrouble !== undefined,
  },
  quota: {
    whom: 'requests that exceed a quota or a limit per session (QuotaExceeded)',
    remedy:
      "The member's log names the limit. Raise it, or make that application keep fewer znodes or watches.",
    isSaid: ({ memoryShortages }) => memoryShortages?.includes('watches') === true,
  },
  throttled: {
    whom: 'clients because of a throttle',
    remedy:
      '`zk top` shows the busiest clients. Slow them down, or raise the limit of that throttle.',
  },
  slowClient: {
    whom: 'clients that do not read their replies',
    remedy: 'Check whether that application hangs, or has a slow network.',
  },
  expiredSession: {
    whom: 'clients whose sessions have expired',
    remedy:
      'That application probably pauses for longer than its session timeout, as during garbage collection, or loses its network. `zk expiries` shows why. Restart it only if it keeps asking for the same session.',
  },
  invalidAcl: {
    whom: 'requests with an invalid ACL (InvalidACL)',
    remedy: 'Check the ACLs that this application sets. The scheme auth works only after a login.',
  },
  disabled: {
    whom: 'requests for a feature that is turned off or unknown',
    remedy:
      'TTL znodes need extendedTypesEnabled=true, and a reconfig needs reconfigEnabled=true, on all members.',
  },
  malformed: {
    whom: 'requests that cannot be read',
    remedy: "Check that application's ZooKeeper library, and any proxy between it and the member.",
  },
  fourLetterWord: {
    whom: 'four-letter words that are not allowed',
    remedy: 'If a probe or a monitoring tool needs that word, add it to 4lw.commands.whitelist.',
  },
  adminLogin: {
    whom: 'logins to the AdminServer or the dashboard',
    remedy:
      'Check the credentials of the script or tool at that address (docs/reference/admin-server.md#access).',
  },
  httpTls: {
    whom: 'HTTPS connections to the AdminServer or the metrics',
    remedy: 'Check the certificate and the trusted CAs of the tool at that address.',
  },
  memberTls: {
    whom: 'connections on the ports for members because of TLS',
    remedy:
      'If a member or an archiver runs at that address, check its certificate and its sslQuorum setting.',
    isSaid: isMemberFailureKnown,
    pauseMs: MEMBER_PAUSE_MS,
  },
  memberSasl: {
    whom: 'logins on the ports for members',
    remedy:
      'If a member or an archiver runs at that address, check its JAAS file and its SASL settings.',
    isSaid: isMemberFailureKnown,
    pauseMs: MEMBER_PAUSE_MS,
  },
  other: { whom: 'clients', remedy: "The member's log says more." },
  readOnly: undefined,
  notServing: undefined,
  notZookeeper: undefined,
}

export function refusalFindings(ensemble: EnsembleSigns): readonly Finding[] {
  const members = distinctMembers(ensemble)
  return Object.entries(RULES).flatMap(([kind, rule]) => {
    if (rule === undefined) return []
    const series = members
      // A member that ends the tool's connections has only shown the refusals of the tool itself.
      .filter(member => member.state !== 'closing' && rule.isSaid?.(member, ensemble) !== true)
      .flatMap(({ name, refusals = [] }) => refusals.map(each => ({ ...each, name })))
      .filter(each => each.kind === kind && each.count > 0)
      .filter(each => each.agoMs <= (rule.pauseMs ?? SERIES_PAUSE_MS))
    return findingOf(rule, series) ?? []
  })
}

/** The members' series count together, because a refused client tries one member after another. */
function findingOf(
  { whom, remedy }: Rule,
  series: readonly (RefusalSeries & { readonly name: string })[],
): Finding | undefined {
  const count = series.reduce((sum, each) => sum + each.count, 0)
  const latestFirst = series.toSorted((a, b) => a.agoMs - b.agoMs)
  const sinceMs = Math.max(...series.map(({ agoMs, forMs }) => agoMs + forMs))
  if (count < REFUSALS_MIN || sinceMs - latestFirst[0]!.agoMs < LASTING_MS) return undefined
  const names = [...new Set(series.map(({ name }) => name))]
  const head = `${capitalize(joinNames(names))} ${names.length > 1 ? 'keep' : 'keeps'} refusing ${whom}: ${formatCount(count)} times in the last ${periodText(sinceMs)}.`
  // A member leaves the address out if it needs a login.
  const located = series
    .flatMap(({ earlier = [], ...latest }): Source[] => [latest, ...earlier])
    .filter(({ address, agoMs }) => address !== undefined && agoMs <= SOURCE_MS)
    .sort((a, b) => a.agoMs - b.agoMs)
  const sources = (located.length > 0 ? located : latestFirst)
    .filter(({ address }, i, all) => all.findIndex(each => each.address === address) === i)
    .slice(0, SOURCES_MAX)
  const lines = sources.map(
    (each, i) => `${i === 0 ? 'The latest' : 'Another one'} ${sourceText(each)}.`,
  )
  return { level: 'warning', check: 'refusals', ...inLines([head, ...lines]), remedy }
}

/** Rounds up, so that the period covers everything that was counted. */
function periodText(ms: number): string {
  if (ms < 120_000) return `${Math.ceil(ms / 1000)} s`
  const unitMs = ms < 86_400_000 ? 60_000 : 3_600_000
  return formatDuration(Math.ceil(ms / unitMs) * unitMs)
}

type Source = Pick<RefusalSeries, 'address' | 'agoMs' | 'detail'>

function sourceText({ address, agoMs, detail }: Source): string {
  const ago = agoMs < 1000 ? 'just now' : `${formatDuration(agoMs)} ago`
  if (address === undefined)
    return `was ${ago}. Its address and details are shown only after a login, so run zk with valid credentials in ZK_ADMIN_AUTH`
  return `came from ${address}, ${ago}${detail === undefined ? '' : ` (${detail})`}`
}

/** The kinds that can end the connection on which a tool sends `srvr`. */
const BEFORE_ANY_ANSWER: ReadonlySet<RefusalKind> = new Set([
  'certificate',
  'tlsHandshake',
  'unexpectedTls',
  'notZookeeper',
  'connectionLimit',
  'throttled',
  'memory',
])
/** A tool asks the AdminServer within this time after the client port has failed it. */
const JUST_NOW_MS = 3000

/** Finds the refusal that probably explains why a member has just ended a tool's connection. */
export function refusalOfTool(refusals: readonly RefusalSeries[] = []): RefusalSeries | undefined {
  return refusals
    .filter(({ kind, agoMs }) => BEFORE_ANY_ANSWER.has(kind) && agoMs < JUST_NOW_MS)
    .sort((a, b) => a.agoMs - b.agoMs)[0]
}

/** What to do about one refusal of a tool's own connection. */
export function remedyForTool({ kind }: RefusalSeries): string | undefined {
  // A four-letter word in plain text looks like a probe to a port with TLS.
  return RULES[kind === 'notZookeeper' ? 'plaintext' : kind]?.remedy
}

/** Describes a series for a list of past events. It need not have caused a finding. */
export function describeRefusals(name: string, series: RefusalSeries): string | undefined {
  const { kind, count } = series
  const whom = count === 0 ? undefined : RULES[kind]?.whom
  const times = count === 1 ? 'once' : `${formatCount(count)} times`
  return whom && `${capitalize(name)} refused ${whom} ${times}. The latest ${sourceText(series)}.`
}
