/**
 * Computes the status conditions. Every reconciliation works out each condition again from what it
 * has observed.
 */

import { votersOf } from '../../../lib/wire/config-string.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { delayFindingSummary, mergedFindings } from '../../../lib/wire/slow-members.ts'
import { formatTime } from '../../api/time.ts'
import type { Condition } from '../../api/types.ts'
import { unreadKeys } from '../../desired/config-keys.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import {
  hasOldTemplate,
  isInitialized,
  isMoving,
  isPodOutdated,
  isStopped,
  joinWithAnd,
  knownVoters,
  ownerOfName,
  refusedPod,
  unprocessedTemplateText,
  voterPods,
  voterSetOf,
} from '../context.ts'
import {
  problemSuffix,
  servingLeader,
  syncedFollowers,
  unknownLeaderReason,
  unreachableReason,
} from '../gate.ts'
import { STOPPED_TEXT, stopFinding, stoppedClusterFindings } from '../lifecycle/stop.ts'
import { budgetFinding } from '../placement/disruption-budgets.ts'
import { postponedSeparationText } from '../placement/separation.ts'
import { sharedNodeOrZone, sharedText } from '../placement/spread.ts'
import type { Plan } from '../plan.ts'
import { backupHealth } from '../recovery/backups.ts'
import { neededDecision, splitDecision } from '../recovery/recover.ts'
import { setAsideData } from '../recovery/set-aside.ts'
import { LOGINS_APPLIED, loginsFinding } from '../security/logins.ts'
import { secretProblem } from '../security/tls-secrets.ts'
import { reasonOfStep, SETTLED_STEP } from '../steps.ts'
import { strandedSuffix } from '../stops/connections.ts'
import { hasDiskFault } from '../stops/evidence.ts'
import { diskSentences } from '../stops/fault-text.ts'
import { votersMargin } from '../stops/margin.ts'
import { spaceShortage } from '../storage/disk-space.ts'
import { deletedClaims, lastCopyWarning, lostFilesWarning } from '../storage/keep-last-copy.ts'
import { expansionProblem, isGrowing, undersizedClaims } from '../storage/volumes.ts'
import { endangeredFieldsText } from '../updates/endangered-fields.ts'
import { downgradeText } from '../updates/held-values.ts'
import { RELEASE_UNSUPPORTED, unsupportedReleaseText } from '../updates/unsupported-release.ts'
import { unreplacedVoters } from '../voters/missing-voters.ts'
import { isUnreadyTooLong, lostDisks, lostDisksText } from '../voters/repair.ts'
import {
  type ConditionFinding,
  conditionFalse,
  conditionTrue,
  conditionUnknown,
  type HealthFinding,
} from './finding.ts'
import { HANDING_OVER, isHandingOver } from './hand-over.ts'
import { healthFindings, isWaitForVoter, writeOutage } from './health.ts'
import { withPodNames } from './pod-names.ts'

const SLOW_REASONS = {
  cpu: 'SlowProcess',
  network: 'SlowNetwork',
  link: 'SlowLink',
  quorumPort: 'QuorumPortClosed',
} as const

type Question = (observed: ObservedState, plan: Plan) => ConditionFinding

/** The error of a step that has failed. */
export interface StepFailure {
  readonly reason: string
  readonly message: string
  /** True if the step was skipped, and the plan continued with another one. */
  readonly isSkipped?: boolean
  /**
   * True if the error normally goes away by itself, so that it is only reported after the progress
   * deadline.
   */
  readonly isTransient?: boolean
}

const OLD_TEMPLATE = 'the StatefulSet of the voters does not match the spec yet'

/**
 * Returns the status message for an ensemble in which the operator has nothing left to do. With
 * `update.strategy: OnDelete`, some members may still run an outdated pod template, and the message
 * then names them.
 */
export function settledText(observed: ObservedState): string {
  if (isStopped(observed)) return STOPPED_TEXT
  const stale = observed.pods.filter(pod => isPodOutdated(observed, pod))
  return stale.length === 0
    ? SETTLED_STEP.message
    : `members restart with the new configuration when you delete their pods: ${names(stale)}`
}

/**
 * The function that evaluates each condition of a ZkCluster. The conditions are written to the
 * status in this order.
 */
const QUESTIONS: Readonly<Record<string, Question>> = {
  Ready: (observed, { step, gate }) => {
    const isPaused = step.step === 'refused' && step.reason === 'Paused'
    if (step.step !== 'settled' && !isPaused)
      return conditionFalse(reasonOfStep(step), step.message)
    if (!gate.isSettled) return conditionFalse('NotSettled', gate.message)
    // Stay Ready while paused, so that pausing doesn't trigger an alert.
    return isPaused
      ? conditionTrue(
          'Paused',
          'the ensemble serves clients; spec.paused is true, so the spec is not applied',
        )
      : conditionTrue(
          'Settled',
          observed.migration === undefined ? settledText(observed) : step.message,
        )
  },
  QuorumAvailable: observed => {
    const leader = servingLeader(observed)
    if (leader !== undefined) return conditionTrue('LeaderServes', `${leader.name} leads`)
    const split = splitDecision(observed)
    if (split !== undefined) return conditionFalse('TwoEnsembles', split)
    if (isHandingOver(observed))
      return conditionUnknown(HANDING_OVER, 'the leader is handing over to another voter')
    const unreachable = unknownLeaderReason(observed)
    if (unreachable !== undefined) return conditionUnknown('MembersUnheard', unreachable)
    if (!isInitialized(observed))
      return conditionUnknown('Creating', 'the ensemble does not exist yet')
    return noLeader(observed)
  },
  FaultTolerant: observed => {
    const { committed } = observed
    const leader = servingLeader(observed)
    const synced = leader && syncedFollowers(observed, leader)
    if (committed === undefined || synced === undefined) {
      return conditionUnknown(
        'NoLeader',
        'without a leader it is unknown which members are synchronised',
      )
    }
    const voters = votersOf(committed).length
    const { margin, hiddenFault } = votersMargin(observed, synced + 1)
    const even = voters % 2 === 0 ? `, no more than with ${voters - 1} voters` : ''
    const text = `${synced + 1} of ${voters} voters are synced`
    if (hiddenFault !== undefined) {
      const risk = writeOutage(observed)
        ? 'writes already fail'
        : 'one more failure can stop writes'
      return conditionFalse('HiddenFault', `${text}, but ${risk}. ${hiddenFault}`)
    }
    if (margin <= 0)
      return conditionFalse(
        'NoMargin',
        `${text}: the ensemble will lose its quorum if one more fails`,
      )
    const shared = sharedNodeOrZone(observed, margin)
    if (shared?.isUnwanted === true) {
      return conditionFalse(shared.reason, `${text}, but ${sharedText(observed, shared)}`)
    }
    const but = shared === undefined ? '' : `; ${shared.text}`
    return conditionTrue(
      'MarginLeft',
      `${text}: the ensemble survives the loss of ${margin}${even}${but}`,
    )
  },
  MembersAligned: observed => {
    const { committed, cluster } = observed
    if (committed === undefined) return conditionUnknown('NoLeader', 'the configuration is unknown')
    if (observed.migration !== undefined)
      return conditionFalse(
        'Migrating',
        'members of the old ensemble are still in the configuration',
      )
    const voters = votersOf(committed).length
    const wanted = cluster.spec.voters
    return voters === wanted
      ? conditionTrue('Aligned', `${voters} voters`)
      : conditionFalse(
          voters < wanted ? 'Growing' : 'Shrinking',
          `${voters} voters, the spec asks for ${wanted}`,
        )
  },
  ConfigurationApplied: (observed, { desired }) => {
    const unsupported = unsupportedReleaseText(observed)
    if (unsupported !== undefined) return conditionFalse(RELEASE_UNSUPPORTED, unsupported)
    const endangered = endangeredFieldsText(observed)
    if (endangered !== undefined) return conditionFalse('FieldsUnknown', endangered)
    if (hasOldTemplate(observed, desired)) return conditionFalse('TemplateOld', OLD_TEMPLATE)
    if (observed.pods.length === 0) return conditionUnknown('NoMembers', 'no member has a pod')
    const unseen = unprocessedTemplateText(observed)
    if (unseen !== undefined) return conditionUnknown('TemplateNotSeen', unseen)
    const stale = observed.pods.filter(pod => isPodOutdated(observed, pod))
    if (stale.length > 0) {
      return conditionFalse('RestartNeeded', `members with an older configuration: ${names(stale)}`)
    }
    const shared = postponedSeparationText(observed, desired.input.facts.postponedSeparations)
    if (shared !== undefined) return conditionFalse('NodeShared', shared)
    const reading = observed.pods.filter(
      pod => pod.answer !== undefined && pod.answer.settings !== desired.settingsHash,
    )
    if (reading.length > 0) {
      return conditionFalse(
        'SettingsOnTheirWay',
        `members that have not read the new settings yet: ${names(reading)}`,
      )
    }
    const unread = unreadKeys(observed.cluster.spec.config)
    return unread.length > 0
      ? conditionTrue(
          'KeyNotRead',
          `all members run the configuration of the spec; ${unread.join('; ')}`,
        )
      : conditionTrue('Applied', 'all members run the configuration of the spec')
  },
  ScaleAllowed: (_observed, { gate }) =>
    gate.isSettled
      ? conditionTrue('Settled', 'members may be added and removed')
      : conditionFalse('NotSettled', gate.message),
  UpgradeInProgress: (observed, { desired }) => {
    if (hasOldTemplate(observed, desired)) return conditionUnknown('TemplateOld', OLD_TEMPLATE)
    const unseen = unprocessedTemplateText(observed)
    if (unseen !== undefined) return conditionUnknown('TemplateNotSeen', unseen)
    const stale = observed.pods.filter(pod => isPodOutdated(observed, pod))
    return stale.length === 0
      ? conditionFalse('UpToDate', 'all pods use the latest template')
      : conditionTrue(
          'Restarting',
          `${stale.length} of ${observed.pods.length} pods still have to restart`,
        )
  },
  StorageHealthy: observed => {
    if (observed.cluster.spec.storage.ephemeral) {
      return conditionFalse('Ephemeral', 'data is lost with the pods: storage.ephemeral is true')
    }
    const stuck = expansionProblem(observed)
    if (stuck !== undefined) return conditionFalse('VolumeNotGrown', stuck)
    const voters = voterSetOf(observed)?.replicas ?? 0
    const moving = observed.claims.filter(each => each.ordinal < voters && isMoving(observed, each))
    if (moving.length > 0) {
      return conditionFalse(
        'Moving',
        `PVCs that still have to move to the new StorageClass: ${names(moving)}`,
      )
    }
    const growing = observed.claims.filter(claim => isGrowing(observed, claim))
    if (growing.length > 0) {
      return conditionFalse('Growing', `PVCs are being expanded: ${names(growing)}`)
    }
    const small = undersizedClaims(observed)
    if (small.length > 0) {
      return conditionFalse('TooSmall', `PVCs are smaller than the spec requests: ${names(small)}`)
    }
    const faulty = voterPods(observed).flatMap(pod => (hasDiskFault(pod) ? [pod.id] : []))
    if (faulty.length > 0) {
      return conditionFalse('CannotWrite', diskSentences(observed, faulty).join('. '))
    }
    const shortages = voterPods(observed).flatMap(pod => spaceShortage(observed, pod) ?? [])
    return shortages.length > 0
      ? conditionFalse('LittleRoom', joinWithAnd(shortages))
      : conditionTrue('Healthy', 'all PVCs have the requested size and enough space for snapshots')
  },
  DataAtRisk: observed => {
    const files = lostFilesWarning(observed)
    if (files !== undefined) return conditionTrue('FilesLost', files)
    const last = lastCopyWarning(observed)
    if (last !== undefined) return conditionTrue('ClaimDeleting', last)
    const lost = lostDisks(observed)
    if (lost.length > 0 && isInitialized(observed))
      return conditionTrue('DiskLost', lostDisksText(lost))
    const refused = observed.pods.flatMap(({ name, answer }) =>
      answer?.refusal === undefined
        ? []
        : [`${name} stays out: ${withPodNames(observed, answer.refusal)}`],
    )
    if (refused.length > 0) return conditionTrue('WrongDisk', refused.join('; '))
    const going = deletedClaims(observed)
    return going === undefined
      ? conditionFalse('NoDiskLost', 'no voter has lost its disk')
      : conditionTrue('ClaimDeleting', going)
  },
  DataSetAside: observed => {
    const all = setAsideData(observed).map(
      ({ pod, folders }) =>
        `${pod} keeps data that the ensemble does not serve in ${joinWithAnd(folders)}`,
    )
    return all.length === 0
      ? conditionFalse('NoFolders', 'no member reports data that it has set aside')
      : conditionTrue(
          'FoldersExist',
          `${all.join('; ')}; see docs/troubleshooting/quorum-lost.md#set-aside-data`,
        )
  },
  MemoryShort: observed => {
    // If several members are short of memory, show the leader's report, because the leader knows
    // which voter has the least memory.
    const short = observed.pods.filter(({ answer }) => answer?.memoryTrouble !== undefined)
    const pod = short.find(({ answer }) => answer?.role === 'leader') ?? short[0]
    return pod === undefined
      ? conditionFalse('EnoughMemory', 'no member refuses data or watches for lack of memory')
      : conditionTrue(
          'AtLimit',
          `${pod.name}: ${withPodNames(observed, pod.answer?.memoryTrouble ?? '')}; see docs/troubleshooting/memory.md`,
        )
  },
  MemberSlow: observed => {
    const slow = mergedFindings(observed.pods.flatMap(({ answer }) => answer?.slow ?? []))
    const [first] = slow
    if (first === undefined)
      return conditionFalse('NoDelays', 'no member reports a slow member or link')
    const texts = slow.map(each => withPodNames(observed, delayFindingSummary(each)))
    return conditionTrue(
      SLOW_REASONS[first.kind],
      `${texts.join(' ')} See docs/troubleshooting/slow-requests.md`,
    )
  },
  BudgetConflict: budgetFinding,
  Degraded: (observed, { step, desired, gate }) => {
    const split = splitDecision(observed)
    if (split !== undefined) return conditionTrue('TwoEnsembles', split)
    // Report a missing Secret at once, even while the operator is busy with another change.
    const set = voterSetOf(observed)
    const hasOwnSet = set !== undefined && ownerOfName(observed, set) === 'own'
    const secret = hasOwnSet ? secretProblem(observed, desired) : undefined
    if (secret !== undefined) return conditionTrue('SecretMissing', secret)
    // A user who rolls back because of a crash must learn why that has no effect.
    const downgrade = downgradeText(observed, desired.input)
    const down = voterPods(observed).find(pod => isCrashing(observed, pod))
    if (downgrade !== undefined && down !== undefined) {
      const problem = `${down.name} does not become ready${problemSuffix(down)}`
      return conditionTrue('DowngradeRefused', `${downgrade}; ${problem}`)
    }
    if (step.step === 'refused' && step.reason !== 'Paused')
      return conditionTrue(step.reason, step.message)
    const endangered = endangeredFieldsText(observed)
    if (endangered !== undefined) return conditionTrue('FieldsUnknown', endangered)
    const unreplaced = unreplacedVoters(observed)
    if (unreplaced !== undefined) return unreplaced
    const stuck = expansionProblem(observed)
    if (stuck !== undefined) return conditionTrue('VolumeNotGrown', stuck)
    const unreachable = unreachableReason(observed)
    if (unreachable !== undefined && isUnreadyForLong(observed))
      return conditionTrue('MembersUnheard', unreachable)
    const first =
      voterPods(observed).find(pod => !pod.isReady && isUnreadyTooLong(observed, pod)) ??
      observed.pods.find(pod => isCrashing(observed, pod))
    if (first !== undefined) {
      return conditionTrue(
        'MemberNotReady',
        `${first.name} does not become ready${problemSuffix(first) || strandedSuffix(observed, first)}`,
      )
    }
    // The plan reports this only while it has nothing else to do.
    const lastCopy = lastCopyWarning(observed)
    if (lastCopy !== undefined) return conditionTrue('ClaimDeleting', lastCopy)
    return (
      absentMembers(observed) ??
      (gate.isSettled ? ALL_WELL : conditionFalse('NotSettled', gate.message))
    )
  },
  Paused: observed =>
    observed.cluster.spec.paused
      ? conditionTrue('Paused', 'spec.paused is true')
      : conditionFalse('Active', 'the operator applies the spec'),
  Stopped: stopFinding,
}

const ALL_WELL = conditionFalse('AllWell', 'all members are synchronised')

/** Reports members that have only recently become unready. Returns undefined if all are ready. */
function absentMembers(observed: ObservedState): ConditionFinding | undefined {
  const { paused, voters, update } = observed.cluster.spec
  if (observed.migration?.hasBegun === false) return undefined
  const pods = voterPods(observed).length
  const replicas = voterSetOf(observed)?.replicas
  const needed = knownVoters(observed).length || voters
  if (paused && pods < needed && (replicas ?? 0) < needed) {
    const text = `${pods} of ${needed} voters have a pod, and spec.paused keeps the others stopped`
    return isInitialized(observed)
      ? conditionTrue('MemberMissing', text)
      : conditionFalse('MemberMissing', text)
  }
  const away = observed.pods.filter(pod => !pod.isReady)
  if (away.length > 0) {
    const problems = away.flatMap(({ name, problem }) => (problem ? [`; ${name}: ${problem}`] : []))
    const text = `${names(away)} may take ${update.progressDeadlineSeconds} s to become ready`
    return conditionFalse('MemberStarting', text + problems.join(''))
  }
  const wanted = replicas ?? needed
  return pods < wanted
    ? conditionFalse('MemberMissing', `${pods} of ${wanted} voters have a pod`)
    : undefined
}

/**
 * How long a crash counts as recent. This is longer than the kubelet's pause between two restarts,
 * so a pod in a crash loop always has a recent crash.
 */
const CRASH_MS = 600_000

/**
 * Whether a pod is in a crash loop. A crash loop is reported at once, because the progress deadline
 * is only meant for members that start slowly.
 */
function isCrashing({ nowMs }: ObservedState, { isReady, crashedMs }: ObservedPod): boolean {
  return !isReady && crashedMs !== undefined && nowMs - crashedMs < CRASH_MS
}

/**
 * Checks whether the cluster has been unready for longer than
 * `spec.update.progressDeadlineSeconds`. Callers wait that long so that they don't report a problem
 * when a member fails to answer just once.
 */
function isUnreadyForLong(observed: ObservedState): boolean {
  const ready = lastCondition(observed, 'Ready')
  const { progressDeadlineSeconds } = observed.cluster.spec.update
  return ready?.status !== 'True' && ageMs(observed, ready) > progressDeadlineSeconds * 1000
}

function names(pods: readonly { readonly name: string }[]): string {
  return joinWithAnd(pods.map(pod => pod.name))
}

/** How long an election may take before an administrator should investigate. */
const ELECTION_MS = 30_000

/**
 * Reports that there is no leader, and whether the quorum is only unavailable or lost. If a
 * majority of the voters still have their disks, starting the pods brings the ensemble back. If
 * not, acknowledged writes may be lost, and an administrator must decide
 * (docs/troubleshooting/quorum-lost.md).
 */
function noLeader(observed: ObservedState): ConditionFinding {
  const text = `there is no leader: ${membersText(observed)}`
  const decision = neededDecision(observed)
  if (decision !== undefined) return conditionFalse(decision.reason, `${decision.message}; ${text}`)
  const before = lastCondition(observed, 'QuorumAvailable')
  const isLong = before?.status === 'False' && ageMs(observed, before) >= ELECTION_MS
  return conditionFalse(isLong ? 'NoLeader' : 'Electing', text)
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

/**
 * Converts findings to Kubernetes conditions. A condition whose status is the same as in `before`
 * keeps its `lastTransitionTime`.
 */
export function toConditions(
  findings: ReadonlyMap<string, ConditionFinding>,
  before: readonly Condition[],
  generation: number,
  nowMs: number,
): readonly Condition[] {
  return [...findings].map(([type, finding]) => {
    const old = before.find(condition => condition.type === type)
    // The deadline of a volume's growth counts from this time, and not from the earlier shortage.
    const beginsToGrow =
      finding.reason === 'Growing' && old?.reason !== 'Growing' && old?.reason !== 'VolumeNotGrown'
    return {
      type,
      ...finding,
      message: finding.message.slice(0, MESSAGE_MAX),
      lastTransitionTime:
        old?.status === finding.status && !beginsToGrow
          ? old.lastTransitionTime
          : formatTime(nowMs),
      observedGeneration: generation,
    }
  })
}

const MESSAGE_MAX = 4096

/**
 * Computes the findings for all conditions, and takes into account the failure of the last step.
 */
export function conditionFindings(
  observed: ObservedState,
  plan: Plan,
  failure: StepFailure | undefined,
  health: readonly HealthFinding[] = healthFindings(observed, plan.step, failure !== undefined),
): ReadonlyMap<string, ConditionFinding> {
  const found = new Map(findingsOfPlan(observed, plan, failure))
  const outage = health.find(({ isOutage }) => isOutage === true)?.degraded
  const ready = found.get('Ready')
  // An unready voter matters less than the outage, and may only be its consequence.
  const isOfVoter =
    ready?.reason === 'MemberStarting' ||
    ready?.reason === 'MemberNotReady' ||
    isWaitForVoter(ready?.reason ?? '', health)
  if (outage !== undefined && (ready?.status === 'True' || isOfVoter)) {
    found.set('Ready', { ...outage, status: 'False' })
  }
  return found.set('Degraded', withHealth(found.get('Degraded') ?? ALL_WELL, health))
}

/** Adds the findings to the condition Degraded, so that no other problem can hide them. */
function withHealth(own: ConditionFinding, health: readonly HealthFinding[]): ConditionFinding {
  if (health.length === 0) return own
  const found = health.map(({ degraded }) => degraded)
  const problem = found.find(({ status }) => status === 'True')
  const isSaid =
    found.some(({ reason }) => reason === own.reason) ||
    (own.status === 'False' && problem !== undefined) ||
    (own.reason === 'MemberNotReady' && health.some(each => each.explainsAbsence === true))
  const told = found.map(({ message }) => message).join('; ')
  // The message is cut at its end, where a part of a command would be worse than none.
  const first = own.message.slice(0, Math.max(0, MESSAGE_MAX - told.length - 2))
  if (isSaid) return { ...(problem ?? own), message: told }
  // An outage comes first. The reason remains that of the other problem, which may be its cause.
  // Only a warning about the last copy stays ahead, because an outage tempts people to restart
  // pods.
  const isLastCopy = own.reason === 'FilesLost' || own.reason === 'ClaimDeleting'
  const isOutageFirst = !isLastCopy && health.some(each => each.isOutage === true)
  return { ...own, message: isOutageFirst ? joined(told, first) : joined(first, told) }
}

/** A command stays at the end, where it can be copied, unless the addition has its own. */
function joined(message: string, addition: string): string {
  const at = message.lastIndexOf('. ', message.indexOf('kubectl '))
  if (at < 0 || addition.includes('kubectl ')) return `${message}; ${addition}`
  return `${message.slice(0, at)}; ${addition.replace(/\.$/, '')}${message.slice(at)}`
}

function findingsOfPlan(
  observed: ObservedState,
  plan: Plan,
  failure: StepFailure | undefined,
): ReadonlyMap<string, ConditionFinding> {
  const found = new Map(
    Object.entries(QUESTIONS).map(([type, question]) => [type, question(observed, plan)] as const),
  )
  for (const [type, finding] of stoppedClusterFindings(observed, plan.step))
    found.set(type, finding)
  const backup = backupHealth(observed)
  if (backup !== undefined) found.set('BackupHealthy', backup)
  const logins = loginsFinding(observed)
  if (logins !== undefined) found.set(LOGINS_APPLIED, logins)
  if (failure !== undefined) {
    found.set('Ready', conditionFalse(failure.reason, failure.message))
    if (failure.isTransient === true && !isUnreadyForLong(observed)) return found
    // Normally the step's error replaces the message of the condition Degraded. In two cases, the
    // error is appended to the existing message instead:
    // - The step was skipped. It may keep failing for a long time, so its error must not hide other
    //   problems.
    // - The ensemble has split in two. That is always reported first.
    const isSecondary = failure.isSkipped === true || observed.split !== undefined
    const other = isSecondary ? found.get('Degraded') : undefined
    found.set(
      'Degraded',
      other?.status === 'True'
        ? conditionTrue(other.reason, `${other.message}; ${failure.message}`)
        : conditionTrue(failure.reason, failure.message),
    )
  }
  return found
}
