/**
 * Reacts to the delays that the members have measured
 * (docs/internals/decisions/0020-members-measure-their-delays.md). It logs lasting problems, and
 * reports which voters would be slow leaders. If this member is the leader, it hands over when
 * another voter would be clearly faster. If it is a slow learner, it moves its clients to other
 * members.
 */
import type { Alarm, Clock, Log, Timers } from '../../lib/base/ports.ts'
import { votersOf } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { type DelayFinding, findingText, isCutLink, keyOf } from '../../lib/wire/slow-members.ts'
import {
  cpuDelayMs,
  hears,
  isClearlySlower,
  type Reports,
  writeMsUnder,
} from '../delays/estimate.ts'
import { Evacuation, isSlowerThanOthers } from '../delays/evacuation.ts'
import { findingsOf } from '../delays/findings.ts'
import { Lasting } from '../delays/lasting.ts'
import { type DelayNetwork, Measurements, PING_EVERY_MS } from '../delays/measurements.ts'
import type { Peer, PeerDescription } from '../zab/peer.ts'

/**
 * After a leader has handed over because it was slow, it isn't chosen as a successor for this long.
 * The real cause of the slowness may be a high load, under which any leader would be slow. Without
 * this pause, the leadership would move back and forth.
 */
const YIELDED_MS = 3_600_000
/**
 * How long a slow leader waits before it retries an automatic hand-over that has failed. If the
 * failed attempt gave the successor extra time (`extraWaitMs`), the leader waits that much longer.
 */
const RETRY_MS = 2000
/**
 * During a hand-over from a slow leader, the successor gets this many round trips of extra time.
 * The hand-over's messages have to cross the leader's slow link several times.
 */
const SUCCESSOR_ROUND_TRIPS = 3
const SUCCESSOR_WAIT_MOST_MS = 10_000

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

interface DelayWatchOptions {
  readonly me: PeerId
  readonly peer: Pick<Peer, 'describe' | 'isQuorum' | 'mayLead'>
  readonly network: DelayNetwork
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Timers
  readonly log: Log
  /** Whether a slow leader hands over by itself (`leader.autoHandOver`). */
  readonly mayHandOver: boolean
  /**
   * Begins to hand the leadership over to `to`. The leader waits `extraWaitMs` longer than usual
   * for that successor.
   */
  readonly handOver: (to: PeerId, extraWaitMs: number) => void
  /**
   * Disconnects `percentage` percent of the clients that may be moved, so that they reconnect to
   * other members.
   */
  readonly moveClients: (percentage: number) => void
}

/** What one member knows about the delays in its ensemble. */
export interface Delays {
  readonly reports: Reports
  /**
   * For each possible leader, the estimated duration of a write if that member led. It is infinite
   * if it can't be estimated.
   */
  readonly writeMs: ReadonlyMap<PeerId, number>
  /** The problems that have lasted for a while. */
  readonly findings: readonly DelayFinding[]
}

export class DelayWatch {
  readonly measurements: Measurements
  readonly #options: DelayWatchOptions
  readonly #findings = new Lasting<DelayFinding>()
  readonly #slowAsLeader = new Lasting<true>()
  readonly #evacuation = new Evacuation()
  #dueMs = Number.POSITIVE_INFINITY
  #offsetMs = 0
  #alarm: Alarm | undefined = undefined
  /** The last automatic hand-over that this member has begun. */
  #attempt: { readonly epoch: number; readonly endsAtMs: number } | undefined = undefined
  #yieldedAtMs = Number.NEGATIVE_INFINITY

  constructor(options: DelayWatchOptions) {
    this.#options = options
    this.measurements = new Measurements(options.me, options.network)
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

  get delays(): Delays {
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

  /**
   * The voters that would be poor choices for the next leader, because writes would be clearly
   * slower under them than under another candidate.
   */
  get poorSuccessors(): readonly PeerId[] {
    const others = [...this.delays.writeMs].filter(([id]) => id !== this.#options.me)
    const bestMs = Math.min(...others.map(([, ms]) => ms))
    return others.filter(([, ms]) => isClearlySlower(ms, bestMs)).map(([id]) => id)
  }

  #check(lateMs: number, nowMs: number): void {
    const member = this.#options.peer.describe()
    const voters = voterIds(member)
    const attempt = this.#attempt
    if (attempt !== undefined && attempt.epoch !== member.epoch) {
      this.#yieldedAtMs = nowMs
      this.#attempt = undefined
    } else if (
      attempt !== undefined &&
      nowMs >= attempt.endsAtMs &&
      member.phase === 'established'
    ) {
      this.#attempt = undefined
    }
    const leader = member.isServing ? member.leader : undefined
    const hasYielded = nowMs - this.#yieldedAtMs < YIELDED_MS
    this.measurements.ping({ voters, leader, hasYielded }, lateMs, nowMs)
    const reports = this.measurements.reports(nowMs)
    const { me, moveClients } = this.#options
    this.#logFindings(findingsOf(reports, voters, me), member, nowMs)
    this.#handOverIfSlow(reports, member, nowMs)
    const findings = this.#findings.confirmed
    const isSlow = leader !== undefined && isSlowerThanOthers(me, leader, voters, findings)
    const percentage = this.#evacuation.next(isSlow, nowMs)
    if (percentage !== undefined) moveClients(percentage)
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
    this.#findings.update(new Map(present.map(finding => [keyOf(finding), finding])), nowMs)
    const after = this.#findings.lasting
    for (const [key, finding] of new Map([...before, ...after])) {
      const { kind, member } = finding
      const mustLog = role === 'leading' || member === me || isCutLink(finding)
      if (before.has(key) === after.has(key) || !mustLog) continue
      const subject = kind === 'quorumPort' ? 'a quorum port' : 'a member or link'
      const [problem, end] =
        kind === 'quorumPort' ? ['is closed', 'is open again'] : ['is slow', 'is fast again']
      if (after.has(key)) log.warn(`${subject} ${problem}`, { member, why: findingText(finding) })
      else log.info(`${subject} ${end}`, { member, kind })
    }
  }

  #handOverIfSlow(reports: Reports, member: PeerDescription, nowMs: number): void {
    const { handOver, log, me } = this.#options
    const writeMs = this.#estimate(reports, this.#mayHandOver(member) ? voterIds(member) : [])
    const ownMs = writeMs.get(me) ?? 0
    const successors = member.learners
      .filter(({ hasSpace, id, isObserver, isSynced }) => {
        return isSynced && hasSpace && !isObserver && reports.get(id)?.hasYielded === false
      })
      .map(({ id }) => ({ id, ms: writeMs.get(id) ?? Number.POSITIVE_INFINITY }))
    const [best] = successors
      .filter(({ ms }) => isClearlySlower(ownMs, ms))
      .sort((a, b) => a.ms - b.ms)
    this.#slowAsLeader.update(
      new Map(best === undefined ? [] : [[String(member.epoch), true]]),
      nowMs,
    )
    const hasLasted = this.#slowAsLeader.lasting.has(String(member.epoch))
    if (best === undefined || !hasLasted || this.#attempt !== undefined) return
    // If we don't hear the successor, its report is outdated. Its own links may be just as bad by
    // now, for example during an outage of the whole network.
    if (!hears(reports, me, best.id)) return
    const extraWaitMs = Math.min(SUCCESSOR_ROUND_TRIPS * ownMs, SUCCESSOR_WAIT_MOST_MS)
    this.#attempt = { epoch: member.epoch, endsAtMs: nowMs + extraWaitMs + RETRY_MS }
    log.warn('the leadership is handed over: writes would be faster under another member', {
      to: best.id,
      writeMs: Math.round(ownMs),
      expectedMs: Math.round(best.ms),
    })
    handOver(best.id, extraWaitMs)
  }

  /**
   * Whether an automatic hand-over is allowed. It is not allowed while any voter runs Apache or an
   * earlier zkcluster version, because such voters don't measure their delays.
   */
  #mayHandOver(member: PeerDescription): boolean {
    if (!this.#options.mayHandOver || member.phase !== 'established') return false
    return !voterIds(member).some(id => this.measurements.isUnable(id))
  }

  #estimate(reports: Reports, voters: readonly PeerId[]): ReadonlyMap<PeerId, number> {
    const { peer } = this.#options
    const able = voters.filter(id => peer.mayLead(id))
    return new Map(able.map(id => [id, writeMsUnder(id, reports, has => peer.isQuorum(has))]))
  }
}

function voterIds({ committedConfig }: PeerDescription): readonly PeerId[] {
  return votersOf(committedConfig).map(({ id }) => id)
}
