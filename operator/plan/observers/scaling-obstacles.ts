/** Recognizes the kinds of load that more observers would not relieve. */
import type { ZkObservers } from '../../api/objects.ts'
import type { ObservedState } from '../../ports/observed.ts'
import {
  busiestMeanLoad,
  type ClientGroup,
  exceedsTarget,
  hasHotClient,
  type MeanLoad,
  mean,
  memberLoadsOf,
  movableConnections,
  podsOfPool,
  readLatencyOf,
  totalReadRate,
} from './demand.ts'

/**
 * Why a pool doesn't grow. The messages contain no figures, because every change of a message
 * causes a write of the status.
 */
export const SCALING_OBSTACLES = {
  WriteHeavy:
    'Writes cause most of the load. Every member applies every write, so more observers would not help. Give the members more CPU, or find the writers with zk top.',
  HotClient:
    'A single client causes most of the load on a member, and would overload an observer too. Find the client with zk top.',
  SlowDisk:
    "Requests are waiting for the voters' disks, so more observers would not help. Put the transaction log on faster storage.",
  NotBusy:
    'Reads are slow although the observers have little to do, so more observers would not help. Check the other workloads on their nodes.',
  ClientsNotMoving:
    "Clients are not moving to the observers. Check that rebalanceClients is true, that the clients connect through the Service, and that rebalanceExempt doesn't cover all of them.",
  ClientsExempt:
    'Clients that own ephemeral znodes cause most of the load, and rebalanceExempt keeps them from moving to observers. Remove rebalanceExempt if they tolerate a reconnect, or give the members more CPU.',
  NoRoom:
    'Some observers cannot start, because the nodes or a ResourceQuota have no room for them. Add capacity, or lower the resource requests of the observers.',
  NoEffect:
    'The last scale-up neither lowered the utilization nor raised the throughput, so no more observers are added for this load. Check with zk top which clients cause it, and whether the nodes have CPU left.',
  AtMaximum: 'The load needs more observers than maxReplicas allows.',
} as const

export type ScalingObstacle = keyof typeof SCALING_OBSTACLES

/** Below this utilization, requests do not wait for each other long enough to make reads slow. */
export const BUSY_PERCENT = 30
const SATURATED_PERCENT = 90
const SLOW_FLUSH_MS = 500
/**
 * At this CPU pressure or above, long flush times don't prove that a member's disk is slow. A
 * member that is short of CPU takes a long time to notice that a flush has ended.
 */
const STARVED_PERCENT = 50
/**
 * `rebalanceExempt` keeps some clients from being moved to new observers. If those clients send
 * more than this share of the requests, moving only the other clients would help too little.
 */
const EXEMPT_PERCENT_MAX = 75

/**
 * Checks whether a member with this utilization is saturated. The clients of a saturated member may
 * want to send far more requests than its measured load shows.
 */
export function isSaturated(percent: number): boolean {
  return percent >= SATURATED_PERCENT
}

/**
 * Returns the reason not to add observers to the pool, even though `demand` is too high. Returns
 * undefined if the pool should grow.
 */
export function obstacleToGrowth(
  observed: ObservedState,
  group: ClientGroup,
  pool: ZkObservers,
  demand: MeanLoad | undefined,
): ScalingObstacle | undefined {
  if (demand !== undefined && isWriteHeavy(demand)) return 'WriteHeavy'
  if (demand !== undefined && isMostlyExempt(observed, demand)) return 'ClientsExempt'
  const own = podsOfPool(group, pool)
  const share = mean(demand?.pods ?? own, pod => movableConnections(observed, pod))
  const isUnused = own.some(
    pod => pod.answer !== undefined && movableConnections(observed, pod) < share / 2,
  )
  if (share < 1 || isUnused) return 'ClientsNotMoving'
  return hadNoEffect(group, pool) ? 'NoEffect' : undefined
}

function isMostlyExempt({ cluster: { spec } }: ObservedState, { pods }: MeanLoad): boolean {
  if (!spec.rebalanceClients || spec.rebalanceExempt !== 'EphemeralOwners') return false
  const percents = pods.flatMap(({ answer }) => {
    if (answer?.load === undefined) return []
    const { ownerRequestPercent, ephemeralOwners } = answer.load
    return ownerRequestPercent ?? (100 * ephemeralOwners) / Math.max(1, answer.connections)
  })
  return mean(percents, percent => percent) > EXEMPT_PERCENT_MAX
}

function isWriteHeavy({ percent, writePercent }: MeanLoad): boolean {
  return writePercent > percent / 2
}

/**
 * Checks whether the last scale-up had no effect. To count as effective, it must raise the read
 * throughput or lower the utilization. The improvement must be at least a quarter of the relative
 * growth in members. For example, 40 % more members must bring a 10 % improvement. Returns false if
 * the read throughput has halved, because the loads are then not comparable.
 */
function hadNoEffect({ pods, size }: ClientGroup, { status }: ZkObservers): boolean {
  const before = status.autoscaling?.baseline
  const now = busiestMeanLoad(pods)
  if (before === undefined || now === undefined || size <= before.members) return false
  const gain = 1 + (size / before.members - 1) / 4
  // Extrapolate to members that didn't answer in time, because they still serve reads.
  const reads = (totalReadRate(pods) * pods.length) / memberLoadsOf(pods).length
  const isSameLoad = reads > before.readsPerSecond / 2 && reads < before.readsPerSecond * gain
  return isSameLoad && now.percent * gain > before.utilizationPercent
}

/**
 * Explains a high load or latency for which the autoscaler deliberately adds no observers. Returns
 * undefined if there is no such problem.
 */
export function explainUnscalableLoad(
  observed: ObservedState,
  group: ClientGroup,
  pool: ZkObservers,
): ScalingObstacle | undefined {
  const { targetUtilizationPercent: target, readLatencyMs: limitMs } = pool.spec.autoscaling ?? {}
  const own = podsOfPool(group, pool)
  const isSlow = limitMs !== undefined && (readLatencyOf(own) ?? 0) > limitMs
  if (!isSlow && target === undefined) return undefined
  const loads = memberLoadsOf(isSlow ? own : group.pods)
  if (loads.length === 0) return undefined
  const busy = loads.filter(({ utilizationPercent: percent }) =>
    isSlow ? percent >= BUSY_PERCENT : exceedsTarget(percent, target),
  )
  if (busy.some(load => load.writePercent > load.utilizationPercent / 2)) return 'WriteHeavy'
  if (busy.some(hasHotClient)) return 'HotClient'
  // Slow disks also delay reads. A write waits for a quorum of disks, and a read waits for the
  // earlier writes of its session.
  const voters = memberLoadsOf(observed.pods.filter(pod => pod.isVoter))
  const slow = voters
    .filter(load => (load.cpuPressurePercent ?? load.utilizationPercent) < STARVED_PERCENT)
    .filter(load => load.flushMs > (isSlow ? limitMs : SLOW_FLUSH_MS))
  if (slow.length > voters.length / 2) return 'SlowDisk'
  return isSlow ? 'NotBusy' : undefined
}
