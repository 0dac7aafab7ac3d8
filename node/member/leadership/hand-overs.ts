/**
 * Carries out the decisions of `delays/hand-over-rule.ts`, and remembers what has become of this
 * member's hand-overs.
 */
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { writeMsUnderLeader } from '../../delays/estimate.ts'
import {
  chooseHandOver,
  type LeaderDisk,
  type LeaderSituation,
} from '../../delays/hand-over-rule.ts'
import { LastingConditions } from '../../delays/lasting-conditions.ts'
import { LockedOutVoters, type VoterActivity } from '../../delays/locked-out-voters.ts'
import type { DelayMeasurements } from '../../delays/measurements.ts'
import type { HandOverRequest } from '../../zab/inputs.ts'
import type { ZabOptions } from '../../zab/options.ts'
import type { Peer } from '../../zab/peer.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'

/** How long a member remembers that it has handed over because it was slow. */
const YIELDED_MS = 3_600_000
/** How long a successor that has failed to take over isn't chosen again. */
const FAILED_MS = 60_000
/** The pause after a hand-over that the successor hasn't answered. */
const RETRY_MS = 2000
/**
 * The successor gets this many of the leader's round trips as extra time, because the messages of
 * a hand-over may have to cross a slow link several times.
 */
const SUCCESSOR_ROUND_TRIPS = 3
const SUCCESSOR_WAIT_MOST_MS = 10_000

const HEALTHY_DISK: LeaderDisk = { isNearlyFull: false, overtakenMs: 0, hasBacklog: false }
const REASON_TEXTS = {
  asked: 'it was asked for',
  fullDisk: 'another member has free disk space',
  hungDisk: 'the disk of this member hangs',
  slow: 'writes would be faster under another member',
} as const

interface HandOversOptions {
  readonly peer: Pick<Peer, 'describe' | 'isQuorum' | 'mayLead'>
  readonly measurements: Pick<
    DelayMeasurements,
    'isHeard' | 'isUnable' | 'onLearners' | 'reports' | 'roundTripsTo'
  >
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
  readonly zab: Pick<ZabOptions, 'connectLimitTicks' | 'initLimitTicks' | 'tickTimeMs'>
  /** Whether a slow leader hands over by itself (`leader.autoHandOver`). */
  readonly mayHandOver: boolean
  readonly begin: (request: HandOverRequest) => void
}

interface Attempt {
  readonly to: PeerId
  readonly epoch: number
  readonly endsAtMs: number
  readonly isForSlowness: boolean
  /** The absent voters whose disk space the successor is meant to gain. */
  readonly awaited: readonly PeerId[]
}

export class HandOvers {
  readonly #options: HandOversOptions
  readonly #reasons = new LastingConditions<true>()
  readonly #failedAtMs = new Map<PeerId, number>()
  readonly #unanswered = new Map<PeerId, number>()
  readonly #lockedOut: LockedOutVoters
  #attempt: Attempt | undefined = undefined
  #yieldedAtMs = Number.NEGATIVE_INFINITY
  /** The last leader that this member has followed. */
  #predecessor: PeerId | undefined = undefined

  constructor(options: HandOversOptions) {
    this.#options = options
    const { connectLimitTicks, initLimitTicks, tickTimeMs } = options.zab
    // A learner's `SilenceCounter` ends its calls up to one tick after the limit.
    this.#lockedOut = new LockedOutVoters(((connectLimitTicks || initLimitTicks) + 1) * tickTimeMs)
  }

  /** Whether this member has recently handed over because it was slow. */
  get hasYielded(): boolean {
    return this.#options.clock.monotonicMs() - this.#yieldedAtMs < YIELDED_MS
  }

  /** Begins a hand-over that an administrator or a planned stop has asked for. */
  ask(to: PeerId | undefined): void {
    const { begin, peer } = this.#options
    const choice = chooseHandOver(this.#situation(peer.describe(), HEALTHY_DISK, true))
    begin({ to, preferred: choice?.successors })
  }

  /**
   * Hands over if this member leads and should not. Call this about twice a second in every role.
   * Returns true if a hand-over is under way, or may begin as soon as the followers have answered.
   */
  review(disk: LeaderDisk): boolean {
    const { begin, clock, log, measurements, peer } = this.#options
    const member = peer.describe()
    const nowMs = clock.monotonicMs()
    measurements.onLearners(hasWaitingLearner(member))
    this.#closeAttempt(member, nowMs)
    if (member.isServing) this.#watchVoters(member, nowMs)
    if (member.role === 'following') this.#predecessor = member.leader
    const isLeading = member.role === 'leading' && member.phase === 'established'
    const situation = isLeading ? this.#situation(member, disk, false) : undefined
    const choice = situation && chooseHandOver(situation)
    if (choice === undefined && this.#attempt === undefined) this.#unanswered.clear()
    const key = `${member.epoch} ${choice?.reason}`
    this.#reasons.update(new Map(choice === undefined ? [] : [[key, true]]), nowMs)
    if (situation === undefined || this.#attempt !== undefined) return this.#attempt !== undefined
    const to = choice?.successors[0]
    if (choice === undefined || to === undefined) {
      return situation.followers.some(({ hasSpace }) => hasSpace === undefined)
    }
    if (!choice.isUrgent && !this.#reasons.lasting.has(key)) return false
    const [writeMs = 0, expectedMs = 0] = [member.id, to].map(id =>
      Math.round(writeMsUnderLeader(id, situation.reports, situation.isQuorum)),
    )
    const isForSlowness = choice.reason === 'slow'
    const roundTripsMs = Number.isFinite(writeMs) ? SUCCESSOR_ROUND_TRIPS * writeMs : 0
    const extraWaitMs = Math.min(roundTripsMs, SUCCESSOR_WAIT_MOST_MS)
    const endsAtMs = nowMs + extraWaitMs + RETRY_MS
    const awaited = choice.reason === 'fullDisk' ? absentVoters(member) : []
    this.#attempt = { to, epoch: member.epoch, endsAtMs, isForSlowness, awaited }
    const absent = awaited.length > 0 ? { absentVoters: awaited.join(', ') } : {}
    const facts = isForSlowness ? { to, writeMs, expectedMs } : { to, ...absent }
    log.warn(`the leadership is handed over: ${REASON_TEXTS[choice.reason]}`, facts)
    begin({ to, extraWaitMs })
    return true
  }

  #closeAttempt({ epoch, isServing, leader, phase }: PeerDescription, nowMs: number): void {
    const attempt = this.#attempt
    if (attempt === undefined || !isServing) return
    if (epoch === attempt.epoch && (phase !== 'established' || nowMs < attempt.endsAtMs)) return
    this.#attempt = undefined
    if (epoch === attempt.epoch) {
      this.#unanswered.set(attempt.to, (this.#unanswered.get(attempt.to) ?? 0) + 1)
      return
    }
    if (attempt.isForSlowness) this.#yieldedAtMs = nowMs
    if (leader !== attempt.to) this.#failedAtMs.set(attempt.to, nowMs)
    else this.#lockedOut.onHandedOver(attempt.awaited)
  }

  #watchVoters({ committedConfig, epoch, id: me, leader }: PeerDescription, nowMs: number): void {
    const { measurements } = this.#options
    const reports = measurements.reports(nowMs)
    const activityOf = (id: PeerId): VoterActivity => {
      if (id === leader) return 'serving'
      if (!measurements.isHeard(id, nowMs)) return 'silent'
      return reports.get(id)?.answersChecks === true ? 'serving' : 'leaderless'
    }
    const others = votersOf(committedConfig).filter(({ id }) => id !== me)
    this.#lockedOut.update(epoch, new Map(others.map(({ id }) => [id, activityOf(id)])), nowMs)
  }

  #situation(member: PeerDescription, disk: LeaderDisk, isAsked: boolean): LeaderSituation {
    const { clock, mayHandOver, measurements, peer } = this.#options
    const nowMs = clock.monotonicMs()
    const voters = votersOf(member.committedConfig).map(({ id }) => id)
    const hasFailed = (id: PeerId): boolean =>
      nowMs - (this.#failedAtMs.get(id) ?? Number.NEGATIVE_INFINITY) < FAILED_MS
    const reports = measurements.reports(nowMs)
    const predecessor = this.#predecessor === undefined ? undefined : reports.get(this.#predecessor)
    return {
      me: member.id,
      isAsked,
      mindsSlowness: mayHandOver && !voters.some(id => measurements.isUnable(id)),
      isReturned: this.hasYielded && predecessor?.hasYielded === true,
      disk,
      hasWaitingLearner: hasWaitingLearner(member),
      followers: member.learners
        .filter(({ id, isObserver, isSynced }) => isSynced && !isObserver && voters.includes(id))
        .map(({ hasSpace, id }) => ({
          id,
          hasSpace,
          isEligible: peer.mayLead(id) && !hasFailed(id),
          roundTrips: measurements.roundTripsTo(id, nowMs),
        })),
      unanswered: this.#unanswered,
      lockedOut: this.#lockedOut.ids(nowMs),
      reports,
      isQuorum: has => peer.isQuorum(has),
    }
  }
}

function hasWaitingLearner({ learners }: PeerDescription): boolean {
  return learners.some(({ isSynced }) => !isSynced)
}

function absentVoters({ committedConfig, id: me, learners }: PeerDescription): readonly PeerId[] {
  return votersOf(committedConfig)
    .map(({ id }) => id)
    .filter(voter => voter !== me && !learners.some(({ id }) => id === voter))
}
