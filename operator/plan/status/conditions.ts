/**
 * Derives the status conditions from the list of problems (problems.ts). A condition reports the
 * first problem that concerns it, and otherwise says that all is well.
 */

import { formatTime } from '../../api/time.ts'
import type { Condition } from '../../api/types.ts'
import { unreadKeys } from '../../desired/config-keys.ts'
import type { ObservedState } from '../../ports/observed.ts'
import {
  isPodOutdated,
  isStopped,
  joinWithAnd,
  knownVoters,
  voterPods,
  voterSetOf,
} from '../context.ts'
import { servingLeader } from '../gate.ts'
import { STOPPED_TEXT, stopBlocker } from '../lifecycle/stop.ts'
import type { Plan } from '../plan.ts'
import { hasPasswords } from '../security/logins.ts'
import { isPausedStep, SETTLED_STEP } from '../steps.ts'
import {
  type ConditionFinding,
  conditionFalse,
  conditionTrue,
  listed,
  type Problem,
  type StepFailure,
} from './finding.ts'
import { findProblems } from './problems.ts'
import { marginText } from './quorum.ts'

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

interface Definition {
  /** The condition's status while no problem concerns it. A problem gives it the opposite one. */
  readonly ifWell: 'True' | 'False'
  /** Its reason and message in that case, or undefined if the cluster has no such condition. */
  readonly explain: (observed: ObservedState, plan: Plan) => Wording | undefined
}

type Wording = readonly [reason: string, message: string]

const trueIfWell = (explain: Definition['explain']): Definition => ({ ifWell: 'True', explain })
const falseIfWell = (explain: Definition['explain']): Definition => ({ ifWell: 'False', explain })

/** The status lists the conditions in this order. */
const CONDITIONS: Readonly<Record<string, Definition>> = {
  Ready: trueIfWell((observed, { step }) => {
    if (isStopped(observed)) return ['Stopped', STOPPED_TEXT]
    if (!isPausedStep(step))
      return ['Settled', observed.migration === undefined ? settledText(observed) : step.message]
    return [
      'Paused',
      'the ensemble serves clients; spec.paused is true, so the spec is not applied',
    ]
  }),
  QuorumAvailable: trueIfWell(observed => [
    'LeaderServes',
    `${servingLeader(observed)!.name} leads`,
  ]),
  FaultTolerant: trueIfWell(observed => ['MarginLeft', marginText(observed)]),
  MembersAligned: trueIfWell(({ cluster }) => ['Aligned', `${cluster.spec.voters} voters`]),
  ConfigurationApplied: trueIfWell(({ cluster }) => {
    const unread = unreadKeys(cluster.spec.config)
    const message = ['all members run the configuration of the spec', ...unread].join('; ')
    return [unread.length > 0 ? 'KeyNotRead' : 'Applied', message]
  }),
  ScaleAllowed: trueIfWell(() => ['Settled', 'members may be added and removed']),
  UpgradeInProgress: falseIfWell(() => ['UpToDate', 'all pods use the latest template']),
  StorageHealthy: trueIfWell(() => [
    'Healthy',
    'all PVCs have the requested size and enough space for snapshots',
  ]),
  DataAtRisk: falseIfWell(() => ['NoDiskLost', 'no voter has lost its disk']),
  DataSetAside: falseIfWell(() => ['NoFolders', 'no member reports data that it has set aside']),
  MemoryShort: falseIfWell(() => [
    'EnoughMemory',
    'no member refuses data or watches for lack of memory',
  ]),
  MemberSlow: falseIfWell(() => ['NoDelays', 'no member reports a slow member or link']),
  BudgetConflict: falseIfWell(() => ['NoConflict', 'no pod has more than one PodDisruptionBudget']),
  Degraded: falseIfWell((observed, { gate }) => {
    if (isStopped(observed)) return ['Stopped', STOPPED_TEXT]
    return (
      absentMembers(observed) ??
      (gate.isSettled ? ['AllWell', 'all members are synchronised'] : ['NotSettled', gate.message])
    )
  }),
  Paused: falseIfWell(() => ['Active', 'the operator applies the spec']),
  Stopped: falseIfWell(observed =>
    observed.cluster.spec.stopped
      ? ['Stopping', stopBlocker(observed) ?? 'members still have pods']
      : ['NotAsked', 'spec.stopped is false'],
  ),
  BackupHealthy: trueIfWell(({ cluster, backups }) => {
    const report = cluster.spec.backup && backups.archiver?.answer
    return report && [report.reason, report.message]
  }),
  LoginsApplied: trueIfWell(observed =>
    hasPasswords(observed)
      ? ['Applied', 'all members have the present users and passwords']
      : undefined,
  ),
}

/** Reports members that have only recently become unready. Returns undefined if all are ready. */
function absentMembers(observed: ObservedState): Wording | undefined {
  const { voters, update } = observed.cluster.spec
  if (observed.migration?.hasBegun === false) return undefined
  const away = observed.pods.filter(pod => !pod.isReady)
  if (away.length > 0) {
    const problems = away.flatMap(({ name, problem }) => (problem ? [`; ${name}: ${problem}`] : []))
    const text = `${joinWithAnd(away.map(pod => pod.name))} may take ${update.progressDeadlineSeconds} s to become ready`
    return ['MemberStarting', text + problems.join('')]
  }
  const pods = voterPods(observed).length
  const wanted = voterSetOf(observed)?.replicas ?? (knownVoters(observed).length || voters)
  return pods < wanted ? ['MemberMissing', `${pods} of ${wanted} voters have a pod`] : undefined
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
  const found = new Map<string, ConditionFinding>()
  for (const [type, { ifWell, explain }] of Object.entries(CONDITIONS)) {
    const own = problems.filter(({ conditions = ['Degraded'] }) => conditions.includes(type))
    const first = type === 'Degraded' ? undefined : own[0]
    const [reason, message] = first
      ? [first.reason, first.message]
      : (explain(observed, plan) ?? [])
    if (reason === undefined || message === undefined) continue
    const ifUnwell = first?.isUnknown ? 'Unknown' : ifWell === 'True' ? 'False' : 'True'
    const state = { status: first ? ifUnwell : ifWell, reason, message } as const
    if (type === 'Ready') found.set(type, readiness(state, failure, problems))
    else found.set(type, type === 'Degraded' ? degradation(state, own) : state)
  }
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
