/**
 * Decides whether a member may stop (docs/reference/ok-to-stop.md). `zk`, the dashboard, the
 * metrics and the operator all use `judgeStops`, so that they give the same answer.
 *
 * Each question is asked twice. The answer is "yes" if it holds even when everything unknown turns
 * out badly, and "no" if it fails even when everything unknown turns out well.
 */
import type { PeerId } from '../../wire/ids.ts'
import { isQuorum, loneVoterRule, type QuorumRule, voterWeight } from '../../wire/quorum-rule.ts'
import { isFullToLastByte } from '../../wire/status/self-check.ts'
import { isSameRule } from '../../wire/voter-list.ts'
import { type ListDifference, membersText } from '../lists.ts'
import { canAgree, successors } from './elections.ts'
import { all, type EnsembleEvidence, EnsembleFacts, type Known, known } from './facts.ts'
import { isLastCopy } from './last-copy.ts'
import {
  connectionReasons,
  lastCopyReason,
  listReasons,
  missingVotersReason,
  noNewFileReason,
  type StopReason,
  sizeReason,
  startReason,
  unfitReason,
  unlinkedReason,
  unlistedLeaderReason,
} from './reasons.ts'

export interface StopVerdict {
  readonly id: PeerId
  readonly answer: 'yes' | 'no' | 'unknown'
  /** What the stop would cost, most serious first. It is empty unless the answer is "no". */
  readonly costs: readonly ('data' | 'writes' | 'member')[]
  /** It is empty unless the answer is "no". */
  readonly reasons: readonly StopReason[]
  /** What couldn't be checked, as phrases. With a "no", it only concerns the member's start. */
  readonly unchecked: readonly string[]
}

export interface StopVerdicts {
  /** Sorted by id. */
  readonly members: readonly StopVerdict[]
  /**
   * The faults behind all refusals, followed by those that don't cause a refusal yet. The reasons
   * `size` and `lists` are no faults.
   */
  readonly faults: readonly StopReason[]
  /** Set if the members count different voters. */
  readonly difference?: ListDifference
  /** The members whose zoo.cfg has other voters than those that they count now. */
  readonly restartsDue: readonly PeerId[]
  /** The voters that a write needs a quorum of. If the lists differ, these are the leader's. */
  readonly voters: readonly PeerId[]
  /** The members that are known not to serve, even if they themselves haven't noticed yet. */
  readonly absent: readonly PeerId[]
  /** The members that may serve, but that no answer relies on, because they weren't reached. */
  readonly unreached: readonly PeerId[]
  /** True if each voter has just opened a connection to the quorum port of every other one. */
  readonly areQuorumPortsOpen: boolean
  /** True if an answer is unknown only because connections are changing, which takes seconds. */
  readonly isChanging: boolean
  /** Whether the voters that serve, or may be serving, are a quorum. */
  readonly hasQuorum: boolean
  /** False if the ensemble is known to be unable to commit a write. */
  readonly canCommit: boolean
  /**
   * How many voters may fail together, whichever they are, without stopping writes. It counts only
   * the faults that are known, and is never more than 4. Without a quorum it is negative, and says
   * how many more voters must serve.
   */
  readonly margin: number
}

const CONNECTIONS_CHANGING = 'some connections between the members, which are just changing'

/** The search for the margin tries every set of voters, so it has to end somewhere. */
const MARGIN_MAX = 4

export function judgeStops(evidence: EnsembleEvidence): StopVerdicts {
  const facts = new EnsembleFacts(evidence)
  const unreached = facts.ids.filter(id => facts.mayServeUnseen(id))
  const mayServe = (id: PeerId): boolean => facts.serves(id) !== false || unreached.includes(id)
  const hasQuorum = isQuorumNow(facts, mayServe)
  const canCommit = isQuorumNow(facts, id => mayServe(id) && facts.canLog(id) !== false)
  const members = facts.ids.map(id => judgeStop(facts, id, canCommit))
  const reasons = [
    ...members.flatMap(member => member.reasons),
    ...facts.rule.voters.flatMap(id => unfitReason(facts, id) ?? []),
    ...failedConnections(facts, facts.rule.voters),
  ]
  return {
    members,
    faults: distinct(reasons.filter(({ kind }) => kind !== 'size' && kind !== 'lists')),
    ...(facts.difference && { difference: facts.difference }),
    restartsDue: facts.ids.filter(id => changesItsList(facts, id)),
    voters: facts.rule.voters,
    absent: facts.ids.filter(id => !mayServe(id)),
    unreached,
    areQuorumPortsOpen: facts.rule.voters.every(from =>
      facts.rule.voters.every(to => to === from || facts.peer(from, to)?.now.quorum === true),
    ),
    isChanging: members.some(
      ({ id, answer }) => answer === 'unknown' && gapsOf(facts, id).length === 0,
    ),
    hasQuorum,
    canCommit,
    margin: hasQuorum ? marginOf(facts) : -votersMissing(facts),
  }
}

/** What the self-checks know against this voter as the next leader. */
export function obstaclesToLeading(evidence: EnsembleEvidence, id: PeerId): readonly StopReason[] {
  const facts = new EnsembleFacts(evidence)
  const unfit = unfitReason(facts, id)
  const isUnlinked = facts.leader !== undefined && facts.peer(facts.leader, id)?.isLinked === false
  const lost = facts.rule.voters.filter(other => facts.canFollow(other, id) === false)
  const isToIt = ({ member, peer = id }: StopReason): boolean =>
    lost.includes(member === id ? peer : member) && (member === id || peer === id)
  return distinct([
    ...(unfit?.kind === 'disk' ? [unfit] : []),
    ...(isUnlinked ? [unlinkedReason(id)] : []),
    ...failedConnections(facts, facts.rule.voters).filter(isToIt),
  ])
}

/** Whether the answer is "no" for another reason than that the ensemble is small. */
export function isRefusedByFault({ reasons }: StopVerdict): boolean {
  return reasons.some(({ kind }) => kind !== 'size')
}

function judgeStop(facts: EnsembleFacts, id: PeerId, canCommit: boolean): StopVerdict {
  const verdict = { id, costs: [], reasons: [], unchecked: [] }
  const keepsData = keepsACopy(facts, id)
  if (keepsData === false) {
    return { ...verdict, answer: 'no', costs: ['data'], reasons: [lastCopyReason(facts, id)] }
  }
  if (facts.hasRivals) return { ...verdict, answer: 'unknown', unchecked: gapsOf(facts, id) }
  const writes = keepsWrites(facts, id, canCommit)
  const back = comesBack(facts, id)
  const answer = all(keepsData, writes, back.answer)
  if (answer === true) return { ...verdict, answer: 'yes' }
  if (answer === undefined) {
    const gaps = gapsOf(facts, id)
    return {
      ...verdict,
      answer: 'unknown',
      unchecked: gaps.length > 0 ? gaps : [CONNECTIONS_CHANGING],
    }
  }
  const reasons = [...back.reasons, ...(writes === false ? writeReasons(facts, id) : [])]
  return {
    ...verdict,
    answer: 'no',
    costs: [
      ...(writes === false ? (['writes'] as const) : []),
      ...(back.answer === false ? (['member'] as const) : []),
    ],
    reasons: distinct(reasons),
    // A small ensemble always gets a "no", which must not hide a doubt about the start.
    unchecked: startGapOf(facts, id),
  }
}

function distinct(reasons: readonly StopReason[]): readonly StopReason[] {
  return [...new Map(reasons.map(reason => [reason.text, reason])).values()]
}

// ---------------------------------------------------------------------------------- the data

/** Whether the data survives the end of the member's process. */
function keepsACopy(facts: EnsembleFacts, id: PeerId): Known {
  const hasLostFiles = (each: PeerId): boolean => facts.check(each)?.lostFiles !== undefined
  const servesItsCopy = (other: PeerId): Known => {
    if (facts.serves(other) !== true) return false
    return facts.check(other) && !hasLostFiles(other)
  }
  const hasLeader = facts.leader !== undefined || (facts.hasRivals ? false : undefined)
  const rule = presentRule(facts)
  const isLast = isLastCopy({ rule, hasLeader, losesDataOnStop: hasLostFiles, servesItsCopy }, id)
  return isLast === undefined ? undefined : !isLast
}

// -------------------------------------------------------------------------------- the writes

/** Whether the stop leaves the ensemble as able to commit as it is now. */
function keepsWrites(facts: EnsembleFacts, id: PeerId, canCommit: boolean): Known {
  if (!facts.rule.voters.includes(id)) return true
  // Once writes have stopped, a restart may be the cure for a sick member. A healthy member is
  // needed for the recovery, which may be no more than an election.
  if (!canCommit) return carriesReads(facts, id) ? false : isSick(facts, id)
  const gone = new Set([id])
  if (commitsWithout(facts, gone, false)) return true
  if (commitsWithout(facts, gone, true)) return undefined
  // An oracle that refuses now may agree once it has noticed that the other voter is gone.
  const [partner] = oraclePartners(facts, gone)
  return partner !== undefined && unfitReason(facts, partner) === undefined ? undefined : false
}

/**
 * Whether reads and sessions would stop too, because too few other voters serve or can create
 * files. A voter needs a new file for the epoch of each leader, and for its transaction log after
 * each start. Only a member that starts anew, as with a larger volume, is worth a pause.
 */
function carriesReads(facts: EnsembleFacts, id: PeerId): boolean {
  if (facts.leader === undefined) return false
  const stays = (each: PeerId): boolean => each !== id && facts.serves(each) !== false
  if (facts.serves(id) !== false && !facts.startsAnew(id) && !isQuorumNow(facts, stays)) return true
  const staysFull = isFullToLastByte(facts.check(id)) && !facts.startsAnew(id)
  const mayVote = (each: PeerId): boolean =>
    each === id ? !staysFull : stays(each) && facts.canCreateFiles(each) !== false
  return (id === facts.leader || staysFull) && !isQuorum(facts.rule, mayVote)
}

function isSick(facts: EnsembleFacts, id: PeerId): Known {
  const check = facts.check(id)
  if (check === undefined) return undefined
  if (changesItsList(facts, id)) return true
  const running = check.peers.filter(peer => facts.check(peer.id) !== undefined)
  const isCutOff = running.some(({ now }) => typeof now.election === 'string')
  return facts.canLog(id) === false || check.createProblem !== undefined || isCutOff
}

function changesItsList(facts: EnsembleFacts, id: PeerId): boolean {
  return !isSameRule(facts.ruleOf(id), facts.nextRuleOf(id))
}

function isQuorumNow(facts: EnsembleFacts, has: (id: PeerId) => boolean): boolean {
  return isQuorum(presentRule(facts), has)
}

/** The leader of two voters needs no follower while its oracle agrees. */
function presentRule(facts: EnsembleFacts): QuorumRule {
  const { leader, rule } = facts
  const hasOracle = leader !== undefined && facts.check(leader)?.oracle === true
  return hasOracle ? loneVoterRule(rule, leader) : rule
}

/** Whether writes go on without `gone`. Everything unknown counts as `assumed`. */
function commitsWithout(
  facts: EnsembleFacts,
  gone: ReadonlySet<PeerId>,
  assumed: boolean,
): boolean {
  const { leader, rule } = facts
  const logs = (id: PeerId): boolean =>
    !gone.has(id) && !facts.onlyObserves(id) && (all(facts.serves(id), facts.canLog(id)) ?? assumed)
  const helps = (id: PeerId): boolean => logs(id) && facts.behind(id) === 0
  if (oraclePartners(facts, gone).some(id => helps(id) && facts.check(id)?.oracle)) return true
  // As long as the leader stays, the connections and files that are open now are enough.
  if (leader !== undefined && logs(leader)) {
    return isQuorum(rule, id => logs(id) && (id === leader || keepsPace(facts, id, gone)))
  }
  const elects = (id: PeerId): boolean =>
    helps(id) || (!gone.has(id) && facts.isKeptOutByList(id) && facts.canLog(id) === true)
  if (facts.difference !== undefined && !canAgree(facts, facts.electors.filter(elects)))
    return false
  return successors(facts, elects, assumed).length > 0
}

/**
 * Whether a follower is at least as quick as those that stop. If all followers lag for lack of CPU,
 * the slowest one can thus restart with more, and writes are no slower without it.
 */
function keepsPace(facts: EnsembleFacts, id: PeerId, gone: ReadonlySet<PeerId>): boolean {
  const unlogged = (each: PeerId): number => facts.follower(each)?.behind ?? 0
  return [...gone].every(
    other => facts.behind(id) <= facts.behind(other) && unlogged(id) <= unlogged(other),
  )
}

/** The remaining one of two voters, if it has an oracle. */
function oraclePartners(facts: EnsembleFacts, gone: ReadonlySet<PeerId>): readonly PeerId[] {
  const { voters, isHierarchical } = facts.rule
  if (voters.length !== 2 || isHierarchical) return []
  return voters.filter(id => !gone.has(id) && facts.check(id)?.oracle !== undefined)
}

function writeReasons(facts: EnsembleFacts, id: PeerId): readonly StopReason[] {
  const { leader, rule, electors } = facts
  const leaderStays = leader !== undefined && leader !== id && facts.canLog(leader) !== false
  const others = (leaderStays ? rule.voters : electors).filter(other => other !== id)
  const unfit = others.flatMap(other => unfitReason(facts, other) ?? [])
  const hasOracle = oraclePartners(facts, new Set([id])).length > 0
  if (!hasOracle && !isQuorum(rule, voter => voter !== id)) return [...unfit, sizeReason(facts, id)]
  return [...(leaderStays ? [] : failedConnections(facts, others)), ...unfit, ...listReasons(facts)]
}

/** The new connections that fail between those of the voters that serve. */
function failedConnections(facts: EnsembleFacts, voters: readonly PeerId[]): readonly StopReason[] {
  const serving = voters.filter(id => facts.serves(id) !== false)
  const tested = serving.flatMap(from =>
    serving.flatMap(to =>
      (['election', 'quorum'] as const).map(port => facts.connection(from, to, port, 'now')),
    ),
  )
  return connectionReasons(tested)
}

function marginOf(facts: EnsembleFacts): number {
  const stopsWrites = (gone: readonly PeerId[]): boolean =>
    !commitsWithout(facts, new Set(gone), true)
  const { voters } = facts.rule
  let margin = 0
  const most = Math.min(MARGIN_MAX, voters.length - 1)
  while (margin < most && !hasSubset(voters, margin + 1, stopsWrites)) margin++
  return margin
}

function votersMissing(facts: EnsembleFacts): number {
  const { rule } = facts
  const absent = rule.voters.filter(id => facts.serves(id) === false)
  const suffice = (back: readonly PeerId[]): boolean =>
    isQuorum(rule, id => back.includes(id) || !absent.includes(id))
  // In a majority, any voter is as good as another.
  const areEnough = (count: number): boolean =>
    rule.isHierarchical ? hasSubset(absent, count, suffice) : suffice(absent.slice(0, count))
  let count = 1
  while (count < absent.length && !areEnough(count)) count++
  return count
}

/** Whether `test` is true for some `count` of the ids. */
function hasSubset(
  ids: readonly PeerId[],
  count: number,
  test: (subset: readonly PeerId[]) => boolean,
  chosen: readonly PeerId[] = [],
): boolean {
  if (chosen.length === count || ids.length === 0) return chosen.length === count && test(chosen)
  return ids.some((id, i) => hasSubset(ids.slice(i + 1), count, test, [...chosen, id]))
}

// -------------------------------------------------------------------------------- the return

/** Whether the member would start and join the ensemble again. */
function comesBack(
  facts: EnsembleFacts,
  id: PeerId,
): { readonly answer: Known; readonly reasons: readonly StopReason[] } {
  const check = facts.check(id)
  const ofDisk = facts.startsAnew(id) ? undefined : lastingDiskFault(facts, id)
  if (ofDisk !== undefined) return { answer: false, reasons: [ofDisk] }
  // A member that doesn't serve has nothing to lose.
  const mayVote = facts.rule.voters.includes(id) && facts.mayServeUnseen(id)
  const isOut = check === undefined ? facts.serves(id) === false && !mayVote : check.role === 'none'
  if (facts.startsAnew(id) || isOut) return { answer: true, reasons: [] }
  if (check === undefined) return { answer: undefined, reasons: [] }
  if (check.startProblem !== undefined) {
    const problems = [check.startProblem, ...(check.furtherStartProblems ?? [])]
    return { answer: false, reasons: problems.map(problem => startReason(facts, id, problem)) }
  }
  const leaders = nextLeaders(facts, id)
  const unlisted = leaders.filter(next => voterWeight(facts.nextRuleOf(id), next) === 0)
  if (check.nextMembership !== undefined && unlisted.length > 0) {
    return { answer: false, reasons: unlisted.map(next => unlistedLeaderReason(facts, id, next)) }
  }
  const needed = leaders.flatMap(next => facts.connectionsToRejoin(id, next))
  const starts = check.startUnchecked === undefined ? findsItsQuorum(facts, id) : undefined
  return {
    answer: all(starts, ...needed.map(({ reach }) => known(reach))),
    reasons: [
      ...(starts === false ? [missingVotersReason(facts, id)] : []),
      ...connectionReasons(needed),
    ],
  }
}

/**
 * A start needs new files. That matters if there is no other voter, or if the ensemble is waiting
 * for this member. A restart may cure a disk that hangs, but frees no space and no inodes.
 */
function lastingDiskFault(facts: EnsembleFacts, id: PeerId): StopReason | undefined {
  const { leader, rule } = facts
  const isNeeded = rule.voters.includes(id) && (leader === undefined || rule.voters.length === 1)
  return isNeeded && isFullToLastByte(facts.check(id)) ? noNewFileReason(facts, id) : undefined
}

/** A member follows a leader only if a quorum of its own list does, in which it counts itself. */
function findsItsQuorum(facts: EnsembleFacts, id: PeerId): Known {
  const rule = facts.nextRuleOf(id)
  if (isSameRule(rule, facts.rule)) return true
  const areEnough = (assumed: boolean): boolean =>
    isQuorum(rule, other => other === id || (facts.serves(other) ?? assumed))
  return areEnough(false) || (areEnough(true) ? undefined : false)
}

/** The voters that may lead when the member returns. */
function nextLeaders(facts: EnsembleFacts, id: PeerId): readonly PeerId[] {
  const { leader } = facts
  if (leader !== undefined && leader !== id) return [leader]
  const serves = (other: PeerId): boolean => other !== id && facts.serves(other) !== false
  const elects = (other: PeerId): boolean => serves(other) || facts.isKeptOutByList(other)
  // A member that has stayed out lacks the newest transactions, so it only votes.
  const able = successors(facts, elects, true).filter(serves)
  // If the others can't elect a leader on their own, the member must reach them for a new quorum.
  return able.length > 0
    ? able
    : facts.rule.voters.filter(
        other => serves(other) && facts.nextRuleOf(id).voters.includes(other),
      )
}

// ----------------------------------------------------------------------------------- the gaps

function gapsOf(facts: EnsembleFacts, id: PeerId): readonly string[] {
  if (facts.hasRivals) return ['which of several leaders is the real one']
  const silent = [...new Set([...facts.electors, ...facts.nextRuleOf(id).voters, id])].filter(
    each => {
      return facts.check(each) === undefined && (each === id || facts.serves(each) !== false)
    },
  )
  const hasOracle = oraclePartners(facts, new Set([id])).some(each => !facts.check(each)?.oracle)
  return [
    ...(silent.length === 0 ? [] : [noSelfCheckText(silent, facts.ids.length === 1)]),
    ...startGapOf(facts, id),
    ...(hasOracle ? ['whether the oracle would let the other voter continue'] : []),
  ]
}

function startGapOf(facts: EnsembleFacts, id: PeerId): readonly string[] {
  const { startUnchecked } = facts.check(id) ?? {}
  const who = facts.ids.length === 1 ? 'the server' : `member ${id}`
  return startUnchecked === undefined ? [] : [`the start of ${who}, because ${startUnchecked}`]
}

function noSelfCheckText(ids: readonly PeerId[], isAlone: boolean): string {
  const list = membersText(ids.toSorted((a, b) => a - b))
  const what = isAlone ? 'files of the server' : `files and connections of ${list}`
  return `the ${what}, which needs zkcluster and an AdminServer that answers`
}
