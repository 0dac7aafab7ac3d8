/**
 * Decides whether a leader should hand over, and to which voter
 * (docs/internals/decisions/0020-members-measure-their-delays.md). This is the only place that
 * weighs the reasons for a hand-over, so that one remedy can't undo another.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import {
  type DelayReports,
  diskDelayMs,
  GAIN_LEAST_MS,
  hasHeardRecently,
  hasHeavyTraffic,
  type IsQuorum,
  isClearlySlower,
  linkBetween,
  NEAR_MS,
  reportsWithoutFaults,
  waitedMs,
  writeMsUnderLeader,
} from './estimate.ts'
import type { RecentRoundTrips } from './link-meter.ts'

/** A disk counts as hung once the other voters have committed without it for this long. */
const HUNG_FROM_MS = 5000
const JOIN_DISK_MOST_MS = 1000
/**
 * After a hand-over, the writes of the former leader's own clients have to travel to the successor.
 * They may take this many times as long as before. That also bounds the loss of all other clients,
 * because none of them has a longer detour than the way through the former leader.
 */
const DETOUR_MOST = 1.25

export interface LeaderDisk {
  readonly isNearlyFull: boolean
  /** How long the other voters have been committing while one write to this disk hangs. */
  readonly overtakenMs: number
  /** Whether the unwritten transactions fill more than half of their buffer. */
  readonly hasBacklog: boolean
}

/** A voter that is in sync with the leader. */
export interface SyncedFollower {
  readonly id: PeerId
  /** Undefined until the follower has answered a ping. */
  readonly hasSpace: boolean | undefined
  /** False if it may not lead, or has just failed to take over. */
  readonly isEligible: boolean
  /** The leader's own pings to this follower, if it has sent any. */
  readonly roundTrips?: RecentRoundTrips | undefined
}

export interface LeaderSituation {
  readonly me: PeerId
  /** The member is stopping, or an administrator has asked for a hand-over. */
  readonly isAsked: boolean
  /** False if slowness is no reason, because of a setting or because not all voters measure it. */
  readonly mindsSlowness: boolean
  /** Whether both this member and the leader before it have recently handed over as slow. */
  readonly isReturned: boolean
  readonly disk: LeaderDisk
  /** Whether a learner is waiting to be synchronised, which may need the leader's disk. */
  readonly hasWaitingLearner: boolean
  readonly followers: readonly SyncedFollower[]
  /** How many of this leader's attempts to hand over each follower has left unanswered. */
  readonly unanswered: ReadonlyMap<PeerId, number>
  /** The voters that are running but don't connect (`locked-out-voters.ts`). */
  readonly lockedOut: readonly PeerId[]
  readonly reports: DelayReports
  readonly isQuorum: IsQuorum
}

export interface HandOverChoice {
  readonly reason: 'asked' | 'fullDisk' | 'hungDisk' | 'slow'
  /** If this is false, the leader acts only once the reason has lasted for a while. */
  readonly isUrgent: boolean
  /**
   * The suitable successors, with the best one first. The list can only be empty if the hand-over
   * was asked for.
   */
  readonly successors: readonly PeerId[]
}

/** Returns undefined if the leader should stay. */
export function chooseHandOver(situation: LeaderSituation): HandOverChoice | undefined {
  const { disk, followers, isQuorum, me, reports } = situation
  const eligible = followers.filter(({ isEligible }) => isEligible)
  if (situation.isAsked) {
    const ids = eligible.filter(({ hasSpace }) => hasSpace !== false).map(({ id }) => id)
    // A voter that has just restarted isn't known to be slow. The successor is the first of these
    // voters to answer the leader's ping, which measures it.
    const best = bestOf(situation, ids)
    const unmeasured = ids.filter(id => linkBetween(reports, me, id) === undefined)
    return { reason: 'asked', isUrgent: true, successors: [...new Set([...best, ...unmeasured])] }
  }
  // A successor that is known to have space never hands over for that reason itself, so the
  // leadership can't circle between full disks.
  const able = eligible.filter(({ hasSpace }) => hasSpace === true).map(({ id }) => id)
  const hasSpace = (id: PeerId): boolean =>
    followers.some(each => each.id === id && each.hasSpace === true)
  const to = (reason: HandOverChoice['reason'], isUrgent: boolean, ids: readonly PeerId[]) => {
    const successors = bestOf(situation, isUrgent ? leastTriedOf(situation, ids) : ids)
    return ids.length === 0 ? undefined : { reason, isUrgent, successors }
  }
  if (disk.isNearlyFull || needsFullFollower(situation)) {
    // Without a quorum that has space, the successor would refuse writes too.
    const useful = able.filter(successor =>
      isQuorum(id => hasSpace(id) || couldJoin(situation, id, successor)),
    )
    if (disk.isNearlyFull || useful.length > 0) return to('fullDisk', true, useful)
  }
  // The other voters commit without the leader's disk, whereas a hand-over would disconnect the
  // leader's clients until that disk works again. So a hung disk alone is no reason.
  if (disk.overtakenMs >= HUNG_FROM_MS && (disk.hasBacklog || situation.hasWaitingLearner)) {
    return to('hungDisk', disk.hasBacklog, able)
  }
  // If the leader in between was slow too, the load is probably the cause. The ensemble is then
  // where it would have been without any hand-over.
  if (!situation.mindsSlowness || situation.isReturned) return undefined
  // The successor would have to send the snapshot again, and all writes would queue behind it.
  if (isSendingSnapshot(situation)) return undefined
  // The reports of a voter that has just left still look good, but the successor couldn't start
  // without this slow member.
  if (!isQuorum(hasSpace)) return undefined
  // The former leader needs its disk to join the successor, and serves no client until then.
  if (diskDelayMs(reports, me) >= JOIN_DISK_MOST_MS) return undefined
  return to('slow', false, fasterOf(situation, able))
}

function isSendingSnapshot({ hasWaitingLearner, me, reports }: LeaderSituation): boolean {
  return hasWaitingLearner && hasHeavyTraffic(reports, me)
}

/** A follower that has just been cut off still looks healthy, so the others get their turn. */
function leastTriedOf({ unanswered }: LeaderSituation, ids: readonly PeerId[]): readonly PeerId[] {
  const countOf = (id: PeerId): number => unanswered.get(id) ?? 0
  return ids.filter(id => countOf(id) === Math.min(...ids.map(countOf)))
}

function needsFullFollower({ followers, isQuorum, me }: LeaderSituation): boolean {
  const others = followers.filter(({ hasSpace }) => hasSpace !== false).map(({ id }) => id)
  return others.length < followers.length && !isQuorum(id => id === me || others.includes(id))
}

/** Whether a voter that doesn't follow this leader would probably log the writes of `successor`. */
function couldJoin(situation: LeaderSituation, voter: PeerId, successor: PeerId): boolean {
  const { disk, followers, me, reports } = situation
  if (voter === me) return !disk.isNearlyFull
  // That voter may be the one that is fetching the snapshot. It joins sooner if this leader stays.
  if (isSendingSnapshot(situation)) return false
  if (followers.some(({ id }) => id === voter) || !hasHeardRecently(reports, successor, voter))
    return false
  const isLockedOut = situation.lockedOut.includes(voter) && !situation.hasWaitingLearner
  return disk.isNearlyFull || !hasHeardRecently(reports, me, voter) || isLockedOut
}

function fasterOf(situation: LeaderSituation, ids: readonly PeerId[]): readonly PeerId[] {
  const { followers, isQuorum, me, reports } = situation
  const ownMs = writeMsUnderLeader(me, reports, isQuorum)
  const faster = ids.flatMap(id => {
    // The report of a voter that we don't hear is outdated. Its links may be just as bad by now.
    const link = hasHeardRecently(reports, me, id) ? linkBetween(reports, me, id) : undefined
    const writeMs = successorMs(id, reports, isQuorum)
    if (link === undefined || !isClearlySlower(ownMs, writeMs)) return []
    if (strandsFollower(situation, id) || crossesLossyLine(situation, id)) return []
    return [{ id, linkMs: link.distanceMs + link.jitterMs, writeMs }]
  })
  // If every link loses packets, chance decides which of them looks best at the moment. So the best
  // link to a possible successor counts as no worse than those that the leader's writes use.
  const bestLinkMs = Math.min(...faster.map(({ linkMs }) => linkMs))
  const areAllLossy = followers.every(({ id }) => isLossy(situation, id))
  const chanceMs = areAllLossy ? Math.max(0, bestLinkMs - ownMs) : 0
  return faster
    .filter(({ linkMs, writeMs }) => linkMs - chanceMs + writeMs <= DETOUR_MOST * ownMs)
    .map(({ id }) => id)
}

/**
 * Whether a follower would exchange a good link to this leader for a faulty one to `successor`. The
 * fault is then in the line between two sites. From here, a write needs only the luckiest of the
 * links across that line, so a hand-over could make this site's writes several times slower.
 */
function strandsFollower({ followers, me, reports }: LeaderSituation, successor: PeerId): boolean {
  const isFaulty = (a: PeerId, b: PeerId): boolean =>
    (linkBetween(reports, a, b)?.jitterMs ?? 0) > 0
  return followers.some(({ id }) => isFaulty(id, successor) && !isFaulty(id, me))
}

/**
 * Whether `successor` is in another site, and the line to that site loses packets. The clients in
 * the leader's site would then lose the luckiest link too, and have no other member nearby.
 */
function crossesLossyLine(situation: LeaderSituation, successor: PeerId): boolean {
  const { followers, me, reports } = situation
  const isInItsSite = (id: PeerId): boolean =>
    id === successor || (linkBetween(reports, id, successor)?.distanceMs ?? 0) <= NEAR_MS
  return !isInItsSite(me) && followers.some(({ id }) => isInItsSite(id) && isLossy(situation, id))
}

/** Loss lifts the average above the fastest round trip, whereas a mere delay raises both. */
function isLossy({ followers, me, reports }: LeaderSituation, to: PeerId): boolean {
  const { fastestMs = 0, meanMs = 0 } = followers.find(({ id }) => id === to)?.roundTrips ?? {}
  const steadyMostMs = Math.max(DETOUR_MOST * fastestMs, fastestMs + GAIN_LEAST_MS)
  return meanMs - waitedMs(reports, me, to) > steadyMostMs
}

/**
 * Keeps the voters that aren't clearly slower than the best one, now and also once the present
 * faults are over. A voter that was slow as leader and has recovered comes first: going back to it
 * ends a series of hand-overs, and a job that stalls one machine after another is done with it.
 * A leader that acts by itself keeps its clients, so it also counts their way to the successor.
 */
function bestOf(situation: LeaderSituation, ids: readonly PeerId[]): readonly PeerId[] {
  const { isAsked, isQuorum, me, reports } = situation
  const detourMs = (id: PeerId): number =>
    isAsked ? 0 : (linkBetween(reports, me, id)?.distanceMs ?? 0)
  const fastest = (among: readonly PeerId[], measured: DelayReports): readonly PeerId[] => {
    const rated = among.map(id => ({ id, ms: successorMs(id, measured, isQuorum) }))
    const bestMs = Math.min(...rated.map(({ ms }) => ms))
    const kept = rated.filter(({ ms }) => !isClearlySlower(ms, bestMs))
    return kept
      .sort((a, b) => a.ms + detourMs(a.id) - b.ms - detourMs(b.id) || 0)
      .map(({ id }) => id)
  }
  const near = fastest(fastest(ids, reports), reportsWithoutFaults(reports))
  const rank = (id: PeerId): number => (reports.get(id)?.hasYielded === true ? 0 : 1)
  return fastest(near, reports).toSorted((a, b) => rank(a) - rank(b))
}

/** A new leader has to write to its own disk before it can serve, so that disk counts too. */
function successorMs(id: PeerId, reports: DelayReports, isQuorum: IsQuorum): number {
  return Math.max(writeMsUnderLeader(id, reports, isQuorum), diskDelayMs(reports, id))
}
