/**
 * Before a scale-down stops observers, moves their clients to other members. This happens
 * regardless of which autoscaler or user asked for the scale-down. All state is kept in the pool's
 * `status.drain`.
 */
import { ROUND_CONNECTIONS_MAX } from '../../../lib/base/rebalance.ts'
import type { ZkObservers } from '../../api/objects.ts'
import { formatTime } from '../../api/time.ts'
import type { DrainStatus } from '../../api/types.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { elapsedMs } from '../clocks.ts'
import type { PodShed } from '../steps.ts'
import { podsOfPool, totalConnections } from './demand.ts'

export interface ObserverDrain {
  readonly status: DrainStatus
  /**
   * The requests to send now, which tell observers to close some of their client connections. A
   * drain closes the connections in several rounds. If these requests count as a round,
   * `status.roundsLeft` has already been reduced.
   */
  readonly sheds?: readonly PodShed[]
  readonly isActive?: boolean
}

const PAUSE_MS = 4000
/**
 * A drain closes an observer's connections in several rounds. This is the usual number of rounds.
 * It is adjusted if each round would close very few or very many connections.
 */
const ROUNDS = 8
const ROUND_CONNECTIONS_MIN = 10
/**
 * How long an observer fails its readiness probe after the operator asks it to. The failing probe
 * takes the observer out of all Services. The operator repeats the request for as long as it drains
 * the observer. So if the scale-down is cancelled or the operator is gone, the observer becomes
 * ready again by itself.
 */
const UNREADY_SECONDS = 30
/**
 * A drain starts to move an observer's clients when Kubernetes reports the pod as unready. If that
 * hasn't happened after this time, the drain starts anyway.
 */
const UNREADY_WAIT_MS = 45_000

/** The pods that the pool's spec no longer asks for. */
export function leavingPods(observed: ObservedState, pool: ZkObservers): readonly ObservedPod[] {
  return podsOfPool(observed, pool).filter(pod => pod.ordinal >= pool.spec.replicas)
}

/** Returns the pods that a scale-down removes and whose clients can be moved away first. */
function drainablePods(observed: ObservedState, pool: ZkObservers): readonly ObservedPod[] {
  return leavingPods(observed, pool).filter(
    ({ isTerminating, answer }) => !isTerminating && answer?.isServing === true,
  )
}

function currentDrain({ spec, status }: ZkObservers): DrainStatus | undefined {
  return status.drain?.replicas === spec.replicas ? status.drain : undefined
}

/**
 * The number of pods that must keep running: those that the spec asks for, plus those that are
 * still being drained.
 */
export function keptReplicas(observed: ObservedState, pool: ZkObservers): number {
  const drain = currentDrain(pool)
  const isOver = drain?.roundsLeft === 0 && elapsedMs(observed, drain.time) >= PAUSE_MS
  const kept = isOver
    ? []
    : drainablePods(observed, pool).filter(pod => totalConnections([pod]) > 0)
  return Math.max(pool.spec.replicas, ...kept.map(pod => pod.ordinal + 1))
}

/** The next state of a pool's drain, or undefined if no observer has to be drained. */
export function planObserverDrain(
  observed: ObservedState,
  pool: ZkObservers,
): ObserverDrain | undefined {
  const { replicas } = pool.spec
  if (observed.cluster.spec.paused || leavingPods(observed, pool).length === 0) return undefined
  const before = currentDrain(pool)
  if (keptReplicas(observed, pool) === replicas) return before && { status: before }
  const pods = drainablePods(observed, pool)
  const time = formatTime(observed.nowMs)
  const round = (status: Omit<DrainStatus, 'time'>, percentage: number): ObserverDrain => ({
    status: { ...status, time },
    sheds: pods.flatMap(({ name, address }) =>
      address === undefined
        ? []
        : { pod: name, address, percentage, unreadySeconds: UNREADY_SECONDS },
    ),
    isActive: true,
  })
  if (before === undefined) return round({ replicas, roundsLeft: roundsFor(pods), since: time }, 0)
  if (elapsedMs(observed, before.time) < PAUSE_MS) return { status: before, isActive: true }
  const isInService = pods.some(pod => pod.isReady)
  if (isInService && elapsedMs(observed, before.since) < UNREADY_WAIT_MS) return round(before, 0)
  const { roundsLeft } = before
  return round({ ...before, roundsLeft: roundsLeft - 1 }, Math.ceil(100 / roundsLeft))
}

function roundsFor(pods: readonly ObservedPod[]): number {
  const most = Math.max(...pods.map(pod => totalConnections([pod])))
  const usual = Math.min(ROUNDS, most / ROUND_CONNECTIONS_MIN)
  return Math.ceil(Math.max(usual, most / ROUND_CONNECTIONS_MAX))
}
