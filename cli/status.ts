/** The result of `zk status`, computed from the answers of the members. */

import { escapeName } from '../lib/base/escape-text.ts'
import type { MemberEvidence } from '../lib/wire/ok-to-stop/facts.ts'
import type { StopReason } from '../lib/wire/ok-to-stop/reasons.ts'
import { reasonLines, refusalSummary } from '../lib/wire/ok-to-stop/text.ts'
import { judgeStops, type StopVerdicts } from '../lib/wire/ok-to-stop/verdict.ts'
import {
  type DelayFinding,
  describeDelayFinding,
  mergedFindings,
} from '../lib/wire/slow-members.ts'
import { saysNotAllowed, saysNotServing, srvrField, srvrMode } from '../lib/wire/srvr.ts'
import { parseZxid } from './admin-answers.ts'
import { formatTable } from './table.ts'

/** Identifies the AdminServer that a report came from. */
interface ReportSource {
  /**
   * The AdminServer's `host:port`. The host alone isn't enough, because several members may run on
   * one machine.
   */
  readonly admin: string
  /**
   * The member id that the AdminServer reports. It reveals whether the wrong member has answered,
   * which can happen if --admin-port is wrong.
   */
  readonly id?: number | undefined
}

/**
 * A problem that a member reports, such as a disk problem that keeps it from serving. It normally
 * comes from /commands/zabstate of the member's AdminServer.
 */
export interface ReportedProblem extends ReportSource {
  readonly reason: string
}

export interface MemoryShortage extends ReportedProblem {
  /**
   * The member's client address. It is set if we learned of the memory shortage through the client
   * port rather than from the AdminServer.
   */
  readonly server?: string
}

/**
 * Describes a check of a zkcluster member that `zk` had to skip, because the member's AdminServer
 * didn't answer in time.
 */
export interface SkippedCheck {
  readonly admin: string
  readonly what: string
  /** Set if the AdminServer accepts only HTTPS, and that has failed. */
  readonly httpsFailure?: string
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

/** A member and its answers. */
export interface MemberReplies {
  /** The member's id, or undefined if only its address is known. */
  readonly id: number | undefined
  /** The client address, `host:port`. */
  readonly server: string
  readonly isVoter: boolean
  /** The answer to `srvr`. '' if the member cannot be reached. */
  readonly srvr: string
  /** Why the member cannot be reached. */
  readonly failure?: string | undefined
  /** The port of its AdminServer, if the member has told it. */
  readonly adminPort?: number | undefined
  readonly refusal?: ReportedProblem | undefined
  /** The connection that keeps the member from joining the ensemble. */
  readonly join?: ReportedProblem | undefined
  readonly disk?: DiskStatus | undefined
  /** Set if the member is short of memory. It says which requests are refused as a result. */
  readonly memory?: MemoryShortage | undefined
  readonly unchecked?: SkippedCheck | undefined
  /** Set if the member has detected a second ensemble. */
  readonly split?: ReportedProblem | undefined
  /** The members and links that this member has found to be slow. */
  readonly slow?: readonly DelayFinding[] | undefined
}

export interface MemberStatus {
  readonly id: number | undefined
  readonly server: string
  readonly isVoter: boolean
  /**
   * The member's mode: `leader`, `follower`, `observer`, `standalone` or `read-only`. If the member
   * isn't serving, this is the reason instead.
   */
  readonly role: string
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
  readonly refusal: ReportedProblem | undefined
  /** The connection that keeps the member from joining the ensemble. */
  readonly join?: ReportedProblem | undefined
  readonly disk?: DiskStatus | undefined
  /** Set if the member is short of memory. It says which requests are refused as a result. */
  readonly memory?: MemoryShortage | undefined
  readonly unchecked?: SkippedCheck | undefined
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
  /** Set if the members have split into two ensembles. The text describes the evidence. */
  readonly split?: string
  /** The members and links that are slow. Absent if there are none. */
  readonly slow?: readonly DelayFinding[]
}

/**
 * The text that is shown as both the failure and the role of a member whose client port wasn't
 * found. Such a member may or may not be serving.
 */
export const UNKNOWN_PORT_TEXT = 'unknown: its client port was not found'
const UNLOCATED_GAP =
  'the server lines do not tell where all members are: name each with -server or --admin-port'

const WORKING_ROLES = ['leader', 'follower', 'observer', 'standalone'] as const
const WORKING: ReadonlySet<string> = new Set(WORKING_ROLES)
const COUNTER_BITS = 32n

export function roleFromReplies({
  srvr,
  failure,
}: Pick<MemberReplies, 'srvr' | 'failure'>): string {
  const mode = srvrMode(srvr)
  if (mode !== undefined) return mode
  if (saysNotAllowed(srvr)) return 'serving (srvr is not in its whitelist)'
  if (saysNotServing(srvr)) return 'not serving'
  if (failure === UNKNOWN_PORT_TEXT) return failure
  return failure === undefined ? 'gives no answer' : `not reachable: ${failure}`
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
  { hasGroups = false, gap: givenGap, isRefusing = false, voterIds }: StatusContext = {},
): EnsembleStatus {
  const leader = answers.find(answer => ['leader', 'standalone'].includes(roleFromReplies(answer)))
  const split = splitOf(answers)
  const isUnasked = answers.some(({ failure }) => failure === UNKNOWN_PORT_TEXT)
  const gap = givenGap ?? (isUnasked ? UNLOCATED_GAP : undefined)
  // If the members have split into two ensembles, don't compute how far each is behind the leader.
  // Their histories differ, so their zxids can't be compared.
  const leaderZxid = split === undefined ? leader && zxidFromReplies(leader) : undefined
  const members = answers.map((answer): MemberStatus => {
    const { adminPort, disk, id, join, memory, server, isVoter, refusal, srvr, unchecked } = answer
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
      isServing: WORKING.has(role) || role.startsWith('serving'),
      zxid: zxid === undefined ? undefined : `0x${zxid.toString(16)}`,
      behind: transactionsBehind(zxid, leaderZxid),
      connections: connections === undefined ? undefined : Number(connections),
      version: versionOf(srvr),
      refusal,
      ...(adminPort === undefined ? {} : { adminPort }),
      ...(join === undefined ? {} : { join }),
      ...(disk === undefined ? {} : { disk }),
      ...(memory === undefined ? {} : { memory }),
      ...(unchecked === undefined ? {} : { unchecked }),
    }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const serving = voters.filter(({ isServing }) => isServing).length
  const byRoles = judgeStops({
    membership: undefined,
    members: members.map(({ id, role }, i) => ({ id: id ?? i, seen: seenRole(role) })),
    voters: members.flatMap(({ id, isVoter }, i) => (isVoter ? [id ?? i] : [])),
  })
  const isCounted = !hasGroups && gap === undefined
  const slow = mergedFindings(answers.flatMap(answer => answer.slow ?? []))
  // A failure to open a session doesn't prove that the quorum is lost. It also happens if members
  // are slow, or if the ensemble is overloaded.
  const isOnlySlow = slow.length > 0 || (leader !== undefined && byRoles.hasQuorum && serving > 1)
  return {
    ...(split === undefined ? {} : { split }),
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

/** Converts the role in a member's row into what `judgeStops` takes. */
export function seenRole(role: string): MemberEvidence['seen'] {
  const working = WORKING_ROLES.find(each => each === role)
  if (working !== undefined || role === UNKNOWN_PORT_TEXT) return working
  if (role.startsWith('serving')) return 'serving'
  return role === 'not serving' || role === 'read-only' ? 'none' : 'silent'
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
  const { hasQuorum, gap, split, servingVoters, voters } = status
  return hasQuorum && gap === undefined && split === undefined && servingVoters === voters
}

/**
 * Checks whether the members have split into two ensembles, and if so returns a description. A
 * member may report the split itself. But members can't detect it while the network is still
 * partitioned, so this function also compares their roles.
 */
function splitOf(answers: readonly MemberReplies[]): string | undefined {
  const report = answers.find(({ split }) => split !== undefined)?.split
  if (report !== undefined) return `${memberText(report)} says: ${report.reason}.`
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

export function standaloneText(server: string): string {
  return (
    `The members are split into two ensembles: ${server} runs standalone, and accepts writes of ` +
    'its own. Stop it. Then see docs/troubleshooting/split-brain.md#a-standalone-server.'
  )
}

const HEAD = ['MEMBER', 'SERVER', 'ROLE', 'BEHIND', 'ZXID', 'CLIENTS', 'VERSION']

export function statusText(status: EnsembleStatus): string {
  const { members } = status
  const rows = members.map(({ id, server, role, behind, zxid, connections, version }) => {
    const cells = [id, server, role, behind, zxid, connections, version]
    return cells.map(cell => escapeName(String(cell ?? '-')))
  })
  const lines = formatTable([HEAD, ...rows])
  const refusals = members.flatMap(({ refusal }) => {
    if (refusal === undefined) return []
    return [`${memberText(refusal)} stays out because of its disk: ${escapeName(refusal.reason)}`]
  })
  const obstacles = members.flatMap(({ join }) =>
    join === undefined ? [] : [`${memberText(join)} cannot join: ${escapeName(join.reason)}.`],
  )
  const diskLines = members.flatMap(({ disk }) => (disk === undefined ? [] : diskText(disk)))
  const shortages = members.flatMap(({ memory }) =>
    memory === undefined ? [] : [memoryShortageText(memory)],
  )
  return [
    ...lines,
    '',
    ...new Set([...refusals, ...obstacles, ...diskLines, ...shortages, ...uncheckedText(members)]),
    ...(status.slow ?? []).map(describeDelayFinding),
    ...uncheckedObservers(members).map(text => `Not checked: ${escapeName(text)}`),
    ...stopLines(status).map(line => escapeName(line)),
    quorumText(status),
  ].join('\n')
}

/** Names the faults that the lines above don't show, and the members that they keep running. */
function stopLines({ stops, members, hasQuorum, split }: EnsembleStatus): readonly string[] {
  if (stops === undefined || split !== undefined) return []
  const isOnlyDown = stops.faults.every(({ kind }) => kind === 'down')
  const summary = hasQuorum && !isOnlyDown ? refusalSummary(stops) : undefined
  return [
    ...reasonLines(hiddenFaults(stops, members)),
    ...(summary === undefined ? [] : [summary]),
    ...(hasQuorum ? stopGaps(stops, members).map(gap => `Not checked: ${gap}`) : []),
  ]
}

/** The faults that only the self-checks reveal, and not the members' roles or disk reports. */
export function hiddenFaults(
  { faults }: StopVerdicts,
  members: readonly Pick<MemberStatus, 'id' | 'disk'>[],
): readonly StopReason[] {
  const reportsItsDisk = (id: number): boolean =>
    members.some(member => (member.id ?? 0) === id && member.disk?.trouble !== undefined)
  return faults.filter(
    ({ kind, member }) => kind !== 'down' && !(kind === 'disk' && reportsItsDisk(member)),
  )
}

/** What keeps `zk` from knowing whether the members that serve may stop. */
export function stopGaps(
  stops: StopVerdicts,
  members: readonly Pick<MemberStatus, 'id' | 'unlisted'>[],
): readonly string[] {
  // `uncheckedObservers` names these, with a better remedy.
  const named = members.filter(({ unlisted }) => unlisted?.admin === null).map(({ id }) => id)
  const gaps = stops.members.flatMap(({ id, unchecked }) => (named.includes(id) ? [] : unchecked))
  return [...new Set(gaps)].map(gap => `${gap}.`)
}

const HTTPS_ADVICE =
  'The stores of -client-configuration must fit the ssl.quorum stores, which the AdminServer uses.'

function uncheckedText(members: readonly MemberStatus[]): readonly string[] {
  const all = members.flatMap(({ unchecked }) => unchecked ?? [])
  return [...new Set(all.map(({ what }) => what))].map(what => {
    const admins = new Set(all.filter(each => each.what === what).map(({ admin }) => admin))
    const failure = all.find(each => each.what === what)?.httpsFailure
    if (failure !== undefined) {
      return escapeName(
        `Not checked: ${what}. HTTPS to ${[...admins].join(', ')} has failed (${failure}). ${HTTPS_ADVICE}`,
      )
    }
    return `Not checked: ${what}. No AdminServer answered in time at ${escapeName([...admins].join(', '))}. It may be disabled, listen only on localhost, or need --admin-port.`
  })
}

/** Lists the observers without a `server.N` line that couldn't be checked, with the reasons. */
export function uncheckedObservers(members: readonly MemberStatus[]): readonly string[] {
  const isFound = members.some(({ unlisted }) => unlisted !== undefined)
  if (!isFound && members.some(({ role, unchecked }) => role === 'leader' && unchecked)) {
    return [
      "observers without a server line, because the leader's AdminServer could not be queried.",
    ]
  }
  return members
    .filter(({ unlisted }) => unlisted?.admin === null)
    .map(
      ({ id, server }) =>
        `observer ${id}. It is connected from ${server}, but its AdminServer does not answer there; see --admin-port.`,
    )
}

function memberText({ admin, id }: ReportSource): string {
  return id === undefined ? `The member of the AdminServer ${admin}` : `Member ${id}`
}

export function memoryShortageText({ server, reason, ...source }: MemoryShortage): string {
  const member = server === undefined ? memberText(source) : `The member at ${server}`
  return `${member} is short of memory: ${escapeName(reason)}`
}

function diskText({ setAside, trouble, ...source }: DiskStatus): readonly string[] {
  const facts = [
    ...setAside.map(
      folder => `has set data aside in ${folder}; inspect the folder, then delete it`,
    ),
    ...(trouble === undefined ? [] : [`reports a disk problem: ${trouble}`]),
  ]
  return facts.map(fact => `${memberText(source)} ${escapeName(fact)}`)
}

function quorumText({
  voters,
  servingVoters,
  hasQuorum,
  margin,
  gap,
  split,
  members,
  stops,
}: EnsembleStatus): string {
  if (split !== undefined) return escapeName(split)
  if (members.length > 0 && members.every(({ role }) => role.startsWith('not reachable'))) {
    const others = gap === undefined ? '' : `; ${escapeName(gap)}`
    return `No quorum was found, because none of these servers answers${others}.`
  }
  if (hasQuorum && stops?.canCommit === false) {
    return 'There is a quorum, but writes fail, because too few of its voters can write to their disks.'
  }
  if (gap !== undefined) {
    return `${hasQuorum ? 'There is a quorum' : 'No quorum was found'}; ${escapeName(gap)}.`
  }
  const count = `${servingVoters} of ${voters} voters serve`
  if (!hasQuorum) {
    const missing = margin === undefined ? 'others' : `${-margin} more`
    const areWaiting = members.every(({ isVoter, refusal }) => !isVoter || refusal !== undefined)
    const hasSickDisks =
      members.some(({ isVoter, disk }) => isVoter && disk?.trouble !== undefined) ||
      stops?.faults.some(({ kind }) => kind === 'disk' || kind === 'lastCopy') === true
    const remedy = areWaiting
      ? 'The members are waiting for you to recover the ensemble'
      : hasSickDisks
        ? 'Solve the disk problems above before you restart any member'
        : 'Start the members that are missing. If a majority of the disks is lost, run `zk recover` first'
    return `No quorum: ${count}; writes need ${missing}. ${remedy}.`
  }
  if (margin === undefined) return `Quorum: ${count}.`
  if (voters === 1) return `Quorum: ${count}; there is no other voter to replace it.`
  if (margin === 0) return `Quorum: ${count}; none of them may fail.`
  const isObserver = (id: number): boolean => members.some(each => each.id === id && !each.isVoter)
  const isCertain =
    stops?.members.every(({ id, answer }) => answer !== 'unknown' || isObserver(id)) === true
  return `Quorum: ${count}; ${margin} of them may fail${isCertain ? '' : ', as far as could be checked'}.`
}
