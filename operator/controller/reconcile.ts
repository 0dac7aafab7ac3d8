/** One reconciliation: observe, plan, act, write the status. */

import type { Log } from '../../lib/base/ports.ts'
import {
  BudgetError,
  hasErrorReason,
  KubeError,
  PERMANENT_ERROR_REASONS,
} from '../../lib/kubernetes/errors.ts'
import { type ActPorts, executeStep, StepError } from '../act/act.ts'
import { applyAll } from '../act/apply.ts'
import { shedClients } from '../act/shed.ts'
import { hasFields, objectKeyOf } from '../api/manifest.ts'
import type { Condition, ZkClusterStatus } from '../api/types.ts'
import type { Cache } from '../cache/cache.ts'
import type { DesiredState } from '../desired/desired.ts'
import { givenLabels } from '../desired/labels.ts'
import type { OperatorSettings } from '../desired/settings.ts'
import { observeCluster } from '../observe/observe.ts'
import { observeSameNamedObjects } from '../observe/same-named.ts'
import { planRebalancing } from '../plan/clients/rebalance.ts'
import { outdatedManifests, setGenerations, withoutTakenNames } from '../plan/context.ts'
import { allObjects, neededKeys } from '../plan/lifecycle/name-taken.ts'
import { nextAutoscaleCheckMs } from '../plan/observers/autoscale.ts'
import { planObserverDrain } from '../plan/observers/drain-observers.ts'
import { type Plan, planNextStep } from '../plan/plan.ts'
import type { StepFailure } from '../plan/status/finding.ts'
import { clusterStatus } from '../plan/status/status.ts'
import { isChangingStep, type Step } from '../plan/steps.ts'
import { isObjectHeld } from '../plan/updates/held-parts.ts'
import { OLD_CRDS_TEXT } from '../plan/updates/old-crds.ts'
import type { ObservedState } from '../ports/observed.ts'
import type { UpgradeQueue } from '../upgrades/stored-queue.ts'
import { takeUpgradeTurn, withUpgrade } from '../upgrades/take-turn.ts'
import { withAdoptions } from './adoptions.ts'
import { refuseBackupRequests, serveBackupRequests } from './backup-requests.ts'
import {
  checkingEnsemble,
  checkingKube,
  foundWork,
  refuseChange,
  unlessWorkFound,
} from './check.ts'
import { deliverCertificates } from './deliver-certificates.ts'
import { markEvictable } from './evictable.ts'
import { examineBefore } from './examine.ts'
import { stopOrphans } from './orphans.ts'
import type { ReconcileResult } from './queue.ts'
import { keepRecords } from './records.ts'
import { POD_RETRY_MS, retryRefusedPods } from './retry-pods.ts'
import { StuckSteps } from './stuck-steps.ts'
import {
  isDifferentBesideFigures,
  reportUnobservable,
  type StatusWriter,
  writeStatuses,
} from './write-status.ts'

export interface Controller extends StatusWriter {
  readonly ports: ActPorts
  readonly settings: OperatorSettings
  readonly log: Log
  /** Absent if any number of ensembles may take the operator's image at once. */
  readonly upgrades?: UpgradeQueue | undefined
  /** Without a cache, every pass reads live. */
  readonly cache?: Cache | undefined
  /**
   * For each cluster, the time at which `refresh` last applied all of the cluster's objects again.
   * The first call of `refresh` for a cluster applies nothing, and only records the time. So the
   * first real refresh comes REFRESH_MS after the operator has started.
   */
  readonly refreshed: Map<string, number>
  /** For each cluster, the optional steps that keep coming up. */
  readonly stuck: Map<string, StuckSteps>
  /** Why a cluster's logins can't be updated, as operator/applications has last found. */
  readonly loginFailures: Map<string, string>
  /** Called when a cluster no longer exists and no worker handles it. */
  readonly onGone?: (namespace: string, cluster: string) => void
  /** Called with every computed status, even if it isn't written. */
  readonly onStatus?: (namespace: string, cluster: string, status: ZkClusterStatus) => void
  /** Called with every plan, its conditions and the error of its step, if any. */
  readonly onPlan?: (
    cluster: string,
    plan: Plan,
    conditions: readonly Condition[],
    failure: StepFailure | undefined,
  ) => void
}

interface Pass extends Controller {
  /** True if the ports read from the cache, and refuse changes (check.ts). */
  readonly isCheck: boolean
  /** True if the voters have examined themselves just before this pass (examine.ts). */
  readonly isExamined?: boolean
}

/** How often all objects are applied again. A manual edit of them lasts at most this long. */
const REFRESH_MS = 600_000

/**
 * The pause before a cluster is reconciled again: after a change (`change`), while a step is
 * waiting (`wait`), and if the cluster is settled or needs an administrator (`rest`). The last
 * state can last for weeks, so its pause is long.
 */
const AGAIN_MS = { change: 100, wait: 2000, rest: 20_000 } as const

/**
 * Checks a cluster, and reconciles it if necessary. With `expectsWork`, the check is skipped, so
 * that members that don't answer aren't waited for twice.
 */
export async function reconcile(
  controller: Controller,
  namespace: string,
  name: string,
  expectsWork: boolean = false,
): Promise<ReconcileResult> {
  const { cache, ports } = controller
  if (cache !== undefined && !expectsWork) {
    const checking: ActPorts = {
      ...ports,
      kube: withAdoptions(checkingKube(ports.kube, cache)),
      ensemble: checkingEnsemble(ports.ensemble),
      old: { questions: as => ports.old.questions(as), reconfig: refuseChange },
    }
    const check = { ...controller, ports: checking, isCheck: true }
    const result = await unlessWorkFound(runPass(check, namespace, name))
    if (result !== undefined) return result
  }
  const live = { ...ports, kube: withAdoptions(ports.kube) }
  return await runPass({ ...controller, ports: live, isCheck: false }, namespace, name)
}

async function runPass(
  controller: Pass,
  namespace: string,
  name: string,
): Promise<ReconcileResult> {
  const { ports, settings, clock, loginFailures } = controller
  const beganMs = clock.monotonicMs()
  const observing = { ...ports, clock, loginFailures }
  const seen = await observeCluster(observing, namespace, name).catch(async (error: unknown) => {
    // Report this in the status, because missing permissions don't fix themselves and users don't
    // read the operator's log.
    if (hasErrorReason(error, ...PERMANENT_ERROR_REASONS)) {
      if (controller.isCheck) foundWork()
      const what = `the operator cannot observe the cluster: ${error.message}`
      await reportUnobservable(ports.kube, namespace, name, error, what, clock.wallMs()).catch(
        () => undefined,
      )
    }
    throw error
  })
  if (seen === undefined) {
    controller.refreshed.delete(`${namespace}/${name}`)
    controller.stuck.delete(`${namespace}/${name}`)
    controller.figures.delete(`${namespace}/${name}`)
    controller.onGone?.(namespace, name)
    await refuseBackupRequests(ports.kube, namespace, name, clock.wallMs())
    const isOver = await stopOrphans(ports.kube, namespace, name, clock.wallMs())
    return { againMs: isOver ? undefined : AGAIN_MS.rest, failed: false }
  }
  await keepRecords(ports.kube, seen)
  const { desired, upgrade } = await takeUpgradeTurn(
    controller.upgrades,
    seen,
    settings,
    ports.kube,
  )
  const keys = [...neededKeys(seen, desired), ...desired.extraServices.map(objectKeyOf)]
  const observed = await observeSameNamedObjects(ports.kube, seen, keys)
  const outcome = await decideAndAct(controller, observed, desired, beganMs)
  if (outcome === 'examined') return runPass({ ...controller, isExamined: true }, namespace, name)
  let { decided, failure, failed } = outcome
  // Skip the periodic `refresh` if Kubernetes has refused a step. The refresh applies all objects
  // again, so it would be refused too.
  const isIdle = !isChangingStep(decided.step) && failure === undefined
  const isCurrent = await unlessConflict(async () => {
    if (isIdle) failure = await refresh(controller, observed, decided)
  })
  const status = withUpgrade(clusterStatus(observed, decided, failure), upgrade)
  // Stop before the metrics show a condition that may come from a stale object.
  if (controller.isCheck && isDifferentBesideFigures(status, observed.cluster.status)) foundWork()
  controller.onPlan?.(`${namespace}/${name}`, decided, status.conditions ?? [], failure)
  controller.onStatus?.(namespace, name, status)
  const pools = desired.pools.map(({ pool }) => pool.resource)
  const moves = [
    ...(planRebalancing(observed, decided) ?? []),
    ...pools.flatMap(pool => planObserverDrain(observed, pool) ?? []),
  ]
  let isRefused = false
  let hasNewLimits = false
  const isStatusWritten = await unlessConflict(async () => {
    const { meta } = observed.cluster
    // Write the status before closing client connections to rebalance them. Rebalancing gets a
    // limited number of attempts, and the status counts them. If connections were closed although
    // the status couldn't be written, the attempts could repeat forever.
    if (!meta.isDeleting && (await writeAllStatuses(controller, observed, decided, status))) {
      hasNewLimits = status.room !== observed.cluster.status.room
      await shedClients(
        ports,
        moves.flatMap(each => each.sheds ?? []),
        meta,
      )
    }
    isRefused = await retryRefusedPods(ports.kube, observed)
  })
  await markEvictable(ports.kube, observed)
  await deliverCertificates(ports.kube, observed)
  const isDone = isCurrent && isStatusWritten && !hasNewLimits
  const pauseMs = isDone ? againMs(decided, failure) : AGAIN_MS.change
  const isCopying = await serveBackupRequests(ports, observed).catch((error: unknown) => {
    // A failed pass would make the next step of a repair wait for the back-off.
    if (!(error instanceof KubeError)) throw error
    controller.log.warn('a ZkBackup cannot be served', {
      namespace,
      cluster: name,
      error: error.message,
    })
    return false
  })
  const isBusy = isCopying || status.room?.limits !== undefined || moves.some(each => each.isActive)
  const afterMs = Math.min(
    pauseMs,
    isRefused ? POD_RETRY_MS : pauseMs,
    isBusy ? AGAIN_MS.wait : pauseMs,
    ...pools.map(pool => nextAutoscaleCheckMs(observed, pool)),
  )
  const isSettled = isDone && isAtRest(decided) && !isBusy
  return { againMs: afterMs, failed, isSettled, hasMore: pauseMs === AGAIN_MS.change }
}

/**
 * Writes all statuses. Returns false if an older CustomResourceDefinition refuses one because of
 * unknown fields.
 */
async function writeAllStatuses(
  controller: Controller,
  observed: ObservedState,
  decided: Plan,
  status: ZkClusterStatus,
): Promise<boolean> {
  try {
    await writeStatuses(controller, observed, decided, status)
    return true
  } catch (error) {
    if (!hasErrorReason(error, 'Invalid')) throw error
    const { namespace, name } = observed.cluster.meta
    const what = `${OLD_CRDS_TEXT}: ${error.message}`
    await reportUnobservable(controller.ports.kube, namespace, name, error, what, observed.nowMs)
    return false
  }
}

interface Outcome {
  readonly decided: Plan
  readonly failure: StepFailure | undefined
  /**
   * True if the last step failed. If Kubernetes refused a step and the operator skipped it, that
   * doesn't count as a failure and causes no back-off.
   */
  readonly failed: boolean
}

/**
 * Plans a step and carries it out. If Kubernetes refuses a step that may be skipped, the next step
 * is tried instead. This keeps a small mistake from blocking important work. For example, an
 * invalid Service port must not hold up the repair of a voter that has lost its disk. The same
 * goes for such a step that is stuck for another reason (stuck-steps.ts). It is tried again after
 * the later rules, because even the attempt may take so long that the observation becomes too old.
 */
async function decideAndAct(
  controller: Pass,
  observed: ObservedState,
  desired: DesiredState,
  beganMs: number,
): Promise<Outcome | 'examined'> {
  const { namespace, name } = observed.cluster.meta
  const stuck = controller.stuck.get(`${namespace}/${name}`) ?? new StuckSteps()
  controller.stuck.set(`${namespace}/${name}`, stuck)
  const skipped = new Set<string>()
  const postponed: Plan[] = []
  let refusal: StepFailure | undefined
  for (;;) {
    const decided = planNextStep(observed, desired, skipped)
    if (controller.isCheck && isChangingStep(decided.step)) foundWork()
    skipped.add(decided.rule)
    if (stuck.has(decided)) {
      postponed.push(decided)
      continue
    }
    const { isExamined = false, ports } = controller
    if (!isExamined && (await examineBefore(ports.ensemble, observed, decided.step))) {
      return 'examined'
    }
    const failure = await tryToAct(controller, decided, observed, beganMs)
    if (isRefusal(failure) && decided.isSkippable) {
      refusal ??= { ...failure, isSkipped: true }
      continue
    }
    if (!stuck.count(decided, failure)) stuck.keepOnly(postponed)
    // After a change, the observation is outdated, and the next pass follows at once.
    const mayRetry = !isChangingStep(decided.step) || failure !== undefined
    for (const plan of postponed) {
      if (mayRetry) stuck.count(plan, await tryToAct(controller, plan, observed, beganMs))
      refusal ??= stuck.failureOf(plan)
    }
    const failed = failure !== undefined && failure.isTransient !== true
    return { decided, failure: failure ?? refusal, failed }
  }
}

function isRefusal(failure: StepFailure | undefined): failure is StepFailure {
  return PERMANENT_ERROR_REASONS.some(reason => failure?.reason === `Kubernetes${reason}`)
}

/**
 * Runs a write. Returns false if another client has changed or deleted the object, which the next
 * reconciliation will see.
 */
async function unlessConflict(work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    if (!hasErrorReason(error, 'Conflict', 'NotFound')) throw error
    return false
  }
}

function againMs(decided: Plan, failure: StepFailure | undefined): number {
  if (isAtRest(decided)) return AGAIN_MS.rest
  return isChangingStep(decided.step) && failure?.isTransient !== true
    ? AGAIN_MS.change
    : AGAIN_MS.wait
}

function isAtRest({ step }: Plan): boolean {
  return step.step === 'settled' || step.step === 'refused'
}

/**
 * The operator restarts a member only if it has observed the cluster within this time. With an
 * older observation, it might not know that a node drain has just evicted another voter. The
 * request that restarts the member is no safeguard, because it checks only the uid of that member's
 * pod. The limit can't be lower, because observing the cluster can take nine seconds if members are
 * unreachable.
 */
const OBSERVATION_SECONDS_MAX = 10
const NEED_FRESH_OBSERVATION: readonly Step['step'][] = ['restartPod', 'passLead', 'recover']

/** Carries out a step. A failure becomes a condition, and only unexpected errors are thrown. */
async function tryToAct(
  { ports, log, clock }: Controller,
  { step, rule }: Plan,
  observed: ObservedState,
  beganMs: number,
): Promise<StepFailure | undefined> {
  const { meta } = observed.cluster
  const facts = { namespace: meta.namespace, cluster: meta.name, rule, step: step.step }
  try {
    if (isChangingStep(step)) log.info('step', { ...facts, why: step.message })
    const seconds = Math.round((clock.monotonicMs() - beganMs) / 1000)
    if (seconds > OBSERVATION_SECONDS_MAX && NEED_FRESH_OBSERVATION.includes(step.step)) {
      throw new StepError(
        'LookTooOld',
        `it took ${seconds} s to observe the cluster, and other members may be down by now`,
      )
    }
    await executeStep(ports, step, { ...meta, givenLabels: givenLabels(observed.cluster.spec) })
    return undefined
  } catch (error) {
    if (!(error instanceof KubeError) && !(error instanceof StepError)) throw error
    log.warn('step failed', { ...facts, reason: error.reason, error: error.message })
    // A conflict isn't an error, because the next reconciliation sees the new state.
    if (error instanceof KubeError && error.reason === 'Conflict') return undefined
    if (error instanceof BudgetError) {
      const message = `${step.message}: the eviction is not allowed now: ${error.message}`
      return { reason: 'DisruptionBudget', message, isTransient: true }
    }
    return {
      reason: error instanceof KubeError ? `Kubernetes${error.reason}` : error.reason,
      message: `${step.message}: ${error.message}`,
    }
  }
}

/**
 * Periodically applies all objects again. This undoes other people's edits of the fields that the
 * operator owns. The planner notices such edits by itself only for the kinds in
 * KINDS_TRACKED_BY_GENERATION. Applying an unchanged object is harmless, because the API server
 * then writes nothing. But it costs a request, so a check skips the refresh if the cache shows that
 * no object has been edited.
 *
 * The refresh also runs while the operator is waiting for a member, because an edited pod template
 * may be why the member doesn't start. Kubernetes may refuse an object that it once accepted. The
 * status then reports the refusal, and every reconciliation tries again.
 */
async function refresh(
  controller: Pass,
  observed: ObservedState,
  { desired }: Plan,
): Promise<StepFailure | undefined> {
  const { meta, spec } = observed.cluster
  const key = `${meta.namespace}/${meta.name}`
  const nowMs = controller.clock.monotonicMs()
  const before = controller.refreshed.get(key)
  controller.refreshed.set(key, before ?? nowMs)
  if (before === undefined || nowMs - before < REFRESH_MS) return undefined
  const objects = withoutTakenNames(observed, [
    ...allObjects(observed, desired),
    ...desired.extraServices,
  ]).filter(object => !isObjectHeld(observed, objectKeyOf(object)))
  // Skip the refresh while any object is missing or outdated. Applying such an object is left to
  // the planner's rules.
  if (spec.paused || meta.isDeleting || outdatedManifests(observed, objects).length > 0)
    return undefined
  const { isCheck, cache, ports } = controller
  const areIntact =
    isCheck && objects.every(each => hasFields(cache?.peek(objectKeyOf(each)), each))
  try {
    if (!areIntact) await applyAll(ports.kube, { objects, generations: setGenerations(observed) })
  } catch (error) {
    if (!hasErrorReason(error, ...PERMANENT_ERROR_REASONS)) throw error
    const message = `existing objects cannot be applied again: ${error.message}`
    return { reason: `Kubernetes${error.reason}`, message, isSkipped: true }
  }
  controller.refreshed.set(key, nowMs)
  return undefined
}
