/** Computes how many observers are needed right now to meet each target in `autoscaling`. */
import type { ZkObservers } from '../../api/objects.ts'
import {
  busiestMeanLoad,
  type ClientGroup,
  connectionsPerObserver,
  exceedsTarget,
  hasHotClient,
  type MeanLoad,
  podsOfPool,
  readLatencyOf,
  totalConnections,
} from './demand.ts'
import { BUSY_PERCENT, isSaturated } from './scaling-obstacles.ts'

export interface ReplicaNeed {
  readonly target: 'connections' | 'utilization' | 'latency'
  /** The number of replicas, which may be outside `minReplicas` and `maxReplicas`. */
  readonly replicas: number
  /** An explanation for users, as a clause that states the measured value and its target. */
  readonly why: string
  /** The measured load of the members, which additional observers are meant to reduce. */
  readonly demand?: MeanLoad | undefined
}

/**
 * An observer is removed only if the load on the remaining members would stay below this share of
 * the target. The margin keeps the pool from shrinking and growing in turns.
 */
const SCALE_DOWN_SHARE = 0.85
/**
 * If writes cause more than this share of the load, adding observers doesn't help. They would only
 * add work for the leader.
 */
const MOSTLY_WRITES = 0.8
/**
 * Once the read latency is below this fraction of its limit, it no longer prevents a scale-down.
 */
const LOW_LATENCY_SHARE = 0.5

/** Returns the number of observers that each autoscaling target calls for, largest first. */
export function replicaNeedsOf(group: ClientGroup, pool: ZkObservers): readonly ReplicaNeed[] {
  return [byUtilization, byGroupConnections, byOwnConnections, byLatency]
    .flatMap(need => need(group, pool) ?? [])
    .sort((a, b) => b.replicas - a.replicas)
}

function byUtilization(group: ClientGroup, pool: ZkObservers): ReplicaNeed | undefined {
  const { autoscaling, replicas: now } = pool.spec
  const target = autoscaling?.targetUtilizationPercent
  if (target === undefined) return undefined
  const demand = busiestMeanLoad(group.pods, target)
  if (demand === undefined)
    return { target: 'utilization', replicas: now, why: 'utilization is unknown' }
  if (demand.percent > target / 2 && demand.writePercent > demand.percent * MOSTLY_WRITES) {
    return { target: 'utilization', replicas: 0, why: 'writes cause nearly all of the load' }
  }
  const why = `utilization is ${Math.round(demand.percent)}%, and the target is ${target}%`
  const need = (replicas: number): ReplicaNeed => ({ target: 'utilization', replicas, why, demand })
  // The total load is the average load per member times the number of members. Count only the
  // members that are serving. While a member restarts, its clients raise the average of the others.
  // If it were counted too, the pool would seem to need another observer.
  const serving = group.pods.filter(pod => pod.isReady || pod.answer?.isServing === true).length
  const others = group.size - now
  if (exceedsTarget(demand.percent, target)) {
    const { percent, writePercent } = demand
    const room = Math.max(target - writePercent, target / 2)
    const growth = isSaturated(percent)
      ? 2
      : Math.max(percent / target, (percent - writePercent) / room)
    return need(Math.max(now, Math.ceil(serving * Math.min(2, growth)) - others))
  }
  const own = podsOfPool(group, pool)
  const staying = now === 1 ? group.pods.filter(pod => !own.includes(pod)) : group.pods
  const { percent, writePercent } = busiestMeanLoad(staying, target) ?? demand
  const room = target * SCALE_DOWN_SHARE - writePercent
  if (room <= 0) return need(now)
  return need(Math.min(now, Math.ceil((serving * (percent - writePercent)) / room) - others))
}

function byGroupConnections(
  { pods, size }: ClientGroup,
  { spec }: ZkObservers,
): ReplicaNeed | undefined {
  const target = spec.autoscaling?.connectionsPerMember
  if (target === undefined) return undefined
  const connections = totalConnections(pods)
  const replicasAt = (each: number): number => Math.ceil(connections / each) - size + spec.replicas
  const kept = Math.min(spec.replicas, replicasAt(target * SCALE_DOWN_SHARE))
  const why = `there are ${connections} connections, and the target is ${target} per member`
  return { target: 'connections', replicas: Math.max(kept, replicasAt(target)), why }
}

function byOwnConnections(group: ClientGroup, pool: ZkObservers): ReplicaNeed | undefined {
  const target = connectionsPerObserver(pool)
  if (target === undefined) return undefined
  const connections = totalConnections(podsOfPool(group, pool))
  const why = `there are ${connections} connections, and the target is ${target} per observer`
  // Return 0 instead of 1 if a single observer could handle the connections. A running observer
  // always has some clients, so rounding up would never let the pool become empty. `minReplicas`
  // then decides whether the last observer stays.
  return {
    target: 'connections',
    replicas: connections > target ? Math.ceil(connections / target) : 0,
    why,
  }
}

function byLatency(group: ClientGroup, pool: ZkObservers): ReplicaNeed | undefined {
  const { autoscaling, replicas: now } = pool.spec
  const limitMs = autoscaling?.readLatencyMs
  // Consider only busy members, because on other members, slow reads aren't caused by load. A
  // member whose load is unknown counts as busy.
  const busy = podsOfPool(group, pool).filter(({ answer }) => {
    const load = answer?.load
    return load === undefined || load.utilizationPercent >= BUSY_PERCENT
  })
  const latencyMs = readLatencyOf(busy) ?? 0
  if (limitMs === undefined || latencyMs <= limitMs * LOW_LATENCY_SHARE) return undefined
  const crowded = busy.filter(
    ({ answer }) => answer?.load === undefined || !hasHotClient(answer.load),
  )
  const replicas = (readLatencyOf(crowded) ?? 0) > limitMs ? now + 1 : now
  const why = `reads take ${Math.round(latencyMs)} ms, and the limit is ${limitMs} ms`
  return { target: 'latency', replicas, why, demand: busiestMeanLoad(busy) }
}
