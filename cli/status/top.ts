/**
 * Computes the table that `zk top` shows. The data comes either from one member's `/live` feed, or
 * from querying all members.
 */

import { escapeName } from '../../lib/base/escape-text.ts'
import { type Member, NO_ADMIN_SERVER, type Role } from '../../lib/wire/status/live.ts'
import { liveMemberOf, requestCountsOf, silentMember } from '../../lib/wire/status/live-member.ts'
import type { MemberReport } from '../../lib/wire/status/member-report.ts'
import { srvrField } from '../../lib/wire/status/srvr.ts'
import { formatTable } from '../table.ts'
import {
  parseZxid,
  reportedRole,
  roleText,
  type ShownRole,
  shownRole,
  transactionsBehind,
} from './status.ts'

/** The load of one member. Unknown values are null. */
export interface MemberLoad {
  readonly id: number | null
  readonly server: string
  /** The role, as `zk status` shows it. */
  readonly role: string
  /** The role without the reason that may follow it. */
  readonly roleName: string
  readonly zxid: string | null
  /** Transactions that the leader has and the member lacks. */
  readonly behind: number | null
  readonly connections: number | null
  /** The number of sessions in the whole ensemble, as far as this member knows. */
  readonly sessions: number | null
  readonly readsPerSecond: number | null
  readonly writesPerSecond: number | null
  /**
   * The rate of all messages from clients, including pings. It is computed from the answers to
   * `srvr`. The table shows it instead of the rates of reads and writes if the member's AdminServer
   * can't be reached.
   */
  readonly messagesPerSecond: number | null
  /** The average latency since the member started. */
  readonly latencyMs: number | null
  readonly latencyP99Ms: number | null
  readonly znodes: number | null
}

/** The answers of a member at one time. */
export interface MemberSample {
  readonly atMs: number
  readonly id: number | undefined
  readonly server: string
  /**
   * The answer to `srvr`. It is '' if the command wasn't sent or has failed. If it failed,
   * `failure` has the reason.
   */
  readonly srvr: string
  readonly failure: string | undefined
  readonly isUnlocated?: boolean | undefined
  /** Undefined if the AdminServer cannot be reached. */
  readonly report: MemberReport | undefined
  /** True for an observer without a `server.N` line, which a voter reports as connected. */
  readonly isUnlisted?: boolean
}

const ROLES: Readonly<Record<Role, string>> = {
  leading: 'leader',
  following: 'follower',
  observing: 'observer',
  looking: 'not serving',
  down: 'not reachable',
  unknown: 'gives no answer',
}

/**
 * Converts the members in a `/live` feed to rows of the table. `server` is the address to show for
 * a member that doesn't report one.
 */
export function loadsOfMembers(members: readonly Member[], server: string): readonly MemberLoad[] {
  return withLag(
    members.map(member => {
      const role = member.id === 0 ? 'standalone' : ROLES[member.role]
      return loadOf({ ...member, address: member.address ?? server }, { name: role })
    }),
  )
}

/**
 * Checks whether the member's request rates have arrived. It also returns true for a member that is
 * down or looking for a leader, because such a member has none.
 */
export function isMeasured({ role, readsPerSecond }: Member): boolean {
  return role === 'down' || role === 'looking' || readsPerSecond !== null
}

/** Computes the load of each member. `before` holds the previous samples. */
export function loadsFromSamples(
  samples: readonly MemberSample[],
  before: readonly MemberSample[],
): readonly MemberLoad[] {
  const pastOf = (now: MemberSample): MemberSample | undefined =>
    before.find(each => each.id === now.id && each.server === now.server)
  return withLag(samples.map(now => loadOfSample(now, pastOf(now))))
}

function loadOf(member: Member, shown: ShownRole): MemberLoad {
  const { id, refusal, latencyMs } = member
  return {
    id: id === 0 ? null : id,
    server: member.address ?? '',
    role: roleText({ name: roleText(shown), reason: refusal ?? undefined }),
    roleName: shown.name,
    zxid: member.zxid,
    behind: null,
    connections: member.connections,
    sessions: member.sessions,
    readsPerSecond: toTenth(member.readsPerSecond),
    writesPerSecond: toTenth(member.writesPerSecond),
    messagesPerSecond: null,
    latencyMs: latencyMs.average,
    latencyP99Ms: latencyMs.p99,
    znodes: member.znodes,
  }
}

/**
 * Computes one member's load from its AdminServer's answers and from its answer to `srvr`. The
 * numbers from `srvr` are available even if the member has no quorum.
 */
function loadOfSample(now: MemberSample, past: MemberSample | undefined): MemberLoad {
  const { id = 0, server, srvr, report, atMs } = now
  const known = { id, isVoter: true, address: server, admin: null }
  if (now.isUnlisted === true && report === undefined) {
    return loadOf(silentMember(known, 'observing', NO_ADMIN_SERVER), { name: ROLES.observing })
  }
  const before = past?.report && requestCountsOf(past.report, past.atMs)
  const load =
    report === undefined
      ? loadOf(silentMember(known, 'unknown', null), shownRole(now))
      : loadOf(
          liveMemberOf(known, report, before, requestCountsOf(report, atMs)),
          srvr === '' ? { name: reportedRole(report) } : shownRole(now),
        )
  return {
    ...load,
    zxid: srvrField(srvr, 'Zxid') ?? load.zxid,
    connections: numberIn(srvr, 'Connections') ?? load.connections,
    messagesPerSecond: report === undefined ? messageRate(now, past) : null,
    latencyMs: numberIn(srvr, 'Latency min/avg/max', 1) ?? load.latencyMs,
    znodes: numberIn(srvr, 'Node count') ?? load.znodes,
  }
}

function numberIn(srvr: string, name: string, part: number = 0): number | null {
  const text = srvrField(srvr, name)?.split('/')[part]
  const value = Number(text)
  return text === undefined || text === '' || !Number.isFinite(value) ? null : value
}

/**
 * The rate of messages. It is null for the first sample, and after a restart or `srst` has reset
 * the counter.
 */
function messageRate(now: MemberSample, past: MemberSample | undefined): number | null {
  const [last, first] = [now, past].map(each => numberIn(each?.srvr ?? '', 'Received'))
  if (past === undefined || last == null || first == null || last < first) return null
  return toTenth(((last - first) * 1000) / Math.max(1, now.atMs - past.atMs))
}

function toTenth(value: number | null): number | null {
  return value === null ? null : Math.round(value * 10) / 10
}

function withLag(loads: readonly MemberLoad[]): readonly MemberLoad[] {
  const leader = loads.find(({ roleName }) => roleName === 'leader' || roleName === 'standalone')
  const leaderZxid = parseZxid(leader?.zxid)
  return loads.map(load => ({
    ...load,
    behind: transactionsBehind(parseZxid(load.zxid), leaderZxid) ?? null,
  }))
}

interface Column {
  readonly name: string
  readonly rank: number
  readonly cell: (load: MemberLoad) => number | string | null
}

/**
 * The columns in the order in which they are shown. If the terminal is too narrow, those with the
 * highest `rank` are left out.
 */
const COLUMNS: readonly Column[] = [
  { name: 'MEMBER', rank: 0, cell: ({ id }) => id },
  { name: 'SERVER', rank: 7, cell: ({ server }) => server },
  { name: 'ROLE', rank: 1, cell: ({ roleName }) => roleName },
  { name: 'BEHIND', rank: 5, cell: ({ behind }) => behind },
  { name: 'CLIENTS', rank: 4, cell: ({ connections }) => connections },
  { name: 'READS/S', rank: 2, cell: load => load.readsPerSecond ?? messages(load) },
  { name: 'WRITES/S', rank: 3, cell: ({ writesPerSecond }) => writesPerSecond },
  {
    name: 'AVG MS',
    rank: 5,
    cell: ({ latencyMs }) => latencyMs && Math.round(latencyMs * 10) / 10,
  },
  { name: 'P99 MS', rank: 8, cell: ({ latencyP99Ms }) => latencyP99Ms },
  { name: 'ZNODES', rank: 9, cell: ({ znodes }) => znodes },
]

function messages({ messagesPerSecond }: MemberLoad): string | null {
  return messagesPerSecond === null ? null : `${messagesPerSecond}*`
}

const NOTE = '* all messages, pings too: the AdminServer cannot be reached, see --admin-port'

/** Formats the table to fit into `columns` and `rows`. */
export function formatTopTable(
  loads: readonly MemberLoad[],
  {
    columns = Number.POSITIVE_INFINITY,
    rows = Number.POSITIVE_INFINITY,
  }: Partial<TerminalSize> = {},
): string {
  const sessions = loads.map(load => load.sessions).find(count => count !== null)
  const rate = loads.reduce((sum, load) => {
    return sum + (load.readsPerSecond ?? 0) + (load.writesPerSecond ?? 0)
  }, 0)
  const isCounted = loads.some(load => load.readsPerSecond !== null)
  const head = [
    sessions === undefined ? undefined : `${sessions} sessions`,
    isCounted ? `${Math.round(rate)} requests/s` : undefined,
  ].filter(part => part !== undefined)
  const hasNote = loads.some(load => load.messagesPerSecond !== null)
  const reasons = loads.flatMap(({ id, server, role, roleName }) => {
    return role === roleName ? [] : [escapeName(`${id ?? server} is ${role}`)]
  })
  const lines = [
    ...(head.length === 0 ? [] : [head.join(', '), '']),
    ...tableFor(loads, columns),
    ...(hasNote || reasons.length > 0 ? [''] : []),
    ...reasons,
    ...(hasNote ? [NOTE] : []),
  ]
  return lines
    .slice(0, rows)
    .map(line => line.slice(0, columns))
    .join('\n')
}

export interface TerminalSize {
  readonly columns: number
  readonly rows: number
}

function tableFor(loads: readonly MemberLoad[], columns: number): readonly string[] {
  const highest = Math.max(...COLUMNS.map(({ rank }) => rank))
  for (let most = highest; ; most--) {
    const shown = COLUMNS.filter(({ rank }) => rank <= most)
    const cells = loads.map(load => shown.map(({ cell }) => escapeName(String(cell(load) ?? '-'))))
    const lines = formatTable([shown.map(({ name }) => name), ...cells])
    if (most === 1 || lines.every(line => line.length <= columns)) return lines
  }
}
