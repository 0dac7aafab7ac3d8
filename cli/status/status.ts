/** The result of `zk status`, computed from the answers of the members. */

import type { AdminServer } from '../../lib/base/admin-server.ts'
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { type NamedEnsemble, separateText } from '../../lib/verdicts/findings/comparison.ts'
import { reportedSplitText, standaloneText } from '../../lib/verdicts/findings/diagnose.ts'
import type { MemberState } from '../../lib/verdicts/findings/signs.ts'
import { compareLists, type ListDifference } from '../../lib/verdicts/lists.ts'
import type { MemberEvidence } from '../../lib/verdicts/ok-to-stop/facts.ts'
import { judgeStops, type StopVerdicts } from '../../lib/verdicts/ok-to-stop/verdict.ts'
import type { LinkFailure } from '../../lib/wire/status/failure-kinds.ts'
import type { MemberIdentity } from '../../lib/wire/status/member-identity.ts'
import type { MemberReport } from '../../lib/wire/status/member-report.ts'
import { type DelayFinding, mergedFindings } from '../../lib/wire/status/slow-members.ts'
import { saysNotAllowed, saysNotServing, srvrField, srvrMode } from '../../lib/wire/status/srvr.ts'
import type { Troubles } from '../../lib/wire/status/troubles.ts'
import {
  type VoterListFields,
  type VoterLists,
  voterListFields,
} from '../../lib/wire/voter-list.ts'

/** Identifies the AdminServer that a report came from. */
interface ReportSource {
  /**
   * The AdminServer's `host:port`. The host alone isn't enough, because several members may run on
   * one machine.
   */
  readonly admin: string
  /** The member id that the AdminServer reports. */
  readonly id?: number | undefined
}

/**
 * A problem that a member reports, such as a disk problem that keeps it from serving. It normally
 * comes from /commands/zabstate of the member's AdminServer.
 */
export interface ReportedProblem extends ReportSource {
  readonly reason: string
}

/** Why `zk` has found no AdminServer that belongs to a member. */
export interface MissedAdmin {
  /** The `host:port` at which it was expected. */
  readonly admin: string
  /** With `off`, the member says that it has none. A `stranger` hasn't shown whose it is. */
  readonly cause: 'off' | 'silent' | 'stranger'
  /** Set if the AdminServer accepts only HTTPS, and that has failed. */
  readonly httpsFailure?: string
}

/** Where a member's AdminServer is. Commands use no other address. */
export interface AdminPlace {
  /** The AdminServer, which has shown that it belongs to this member. */
  readonly admin?: AdminServer | undefined
  readonly missedAdmin?: MissedAdmin | undefined
}

/** A check of a zkcluster member that `zk` had to skip for want of its AdminServer. */
export interface SkippedCheck extends MissedAdmin {
  readonly what: string
}

/** What a member reports about its disk. It does so even while it is serving. */
export interface DiskStatus extends ReportSource {
  /** The folders in which the member has saved its earlier data before replacing it. */
  readonly setAside: readonly string[]
  /**
   * How a full or hanging disk affects the member. Don't rename this field, because `--json` prints
   * it.
   */
  readonly trouble: string | undefined
}

/** What a member's AdminServer has said. */
export interface MemberReports {
  /** The `host:port` that was asked, and the id of the member that has answered there. */
  readonly source?: ReportSource | undefined
  /** Why the member won't join with the data on its disk. */
  readonly refusal?: string | undefined
  readonly troubles?: Troubles | undefined
  readonly unchecked?: SkippedCheck | undefined
  readonly warning?: string | undefined
}

/** A member and its answers. */
export interface MemberReplies extends MemberReports, AdminPlace {
  /** The member's id, or undefined if only its address is known. */
  readonly id: number | undefined
  /** The client address, `host:port`. */
  readonly server: string
  readonly isVoter: boolean
  /** The answer to `srvr`. '' if the member cannot be reached. */
  readonly srvr: string
  /** Why the member cannot be reached. */
  readonly failure?: string | undefined
  readonly failureKind?: LinkFailure | undefined
  /** True if its client port wasn't found, so that it may or may not be serving. */
  readonly isUnlocated?: boolean | undefined
  /** Who the server says it is, and which voters it counts. */
  readonly identity?: MemberIdentity | undefined
  /** The port of its AdminServer, if the member has told it. */
  readonly adminPort?: number | undefined
}

/** `--json` prints these fields. All but `refusal` repeat parts of `troubles`. */
interface PrintedReports {
  readonly refusal: ReportedProblem | undefined
  readonly join?: ReportedProblem | undefined
  readonly disk?: DiskStatus | undefined
  readonly memory?: ReportedProblem | undefined
  readonly troubles?: Troubles | undefined
  /** The id that the member has stated, if the list of members doesn't have it. */
  readonly reportedId?: number | undefined
  /** The latest warning in the log of a member that doesn't serve, if the user may read it. */
  readonly warning?: string | undefined
  readonly unchecked?: SkippedCheck | undefined
}

export interface MemberStatus extends PrintedReports, AdminPlace {
  readonly id: number | undefined
  readonly server: string
  /** Set for a member of a ZkCluster. */
  readonly pod?: string
  readonly isVoter: boolean
  /**
   * The member's mode: `leader`, `follower`, `observer`, `standalone` or `read-only`. If the member
   * isn't serving, this is the reason instead.
   */
  readonly role: string
  /** What `role` says to people. Decide by this field. */
  readonly state: MemberState
  /** Why its client port has given no answer. */
  readonly failure?: string
  readonly failureKind?: LinkFailure
  /** Set if its client port can't be reached, although other members or its AdminServer answer. */
  readonly isHeard?: true
  /** The leader's latest warning about this member, if the member is out. */
  readonly leaderWarning?: string
  /** The voters that it counts, if it has said so. */
  readonly list?: VoterListFields
  readonly isServing: boolean
  readonly zxid: string | undefined
  /** Number of the leader's transactions that the member lacks. Undefined if unknown. */
  readonly behind: number | undefined
  readonly connections: number | undefined
  /**
   * The product and version, such as `zkcluster 1.2.3` or `Apache 3.9.5`. A member reports it only
   * while it serves.
   */
  readonly version?: string | undefined
  /** The port of its AdminServer, if the member has told it. */
  readonly adminPort?: number | undefined
  /**
   * Set for an observer that has no `server.N` line. Its `server` field is then only an IP address.
   * `admin` is null if the observer's AdminServer hasn't answered, in which case we only know that
   * the observer is connected.
   */
  readonly unlisted?: { readonly admin: string | null }
}

export interface EnsembleStatus {
  readonly members: readonly MemberStatus[]
  readonly voters: number
  readonly servingVoters: number
  readonly hasQuorum: boolean
  /** How many more voters can fail without losing the quorum. Undefined if that is unknown. */
  readonly margin: number | undefined
  /**
   * Which members may stop. Absent if the voters or their quorum rule are unknown. The answers rest
   * on the members' roles alone until `withSelfChecks` has added their self-checks.
   */
  readonly stops?: StopVerdicts
  /** Explains why `members` may be incomplete, if that is the case. */
  readonly gap: string | undefined
  /** Why `zk` could open no session, if it has found the members through their AdminServers. */
  readonly sessionFailure?: string
  /** Set if the members have split into two ensembles. The text describes the evidence. */
  readonly split?: string
  /** Set if the connect string names several ensembles. `split` is then set too. */
  readonly separate?: readonly NamedEnsemble[]
  /** Set if the members count different voters. */
  readonly difference?: ListDifference
  /** The named servers of which it is unknown whether they belong to this ensemble. */
  readonly uncompared?: readonly string[]
  /** The named servers that don't answer, and are at no member's address. */
  readonly strays?: readonly string[]
  /** The members that answer, but haven't said which voters they count. */
  readonly unknownLists?: readonly number[]
  /** The members and links that are slow. Absent if there are none. */
  readonly slow?: readonly DelayFinding[]
}

/** What the column ROLE shows. The `reason` says why a member has no proper role, or no report. */
export interface ShownRole {
  readonly name: string
  readonly reason?: string | undefined
}

export function roleText({ name, reason }: ShownRole): string {
  return reason === undefined ? name : `${name}: ${reason}`
}

const UNKNOWN_PORT: ShownRole = { name: 'unknown', reason: 'its client port was not found' }
const UNLOCATED_GAP =
  'the server lines do not tell where all members are: name each with -server or --admin-port'

const WORKING_ROLES = ['leader', 'follower', 'observer', 'standalone'] as const
const WORKING: ReadonlySet<string> = new Set(WORKING_ROLES)
const COUNTER_BITS = 32n

type SrvrOutcome = Pick<MemberReplies, 'srvr' | 'failure' | 'isUnlocated'>

export function shownRole({ srvr, failure, isUnlocated }: SrvrOutcome): ShownRole {
  const mode = srvrMode(srvr)
  if (mode !== undefined) return { name: mode }
  if (saysNotAllowed(srvr)) return { name: 'serving (srvr is not in its whitelist)' }
  if (saysNotServing(srvr)) return { name: 'not serving' }
  if (isUnlocated === true) return UNKNOWN_PORT
  return { name: failure === undefined ? 'gives no answer' : 'not reachable', reason: failure }
}

export function roleFromReplies(replies: SrvrOutcome): string {
  return roleText(shownRole(replies))
}

const SILENCES: readonly LinkFailure[] = ['timedOut', 'unreachable', 'unresolved', 'silent']

export function stateFromReplies({
  srvr,
  failure,
  failureKind,
  isUnlocated,
}: MemberReplies): MemberState {
  const mode = srvrMode(srvr)
  if (mode !== undefined) return stateOfMode(mode)
  if (saysNotAllowed(srvr)) return 'serving'
  if (saysNotServing(srvr)) return 'out'
  if (isUnlocated === true) return 'unknown'
  if (failureKind === 'refused') return 'down'
  return failure === undefined || SILENCES.some(kind => kind === failureKind) ? 'silent' : 'closing'
}

/** The lists of the servers that are who they should be. */
export function listsIn(answers: readonly MemberReplies[]): VoterLists {
  return new Map(
    answers.flatMap(({ id, identity }) =>
      identity !== undefined && (id ?? identity.id) === identity.id
        ? [[identity.id, identity.list]]
        : [],
    ),
  )
}

/** Returns a member's role as `srvr` would name it. */
export function reportedRole({ mode }: MemberReport): string {
  return mode ?? 'not serving'
}

/** Parses a zxid such as `0x10000002a`. Returns undefined for anything else. */
export function parseZxid(text: unknown): bigint | undefined {
  return typeof text === 'string' && /^0x[0-9a-f]{1,16}$/i.test(text) ? BigInt(text) : undefined
}

export function zxidFromReplies({ srvr }: Pick<MemberReplies, 'srvr'>): bigint | undefined {
  return parseZxid(srvrField(srvr, 'Zxid'))
}

function versionOf(srvr: string): string | undefined {
  const text = srvrField(srvr, 'Zookeeper version') ?? ''
  const ours = /-zkcluster-(\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?)/.exec(text)?.[1]
  if (ours !== undefined) return `zkcluster ${ours}`
  const apache = /^\d+\.\d+\.\d+/.exec(text)?.[0]
  return apache === undefined ? undefined : `Apache ${apache}`
}

/**
 * Returns how many transactions a member is behind the leader. A member in an earlier epoch lacks
 * at least all transactions of the current epoch.
 */
export function transactionsBehind(
  own: bigint | undefined,
  leader: bigint | undefined,
): number | undefined {
  if (own === undefined || leader === undefined) return undefined
  const isSameEpoch = own >> COUNTER_BITS === leader >> COUNTER_BITS
  const counter = leader & 0xffff_ffffn
  // Members are asked one after the other, so one may seem to be ahead of the leader.
  return own > leader ? 0 : Number(isSameEpoch ? leader - own : counter)
}

/** Facts about the ensemble that the members' answers do not contain. */
export interface StatusContext {
  /** Set if the servers are known to belong to several ensembles. */
  readonly separate?: readonly NamedEnsemble[] | undefined
  /**
   * The ids of the voters according to the leader. A zoo.cfg may be outdated after a reconfig or a
   * recovery.
   */
  readonly voterIds?: readonly number[] | undefined
  /** True if the ensemble has a hierarchical quorum, so that a simple majority doesn't apply. */
  readonly hasGroups?: boolean | undefined
  /**
   * Set if the ensemble may have members that weren't queried. The text says why. In that case,
   * counting the answers doesn't show whether there is a quorum.
   */
  readonly gap?: string | undefined
  /**
   * True if `zk` failed to open a session with the members that said they were serving. Their
   * answers may then be outdated, because a member that has just lost its quorum may not have
   * noticed yet.
   */
  readonly isRefusing?: boolean | undefined
}

export function judgeEnsembleStatus(
  answers: readonly MemberReplies[],
  { separate, hasGroups = false, gap: givenGap, isRefusing = false, voterIds }: StatusContext = {},
): EnsembleStatus {
  const leader = answers.find(answer => ['leader', 'standalone'].includes(roleFromReplies(answer)))
  const split = separate === undefined ? splitOf(answers) : separateText(separate)
  const lists = listsIn(separate === undefined ? answers : [])
  const difference = compareLists(lists)
  const isUnasked = answers.some(({ isUnlocated }) => isUnlocated === true)
  const gap = givenGap ?? (isUnasked ? UNLOCATED_GAP : undefined)
  // If the members have split into two ensembles, don't compute how far each is behind the leader.
  // Their histories differ, so their zxids can't be compared.
  const leaderZxid = split === undefined ? leader && zxidFromReplies(leader) : undefined
  const members = answers.map((answer): MemberStatus => {
    const { adminPort, id, server, isVoter, srvr, failure, failureKind, identity } = answer
    const state = stateFromReplies(answer)
    const isOwn = identity !== undefined && (id ?? identity.id) === identity.id
    const role = roleFromReplies(answer)
    const zxid = zxidFromReplies(answer)
    const connections = srvrField(srvr, 'Connections')
    return {
      id,
      server,
      // Trust the leader's list of voters rather than the role that the member reports. A voter may
      // report that it is an observer, because it temporarily runs as one after accepting a later
      // epoch than the leader's. Such a member votes again as soon as its vote is needed.
      isVoter: voterIds?.some(voter => voter === id) ?? (isVoter && role !== 'observer'),
      role,
      state,
      ...omitUndefined({ failure, failureKind }),
      ...(isOwn && { list: voterListFields(identity.list) }),
      isServing: state === 'serving',
      zxid: zxid === undefined ? undefined : `0x${zxid.toString(16)}`,
      behind: transactionsBehind(zxid, leaderZxid),
      connections: connections === undefined ? undefined : Number(connections),
      version: versionOf(srvr),
      ...omitUndefined({ adminPort, admin: answer.admin, missedAdmin: answer.missedAdmin }),
      ...printedReports(ownReports(answer), id),
    }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const serving = voters.filter(({ isServing }) => isServing).length
  const byRoles = judgeStops({
    membership: undefined,
    members: members.map((member, i) => {
      const seen = seenRole(member)
      // The members that serve vouch for the silent ones only if they still open sessions.
      return { id: member.id ?? i, seen: isRefusing && seen === 'silent' ? 'none' : seen }
    }),
    voters: members.flatMap(({ id, isVoter }, i) => (isVoter ? [id ?? i] : [])),
  })
  const isCounted = !hasGroups && gap === undefined && separate === undefined
  const slow = mergedFindings(answers.flatMap(answer => answer.troubles?.slow ?? []))
  // A failure to open a session doesn't prove that the quorum is lost. It also happens if members
  // are slow, or if the ensemble is overloaded.
  const isOnlySlow = slow.length > 0 || (leader !== undefined && byRoles.hasQuorum && serving > 1)
  return {
    ...(split === undefined ? {} : { split }),
    ...omitUndefined({ separate, difference }),
    ...(slow.length === 0 ? {} : { slow }),
    members,
    voters: voters.length,
    servingVoters: serving,
    // Counting the voters doesn't work if the ensemble has a hierarchical quorum, or if some
    // members may be missing from the answers. In that case, one serving member is enough evidence,
    // because a member serves only while there is a quorum.
    hasQuorum: isCounted
      ? byRoles.hasQuorum
      : (!isRefusing || isOnlySlow) && members.some(each => each.isServing),
    margin: isCounted ? byRoles.margin : undefined,
    ...(isCounted && { stops: byRoles }),
    gap,
  }
}

/**
 * Adds the verdicts, and corrects what the members' roles alone have suggested. A follower that is
 * cut off says that it follows until syncLimit has passed, but the leader already does without it.
 */
export function withVerdicts(status: EnsembleStatus, stops: StopVerdicts): EnsembleStatus {
  const { difference, voters, absent, unreached, hasQuorum, margin } = stops
  const { difference: _outdated, ...rest } = status
  const judged = { ...rest, stops, ...(difference && { difference }) }
  if (status.gap !== undefined) return judged
  if (status.members.some(({ id }) => id === undefined)) return { ...judged, hasQuorum, margin }
  const members = status.members.map((member): MemberStatus => {
    const isVoter = voters.some(id => id === member.id)
    if (!member.isServing || !absent.some(id => id === member.id)) return { ...member, isVoter }
    return { ...member, isVoter, role: 'cut off from the leader', state: 'out', isServing: false }
  })
  const servingVoters = voters.filter(id => ![...absent, ...unreached].includes(id)).length
  return { ...judged, members, voters: voters.length, servingVoters, hasQuorum, margin }
}

/** The reports of a server with the wrong myid are about another member, so they are dropped. */
function ownReports(answer: MemberReplies): MemberReports {
  const claimedId = answer.source?.id
  if (answer.id === undefined || claimedId === undefined || claimedId === answer.id) return answer
  return { troubles: { claimedId } }
}

export function printedReports(
  { source = { admin: '' }, refusal, troubles = {}, unchecked, warning }: MemberReports,
  id: number | undefined,
): PrintedReports {
  const { setAside = [], diskTrouble: trouble, joinTrouble, memoryTrouble } = troubles
  const problem = (reason: string | undefined): ReportedProblem | undefined =>
    reason === undefined ? undefined : { ...source, reason }
  return {
    refusal: problem(refusal),
    ...omitUndefined({
      join: problem(joinTrouble),
      disk: setAside.length > 0 || trouble ? { ...source, setAside, trouble } : undefined,
      memory: problem(memoryTrouble),
      troubles: Object.keys(troubles).length === 0 ? undefined : troubles,
      reportedId: id === undefined ? source.id : undefined,
      unchecked,
      warning,
    }),
  }
}

/** The state of a member that has answered with this mode, or with none. */
export function stateOfMode(mode: string): MemberState {
  return WORKING.has(mode) ? 'serving' : 'out'
}

/** Converts a member's row into what `judgeStops` takes. */
export function seenRole({
  role,
  state,
}: Pick<MemberStatus, 'role' | 'state'>): MemberEvidence['seen'] {
  if (state === 'serving') return WORKING_ROLES.find(each => each === role) ?? 'serving'
  if (state === 'unknown') return undefined
  return state === 'out' ? 'none' : 'silent'
}

/** The exit code of `zk status`, which fails unless there is one ensemble that can commit. */
export function statusExitCode({
  hasQuorum,
  split,
  stops,
}: Pick<EnsembleStatus, 'hasQuorum' | 'split' | 'stops'>): number {
  return hasQuorum && split === undefined && stops?.canCommit !== false ? 0 : 1
}

/** Checks whether all voters are known to be serving in one ensemble. */
export function allVotersServe(status: EnsembleStatus): boolean {
  const { hasQuorum, gap, split, members, voters } = status
  const serving = members.filter(({ isVoter, isServing }) => isVoter && isServing)
  return hasQuorum && gap === undefined && split === undefined && serving.length === voters
}

/**
 * Checks whether the members have split into two ensembles, and if so returns a description. A
 * member may report the split itself. But members can't detect it while the network is still
 * partitioned, so this function also compares their roles.
 */
function splitOf(answers: readonly MemberReplies[]): string | undefined {
  const { source, troubles } = answers.find(each => each.troubles?.split !== undefined) ?? {}
  if (source !== undefined) return reportedSplitText(memberText(source), troubles?.split ?? '')
  const alone = answers.find(answer => roleFromReplies(answer) === 'standalone')
  const isBeside = (other: MemberReplies): boolean =>
    roleFromReplies(other) === 'standalone'
      ? other.id !== undefined && other.server !== alone?.server
      : WORKING.has(roleFromReplies(other))
  if (alone !== undefined && answers.some(isBeside)) return standaloneText(alone.server)
  // Count only leaders with a known id, because two addresses without ids may belong to the same
  // member.
  const leaders = answers.filter(
    answer => answer.id !== undefined && roleFromReplies(answer) === 'leader',
  )
  if (leaders.length < 2) return undefined
  return twoLeadersText(`Members ${leaders.map(({ id }) => id).join(' and ')}`)
}

export function twoLeadersText(who: string): string {
  return (
    `${who} each lead. A leader that is cut off steps down within syncLimit. If this lasts longer, ` +
    'the members are split into two ensembles, and `zk recover` decides (docs/troubleshooting/split-brain.md).'
  )
}

function memberText({ admin, id }: ReportSource): string {
  return id === undefined ? `The member of the AdminServer ${admin}` : `Member ${id}`
}
