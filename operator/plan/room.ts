/**
 * Makes room for voters, because observers and the archiver must not keep a voter from running.
 * "Room" means free capacity on a node or in a resource quota.
 *
 * While a voter has no node, the operator removes the cluster's other pending pods, so that they
 * can't take the room that the voter needs. Running pods are best left to the scheduler. If the
 * voters have a higher priority, the scheduler preempts exactly the right pod. The operator stops
 * only pods that the scheduler would never preempt:
 * - pods that use up a quota
 * - pods that run on a node that the voter could use, and have at least the voter's priority
 *
 * Autoscaled observers are stopped one by one, and the archiver is stopped last. As soon as the
 * voter has a node, all of these pods are created again, and wait for room themselves.
 *
 * Only the scheduler knows whether a pod fits, so an attempt to make room may fail. In that case
 * the stopped pods are also created again. Otherwise a voter that fits nowhere would keep the
 * archiver stopped, and there would be no more backups.
 *
 * `status.room` is the only state. It records limits for the number of pods. The rules `pools` and
 * `archiver` apply these limits in the next reconciliation.
 */
import { defined } from '../../lib/base/defined.ts'
import { textHash } from '../../lib/base/text-hash.ts'
import { POOLS_MAX } from '../api/limits.ts'
import { formatTime } from '../api/time.ts'
import type { RoomLimit, RoomStatus } from '../api/types.ts'
import { names, podName } from '../desired/names.ts'
import type { Observed, Unscheduled } from '../ports/observed.ts'
import { elapsedMs } from './clocks.ts'
import { podsOf } from './demand.ts'
import { fixedReplicas, problemOf, shortageIn, waitingForRoom } from './no-room.ts'
import { listed, type Rule, refused, voterPods, voterSetOf, wait } from './world.ts'

/**
 * The pause before the next pod is stopped. It gives the scheduler, whose back-off is up to ten
 * seconds, time to try the voter again.
 */
const STEP_MS = 15_000
/**
 * How long the operator waits for a stopping pod to go away before it stops the next pod anyway. If
 * no pod is left to stop, the operator also waits this long before it gives up making room for the
 * voter.
 */
const PATIENCE_MS = 60_000
/**
 * After an attempt to make room has failed, the operator pauses before the next one. The pause
 * doubles each time, from `first` up to `max`.
 */
const RETRY_MS = { first: 300_000, max: 6 * 3_600_000 } as const

interface WaitingVoter {
  readonly name: string
  readonly problem: string | undefined
  readonly situation: string
  readonly unscheduled: Unscheduled | undefined
}

/** A pod that competes with voters for cluster capacity: an observer or the archiver. */
interface Rival {
  readonly name: string
  readonly ordinal: number
  readonly node: string | undefined
  readonly priority?: number | undefined
}

/** The StatefulSet of a pool, or the Deployment of the archiver. */
interface Workload {
  readonly name: string
  /** The workload's number of pods, capped by `roomLimit`. */
  readonly replicas: number
  /**
   * `replicas` minus the pods that are still waiting for capacity. Only pods at the end of the
   * ordinal range are subtracted, because a StatefulSet shrinks from that end.
   */
  readonly placed: number
  /**
   * The minimum number of pods that the user has asked for. Running pods with an ordinal below this
   * number are never stopped.
   */
  readonly fixed: number
  readonly pods: readonly Rival[]
}

/** How many pods a pool's StatefulSet or the archiver's Deployment may have now. */
export function roomLimit(observed: Observed, workload: string): number {
  const limits = observed.cluster.status.room?.limits
  if (limits === undefined) return heldReplicas(observed, workload) ?? Number.POSITIVE_INFINITY
  return limits.find(each => each.workload === workload)?.replicas ?? 0
}

/**
 * Returns the size beyond which an observer pool must not grow, or undefined if there is no such
 * limit. The limit applies if an attempt to make room for a voter has failed, and the voter is
 * still waiting for capacity.
 *
 * Only a pool that is below its minimum size (`fixedReplicas`) gets this limit. If such a pool
 * grew, its new observer could take the capacity that the voter needs. The voter would never get
 * that capacity back, because the operator never shrinks a pool below its minimum size.
 */
function heldReplicas(observed: Observed, workload: string): number | undefined {
  const pool = observed.pools.find(each => names.pool(each.meta.name) === workload)
  const set = observed.sets.get(workload)
  if (observed.cluster.status.room === undefined || !pool || !set) return undefined
  const mayNeedRoom = waitingVoters(observed).some(
    ({ problem }) => problem === undefined || shortageIn(problem) !== undefined,
  )
  return mayNeedRoom && set.replicas < fixedReplicas(pool) ? set.replicas : undefined
}

/** Computes the new value of `status.room`. Returns the existing object if nothing changes. */
export function roomStatus(observed: Observed): RoomStatus | undefined {
  const { spec, status } = observed.cluster
  const voters = waitingVoters(observed)
  const voter = voters.find(each => shortageIn(each.problem) !== undefined) ?? voters[0]
  if (voter === undefined || spec.paused) return undefined
  const time = formatTime(observed.nowMs)
  const situation = textHash(voters.map(each => each.situation).join())
  const fresh = { voter: voter.name, situation, since: time, time }
  const workloads = workloadsOf(observed)
  const stop = nextStop(observed, voter, workloads)
  const before = status.room
  const isSame = before?.situation === situation
  if (before?.limits !== undefined) {
    if (!isSame) return { ...before, ...fresh }
    const isStopping = workloads.some(each => each.pods.some(pod => pod.ordinal >= each.replicas))
    const pauseMs = stop === undefined || isStopping ? PATIENCE_MS : STEP_MS
    if (elapsedMs(observed, before.time) < pauseMs) return before
    const { since, lastStopped } = before
    return { ...fresh, since, ...defined({ lastStopped }), ...stop }
  }
  if (isSame) {
    return stop !== undefined && mayRetry(observed, before) ? { ...before, time, ...stop } : before
  }
  const hasWaitingPods = workloads.some(
    each => each.placed < each.replicas || heldReplicas(observed, each.name) !== undefined,
  )
  return hasWaitingPods
    ? { ...fresh, limits: workloads.map(limitOf) }
    : stop && { ...fresh, ...stop }
}

function mayRetry(observed: Observed, { lastStopped, since, time }: RoomStatus): boolean {
  if (lastStopped === undefined) return true
  const pausedMs = elapsedMs(observed, time)
  const triedMs = elapsedMs(observed, since) - pausedMs
  return pausedMs >= Math.min(RETRY_MS.max, Math.max(RETRY_MS.first, triedMs))
}

/**
 * Returns the voters that are waiting for capacity on a node. A voter whose pod is still stopping
 * is included, because another pod could take the capacity that it frees. A voter that can run only
 * on a failed node or in a failed zone is left out, because capacity elsewhere wouldn't help it.
 */
function waitingVoters(observed: Observed): readonly WaitingVoter[] {
  const set = voterSetOf(observed)
  if (set === undefined) return []
  const all = Array.from({ length: set.replicas }, (_, ordinal) => podName(set.name, ordinal))
  return all.flatMap(name => {
    const pod = observed.pods.find(each => each.name === name)
    if (pod?.isTerminating === false && (pod.node ?? pod.address) !== undefined) return []
    if (pod?.isNodeDown === true || pod?.unscheduled?.isStranded === true) return []
    const problem = pod?.isTerminating === true ? undefined : problemOf(observed, name)
    const isNodeCordoned = problem?.includes('node(s) were unschedulable') === true
    const situation = `${name} ${pod?.uid ?? set.applied} ${isNodeCordoned}`
    return { name, problem, situation, unscheduled: pod?.unscheduled }
  })
}

/**
 * Returns the observer pools and the archiver, in the order in which their pods are stopped. Pools
 * with `spec.dedicated` come after the other pools, because their clients can't use other members.
 */
function workloadsOf(observed: Observed): readonly Workload[] {
  const pools = observed.pools
    .toSorted((a, b) => Number(a.spec.dedicated) - Number(b.spec.dedicated))
    .flatMap(pool => {
      const set = observed.sets.get(names.pool(pool.meta.name))
      if (set === undefined) return []
      const { name } = set
      const replicas = Math.min(set.replicas, roomLimit(observed, name))
      const waiting = waitingForRoom(observed, name)
      let placed = replicas
      while (waiting.includes(podName(name, placed - 1))) placed--
      return { name, replicas, placed, fixed: fixedReplicas(pool), pods: podsOf(observed, pool) }
    })
  return [...pools.slice(0, POOLS_MAX), ...archiverWorkload(observed)]
}

function archiverWorkload(observed: Observed): readonly Workload[] {
  const { archiver } = observed.backups
  if (archiver?.image === undefined) return []
  const name = names.archiver(observed.cluster.meta.name)
  const replicas = Math.min(1, roomLimit(observed, name))
  const placed = shortageIn(archiver.problem) === undefined ? replicas : 0
  const pods = archiver.pods.map(pod => ({ ...pod, name, ordinal: 0 }))
  return [{ name, replicas, placed, fixed: 0, pods }]
}

function limitOf({ name, placed }: Workload): RoomLimit {
  return { workload: name, replicas: placed }
}

/**
 * Chooses the next pod to stop, and returns the new limits on the workloads' replicas that will
 * stop it. If that pod belongs to a StatefulSet, all pods with higher ordinals stop too.
 */
function nextStop(
  observed: Observed,
  voter: WaitingVoter,
  workloads: readonly Workload[],
): Pick<RoomStatus, 'limits' | 'lastStopped'> | undefined {
  for (const workload of workloads) {
    const pod = workload.pods
      .filter(({ ordinal }) => ordinal >= workload.fixed && ordinal < workload.replicas)
      .findLast(each => isInTheWay(observed, voter, each))
    if (pod === undefined) continue
    const after = workloads.map(each =>
      each === workload ? { ...each, placed: pod.ordinal } : each,
    )
    return { limits: after.map(limitOf), lastStopped: pod.name }
  }
  return undefined
}

/**
 * Checks whether the operator should stop `pod` to make room for the waiting voter. It should if
 * that could free the capacity that the voter needs, unless the scheduler will preempt the pod
 * anyway.
 */
function isInTheWay(observed: Observed, voter: WaitingVoter, pod: Rival): boolean {
  const shortage = shortageIn(voter.problem)
  if (shortage !== 'nodes') return shortage === 'quota'
  const { unscheduled } = voter
  if (unscheduled === undefined || unscheduled.isNominated) return false
  if ((pod.priority ?? 0) < unscheduled.preemptsBelow) return false
  if (pod.node === undefined || !unscheduled.usableNodes.has(pod.node)) return false
  const needsOwnNode = observed.cluster.spec.placement.separateNodes === 'Required'
  return !needsOwnNode || !voterPods(observed).some(each => each.node === pod.node)
}

/**
 * Reports that the operator is stopping other pods to free capacity for a voter. The operator never
 * shrinks an observer pool below its minimum size. If that rule is what keeps the voter waiting,
 * the report names the settings that the user would have to lower.
 */
export const awaitRoom: Rule = ({ observed }) => {
  const voter = waitingVoters(observed).find(each => shortageIn(each.problem) !== undefined)
  if (voter === undefined) return undefined
  if (roomStatus(observed)?.limits !== undefined) {
    return wait('MakingRoom', `making room for the voter ${voter.name}: ${voter.problem}`)
  }
  const settings = observed.pools
    .filter(pool =>
      podsOf(observed, pool).some(
        pod => pod.ordinal < fixedReplicas(pool) && isInTheWay(observed, voter, pod),
      ),
    )
    .map(
      ({ meta, spec }) =>
        `${spec.autoscaling ? 'minReplicas' : 'replicas'} of the pool ${meta.name}`,
    )
  if (settings.length === 0) return undefined
  return refused(
    'ObserversInTheWay',
    `there is no room for the voter ${voter.name}, and a fixed number of observers may be using it. Add capacity, or lower ${listed(settings)}. Kubernetes reports: ${voter.problem}`,
  )
}
