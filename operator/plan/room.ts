/**
 * Voters come first: observers and the archiver must not keep a voter from running.
 *
 * While a voter has no node, pods that are waiting for room are withdrawn, so that they can't take
 * its place. Running pods are best left to the scheduler, which preempts exactly the right one if
 * the voters have a higher priority. The operator stops only those that the scheduler never would:
 * pods that use up a quota, and pods of at least the voter's priority on a node that the voter can
 * use. Autoscaled observers stop one by one, and the archiver stops last. All of them come back as
 * soon as the voter has a node, and wait for room themselves.
 *
 * Only the scheduler knows whether a pod fits, so this is an attempt that may fail. Then the pods
 * come back too: a voter that fits nowhere must not end the backups. `status.room` is the only
 * state. The rules `pools` and `archiver` apply its limits in the pass after they were recorded.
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
 * The pause before the next pod is stopped, because the scheduler's back-off is up to ten seconds.
 */
const STEP_MS = 15_000
/** How long a step may take if a pod is slow to stop, or if it is the last step. */
const PATIENCE_MS = 60_000
/** The pause after a failed attempt doubles each time, within these bounds. */
const RETRY_MS = { first: 300_000, max: 6 * 3_600_000 } as const

interface WaitingVoter {
  readonly name: string
  readonly problem: string | undefined
  readonly situation: string
  readonly unscheduled: Unscheduled | undefined
}

/** An observer or the archiver. */
interface Rival {
  readonly name: string
  readonly ordinal: number
  readonly node: string | undefined
  readonly priority?: number | undefined
}

/** The StatefulSet of a pool, or the Deployment of the archiver. */
interface Workload {
  readonly name: string
  /** The number of its pods, within the limit of the current attempt. */
  readonly replicas: number
  /** The number of its pods, without the last ones if they are waiting for room. */
  readonly placed: number
  /** Running pods with a lower ordinal are never stopped. */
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
 * The size of a pool that must not grow even after a failed attempt. Its next observer is part of
 * a fixed number, so it would never give the voter's place back.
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

/** The next `status.room`. It is the same object as before if nothing changes. */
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
 * The voters that need room on a node. A voter that is stopping counts already, because its place
 * is about to become free. A voter that is tied to a failed node or zone doesn't count, because
 * room elsewhere wouldn't help it.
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
 * The workloads in the order in which they give way. A dedicated pool comes later, because its
 * clients have no other members.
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

/** The limits that stop one more pod. A StatefulSet also loses all pods with higher ordinals. */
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

/** Whether stopping the pod could help the voter, and the scheduler won't preempt it anyway. */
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

/** Says what happens for a voter without room, or which observers the user has to give up. */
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
