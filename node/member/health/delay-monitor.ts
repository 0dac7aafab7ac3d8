/**
 * Measures delays once a second, and reacts to them
 * (docs/internals/decisions/0020-members-measure-their-delays.md). It logs lasting problems, and
 * sends the clients of a learner that keeps pausing to the other members.
 */
import type { Alarm, Clock, Log, Timers } from '../../../lib/base/ports.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import {
  type DelayFinding,
  describeDelayFinding,
  findingKeyOf,
  isCutLink,
} from '../../../lib/wire/status/slow-members.ts'
import {
  CPU_COUNTS_FROM_MS,
  cpuDelayMs,
  type DelayReports,
  writeMsUnderLeader,
} from '../../delays/estimate.ts'
import {
  areClientsBetterOffElsewhere,
  ClientEvacuation,
  type EvacuationRound,
} from '../../delays/evacuation.ts'
import { findSlowMembersAndLinks } from '../../delays/findings.ts'
import { LastingConditions } from '../../delays/lasting-conditions.ts'
import { DelayMeasurements, type DelayNetwork, PING_EVERY_MS } from '../../delays/measurements.ts'
import type { Peer } from '../../zab/peer.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'

/**
 * A process's pauses are measured by how late its timers fire on average. During one write to the
 * log, the process is assumed to pause for up to this many times that average.
 */
const PAUSES_IN_WRITE = 4

/**
 * A container at its CPU limit runs only at the start of each period of this length. A timer that
 * repeats every second would always hit that moment and never be late, so we would blame the
 * network for the pauses. The interval therefore varies by `OFFSET_STEP_MS`, which makes the timer
 * hit all parts of the period within a few pings.
 */
const CPU_PERIOD_MS = 100
const OFFSET_STEP_MS = 38

interface DelayMonitorOptions {
  readonly me: PeerId
  readonly peer: Pick<Peer, 'describe' | 'isQuorum' | 'mayLead'>
  readonly network: DelayNetwork
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Timers
  readonly log: Log
  /** Whether this member has recently handed over because it was slow. */
  readonly hasYielded: () => boolean
  /** How long the running write to the transaction log has taken so far. */
  readonly writingForMs: () => number
  /** Disconnects some of the clients that may be moved, so that they choose other members. */
  readonly moveClients: (round: EvacuationRound) => void
}

/** What one member knows about the delays in its ensemble. */
export interface EnsembleDelays {
  readonly reports: DelayReports
  /**
   * For each possible leader, the estimated duration of a write if that member led. It is infinite
   * if it can't be estimated.
   */
  readonly writeMs: ReadonlyMap<PeerId, number>
  /** The problems that have lasted for a while. */
  readonly findings: readonly DelayFinding[]
}

export class DelayMonitor {
  readonly measurements: DelayMeasurements
  readonly #options: DelayMonitorOptions
  readonly #findings = new LastingConditions<DelayFinding>()
  readonly #evacuation = new ClientEvacuation()
  #dueMs = Number.POSITIVE_INFINITY
  #offsetMs = 0
  #alarm: Alarm | undefined = undefined

  constructor(options: DelayMonitorOptions) {
    this.#options = options
    this.measurements = new DelayMeasurements(options.me, options.network)
  }

  start(): void {
    const { clock, timers } = this.#options
    this.#offsetMs = (this.#offsetMs + OFFSET_STEP_MS) % CPU_PERIOD_MS
    const afterMs = PING_EVERY_MS - CPU_PERIOD_MS / 2 + this.#offsetMs
    const dueMs = clock.monotonicMs() + afterMs
    this.#dueMs = dueMs
    this.#alarm = timers.after(afterMs, () => {
      this.start()
      const nowMs = clock.monotonicMs()
      this.#check(Math.max(0, nowMs - dueMs), nowMs)
    })
  }

  stop(): void {
    this.#alarm?.cancel()
    this.#options.network.answerChecks(false)
  }

  /**
   * Stops listening on the quorum port for the connections with which other members test that port.
   * If this member becomes the leader, it needs the port for its learners. Also, an Apache learner
   * that connects in order to join must not be mistaken for a test and disconnected.
   */
  onRoleChange(): void {
    this.#options.network.answerChecks(false)
  }

  get delays(): EnsembleDelays {
    const { clock, peer } = this.#options
    const reports = this.measurements.reports(clock.monotonicMs())
    const writeMs = this.#estimate(reports, voterIds(peer.describe()))
    return { reports, writeMs, findings: [...this.#findings.lasting.values()] }
  }

  /**
   * How much of the duration of a transaction log write could be due to pauses of this process,
   * rather than to a slow disk.
   */
  get excusedWriteMs(): number {
    const { clock, me } = this.#options
    const nowMs = clock.monotonicMs()
    const cpuMs = cpuDelayMs(this.measurements.reports(nowMs), me)
    return Math.max(0, nowMs - this.#dueMs) + PAUSES_IN_WRITE * cpuMs
  }

  #check(lateMs: number, nowMs: number): void {
    const { hasYielded, me, moveClients, peer, writingForMs } = this.#options
    const member = peer.describe()
    const voters = voterIds(member)
    const leader = member.isServing ? member.leader : undefined
    const place = { voters, leader, hasYielded: hasYielded(), writingForMs: writingForMs() }
    this.measurements.ping(place, lateMs, nowMs)
    const reports = this.measurements.reports(nowMs)
    const current = this.measurements.currentReports(nowMs)
    this.#logFindings(findSlowMembersAndLinks(current, voters, me), member, nowMs)
    const findings = [...this.#findings.lasting.values()]
    const shouldLeave =
      leader !== undefined && areClientsBetterOffElsewhere(me, leader, voters, findings, reports)
    const round = this.#evacuation.next(shouldLeave, lateMs >= CPU_COUNTS_FROM_MS, nowMs)
    if (round !== undefined) moveClients(round)
  }

  /**
   * Logs the beginning and the end of each problem with delays. Normally only the leader and the
   * affected member log a problem. But a link on which nothing arrives is logged by every member
   * that notices it. The members at its two ends can't report it, because each just sees the other
   * as down.
   */
  #logFindings(present: readonly DelayFinding[], { role }: PeerDescription, nowMs: number): void {
    const { log, me } = this.#options
    const before = this.#findings.lasting
    this.#findings.update(new Map(present.map(finding => [findingKeyOf(finding), finding])), nowMs)
    const after = this.#findings.lasting
    for (const [key, finding] of new Map([...before, ...after])) {
      const { kind, member } = finding
      const mustLog = role === 'leading' || member === me || isCutLink(finding)
      if (before.has(key) === after.has(key) || !mustLog) continue
      const subject = kind === 'quorumPort' ? 'a quorum port' : 'a member or link'
      const [problem, end] =
        kind === 'quorumPort' ? ['is closed', 'is open again'] : ['is slow', 'is fast again']
      if (after.has(key))
        log.warn(`${subject} ${problem}`, { member, why: describeDelayFinding(finding) })
      else log.info(`${subject} ${end}`, { member, kind })
    }
  }

  #estimate(reports: DelayReports, voters: readonly PeerId[]): ReadonlyMap<PeerId, number> {
    const { peer } = this.#options
    const able = voters.filter(id => peer.mayLead(id))
    return new Map(able.map(id => [id, writeMsUnderLeader(id, reports, has => peer.isQuorum(has))]))
  }
}

function voterIds({ committedConfig }: PeerDescription): readonly PeerId[] {
  return votersOf(committedConfig).map(({ id }) => id)
}
