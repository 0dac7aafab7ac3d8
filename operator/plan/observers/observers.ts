/** Pools of observers: their size, and whether the ensemble's configuration lists them. */

import { VOTERS_MAX } from '../../../lib/kubernetes/zk-cluster.ts'
import type { Manifest } from '../../api/manifest.ts'
import type { DesiredPool } from '../../desired/desired.ts'
import { isPoolId, memberDomain, names, podName, voterId } from '../../desired/names.ts'
import { serverLine } from '../../desired/zoo-cfg.ts'
import type { ObservedState } from '../../ports/observed.ts'
import {
  committedMember,
  isPodOutdated,
  joinWithAnd,
  outdatedManifests,
  type PlanRule,
  reconfigStep,
  refusedPod,
  refusedStep,
  waitStep,
  withoutTakenNames,
} from '../context.ts'
import { problemSuffix, servingLeader } from '../gate.ts'
import { expectedReplicas } from '../placement/no-room.ts'
import { roomLimit } from '../placement/room.ts'
import { isUnreadyTooLong } from '../voters/repair.ts'
import { dueScalingStep } from './autoscale.ts'
import { keptReplicas, leavingPods } from './drain-observers.ts'

/**
 * Sets a pool's replicas to the number that the autoscaler has chosen. It writes the same field as
 * `kubectl scale`.
 */
export const autoscale: PlanRule = ({ observed }) => {
  for (const resource of observed.pools) {
    const due = dueScalingStep(observed, resource)
    if (due === undefined) continue
    return {
      step: 'scalePool',
      pool: resource.meta.name,
      uid: resource.meta.uid,
      resourceVersion: resource.meta.resourceVersion,
      replicas: due.to,
      message: `ZkObservers ${resource.meta.name}: ${due.message}`,
    }
  }
  return undefined
}

/**
 * Applies the StatefulSets of the observer pools. Observers belong to no quorum, so they start and
 * stop without waiting for other members. A single step applies all pools. With one step per pool,
 * a change that Kubernetes refuses would block the other pools.
 */
export const applyObserverPools: PlanRule = ({ observed, desired }) => {
  const all: Manifest[] = []
  const whys: string[] = []
  for (const pool of desired.pools) {
    const { name } = pool.pool.resource.meta
    const set = observed.sets.get(names.pool(name))
    if (set?.isDeleting === true) continue
    const replicas = Math.min(
      poolReplicas(observed, pool, set?.replicas ?? 0),
      roomLimit(observed, names.pool(name)),
    )
    const wanted = pool.set(replicas)
    // Compare the replicas directly. If a user has scaled the StatefulSet by hand, the hash of the
    // last applied manifest is unchanged and wouldn't reveal that.
    const isScaled = set !== undefined && set.replicas !== replicas
    const objects = isScaled
      ? [...outdatedManifests(observed, pool.objects), ...withoutTakenNames(observed, [wanted])]
      : outdatedManifests(observed, [...pool.objects, wanted])
    if (objects.length === 0) continue
    all.push(...objects)
    whys.push(
      set?.replicas === replicas
        ? `applying observers ${name}`
        : `scaling observers ${name} from ${set?.replicas ?? 0} to ${replicas}`,
    )
  }
  return all.length === 0 ? undefined : { step: 'apply', objects: all, message: joinWithAnd(whys) }
}

/**
 * If the leader's utilization is at least this high, the operator limits how much data new
 * observers may fetch from it at a time.
 */
const BUSY_LEADER_PERCENT = 50
const TRANSFER_BYTES: number = 64 * 2 ** 20

/**
 * Returns how many more observers may start now. The number is limited because each new observer
 * fetches the whole tree from the leader.
 */
function allowedStarts(observed: ObservedState, set: string, now: number): number {
  const load = servingLeader(observed)?.answer.load
  // If the leader doesn't answer, assume that it is busy. Take the size of the tree from any member
  // that answers, because followers report it too.
  const isBusy = (load?.utilizationPercent ?? 100) >= BUSY_LEADER_PERCENT
  const treeBytes = Math.max(1, ...observed.pods.map(pod => pod.answer?.load?.treeBytes ?? 0))
  if (!isBusy) return Number.POSITIVE_INFINITY
  const starting = observed.pods.filter(
    pod =>
      !pod.isVoter && !pod.isReady && pod.problem === undefined && !isUnreadyTooLong(observed, pod),
  )
  const missing = Math.max(0, now - observed.pods.filter(pod => pod.set === set).length)
  const atOnce = Math.max(1, Math.floor(TRANSFER_BYTES / treeBytes))
  return Math.max(0, atOnce - starting.length - missing)
}

/**
 * Returns how many replicas a pool's StatefulSet should have now. In a scale-down, an observer's
 * pod is kept until its clients have been drained and it has left the ensemble's configuration.
 */
function poolReplicas(observed: ObservedState, { pool }: DesiredPool, now: number): number {
  const { meta, spec } = pool.resource
  if (spec.replicas >= now) {
    return Math.min(spec.replicas, now + allowedStarts(observed, names.pool(meta.name), now))
  }
  // Without a leader, we can't tell which observers are still in the configuration, so don't remove
  // any pods.
  if (observed.committed === undefined) return now
  let last = Math.min(now, keptReplicas(observed, pool.resource))
  for (let ordinal = last; ordinal < now; ordinal++) {
    if (committedMember(observed, pool.firstId + ordinal) !== undefined) last = ordinal + 1
  }
  return last
}

/**
 * Updates the observers in the ensemble's configuration. It first removes all leaving observers
 * with one reconfig, and then adds all joining observers with a second reconfig.
 */
export const dynamicObservers: PlanRule = ({ observed, desired, gate }) => {
  if (!gate.isSettled) return undefined
  const wanted = new Set<number>()
  const joining: string[] = []
  const domain = memberDomain(desired.input)
  for (const { pool } of desired.pools) {
    const { meta, spec } = pool.resource
    if (spec.membership === 'Pinned') continue
    const kept = keptReplicas(observed, pool.resource)
    for (let ordinal = 0; ordinal < kept; ordinal++) {
      const id = pool.firstId + ordinal
      wanted.add(id)
      const name = podName(names.pool(meta.name), ordinal)
      const pod = observed.pods.find(each => each.name === name)
      const host = `${name}.${domain}`
      // Compare the host as well as the id. A deleted pool may have left entries in the
      // configuration, under ids that this pool now reuses.
      const isNamed = committedMember(observed, id)?.addresses.some(each => each.host === host)
      if (isNamed !== true && pod?.answer?.isServing === true) {
        joining.push(serverLine(id, host, 'observer'))
      }
    }
  }
  const leaving = gate.committed.members
    .filter(member => isPoolId(member.id) && !wanted.has(member.id))
    // Never remove a voter here. `spec.firstId` can put the voters' ids into a range that normally
    // belongs to an observer pool. In that case, no pool gets that range.
    .filter(member => !isOfVoterSet(observed, member.id))
    .filter(member => {
      // Keep the observer in the configuration while its pod runs an outdated template. The pod may
      // have started when its pool still had `membership: Dynamic`. With that setting, a member
      // becomes a follower if the configuration no longer lists it.
      const pod = observed.pods.find(each => each.id === member.id)
      return pod === undefined || !isPodOutdated(observed, pod)
    })
    .map(member => member.id)
  if (leaving.length > 0) {
    const message = `removing observers ${joinWithAnd(leaving.map(String))} from the configuration`
    return reconfigStep(gate, { leaving }, message)
  }
  if (joining.length === 0) return undefined
  const who = joining.map(line => line.slice('server.'.length, line.indexOf('=')))
  return reconfigStep(
    gate,
    { joining },
    `adding observers ${joinWithAnd(who)} to the configuration`,
  )
}

function isOfVoterSet({ cluster }: ObservedState, id: number): boolean {
  return id >= voterId(cluster, 0) && id < voterId(cluster, VOTERS_MAX)
}

/**
 * Waits until the observers are ready. The other rules don't wait for observers, but the cluster
 * doesn't match its spec without them.
 */
export const observersReady: PlanRule = ({ observed, desired }) => {
  for (const { pool } of desired.pools) {
    const { meta, spec } = pool.resource
    const pods = observed.pods.filter(pod => pod.set === names.pool(meta.name))
    const ready = pods.filter(pod => pod.isReady && !pod.isTerminating)
    const expected = expectedReplicas(observed, pool.resource)
    if (ready.length >= expected && pods.length <= spec.replicas) continue
    const leaving = leavingPods(observed, pool.resource).map(pod => pod.name)
    if (keptReplicas(observed, pool.resource) > spec.replicas) {
      return waitStep('ObserversDraining', `moving clients away from ${joinWithAnd(leaving)}`)
    }
    const count = `${ready.length} of ${spec.replicas} observers of ${meta.name} are ready`
    const set = observed.sets.get(names.pool(meta.name))
    const refusal = set && pods.length < expected ? refusedPod(observed, set) : undefined
    if (refusal !== undefined) return refusedStep('ObserverRefused', `${count}: ${refusal}`)
    const late = pods.find(pod => !pod.isReady && isUnreadyTooLong(observed, pod))
    return late === undefined
      ? waitStep('ObserversStarting', count)
      : refusedStep(
          'ObserverNotReady',
          `${count}: ${late.name} does not become ready${problemSuffix(late)}`,
        )
  }
  return undefined
}
