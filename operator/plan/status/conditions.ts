/**
 * Computes the status conditions. A condition reports the first of the problems (problems.ts) that
 * concerns it, and otherwise the state of the ensemble.
 */

import { votersOf } from '../../../lib/wire/config-string.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { formatTime } from '../../api/time.ts'
import type { Condition } from '../../api/types.ts'
import { unreadKeys } from '../../desired/config-keys.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import {
  hasOldTemplate,
  isInitialized,
  isPodOutdated,
  isStopped,
  joinWithAnd,
  knownVoters,
  refusedPod,
  unprocessedTemplateText,
  voterPods,
  voterSetOf,
} from '../context.ts'
import { problemSuffix, servingLeader, syncedFollowers, unknownLeaderReason } from '../gate.ts'
import { STOPPED_TEXT, stopFinding, stoppedClusterFindings } from '../lifecycle/stop.ts'
import { postponedSeparationText } from '../placement/separation.ts'
import { sharedNodeOrZone, sharedText } from '../placement/spread.ts'
import type { Plan } from '../plan.ts'
import { backupHealth } from '../recovery/backups.ts'
import { neededDecision, splitDecision } from '../recovery/recover.ts'
import { LOGINS_APPLIED, loginsFinding } from '../security/logins.ts'
import { reasonOfStep, SETTLED_STEP } from '../steps.ts'
import { votersMargin } from '../stops/margin.ts'
import {
  type ConditionFinding,
  conditionFalse,
  conditionTrue,
  conditionUnknown,
  type Problem,
  type StepFailure,
} from './finding.ts'
import { HANDING_OVER, isHandingOver } from './hand-over.ts'
import { writeOutage } from './health.ts'
import { findProblems, listed } from './problems.ts'

type Question = (observed: ObservedState, plan: Plan) => ConditionFinding

const OLD_TEMPLATE = 'the StatefulSet of the voters does not match the spec yet'

/**
 * Returns the status message for an ensemble in which the operator has nothing left to do. With
 * `update.strategy: OnDelete`, some members may still run an outdated pod template, and the message
 * then names them.
 */
export function settledText(observed: ObservedState): string {
  if (isStopped(observed)) return STOPPED_TEXT
  const stale = observed.pods.filter(pod => isPodOutdated(observed, pod))
  const what = 'members restart with the new configuration when you delete their pods'
  return listed(what, stale) ?? SETTLED_STEP.message
}

/** What each condition says while no problem concerns it. The status lists them in this order. */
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
    if (hasOldTemplate(observed, desired)) return conditionFalse('TemplateOld', OLD_TEMPLATE)
    if (observed.pods.length === 0) return conditionUnknown('NoMembers', 'no member has a pod')
    const unseen = unprocessedTemplateText(observed)
    if (unseen !== undefined) return conditionUnknown('TemplateNotSeen', unseen)
    const stale = observed.pods.filter(pod => isPodOutdated(observed, pod))
    const older = listed('members with an older configuration', stale)
    if (older !== undefined) return conditionFalse('RestartNeeded', older)
    const shared = postponedSeparationText(observed, desired.input.facts.postponedSeparations)
    if (shared !== undefined) return conditionFalse('NodeShared', shared)
    const reading = observed.pods.filter(
      pod => pod.answer !== undefined && pod.answer.settings !== desired.settingsHash,
    )
    const late = listed('members that have not read the new settings yet', reading)
    if (late !== undefined) return conditionFalse('SettingsOnTheirWay', late)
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
  StorageHealthy: () =>
    conditionTrue('Healthy', 'all PVCs have the requested size and enough space for snapshots'),
  DataAtRisk: () => conditionFalse('NoDiskLost', 'no voter has lost its disk'),
  DataSetAside: () => conditionFalse('NoFolders', 'no member reports data that it has set aside'),
  MemoryShort: () =>
    conditionFalse('EnoughMemory', 'no member refuses data or watches for lack of memory'),
  MemberSlow: () => conditionFalse('NoDelays', 'no member reports a slow member or link'),
  BudgetConflict: () =>
    conditionFalse('NoConflict', 'no pod has more than one PodDisruptionBudget'),
  Degraded: (observed, { gate }) =>
    absentMembers(observed) ??
    (gate.isSettled
      ? conditionFalse('AllWell', 'all members are synchronised')
      : conditionFalse('NotSettled', gate.message)),
  Paused: observed =>
    observed.cluster.spec.paused
      ? conditionTrue('Paused', 'spec.paused is true')
      : conditionFalse('Active', 'the operator applies the spec'),
  Stopped: stopFinding,
}

/** The conditions that a problem makes False. It makes the others True. */
const GOOD_IF_TRUE: readonly string[] = ['ConfigurationApplied', 'StorageHealthy']

/** Reports members that have only recently become unready. Returns undefined if all are ready. */
function absentMembers(observed: ObservedState): ConditionFinding | undefined {
  const { voters, update } = observed.cluster.spec
  if (observed.migration?.hasBegun === false) return undefined
  const away = observed.pods.filter(pod => !pod.isReady)
  if (away.length > 0) {
    const problems = away.flatMap(({ name, problem }) => (problem ? [`; ${name}: ${problem}`] : []))
    const text = `${joinWithAnd(away.map(pod => pod.name))} may take ${update.progressDeadlineSeconds} s to become ready`
    return conditionFalse('MemberStarting', text + problems.join(''))
  }
  const pods = voterPods(observed).length
  const wanted = voterSetOf(observed)?.replicas ?? (knownVoters(observed).length || voters)
  return pods < wanted
    ? conditionFalse('MemberMissing', `${pods} of ${wanted} voters have a pod`)
    : undefined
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

/** Computes the findings for all conditions. `failure` is the error of the plan's step. */
export function conditionFindings(
  observed: ObservedState,
  plan: Plan,
  failure: StepFailure | undefined,
  problems: readonly Problem[] = findProblems(observed, plan, failure),
): ReadonlyMap<string, ConditionFinding> {
  const stopped = stoppedClusterFindings(observed, plan.step)
  const found = new Map<string, ConditionFinding>()
  for (const [type, question] of Object.entries(QUESTIONS)) {
    const own = problems.filter(({ conditions = ['Degraded'] }) => conditions.includes(type))
    const state = stopped.get(type) ?? question(observed, plan)
    const report = GOOD_IF_TRUE.includes(type) ? conditionFalse : conditionTrue
    if (type === 'Ready') found.set(type, readiness(state, failure, problems))
    else if (type === 'Degraded') found.set(type, degradation(state, own))
    else if (own[0] === undefined || stopped.has(type)) found.set(type, state)
    else found.set(type, report(own[0].reason, own[0].message))
  }
  const [backup, logins] = [backupHealth(observed), loginsFinding(observed)]
  if (backup !== undefined) found.set('BackupHealthy', backup)
  if (logins !== undefined) found.set(LOGINS_APPLIED, logins)
  return found
}

/** An unready voter matters less than an outage, and may only be its consequence. */
function readiness(
  state: ConditionFinding,
  failure: StepFailure | undefined,
  problems: readonly Problem[],
): ConditionFinding {
  const yields =
    state.status === 'True' ||
    ['MemberStarting', 'MemberNotReady'].includes(state.reason) ||
    isWaitForVoter(state.reason, problems)
  const first = failure ?? problems.find(({ isOutage }) => yields && isOutage === true)
  return first === undefined ? state : conditionFalse(first.reason, first.message)
}

/** Whether a reason only says that voters are unready, which is the consequence of an outage. */
export function isWaitForVoter(reason: string, problems: readonly Problem[]): boolean {
  const waits = ['MemberStarting', 'MemberStopping', 'MemberNotReady', 'NotSettled']
  return waits.includes(reason) && problems.some(each => each.isOutage && each.explainsAbsence)
}

/**
 * Computes Degraded. Its message begins with an outage, but its reason is that of the first problem
 * without a `brief`, because that may be the cause of the outage.
 */
function degradation(state: ConditionFinding, problems: readonly Problem[]): ConditionFinding {
  const effects = problems.filter(({ brief }) => brief !== undefined)
  const cause = problems.find(({ brief }) => brief === undefined)
  const alarm = effects.find(({ isHarmless }) => isHarmless !== true)
  const isRepeated = effects.some(({ reason }) => reason === cause?.reason)
  const main = isRepeated ? (alarm ?? cause) : (cause ?? alarm)
  // The message is cut at its end, where a part of a command would be worse than none.
  const room = effects.reduce((left, each) => left - each.message.length - 2, MESSAGE_MAX)
  const told = problems.filter(each => effects.includes(each) || (each === cause && !isRepeated))
  // A warning about the last copy stays ahead, because an outage tempts people to restart pods.
  const isUrgent = ({ reason }: Problem): number => +['FilesLost', 'ClaimDeleting'].includes(reason)
  const message = [...(main ? [] : [state]), ...told.toSorted((a, b) => isUrgent(b) - isUrgent(a))]
    .map(each => (each === cause ? each.message.slice(0, Math.max(0, room)) : each.message))
    .reduce(joined)
  return main === undefined ? { ...state, message } : conditionTrue(main.reason, message)
}

/** A command stays at the end, where it can be copied, unless the addition has its own. */
function joined(message: string, addition: string): string {
  const at = message.lastIndexOf('. ', message.indexOf('kubectl '))
  if (at < 0 || addition.includes('kubectl ')) return `${message}; ${addition}`
  return `${message.slice(0, at)}; ${addition.replace(/\.$/, '')}${message.slice(at)}`
}
