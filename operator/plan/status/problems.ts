/**
 * The one list of an ensemble's problems, from which the conditions and the summary are derived.
 * Problems only affect the status, so they never delay a repair.
 */
import { delayFindingSummary, mergedFindings } from '../../../lib/wire/status/slow-members.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import {
  isInitialized,
  isMoving,
  isStopped,
  joinWithAnd,
  knownVoters,
  ownerOfName,
  voterPods,
  voterSetOf,
} from '../context.ts'
import { problemSuffix, unreachableReason } from '../gate.ts'
import { stopProblems } from '../lifecycle/stop.ts'
import { budgetConflictText } from '../placement/disruption-budgets.ts'
import type { Plan } from '../plan.ts'
import { backupProblem } from '../recovery/backups.ts'
import { splitDecision } from '../recovery/recover.ts'
import { setAsideData } from '../recovery/set-aside.ts'
import { loginsProblem } from '../security/logins.ts'
import { secretProblem } from '../security/tls-secrets.ts'
import { isPausedStep, reasonOfStep } from '../steps.ts'
import { strandedSuffix } from '../stops/connections.ts'
import { hasDiskFault } from '../stops/evidence.ts'
import { diskSentences } from '../stops/fault-text.ts'
import { spaceShortage } from '../storage/disk-space.ts'
import { deletedClaims, lastCopyWarning, lostFilesWarning } from '../storage/keep-last-copy.ts'
import { expansionProblem, isGrowing, undersizedClaims } from '../storage/volumes.ts'
import { endangeredFieldsText } from '../updates/endangered-fields.ts'
import { downgradeText } from '../updates/held-values.ts'
import { RELEASE_UNSUPPORTED, unsupportedReleaseText } from '../updates/unsupported-release.ts'
import { unreplacedVoters } from '../voters/missing-voters.ts'
import { isUnreadyTooLong, lostDisks, lostDisksText } from '../voters/repair.ts'
import { listed, type Problem, problem, type StepFailure } from './finding.ts'
import { closedRoot, fullTree, heldStops, writeOutage } from './health.ts'
import { expiredClientCertificate, missingQuorum } from './outages.ts'
import { withPodNames } from './pod-names.ts'
import { unfinishedChanges } from './progress.ts'
import { absentLeader, missingMargin } from './quorum.ts'

/** Returns the problems, outages first. The plan's step has been tried after the observation. */
export function findProblems(
  observed: ObservedState,
  plan: Plan,
  failure: StepFailure | undefined,
): readonly Problem[] {
  const { step } = plan
  const unwritable = writeOutage(observed)
  const outage = unwritable ?? missingQuorum(observed)
  const holds = heldStops(observed, failure ? undefined : step, unwritable !== undefined)
  const isAbsenceExplained = [outage, holds].some(each => each?.explainsAbsence === true)
  const refusal = step.step === 'refused' && !isPausedStep(step) ? step : undefined
  const failed = failure?.isTransient === true && !isUnreadyForLong(observed) ? undefined : failure
  // A skipped step may keep failing for a long time, so its error must not hide other problems.
  const isSecondary = failed?.isSkipped === true || observed.split !== undefined
  // A stopped ensemble is only Degraded if the operator is stuck.
  const degraded = isStopped(observed) && refusal === undefined ? [] : ['Degraded']
  return [
    outage,
    expiredClientCertificate(observed),
    ...stopProblems(observed),
    absentLeader(observed),
    !isSecondary && failed,
    problem('TwoEnsembles', splitDecision(observed), degraded),
    problem('SecretMissing', missingSecret(observed, plan), degraded),
    problem('DowngradeRefused', refusedRollback(observed, plan), degraded),
    !(isAbsenceExplained && refusal?.reason === 'MemberNotReady') && refusal,
    problem(RELEASE_UNSUPPORTED, unsupportedReleaseText(observed), ['ConfigurationApplied']),
    problem('FieldsUnknown', endangeredFieldsText(observed), ['ConfigurationApplied', ...degraded]),
    unreplacedVoters(observed),
    ...storageProblems(observed, degraded),
    problem('MembersUnheard', isUnreadyForLong(observed) && unreachableReason(observed), degraded),
    problem('MemberNotReady', !isAbsenceExplained && unreadyMember(observed), degraded),
    ...dataProblems(observed, degraded),
    problem('MemberMissing', isInitialized(observed) && pausedVotersText(observed), degraded),
    problem('FoldersExist', setAsideText(observed), ['DataSetAside']),
    problem('AtLimit', memoryText(observed), ['MemoryShort']),
    slowMembers(observed),
    problem('SecondBudget', budgetConflictText(observed), ['BudgetConflict']),
    reasonOfStep(step) !== 'MemoryLimitTooLow' && fullTree(observed),
    closedRoot(observed),
    holds,
    isSecondary && failed && { ...failed, brief: failed.message },
    missingMargin(observed, unwritable !== undefined),
    backupProblem(observed),
    loginsProblem(observed),
    ...unfinishedChanges(observed, plan),
  ].filter(each => each !== undefined && each !== false)
}

type Found = readonly (Problem | undefined)[]

function storageProblems(observed: ObservedState, degraded: readonly string[]): Found {
  const storage = ['StorageHealthy']
  const voters = voterSetOf(observed)?.replicas ?? 0
  const moving = observed.claims.filter(each => each.ordinal < voters && isMoving(observed, each))
  const growing = observed.claims.filter(claim => isGrowing(observed, claim))
  const small = undersizedClaims(observed)
  const faulty = voterPods(observed).flatMap(pod => (hasDiskFault(pod) ? [pod.id] : []))
  const shortages = voterPods(observed).flatMap(pod => spaceShortage(observed, pod) ?? [])
  const { ephemeral } = observed.cluster.spec.storage
  return [
    problem(
      'Ephemeral',
      ephemeral && 'data is lost with the pods: storage.ephemeral is true',
      storage,
    ),
    problem('VolumeNotGrown', expansionProblem(observed), [...storage, ...degraded]),
    problem(
      'Moving',
      listed('PVCs that still have to move to the new StorageClass', moving),
      storage,
    ),
    problem('Growing', listed('PVCs are being expanded', growing), storage),
    problem('TooSmall', listed('PVCs are smaller than the spec requests', small), storage),
    problem(
      'CannotWrite',
      faulty.length > 0 && diskSentences(observed, faulty).join('. '),
      storage,
    ),
    problem('LittleRoom', shortages.length > 0 && joinWithAnd(shortages), storage),
  ]
}

function dataProblems(observed: ObservedState, degraded: readonly string[]): Found {
  const risk = ['DataAtRisk']
  const lost = isInitialized(observed) ? lostDisks(observed) : []
  const refused = observed.pods.flatMap(({ name, answer }) =>
    answer?.refusal === undefined
      ? []
      : [`${name} stays out: ${withPodNames(observed, answer.refusal)}`],
  )
  return [
    problem('FilesLost', lostFilesWarning(observed), risk),
    // The plan reports this only while it has nothing else to do.
    problem('ClaimDeleting', lastCopyWarning(observed), [...risk, ...degraded]),
    problem('DiskLost', lost.length > 0 && lostDisksText(lost), risk),
    problem('WrongDisk', refused.join('; '), risk),
    problem('ClaimDeleting', deletedClaims(observed), risk),
  ]
}

/** A missing Secret is reported at once, even while the operator is busy with another change. */
function missingSecret(observed: ObservedState, { desired }: Plan): string | undefined {
  const set = voterSetOf(observed)
  return set && ownerOfName(observed, set) === 'own' ? secretProblem(observed, desired) : undefined
}

/** A user who rolls back because of a crash must learn why that has no effect. */
function refusedRollback(observed: ObservedState, { desired }: Plan): string | undefined {
  const downgrade = downgradeText(observed, desired.input)
  const down = voterPods(observed).find(pod => isCrashing(observed, pod))
  return (
    downgrade && down && `${downgrade}; ${down.name} does not become ready${problemSuffix(down)}`
  )
}

function unreadyMember(observed: ObservedState): string | undefined {
  const pod =
    voterPods(observed).find(each => !each.isReady && isUnreadyTooLong(observed, each)) ??
    observed.pods.find(each => isCrashing(observed, each))
  return (
    pod && `${pod.name} does not become ready${problemSuffix(pod) || strandedSuffix(observed, pod)}`
  )
}

function pausedVotersText(observed: ObservedState): string | undefined {
  const { paused, voters } = observed.cluster.spec
  const pods = voterPods(observed).length
  const needed = knownVoters(observed).length || voters
  const isShort = Math.max(pods, voterSetOf(observed)?.replicas ?? 0) < needed
  if (!paused || !isShort || observed.migration?.hasBegun === false) return undefined
  return `${pods} of ${needed} voters have a pod, and spec.paused keeps the others stopped`
}

function setAsideText(observed: ObservedState): string | undefined {
  const all = setAsideData(observed).map(
    ({ pod, folders }) =>
      `${pod} keeps data that the ensemble does not serve in ${joinWithAnd(folders)}; `,
  )
  return all.length === 0
    ? undefined
    : `${all.join('')}see docs/troubleshooting/quorum-lost.md#set-aside-data`
}

/** Prefers the leader's report, because the leader knows which voter has the least memory. */
function memoryText(observed: ObservedState): string | undefined {
  const short = observed.pods.filter(({ answer }) => answer?.memoryTrouble !== undefined)
  const pod = short.find(({ answer }) => answer?.role === 'leader') ?? short[0]
  const trouble = withPodNames(observed, pod?.answer?.memoryTrouble ?? '')
  return pod && `${pod.name}: ${trouble}; see docs/troubleshooting/memory.md`
}

const SLOW_REASONS = {
  cpu: 'SlowProcess',
  network: 'SlowNetwork',
  link: 'SlowLink',
  quorumPort: 'QuorumPortClosed',
} as const

function slowMembers(observed: ObservedState): Problem | undefined {
  const slow = mergedFindings(observed.pods.flatMap(({ answer }) => answer?.slow ?? []))
  const texts = slow.map(each => withPodNames(observed, delayFindingSummary(each)))
  const message = `${texts.join(' ')} See docs/troubleshooting/slow-requests.md`
  return slow[0] && problem(SLOW_REASONS[slow[0].kind], message, ['MemberSlow'])
}

/**
 * How long a crash counts as recent. This is longer than the kubelet's pause between two restarts,
 * so a pod in a crash loop always has a recent crash.
 */
const CRASH_MS = 600_000

/** A crash loop is reported at once, because the progress deadline is meant for slow starts. */
function isCrashing({ nowMs }: ObservedState, { isReady, crashedMs }: ObservedPod): boolean {
  return !isReady && crashedMs !== undefined && nowMs - crashedMs < CRASH_MS
}

/** Waiting for the progress deadline keeps a single missed answer from being reported. */
function isUnreadyForLong(observed: ObservedState): boolean {
  const ready = lastCondition(observed, 'Ready')
  const { progressDeadlineSeconds } = observed.cluster.spec.update
  return ready?.status !== 'True' && ageMs(observed, ready) > progressDeadlineSeconds * 1000
}
