/**
 * Stops the reconciliation if the cluster needs an object whose name is already used by someone
 * else's object. If the operator applied its manifest, it would take over the existing object.
 * Deleting the cluster would then delete that object too.
 */
import { KINDS } from '../../api/kinds.ts'
import { type Manifest, type ObjectKey, objectKeyOf, shortKey } from '../../api/manifest.ts'
import { archiveCheckObjects } from '../../desired/backup.ts'
import type { DesiredState } from '../../desired/desired.ts'
import { names, podName, volumeName } from '../../desired/names.ts'
import { claimedVolumes } from '../../desired/pod.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { wantedServices } from '../clients/member-services.ts'
import {
  hasMembers,
  isInitialized,
  ownerOfName,
  type PlanRule,
  refusedStep,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { adoptionKeys, awaitOldEnsemble } from './adopt.ts'

export const nameTaken: PlanRule = ({ observed, desired }) => {
  const isRunning = isInitialized(observed) && hasMembers(observed)
  const keys = isRunning ? requiredKeys(observed, desired) : neededKeys(observed, desired)
  return awaitOldEnsemble(observed, keys) ?? reportTaken(observed, keys, 'nothing is changed')
}

/**
 * Reports a name conflict for any object that the cluster needs, including objects that voters can
 * start without. This rule is one of the last to run, so that a conflict over a new Service or
 * observer pool doesn't delay the repair of a voter.
 */
export const otherNameTaken: PlanRule = ({ observed, desired }) =>
  reportTaken(observed, neededKeys(observed, desired), 'it is not changed')

function reportTaken(
  observed: ObservedState,
  keys: readonly ObjectKey[],
  effect: string,
): ReturnType<PlanRule> {
  const other = keys.find(key => ownerOfName(observed, key) === 'other')
  if (other !== undefined) {
    const what = `${shortKey(other)} exists and does not belong to this cluster`
    return refusedStep('NameTaken', `${what}: ${effect}${accountAdvice(observed, other)}`)
  }
  const left = keys.find(key => ownerOfName(observed, key) === 'earlier')
  if (left === undefined) return undefined
  const message = `${shortKey(left)} is being deleted with an earlier cluster or pool of this name`
  return waitStep('ObjectDeleting', message)
}

/** Tools such as eksctl create a ServiceAccount under the name that the cloud's role trusts. */
function accountAdvice({ cluster }: ObservedState, { kind, name }: ObjectKey): string {
  if (kind !== KINDS.account.kind) return ''
  const isForBackups = name === names.backup(cluster.meta.name)
  const field = isForBackups ? 'backup.destination or restore.source' : 'spec.pod'
  return `. To use it, set serviceAccountName: ${name} in ${field}`
}

/**
 * Returns all objects that the operator applies. Each StatefulSet has its current number of
 * replicas.
 */
export function allObjects(observed: ObservedState, desired: DesiredState): readonly Manifest[] {
  const voters = voterSetOf(observed)
  const replicas = voters?.replicas ?? observed.cluster.spec.voters
  return [
    ...desired.foundation,
    ...desired.extras,
    desired.voterSet(replicas, voters?.claimSizes),
    ...desired.later,
    ...desired.archiver,
    ...wantedServices(observed, desired),
    ...desired.pools.flatMap(({ pool, objects, set }) => {
      const found = observed.sets.get(names.pool(pool.resource.meta.name))
      return [...objects, set(found?.replicas ?? 0)]
    }),
  ]
}

/**
 * Returns the keys of all objects that the cluster needs, including the operator's Secret and the
 * PVCs of the voters.
 */
export function neededKeys(observed: ObservedState, desired: DesiredState): readonly ObjectKey[] {
  const restore = desired.restore ?? archiveCheckObjects(desired.input)
  const restoring =
    restore === undefined || hasMembers(observed) ? [] : [...restore.accounts, restore.job]
  const keys = [
    ...[...allObjects(observed, desired), ...restoring].map(objectKeyOf),
    ...requiredKeys(observed, desired),
    ...adoptionKeys(observed),
    ...certificateKeys(observed),
  ]
  return [...new Map(keys.map(key => [shortKey(key), key])).values()]
}

function certificateKeys({
  certificates,
  certificatesForClients,
  cluster: { meta },
}: ObservedState): readonly ObjectKey[] {
  const secrets = [
    ...(certificates ? [names.managedCa(meta.name), names.managedTls(meta.name)] : []),
    ...(certificatesForClients ? [names.clientCa(meta.name), names.clientTls(meta.name)] : []),
  ]
  return secrets.map(name => ({ ...KINDS.secret, namespace: meta.namespace, name }))
}

/** The keys of objects without which no voter starts. */
function requiredKeys(observed: ObservedState, desired: DesiredState): readonly ObjectKey[] {
  const { meta, spec } = observed.cluster
  const { namespace } = meta
  const set = names.voters(meta.name)
  const claims = claimedVolumes(spec).flatMap(volume =>
    Array.from({ length: spec.voters }, (_, ordinal) =>
      names.claim(volumeName(spec, volume.name), podName(set, ordinal)),
    ),
  )
  const known = new Set(observed.claims.map(claim => claim.name))
  return [
    ...desired.foundation.map(objectKeyOf),
    { ...KINDS.statefulSet, namespace, name: set },
    { ...KINDS.secret, namespace, name: names.secret(meta.name) },
    ...claims.filter(name => !known.has(name)).map(name => ({ ...KINDS.claim, namespace, name })),
  ]
}
