/**
 * Decides when a pool of observers grows or shrinks. The autoscaler keeps all its state in
 * `status.autoscaling`. It first records a scaling step there, together with the pool's
 * `metadata.generation`. The next reconciliation carries the step out, but only if the generation
 * is still the same. Scaling the pool changes its generation, so the step happens exactly once,
 * even if the operator restarts in between.
 */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { SCALE_UP_AFTER_SECONDS } from '../../api/autoscaling-fields.ts'
import type { ZkObservers } from '../../api/objects.ts'
import { formatTime } from '../../api/time.ts'
import type { Autoscaling, AutoscalingStatus, ScalingStep } from '../../api/types.ts'
import { names } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { elapsedMs } from '../clocks.ts'
import { waitingForRoom } from '../placement/no-room.ts'
import {
  busiestMeanLoad,
  type ClientGroup,
  clientGroupOf,
  isOnDemand,
  podsOfPool,
  readLatencyOf,
  totalConnections,
  totalReadRate,
} from './demand.ts'
import { leavingPods } from './drain-observers.ts'
import { explainUnscalableLoad, obstacleToGrowth, SCALING_OBSTACLES } from './scaling-obstacles.ts'
import { type ReplicaNeed, replicaNeedsOf } from './scaling-targets.ts'

const MESSAGES = {
  Steady: 'The number of observers fits the load.',
  HighLoad: 'The load is above the target. Observers are added if it stays there.',
  LowLoad: 'Fewer observers would be enough. One is removed after scaleDownAfterSeconds.',
  Settling: 'Waiting for members to start or stop, and for their clients to move.',
  Inactive: 'Observers are not scaled while the cluster is paused, stopped or migrating.',
  ...SCALING_OBSTACLES,
} as const

/**
 * The message for a pool that is overloaded but already has its maximum size. At first, the status
 * shows this message with the reason `HighLoad`. The reason changes to `AtMaximum` only after the
 * load has been high for a while, because `AtMaximum` raises a warning, and a short peak doesn't
 * deserve one.
 */
const HIGH_LOAD_AT_MAXIMUM = 'The load is above the target, but the pool has reached maxReplicas.'

/**
 * How long to wait after a scaling step before judging latency again. The percentiles cover the
 * last minute, so they show the step's effect only after that time.
 */
const LATENCY_WINDOW_SECONDS = 60
const LOOK_MS = { stepDue: 100, high: 5000, onDemand: 10_000 } as const

interface Situation {
  readonly observed: ObservedState
  readonly pool: ZkObservers
  readonly limits: Autoscaling
  readonly group: ClientGroup
}

/**
 * The autoscaler's decision, which updates `status.autoscaling`. If the decision omits `highSince`
 * or `lowSince`, that timer is reset. If it omits `lastStep` or `baseline`, that field keeps its
 * value.
 */
interface Decision extends Pick<AutoscalingStatus, 'highSince' | 'lowSince' | 'lastStep'> {
  readonly reason: keyof typeof MESSAGES
  readonly baseline?: AutoscalingStatus['baseline']
}

/** The change of `replicas` that has to be made now, if any. */
export function dueScalingStep(
  observed: ObservedState,
  { meta, spec, status }: ZkObservers,
): Pick<ScalingStep, 'to' | 'message'> | undefined {
  const { autoscaling: limits, replicas: now } = spec
  if (limits === undefined) return undefined
  const last = status.autoscaling?.lastStep
  if (last?.generation === meta.generation && last.from === now) return last
  // The API server gives a new pool one replica by default. So if a new pool has one replica,
  // assume that the user didn't choose that number, and start at `minReplicas` instead.
  const isNew = now === 1 && !observed.sets.has(names.pool(meta.name))
  const to = clamp(isNew ? 0 : now, limits)
  const why = `${now > limits.maxReplicas ? 'maxReplicas' : 'minReplicas'} is ${to}`
  if (to === now) return undefined
  return { to, message: isNew ? `Starting with ${to} observers: ${why}.` : stepText(now, to, why) }
}

/** The status of a pool's autoscaler, or undefined if it has none. */
export function autoscalingStatus(
  observed: ObservedState,
  pool: ZkObservers,
): AutoscalingStatus | undefined {
  const limits = pool.spec.autoscaling
  if (limits === undefined) return undefined
  const group = clientGroupOf(observed, pool)
  const needs = replicaNeedsOf(group, pool)
  const decision = decide({ observed, pool, limits, group }, needs)
  const { lastStep, baseline } = pool.status.autoscaling ?? {}
  const own = podsOfPool(group, pool)
  const [latencyMs, demand] = [readLatencyOf(own), busiestMeanLoad(group.pods)]
  const isCapped = decision.reason === 'HighLoad' && pool.spec.replicas >= limits.maxReplicas
  return {
    ...omitUndefined({
      lastStep,
      baseline,
      ...decision,
      readLatencyMs: latencyMs && Math.round(latencyMs),
      utilizationPercent: demand && Math.round(demand.percent),
    }),
    message: isCapped ? HIGH_LOAD_AT_MAXIMUM : MESSAGES[decision.reason],
    wantedReplicas: clamp(needs[0]?.replicas ?? 0, limits),
    connections: totalConnections(own),
  }
}

/** Returns the time after which this pool's autoscaler needs the next reconciliation. */
export function nextAutoscaleCheckMs(observed: ObservedState, pool: ZkObservers): number {
  const status = autoscalingStatus(observed, pool)
  if (status === undefined || status.reason === 'Inactive') return Number.POSITIVE_INFINITY
  if (status.lastStep !== pool.status.autoscaling?.lastStep) return LOOK_MS.stepDue
  if (status.reason === 'HighLoad') return LOOK_MS.high
  return isOnDemand(pool) ? LOOK_MS.onDemand : Number.POSITIVE_INFINITY
}

function decide(situation: Situation, needs: readonly ReplicaNeed[]): Decision {
  const { observed, pool, limits, group } = situation
  const { paused, stopped } = observed.cluster.spec
  if (paused || stopped || observed.migration !== undefined) return { reason: 'Inactive' }
  const [largest] = needs
  if (
    largest === undefined ||
    group.pools.some(each => dueScalingStep(observed, each) !== undefined)
  ) {
    return { reason: 'Settling' }
  }
  const now = pool.spec.replicas
  // Unlike load and latency, the number of connections is an exact count. So if there are too many
  // connections, the pool grows at once. The autoscaler also skips its later check of whether the
  // growth has helped.
  const counted = needs.find(need => need.target === 'connections')
  if (counted !== undefined && clamp(counted.replicas, limits) > now) {
    return step(situation, clamp(counted.replicas, limits), counted)
  }
  if (observed.cluster.status.room?.limits !== undefined) return { reason: 'Settling' }
  const isTooLarge = clamp(largest.replicas, limits) < now
  // Some pods may be pending because no Kubernetes node has room for them. Keep them while the load
  // calls for them, because a node autoscaler adds nodes when it sees pending pods.
  const lacksRoom = waitingForRoom(observed, names.pool(pool.meta.name)).length > 0
  if (lacksRoom && !isTooLarge) return { reason: 'NoRoom' }
  if (areClientsMoving(situation)) return { reason: 'Settling' }
  if (largest.replicas > now) return grow(situation, largest)
  const known = group.pods.filter(pod => pod.isReady && pod.answer !== undefined)
  // The effect of the last scaling step can't be judged until the new observers serve clients.
  // Until then, return early. The code below would clear `baseline`, which holds the measurements
  // from before that step.
  if (!isTooLarge && known.length < group.size) return { reason: 'Settling' }
  const calm: Decision = isTooLarge ? shrink(situation, largest) : { reason: 'Steady' }
  return {
    ...calm,
    reason: explainUnscalableLoad(observed, group, pool) ?? calm.reason,
    baseline: undefined,
  }
}

function areClientsMoving({ observed, group }: Situation): boolean {
  const rebalancing = observed.cluster.status.rebalance?.find(
    each => each.service === group.service,
  )
  return (
    rebalancing?.state === 'Moving' ||
    group.pools.some(pool => leavingPods(observed, pool).length > 0)
  )
}

function grow(situation: Situation, need: ReplicaNeed): Decision {
  const { observed, pool, limits, group } = situation
  const { replicas: now } = pool.spec
  // Wait while observers are starting in any pool that shares the load. Don't wait for an observer
  // that has a problem. Otherwise a stuck observer of another pool would keep this pool from
  // growing.
  const isStarting = group.pods.some(
    pod => !pod.isVoter && !pod.isReady && pod.problem === undefined,
  )
  if (isStarting || podsOfPool(group, pool).filter(pod => pod.isReady).length < now)
    return { reason: 'Settling' }
  const { highSince = formatTime(observed.nowMs), baseline } = pool.status.autoscaling ?? {}
  const seconds = Math.max(
    limits.scaleUpAfterSeconds ?? SCALE_UP_AFTER_SECONDS,
    need.target === 'latency' && baseline !== undefined ? LATENCY_WINDOW_SECONDS : 0,
  )
  if (elapsedMs(observed, highSince) < seconds * 1000) return { reason: 'HighLoad', highSince }
  const obstacle = obstacleToGrowth(observed, group, pool, need.demand)
  if (obstacle !== undefined || now >= limits.maxReplicas)
    return { reason: obstacle ?? 'AtMaximum', highSince }
  const utilizationPercent = Math.round(busiestMeanLoad(group.pods)?.percent ?? 0)
  return {
    ...step(situation, clamp(need.replicas, limits), need),
    baseline: {
      members: group.size,
      utilizationPercent,
      readsPerSecond: totalReadRate(group.pods),
    },
  }
}

function shrink(situation: Situation, need: ReplicaNeed): Decision {
  const { observed, pool, limits, group } = situation
  // Don't shrink the pool unless all running members answer, because a member that doesn't answer
  // may be the busiest. Ignore observers that are waiting for a Kubernetes node, because they have
  // no clients.
  const running = (isOnDemand(pool) ? group.pods : podsOfPool(group, pool)).filter(
    pod => pod.isVoter || pod.address !== undefined,
  )
  const isKnown =
    running.length > 0 && running.every(pod => pod.isReady && pod.answer !== undefined)
  if (!isKnown) return { reason: 'Settling' }
  const lowSince = pool.status.autoscaling?.lowSince ?? formatTime(observed.nowMs)
  return elapsedMs(observed, lowSince) < limits.scaleDownAfterSeconds * 1000
    ? { reason: 'LowLoad', lowSince }
    : step(situation, pool.spec.replicas - 1, need)
}

function step({ observed, pool, group }: Situation, to: number, { why }: ReplicaNeed): Decision {
  // Several pools may scale on the same load, and they shouldn't all react to it at once. So this
  // pool waits if a pool whose name sorts earlier is about to scale.
  const earlier = group.pools.slice(0, Math.max(0, group.pools.indexOf(pool))).filter(isOnDemand)
  const isStepping = (other: ZkObservers): boolean =>
    autoscalingStatus(observed, other)?.lastStep !== other.status.autoscaling?.lastStep
  if (earlier.some(isStepping)) return { reason: 'Settling' }
  const [from, { generation }] = [pool.spec.replicas, pool.meta]
  const message = stepText(from, to, why)
  return {
    reason: 'Settling',
    lastStep: { time: formatTime(observed.nowMs), from, to, generation, message },
  }
}

function stepText(from: number, to: number, why: string): string {
  return `Scaling ${to > from ? 'up' : 'down'} to ${to} observer${to === 1 ? '' : 's'}: ${why}.`
}

function clamp(count: number, { minReplicas, maxReplicas }: Autoscaling): number {
  return Math.min(Math.max(count, minReplicas), maxReplicas)
}
