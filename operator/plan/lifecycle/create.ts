/** Creates an ensemble and the Kubernetes objects that it needs. */

import { VOTERS_MAX } from '../../../lib/kubernetes/zk-cluster.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { shortKey } from '../../api/manifest.ts'
import { voterId } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import {
  applyOutdated,
  claimsOfVoter,
  hasClaims,
  hasMembers,
  isInitialized,
  isPodOutdated,
  isRestoring,
  knownVoters,
  outdatedManifests,
  type PlanRule,
  refusedPod,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { checkChangeGate, problemSuffix } from '../gate.ts'
import { authRoundText } from '../security/auth.ts'
import { kerberosRoundText } from '../security/kerberos.ts'
import { tlsRoundText } from '../security/member-tls.ts'
import { changeText } from '../updates/changes.ts'

/**
 * Stops all further planning for a cluster that is being deleted. Kubernetes deletes the objects
 * that the cluster owns. The PersistentVolumeClaims are kept or deleted according to their
 * retention policy.
 */
export const haltWhileDeleting: PlanRule = ({ observed }) =>
  observed.cluster.meta.isDeleting
    ? waitStep('Deleting', 'the cluster is being deleted')
    : undefined

export const haltWhilePaused: PlanRule = ({ observed }) =>
  observed.cluster.spec.paused ? refusedStep('Paused', 'spec.paused is true') : undefined

export const ensureCredentials: PlanRule = ({ observed }) =>
  observed.credentialsUid !== undefined
    ? undefined
    : {
        step: 'createCredentials',
        isReplacement: voterSetOf(observed)?.controllerUid === observed.cluster.meta.uid,
        message: 'creating the credentials for reconfigurations',
      }

/**
 * Creates the objects that members need. Before the first member starts, it also creates the
 * objects in `desired.extras`, such as the PodDisruptionBudget. After that, the rule `extras` keeps
 * those objects up to date.
 */
export const applyPrerequisites: PlanRule = ({ observed, desired }) => {
  const first = hasMembers(observed) ? [] : desired.extras
  return applyOutdated(observed, [...desired.foundation, ...first])
}

export const applyExtraObjects: PlanRule = ({ observed, desired }) => {
  const step = applyOutdated(observed, desired.extras)
  if (step !== undefined) return step
  const { uid } = observed.cluster.meta
  const object = desired.unwanted
    .map(key => observed.objects.get(shortKey(key)))
    .find(found => found?.controllerUid === uid)
  if (object === undefined) return undefined
  const message = `the spec no longer asks for ${object.kind} ${object.name}`
  return { step: 'remove', object, message }
}

/**
 * Waits while the pods and disks of an earlier ZkCluster with the same name are being deleted. The
 * new cluster's members must not start on those disks.
 */
export const awaitEarlierCluster: PlanRule = ({ observed }) => {
  if (isInitialized(observed) || voterSetOf(observed) !== undefined) return undefined
  const pod = voterPods(observed).find(each => each.isTerminating)
  if (pod !== undefined)
    return waitStep('MemberStopping', `waiting for pod ${pod.name} of an earlier cluster to stop`)
  const claim = observed.claims.find(each => each.isDeleting || each.ownerUid !== undefined)
  if (claim === undefined) return undefined
  return waitStep('ClaimDeleting', `claim ${claim.name} is being deleted with an earlier cluster`)
}

/**
 * Deletes PersistentVolumeClaims that never got a volume in an earlier attempt to create the
 * cluster. That happens if their StorageClass doesn't exist or has no space left. They hold no
 * data, and the new members would get stuck on them too.
 */
export const deleteUnboundClaims: PlanRule = ({ observed }) => {
  if (hasMembers(observed)) return undefined
  const { uid } = observed.cluster.meta
  const claim = observed.claims.find(
    ({ capacityBytes, initialized, restored }) =>
      capacityBytes === undefined && initialized === undefined && restored !== uid,
  )
  if (claim === undefined) return undefined
  if (claim.isDeleting) return waitStep('ClaimDeleting', `claim ${claim.name} is being deleted`)
  const message = `recreating PVC ${claim.name} from the current spec, because it never got a volume`
  return { step: 'deleteClaim', claim, message }
}

/**
 * Refuses to reuse an earlier cluster's disks if the spec adds or removes the separate volume for
 * transaction logs. Without its old log volume, a member would forget transactions that it has
 * acknowledged. With a new, empty log volume, a member would look as if it had lost a disk. The
 * rule also refuses if the earlier cluster's log volumes exist but its data volumes are gone.
 */
export const refuseMovedLog: PlanRule = ({ observed }) => {
  if (voterSetOf(observed) !== undefined) return undefined
  const kept = observed.claims.filter(claim => claim.initialized !== undefined)
  const log = kept.find(claim => claim.volume === 'log')
  const data = kept.find(claim => claim.volume === 'data')
  const hasLog = observed.cluster.spec.storage.log !== undefined
  if (data === undefined) {
    if (log === undefined) return undefined
    const what = `claim ${log.name} holds the transaction log of an earlier cluster`
    const way = 'see docs/migrate/volumes.md, or delete all its claims and start again'
    return refusedStep('ClaimInTheWay', `${what}, and no claim holds its snapshots: ${way}`)
  }
  if ((log !== undefined) === hasLog) return undefined
  const what =
    log === undefined
      ? `claim ${data.name} holds data of an earlier cluster, and no claim holds its transaction log`
      : `claim ${log.name} holds the transaction log of an earlier cluster`
  const way = `delete the ZkCluster and apply it ${hasLog ? 'without' : 'with'} storage.log`
  return refusedStep('ClaimInTheWay', `${what}: ${way}, or delete all its claims and start again`)
}

/** Deleting a StatefulSet takes seconds, or as long as its pods need to stop. */
const DELETION_MS = 120_000

/**
 * Applies the voters' StatefulSet. That restarts no member, because other rules replace the pods
 * one by one.
 */
export const applyVoterStatefulSet: PlanRule = ({ observed, desired }) => {
  const set = voterSetOf(observed)
  if (set?.isDeleting === true) {
    const message = `StatefulSet ${set.name} is being deleted`
    if (observed.nowMs - (set.deletedMs ?? observed.nowMs) < DELETION_MS) {
      return waitStep('SetDeleting', message)
    }
    const check =
      'Check its finalizers, and whether an admission policy refuses updates of its pods or ControllerRevisions'
    return refusedStep(
      'SetDeleting',
      `${message}, and no voter is replaced until it is gone. ${check}`,
    )
  }
  const known = knownOrdinals(observed).map(ordinal => ordinal + 1)
  // If the cluster was stopped, the StatefulSet has zero replicas. In that case, also use
  // `firstReplicas`, which counts the voters' disks. `known` alone may be too low, because without
  // a leader it comes from the list of servers in the ConfigMap. The newest voter may be missing
  // from that list.
  const replicas =
    set === undefined
      ? firstReplicas(observed)
      : Math.max(set.replicas || firstReplicas(observed), ...known)
  const wanted = [desired.voterSet(replicas, set?.claimSizes)]
  if (set !== undefined && set.replicas < replicas) {
    const message = `StatefulSet ${set.name} was scaled to ${set.replicas}, but needs ${replicas}`
    return { step: 'apply', objects: wanted, message }
  }
  const objects = outdatedManifests(observed, wanted)
  if (objects.length === 0) return undefined
  const first = voterPods(observed).length > 0 ? 'recreating the StatefulSet around' : 'starting'
  const { memberTls, kerberos, auth } = desired.input.facts
  const round =
    tlsRoundText(set?.memberTls, memberTls) +
    kerberosRoundText(set?.kerberos, kerberos) +
    authRoundText(set?.auth, auth)
  const message =
    set === undefined
      ? `${first} ${replicas} voters`
      : `applying the new template of the voters${round}`
  return { step: 'apply', objects, message }
}

/**
 * Returns the number of replicas for a new StatefulSet. If disks or pods already exist, the result
 * is the number of voters that the ensemble had before, regardless of the spec. That number is
 * derived from the disks and pods. But a voter may have lost both, so if any pod exists, the voters
 * in the ensemble's configuration are counted too.
 */
function firstReplicas(observed: ObservedState): number {
  const pods = voterPods(observed)
  const ordinals = [
    ...observed.claims.filter(claim => claim.initialized !== undefined).map(each => each.ordinal),
    ...pods.map(pod => pod.ordinal),
    ...(pods.length > 0 ? votingOrdinals(observed) : []),
  ]
  if (isRestoring(observed)) return 1
  if (ordinals.length === 0) return observed.cluster.spec.voters
  return Math.max(...ordinals) + 1
}

/**
 * Returns the ordinals of the voters whose pods must exist, even if a user has scaled the
 * StatefulSet down. When there is no leader to ask, the voters come from the list of servers in the
 * ensemble's ConfigMap. That list may name voters that never started. Such voters have no disk, and
 * are left out.
 */
function knownOrdinals(observed: ObservedState): readonly number[] {
  const ordinals = votingOrdinals(observed)
  if (observed.committed !== undefined || !hasClaims(observed)) return ordinals
  return ordinals.filter(ordinal =>
    claimsOfVoter(observed, ordinal).some(claim => claim.leftAt === undefined),
  )
}

/**
 * Returns the pod ordinals of the voters in the committed configuration. A voter whose id is
 * outside the StatefulSet's range is left out, because it was added by an administrator and the
 * operator will remove it.
 */
function votingOrdinals(observed: ObservedState): readonly number[] {
  const ordinals = knownVoters(observed).map(member => member.id - voterId(observed.cluster, 0))
  return ordinals.filter(ordinal => ordinal >= 0 && ordinal < VOTERS_MAX)
}

/**
 * Waits for the first quorum, and then marks the ensemble as created. Until then, the operator may
 * discard the ensemble and start over, because no client has had access. A majority would be enough
 * to elect a leader, but the operator waits for all voters. Otherwise a voter that missed the first
 * start would later have to join like a new member.
 */
export const awaitFirstQuorum: PlanRule = ({ observed }) => {
  if (isInitialized(observed)) return undefined
  const set = voterSetOf(observed)
  if (set === undefined) return undefined
  const broken = voterPods(observed).find(
    pod =>
      !pod.isReady && !pod.isTerminating && !pod.isBeingRestored && isPodOutdated(observed, pod),
  )
  if (broken !== undefined) {
    const message = `restarting ${broken.name}, because ${changeText(observed, broken)}, and the pod is not ready`
    return { step: 'restartPod', pod: broken, reason: 'Unready', message }
  }
  const missing = neverStarted(observed)
  const open = checkChangeGate(observed, missing)
  if (!open.isSettled) {
    const refusal = refusedPod(observed, set)
    if (refusal !== undefined) return refusedStep('MemberRefused', refusal)
    const failing = voterPods(observed).find(pod => pod.problem !== undefined)
    const problem = failing === undefined ? '' : `; ${failing.name}${problemSuffix(failing)}`
    return waitStep('Creating', `waiting for the first quorum: ${open.message}${problem}`)
  }
  const left = observed.claims.filter(
    claim => claim.ordinal >= set.replicas && claim.leftAt === undefined,
  )
  if (left.length > 0) {
    const message = 'marking the disks of an earlier creation as outdated'
    return { step: 'markLeft', claims: left, version: open.committed.version, message }
  }
  const claims = observed.claims.filter(
    claim => claim.ordinal < set.replicas && !missing.has(claim.id),
  )
  const message =
    'the ensemble is initialized: from now on, a member with an empty disk cannot vote'
  return { step: 'markInitialized', claims, set, message }
}

/**
 * Returns the voters that are assumed to have never started. These are the voters that aren't
 * serving, and whose ids lie beyond the number of voters in `spec.voters`.
 */
function neverStarted(observed: ObservedState): ReadonlySet<PeerId> {
  const serving = voterPods(observed).filter(pod => pod.answer?.isServing === true)
  const present = new Set(serving.map(pod => pod.id))
  const ids = knownVoters(observed).map(member => member.id)
  const last = voterId(observed.cluster, observed.cluster.spec.voters - 1)
  return new Set(ids.filter(id => id > last && !present.has(id)))
}

/**
 * Puts the annotation that marks the ensemble as initialized back on the StatefulSet. A StatefulSet
 * that was recreated lacks this annotation.
 */
export const markStatefulSetInitialized: PlanRule = ({ observed }) => {
  const set = voterSetOf(observed)
  if (set === undefined || set.isMarkedInitialized) return undefined
  const message = `marking the new StatefulSet ${set.name} as initialized`
  return { step: 'markInitialized', claims: [], set, message }
}

/** Creates the objects through which clients reach the ensemble, as soon as the ensemble exists. */
export const admitClients: PlanRule = ({ observed, desired }) => {
  const step = applyOutdated(observed, desired.later)
  if (step !== undefined) return step
  const { meta, spec } = observed.cluster
  const short = observed.pools.find(pool => pool.ownerUid === meta.uid)?.meta
  if (spec.observers !== undefined || short === undefined || short.isDeleting) return undefined
  const object = observed.objects.get(`ZkObservers/${short.name}`)
  return object && { step: 'remove', object, message: 'the spec no longer asks for observers' }
}
