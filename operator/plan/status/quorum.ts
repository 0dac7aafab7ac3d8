/** Finds out whether the ensemble has a leader, and how many more voters it can lose. */
import { votersOf } from '../../../lib/wire/config-string.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import { isInitialized, refusedPod, voterPods, voterSetOf } from '../context.ts'
import {
  HANDING_OVER,
  isHandingOver,
  problemSuffix,
  servingLeader,
  syncedFollowers,
  unknownLeaderReason,
} from '../gate.ts'
import { sharedNodeOrZone, sharedText } from '../placement/spread.ts'
import { neededDecision, splitDecision } from '../recovery/recover.ts'
import { votersMargin } from '../stops/margin.ts'
import { type Problem, problem, uncertainty } from './finding.ts'

const QUORUM = ['QuorumAvailable']
const TOLERANCE = ['FaultTolerant']

/** How long an election may take before an administrator should investigate. */
const ELECTION_MS = 30_000

export function absentLeader(observed: ObservedState): Problem | undefined {
  if (servingLeader(observed) !== undefined) return undefined
  const { reason, message } = HANDING_OVER
  return (
    problem('TwoEnsembles', splitDecision(observed), QUORUM) ??
    uncertainty(reason, isHandingOver(observed) && message, QUORUM) ??
    uncertainty('MembersUnheard', unknownLeaderReason(observed), QUORUM) ??
    uncertainty(
      'Creating',
      !isInitialized(observed) && 'the ensemble does not exist yet',
      QUORUM,
    ) ??
    noLeader(observed)
  )
}

/**
 * Reports that there is no leader, and whether the quorum is only unavailable or lost. If a
 * majority of the voters still have their disks, starting the pods brings the ensemble back. If
 * not, acknowledged writes may be lost, and an administrator must decide
 * (docs/troubleshooting/quorum-lost.md).
 */
function noLeader(observed: ObservedState): Problem | undefined {
  const text = `there is no leader: ${membersText(observed)}`
  const decision = neededDecision(observed)
  if (decision !== undefined)
    return problem(decision.reason, `${decision.message}; ${text}`, QUORUM)
  const before = lastCondition(observed, 'QuorumAvailable')
  const isLong = before?.status === 'False' && ageMs(observed, before) >= ELECTION_MS
  return problem(isLong ? 'NoLeader' : 'Electing', text, QUORUM)
}

/**
 * Describes each voter: its role and zxid, or that it doesn't answer. The text also says how many
 * PersistentVolumeClaims for data exist.
 */
function membersText(observed: ObservedState): string {
  const pods = voterPods(observed).map(pod => {
    const { answer } = pod
    if (answer === undefined) return `${pod.name} does not answer${problemSuffix(pod)}`
    const zxid = answer.zxid < 0n ? '' : ` at ${hex(answer.zxid)}`
    return `${pod.name} ${answer.role}${zxid}${problemSuffix(pod)}`
  })
  const set = voterSetOf(observed)
  const refusal = set === undefined ? undefined : refusedPod(observed, set)
  const claims = observed.claims.filter(claim => claim.volume === 'data').length
  return [
    ...(pods.length === 0 ? ['no voter has a pod'] : pods),
    ...(refusal === undefined ? [] : [refusal]),
    `${claims} data claims exist`,
  ].join('; ')
}

interface Tolerance extends ReturnType<typeof votersMargin> {
  readonly voters: number
  readonly text: string
}

function toleranceOf(observed: ObservedState): Tolerance | undefined {
  const { committed } = observed
  const leader = servingLeader(observed)
  const synced = leader && syncedFollowers(observed, leader)
  if (committed === undefined || synced === undefined) return undefined
  const voters = votersOf(committed).length
  const text = `${synced + 1} of ${voters} voters are synced`
  return { ...votersMargin(observed, synced + 1), voters, text }
}

/** Reports that the loss of one more voter, node or zone would stop the ensemble. */
export function missingMargin(observed: ObservedState, doWritesFail: boolean): Problem | undefined {
  const tolerance = toleranceOf(observed)
  if (tolerance === undefined) {
    const message = 'without a leader it is unknown which members are synchronised'
    return uncertainty('NoLeader', message, TOLERANCE)
  }
  const { margin, hiddenFault, text } = tolerance
  if (hiddenFault !== undefined) {
    const risk = doWritesFail ? 'writes already fail' : 'one more failure can stop writes'
    return problem('HiddenFault', `${text}, but ${risk}. ${hiddenFault}`, TOLERANCE)
  }
  if (margin <= 0) {
    const risk = 'the ensemble will lose its quorum if one more fails'
    return problem('NoMargin', `${text}: ${risk}`, TOLERANCE)
  }
  const shared = sharedNodeOrZone(observed, margin)
  if (shared?.isUnwanted !== true) return undefined
  return problem(shared.reason, `${text}, but ${sharedText(observed, shared)}`, TOLERANCE)
}

/** Describes the margin of an ensemble for which `missingMargin` has found nothing. */
export function marginText(observed: ObservedState): string {
  const { margin, voters, text } = toleranceOf(observed)!
  const even = voters % 2 === 0 ? `, no more than with ${voters - 1} voters` : ''
  const shared = sharedNodeOrZone(observed, margin)
  const but = shared === undefined ? '' : `; ${shared.text}`
  return `${text}: the ensemble survives the loss of ${margin}${even}${but}`
}
