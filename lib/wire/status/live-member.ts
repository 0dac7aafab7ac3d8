/**
 * Builds the state of a member from its report, for the dashboard and `zk top`.
 */

import { omitUndefined } from '../../base/omit-undefined.ts'
import { type AdminAnswer, asNumber, asText, monitorP99 } from './admin-answers.ts'
import type { Member, Role } from './live.ts'
import type { MemberReport } from './member-report.ts'
import type { SrvrMode } from './srvr.ts'

/** The facts about a member that the configuration contains. */
export type KnownMember = Pick<Member, 'id' | 'isVoter' | 'address' | 'admin'>

const FLUSH = 'sync_processor_queue_flush_time_ms'

/** Number of requests and flushes up to a point in time. */
export interface RequestCounts {
  readonly atMs: number
  readonly reads: number
  readonly writes: number
  readonly flushes: number
  readonly flushesMs: number
}

/** The state of a member that does not answer. */
export function silentMember(known: KnownMember, role: Role, refusal: string | null): Member {
  return {
    ...known,
    role,
    zxid: null,
    epoch: null,
    // A member that reports one of these roles must be synchronised, because `srvr` shows no such
    // role before then.
    isSynced: role === 'leading' || role === 'following' || role === 'observing',
    refusal,
    connections: null,
    sessions: null,
    znodes: null,
    dataBytes: null,
    readsPerSecond: null,
    writesPerSecond: null,
    latencyMs: { average: null, p99: null },
    fsyncMs: { p99: null },
    eventLoopMs: { p99: null },
    disk: { freeBytes: null, sizeBytes: null },
    uptimeMs: null,
  }
}

/**
 * Builds the state of a member that has answered. Its request rate is measured between the counts
 * `before` and `now`. `volume` is its answer to `disk`.
 */
export function liveMemberOf(
  known: KnownMember,
  report: MemberReport,
  before: RequestCounts | undefined,
  now: RequestCounts | undefined,
  volume: AdminAnswer = {},
): Member {
  const { refusal = null, troubles, metrics: monitor } = report
  const disk = {
    freeBytes: numberOf(volume['free_bytes']),
    sizeBytes: numberOf(volume['size_bytes']),
  }
  const role = roleOfMode(report.mode)
  if (role === 'looking') return { ...silentMember(known, role, refusal), ...troubles, disk }
  const [, phase] = peerState(monitor)
  const lagSeconds = numberOf(monitor['nodejs_eventloop_lag_p99_seconds'])
  return {
    ...known,
    role,
    zxid: report.zxid ?? null,
    epoch: report.epoch ?? null,
    isSynced: phase === undefined || phase === 'broadcast',
    refusal,
    ...troubles,
    connections: report.connections ?? null,
    sessions: numberOf(monitor['global_sessions']),
    znodes: numberOf(monitor['znode_count']),
    dataBytes: numberOf(monitor['approximate_data_size']),
    watches: numberOf(monitor['watch_count']),
    ephemerals: numberOf(monitor['ephemerals_count']),
    ...memoryOf(monitor),
    ...sizesOf(monitor),
    ...omitUndefined({ utilizationPercent: asNumber(monitor['load_utilization_percent']) }),
    readsPerSecond: rateOf('reads', before, now),
    writesPerSecond: rateOf('writes', before, now),
    latencyMs: { average: numberOf(monitor['avg_latency']), p99: latencyOf(monitor) },
    fsyncMs: { p99: monitorP99(monitor, FLUSH) ?? null, ...recentFlush(before, now) },
    eventLoopMs: { p99: lagSeconds === null ? null : Math.round(lagSeconds * 1e4) / 10 },
    disk,
    uptimeMs: numberOf(monitor['uptime']),
  }
}

/** Returns a member's counts of requests and flushes, or undefined if the member isn't serving. */
export function requestCountsOf(
  { mode, metrics: monitor }: MemberReport,
  atMs: number,
): RequestCounts | undefined {
  if (roleOfMode(mode) === 'looking') return undefined
  const [reads, writes] = [countOf(monitor, 'readlatency'), countOf(monitor, 'updatelatency')]
  const flushesMs = numberOf(monitor[`${FLUSH}_sum`] ?? monitor[`sum_${FLUSH}`]) ?? 0
  return { atMs, reads, writes, flushes: countOf(monitor, FLUSH), flushesMs }
}

function recentFlush(
  before: RequestCounts | undefined,
  now: RequestCounts | undefined,
): { recent?: number } {
  if (before === undefined || now === undefined || now.flushes <= before.flushes) return {}
  return { recent: (now.flushesMs - before.flushesMs) / (now.flushes - before.flushes) }
}

function memoryOf(monitor: AdminAnswer): Pick<Member, 'memory'> {
  const bytes = (name: string): number | null => numberOf(monitor[`memory_${name}_bytes`])
  const [limitBytes, treeBytes, treeMaxBytes] = [bytes('limit'), bytes('used'), bytes('refusal')]
  if (limitBytes === null || treeBytes === null || treeMaxBytes === null) return {}
  const [clientsBytes, clientsMaxBytes] = [bytes('clients'), bytes('clients_max')]
  return { memory: { limitBytes, treeBytes, treeMaxBytes, clientsBytes, clientsMaxBytes } }
}

function sizesOf(monitor: AdminAnswer): Pick<Member, 'sizes'> {
  const maxBufferBytes = asNumber(monitor['max_buffer_bytes'])
  if (maxBufferBytes === undefined) return {}
  const valueBytes = asNumber(monitor['largest_value_bytes']) ?? 0
  const childListBytes = asNumber(monitor['largest_child_list_bytes']) ?? 0
  return { sizes: { maxBufferBytes, valueBytes, childListBytes } }
}

const ROLES: Readonly<Record<string, Role>> = {
  standalone: 'leading',
  leader: 'leading',
  follower: 'following',
  observer: 'observing',
}

/**
 * Converts the mode that a member reports to a role. A member that is read-only or reports no mode
 * has no leader, so its role is `looking`.
 */
export function roleOfMode(mode: SrvrMode | undefined): Role {
  return ROLES[mode ?? ''] ?? 'looking'
}

/**
 * Splits `peer_state`, such as `leading - broadcast`, into its parts. Standalone members don't
 * report that field.
 */
function peerState(monitor: AdminAnswer): readonly string[] {
  return asText(monitor['peer_state'])?.split(' - ') ?? []
}

function latencyOf(monitor: AdminAnswer): number | null {
  const all = ['readlatency', 'updatelatency']
    .map(name => monitorP99(monitor, name))
    .filter(value => value !== undefined)
  return all.length === 0 ? null : Math.max(...all)
}

/** Reads a counter. Apache omits a counter until it is first incremented. */
function countOf(monitor: AdminAnswer, name: string): number {
  return numberOf(monitor[`${name}_count`] ?? monitor[`cnt_${name}`]) ?? 0
}

function rateOf(
  kind: 'reads' | 'writes',
  before: RequestCounts | undefined,
  now: RequestCounts | undefined,
): number | null {
  if (before === undefined || now === undefined || now.atMs <= before.atMs) return null
  // Never return a negative rate, which would result if `srst` has reset the counts in between.
  return (Math.max(0, now[kind] - before[kind]) * 1000) / (now.atMs - before.atMs)
}

/** Reads a number, with null for an absent one, because JSON has no undefined. */
function numberOf(value: unknown): number | null {
  return asNumber(value) ?? null
}
