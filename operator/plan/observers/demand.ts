/** Measures the load on the members that serve the same clients. */
import { CONNECTIONS_PER_OBSERVER } from '../../api/autoscaling-fields.ts'
import type { ZkObservers } from '../../api/objects.ts'
import { names } from '../../desired/names.ts'
import type { MemberLoad } from '../../ports/ensemble-api.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'

/**
 * The members behind one Service. That is either the voters together with all observer pools that
 * share their Service, or one pool with `dedicated` set.
 */
export interface ClientGroup {
  readonly service: string
  readonly pools: readonly ZkObservers[]
  readonly pods: readonly ObservedPod[]
  /** The number of members that the ZkCluster and the pools request for this group. */
  readonly size: number
}

/**
 * Groups the members by the Service through which clients reach them. The group behind the
 * cluster's own Service comes first.
 */
export function clientGroups(observed: ObservedState): readonly [ClientGroup, ...ClientGroup[]] {
  const { meta, spec } = observed.cluster
  const all = observed.pools.filter(pool => !pool.meta.isDeleting)
  const pools = all.filter(pool => !pool.spec.dedicated)
  const voters = observed.pods.filter(pod => pod.isVoter)
  const shared = {
    service: names.client(meta.name),
    pools,
    pods: [...voters, ...pools.flatMap(pool => podsOfPool(observed, pool))],
    size: spec.voters + sum(pools, pool => pool.spec.replicas),
  }
  return [
    shared,
    ...all.filter(pool => pool.spec.dedicated).map(pool => clientGroupOf(observed, pool)),
  ]
}

export function clientGroupOf(observed: ObservedState, pool: ZkObservers): ClientGroup {
  if (!pool.spec.dedicated) return clientGroups(observed)[0]
  const service = names.pool(pool.meta.name)
  return { service, pools: [pool], pods: podsOfPool(observed, pool), size: pool.spec.replicas }
}

export function podsOfPool(
  { pods }: Pick<ObservedState, 'pods'>,
  { meta }: ZkObservers,
): readonly ObservedPod[] {
  return pods.filter(pod => pod.set === names.pool(meta.name))
}

/**
 * Checks whether the pool scales on the load of all members behind its Service, rather than only on
 * the load of its own observers.
 */
export function isOnDemand({ spec: { autoscaling } }: ZkObservers): boolean {
  return (autoscaling?.targetUtilizationPercent ?? autoscaling?.connectionsPerMember) !== undefined
}

/**
 * Returns the number of connections per observer that the pool's autoscaling aims for. Returns
 * undefined if the pool doesn't scale on its own connections.
 */
export function connectionsPerObserver(pool: ZkObservers): number | undefined {
  const { autoscaling } = pool.spec
  if (autoscaling === undefined) return undefined
  return (
    autoscaling.connectionsPerObserver ?? (isOnDemand(pool) ? undefined : CONNECTIONS_PER_OBSERVER)
  )
}

export function totalConnections(pods: readonly ObservedPod[]): number {
  return sum(pods, pod => pod.answer?.connections ?? 0)
}

export function movableConnections({ cluster }: ObservedState, { answer }: ObservedPod): number {
  const exempt =
    cluster.spec.rebalanceExempt === 'EphemeralOwners' ? answer?.load?.ephemeralOwners : 0
  return Math.max(0, (answer?.connections ?? 0) - (exempt ?? 0))
}

export function memberLoadsOf(pods: readonly ObservedPod[]): readonly MemberLoad[] {
  return pods.flatMap(({ answer }) => (answer?.isServing === true && answer.load) || [])
}

export function totalReadRate(pods: readonly ObservedPod[]): number {
  return sum(memberLoadsOf(pods), load => load.readsPerSecond)
}

/** The highest 99th percentile of read latency, or undefined if there were no reads. */
export function readLatencyOf(pods: readonly ObservedPod[]): number | undefined {
  const latencies = pods.flatMap(pod => pod.answer?.readLatencyMs ?? [])
  return latencies.length === 0 ? undefined : Math.max(...latencies)
}

/**
 * A client counts as hot if it sends at least this percentage of a member's requests. Moving such a
 * client wouldn't help, because it would keep any other member just as busy.
 */
const HOT_CLIENT_PERCENT = 70

export function hasHotClient(load: MemberLoad): boolean {
  return load.busiestClientPercent >= HOT_CLIENT_PERCENT
}

/** The mean load of the members in `pods`. */
export interface MeanLoad {
  readonly pods: readonly ObservedPod[]
  readonly percent: number
  /**
   * The part of the utilization (`percent`) that writes cause. Adding observers wouldn't reduce it.
   */
  readonly writePercent: number
}

/**
 * Returns the mean load of the busiest StatefulSet, or undefined if no member reports its load. A
 * mean over all members could hide that the voters are saturated. That is because every member gets
 * about the same number of clients, but voters may have a lower CPU limit than observers.
 *
 * If most of a member's requests come from one client, that member's utilization is capped at
 * `hotPercent`.
 */
export function busiestMeanLoad(
  all: readonly ObservedPod[],
  hotPercent: number = 100,
): MeanLoad | undefined {
  const demands = [...new Set(all.map(pod => pod.set))].flatMap(set => {
    const pods = all.filter(pod => pod.set === set)
    const loads = memberLoadsOf(pods)
    if (loads.length === 0) return []
    const percent = mean(loads, load =>
      Math.min(load.utilizationPercent, hasHotClient(load) ? hotPercent : 100),
    )
    return [
      {
        pods,
        percent,
        writePercent: Math.min(
          percent,
          mean(loads, load => load.writePercent),
        ),
      },
    ]
  })
  return demands.sort((a, b) => b.percent - a.percent)[0]
}

/**
 * Whether the utilization is more than 10 % above its target. A HorizontalPodAutoscaler has the
 * same tolerance.
 */
export function exceedsTarget(percent: number, target: number | undefined): boolean {
  return target !== undefined && percent > target * 1.1
}

/** Whether any member is above the target utilization of a pool in its group. */
export function isOverloaded({ pods, pools }: ClientGroup): boolean {
  const highest = Math.max(0, ...memberLoadsOf(pods).map(load => load.utilizationPercent))
  return pools.some(({ spec }) =>
    exceedsTarget(highest, spec.autoscaling?.targetUtilizationPercent),
  )
}

/**
 * Describes the load for `kubectl get`. It shows the utilization, and each of the pool's targets as
 * `current/target`.
 */
export function loadText(group: ClientGroup, pool: ZkObservers | undefined): string | undefined {
  const limits = pool?.spec.autoscaling
  const own = pool === undefined ? [] : podsOfPool(group, pool)
  const percent = busiestMeanLoad(group.pods)?.percent
  const target = limits?.targetUtilizationPercent
  const perPod = (pods: readonly ObservedPod[]): number =>
    mean(pods, pod => totalConnections([pod]))
  const pair = (value: number, limit: number | undefined, unit: string): readonly string[] =>
    limit === undefined ? [] : [`${Math.round(value)}/${limit} ${unit}`]
  const parts = [
    ...(percent === undefined ? [] : [`${Math.round(percent)}%${target ? `/${target}%` : ''}`]),
    ...pair(perPod(group.pods), limits?.connectionsPerMember, 'per member'),
    ...pair(perPod(own), pool && connectionsPerObserver(pool), 'per observer'),
    ...pair(readLatencyOf(own) ?? 0, limits?.readLatencyMs, 'ms'),
  ]
  return parts.length === 0 ? undefined : parts.join(', ')
}

/** The mean, or 0 without items. */
export function mean<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return sum(items, valueOf) / Math.max(1, items.length)
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0)
}
