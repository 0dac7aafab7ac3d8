/** Describes the members in the terms of `diagnose`, which `zk` uses too. */
import { checkDiskSpace, checkTreeMemory } from '../../lib/verdicts/findings/capacity.ts'
import { diagnose, reportedSplitText } from '../../lib/verdicts/findings/diagnose.ts'
import { type Finding, linesOf, mergeDiagnoses } from '../../lib/verdicts/findings/finding.ts'
import { SLOW_FLUSH_MS } from '../../lib/verdicts/findings/members.ts'
import type { MemberSigns, MemberState } from '../../lib/verdicts/findings/signs.ts'
import type { Member } from '../../lib/wire/status/live.ts'
import { type ChartSample, isComplete, type LiveEnsembleState } from './live.ts'
import { formatFigure } from './load.ts'
import { stopVerdicts, wouldBeQuorum } from './quorum.ts'
import { sizeWarning } from './sizes.ts'

/** An election is a problem after this many samples, which are taken once a second. */
const ELECTION_SAMPLES = 5
/** How many samples are used to judge a disk's flush time. */
const FSYNC_SAMPLES = 10
const SLOW_LOOP_MS = 200

export interface LiveFindings {
  readonly findings: readonly Finding[]
  readonly hasQuorum: boolean
  /** Whether writes fail, or two ensembles accept them. */
  readonly isOutage: boolean
}

/** There are no findings while the page has no complete data, or during an ordinary election. */
export function liveFindings(live: LiveEnsembleState): LiveFindings {
  const { members } = live
  const quorum = isComplete(live) ? quorumOf(live) : 'electing'
  if (quorum === 'electing') return { findings: [], hasQuorum: true, isOutage: false }
  const verdicts = stopVerdicts(live)
  const witness = members.find(({ split }) => split !== undefined)
  const hasQuorum = quorum === 'present'
  const present = diagnose({
    members: members.map(member => {
      const signs = signsOf(member, live.samples)
      return hasQuorum && isChangingRole(member, live) ? { ...signs, state: 'unknown' } : signs
    }),
    hasQuorum,
    margin: verdicts.margin,
    isComplete: true,
    stops: {
      ...verdicts,
      // Voters that only this member can't reach don't stop writes.
      canCommit: verdicts.canCommit || !verdicts.hasQuorum,
      // The page has newer figures for the lag than the self-checks.
      faults: verdicts.faults.filter(({ kind }) => kind !== 'behind'),
    },
    split: witness && splitTextOf(witness),
  })
  const coming = [...members.flatMap(capacityFindings), sizeWarning(members) ?? []].flat()
  const { findings } = mergeDiagnoses([present, { findings: coming, unchecked: [] }])
  return { findings, hasQuorum, isOutage: present.outage !== undefined }
}

function splitTextOf({ id, split = '', isStandalone }: Member): string {
  return isStandalone === true ? split : reportedSplitText(`Member ${id}`, split)
}

function quorumOf(live: LiveEnsembleState): 'present' | 'lost' | 'electing' {
  const { members, samples } = live
  const hasLeader = (some: readonly Member[]): boolean =>
    some.some(({ role }) => role === 'leading')
  // While there is a leader, a voter that appears to be down doesn't count as absent, because it
  // may just be behind a firewall. If too many voters had really failed, the leader would have
  // stepped down. A hung voter does count as absent, because the leader doesn't notice it until
  // syncLimit has passed.
  const absent = members.filter(member =>
    hasLeader(members)
      ? member.isHung === true
      : ['down', 'unknown'].includes(member.role) || refusalOf(member) !== undefined,
  )
  if (!wouldBeQuorum(live, absent)) return 'lost'
  if (hasLeader(members)) return 'present'
  const leaderless = samples
    .slice(-ELECTION_SAMPLES)
    .filter(sample => sample.members.length > 0 && !hasLeader(sample.members))
  // A member reports a problem with joining only if that has lasted.
  const isExplained = members.every(each => each.role !== 'looking' || hasReason(each))
  return leaderless.length === ELECTION_SAMPLES || isExplained ? 'lost' : 'electing'
}

/**
 * Whether a member has only just lost its role, and gives no reason. Members report at different
 * moments, so its leader may be gone although the page still shows that leader.
 */
export function isChangingRole(member: Member, live: LiveEnsembleState): boolean {
  if (member.role !== 'looking' || hasReason(member) || member.refusal !== null) return false
  return (live.samplesSinceServing.get(member.id) ?? ELECTION_SAMPLES) < ELECTION_SAMPLES
}

function hasReason({ joinTrouble, diskTrouble }: Member): boolean {
  return (joinTrouble ?? diskTrouble) !== undefined
}

/** The reason that the member itself gives for not serving. */
function refusalOf({ refusal, lacksAdminServer }: Member): string | undefined {
  return refusal === null || lacksAdminServer === true ? undefined : refusal
}

function signsOf(member: Member, samples: readonly ChartSample[]): MemberSigns {
  const lagMs = member.eventLoopMs.p99 ?? 0
  const flushMs = recentFlushMs(member, samples)
  return {
    // Apache's members report no troubles, but their metrics show these two.
    ...(lagMs > SLOW_LOOP_MS && {
      loadTrouble: `requests wait up to ${formatFigure(lagMs, 'ms')} for its CPU`,
    }),
    ...(flushMs > SLOW_FLUSH_MS && { slowFlushMs: flushMs }),
    ...member,
    name: memberNameOf(member.id),
    state: stateOf(member),
    refusal: refusalOf(member),
  }
}

function stateOf({ role, isHung, isSilent, isHeard }: Member): MemberState {
  if (role === 'down' || isHeard === true)
    return isHung === true || isSilent === true ? 'silent' : 'down'
  if (role === 'unknown') return role
  return role === 'looking' ? 'out' : 'serving'
}

/**
 * Returns the median of a member's recent flush times, or 0 if there were no flushes. The median
 * ignores a single slow flush on a busy disk.
 */
function recentFlushMs(member: Member, samples: readonly ChartSample[]): number {
  const earlier = samples.slice(-FSYNC_SAMPLES).flatMap(({ members }) => members)
  const reports = new Set([member, ...earlier.filter(({ id }) => id === member.id)])
  const times = [...reports].flatMap(({ fsyncMs }) => fsyncMs.recent ?? []).sort((a, b) => a - b)
  return times[(times.length - 1) >> 1] ?? 0
}

function capacityFindings({ id, disk, diskTrouble, memory, memoryTrouble }: Member): Finding[] {
  const name = memberNameOf(id)
  const space = { sizeBytes: disk.sizeBytes ?? 0, freeBytes: disk.freeBytes ?? 0 }
  const tree = { usedBytes: memory?.treeBytes ?? 0, maxBytes: memory?.treeMaxBytes ?? 0 }
  return [
    memoryTrouble === undefined ? checkTreeMemory(name, tree) : undefined,
    diskTrouble === undefined ? checkDiskSpace(name, space) : undefined,
  ].filter(each => each !== undefined)
}

/** Returns a member's name. A standalone server has the id 0. */
export function memberNameOf(id: number): string {
  return id === 0 ? 'this server' : `member ${id}`
}

/** Splits a finding into its first statement, and the details with the remedy. */
export function headlineOf(finding: Finding): readonly [string, string] {
  const [first = '', ...others] = linesOf(finding)
  const [, head = '', rest = ''] = /^(.*?)(?:[.:] (.*)|\.?)$/s.exec(first) ?? []
  const details = rest.replace(/^[a-z]+\b(?![./=])/, word => word[0]!.toUpperCase() + word.slice(1))
  return [
    `${head}.`,
    [details, ...others, finding.remedy].filter(Boolean).join(others.length > 0 ? '\n' : ' '),
  ]
}
