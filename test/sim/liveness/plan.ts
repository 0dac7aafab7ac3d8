/** What a seed of the liveness check decides, and how long writes may pause in that ensemble. */
import type { EnsembleOptions } from '../ensemble.ts'
import { SeededRandom } from '../event-scheduler.ts'
import { DISK_FAULTS } from '../faults/disks.ts'
import type { Fault } from '../faults/fault.ts'
import { LINK_FAULTS } from '../faults/links.ts'
import { PROCESS_FAULTS } from '../faults/processes.ts'
import { drawEnvironment, type Environment, LAN } from '../net/environment.ts'
import { ACCEPTED_PAUSES_MS } from './slow-seeds.ts'

export interface Timing {
  readonly tickMs: number
  readonly initLimit: number
  readonly syncLimit: number
  /** `leader.timeoutMs`, if zoo.cfg sets it. */
  readonly leaderTimeoutMs?: number
}

export interface LivenessPlan extends EnsembleOptions {
  readonly timing: Timing
  readonly environment: Environment
  /** A harmless event that comes first, and must have no consequences. */
  readonly hiccup: 'restart' | 'outage' | undefined
  /** Random faults before the lasting ones. Without any, those strike a healthy ensemble. */
  readonly faults: readonly Fault[]
  /** Whether the run goes on for minutes, in which the faults end and come back. */
  readonly isLong: boolean
  /** The longest pause that is accepted in spite of the bounds, or 0. */
  readonly acceptedPauseMs: number
}

const DEFAULT_TIMING: Timing = { tickMs: 2000, initLimit: 10, syncLimit: 5 }

/** The values of Apache's sample configuration, of popular charts, and of impatient teams. */
const TIMINGS: readonly Timing[] = [
  DEFAULT_TIMING,
  DEFAULT_TIMING,
  DEFAULT_TIMING,
  DEFAULT_TIMING,
  { tickMs: 2000, initLimit: 5, syncLimit: 2 },
  { tickMs: 2000, initLimit: 30, syncLimit: 10 },
  { tickMs: 2000, initLimit: 300, syncLimit: 10 },
  { tickMs: 3000, initLimit: 10, syncLimit: 5 },
  { tickMs: 1000, initLimit: 20, syncLimit: 10 },
]

export function livenessPlanOf(seed: number, isTracing: boolean): LivenessPlan {
  const random = new SeededRandom(seed ^ 0x11fe)
  const voters = random.pick([3, 3, 3, 3, 4, 5, 5, 5])
  const observers = random.pick([0, 0, 0, 1])
  const ids = Array.from({ length: voters + observers }, (_, i) => i + 1)
  const environment = random.chance(50) ? LAN : drawEnvironment(random, ids)
  const isImpatient = environment === LAN && random.chance(15)
  const timing = isImpatient ? { ...DEFAULT_TIMING, leaderTimeoutMs: 1000 } : random.pick(TIMINGS)
  const all = [...PROCESS_FAULTS, ...LINK_FAULTS, ...DISK_FAULTS]
  return {
    seed,
    isTracing,
    voters,
    observers,
    clients: ids.length,
    areAtHome: true,
    timeoutsMs: [15 * timing.tickMs],
    settings: settingsOf(timing),
    timing,
    environment,
    hiccup: random.pick([undefined, undefined, 'restart', 'outage'] as const),
    faults: random.chance(35) ? all.filter(() => random.chance(35)) : [],
    isLong: random.chance(8),
    acceptedPauseMs: ACCEPTED_PAUSES_MS.get(seed) ?? 0,
  }
}

function settingsOf({ initLimit, leaderTimeoutMs, syncLimit, tickMs }: Timing): readonly string[] {
  const limits = [`tickTime=${tickMs}`, `initLimit=${initLimit}`, `syncLimit=${syncLimit}`]
  const timeout = leaderTimeoutMs === undefined ? [] : [`leader.timeoutMs=${leaderTimeoutMs}`]
  return [...limits, ...timeout, 'preAllocSize=0']
}

/** The class of ensembles for which a run reports the longest pause. */
export function classOf({ environment, timing }: LivenessPlan): string {
  if (timing.leaderTimeoutMs !== undefined) return `leader.timeoutMs=${timing.leaderTimeoutMs}`
  if (timing !== DEFAULT_TIMING) return 'other settings'
  return environment === LAN ? 'defaults on a LAN' : 'defaults in other networks'
}

export function timeoutMsOf({ leaderTimeoutMs, tickMs }: Timing): number {
  return leaderTimeoutMs ?? 2 * tickMs
}

/** What has happened just before a pause. */
export type Cause = 'silent leader' | 'lasting faults' | 'random faults'

/** With the default settings on a LAN, these bounds are 5, 10 and 20 seconds. */
export function boundMs({ environment, timing }: LivenessPlan, cause: Cause): number {
  const timeoutMs = timeoutMsOf(timing)
  const slownessMs = slownessMsOf(environment)
  if (cause === 'silent leader') return timeoutMs + Math.max(timeoutMs / 4, 1000) + slownessMs
  const lastingMs = Math.max(2.5 * timeoutMs, 1.5 * timeoutMs + 4000) + 2 * slownessMs
  // The healthy members may still wait on connections that the random faults have left half open.
  return cause === 'lasting faults' ? lastingMs : lastingMs + timing.syncLimit * timing.tickMs
}

/** The round trips of one election, with the new connections, the synchronisation and a write. */
const ELECTION_ROUND_TRIPS = 15

/** What the network adds to one election. */
function slownessMsOf(environment: Environment): number {
  const { handshakeRoundTrips, hosts, siteRoundTripsMs } = environment
  const all = [...hosts.values()]
  const distanceMs = (ELECTION_ROUND_TRIPS + handshakeRoundTrips) * Math.max(...siteRoundTripsMs)
  const dnsMs = Math.max(0, ...all.map(host => host.dnsMs + (host.dnsFailurePercent && 1000)))
  const addressesMs = Math.max(0, ...all.map(({ addresses }) => (addresses.length - 1) * 300))
  const lossMs = isLossy(environment) ? 3000 : 0
  return distanceMs + dnsMs + addressesMs + lossMs
}

export function isLossy({ rules }: Environment): boolean {
  return rules.some(({ effect }) => typeof effect !== 'string')
}
