/** Reads the PersistentVolumeClaims of voters, and finds out why one doesn't grow. */

import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { parseQuantity } from '../api/quantity.ts'
import { conditionOf, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { names } from '../desired/names.ts'
import { claimedVolumes } from '../desired/pod.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedClaim } from '../ports/observed.ts'
import { newestWarning } from './refusals.ts'
import { readClaim } from './stateful-sets.ts'

/**
 * Reads the voters' PVCs, sorted by ordinal. Returns none for a cluster with ephemeral storage,
 * even if an earlier cluster has left PVCs behind. The operator neither uses nor manages those
 * leftover PVCs.
 */
export async function observeClaims(
  kube: KubeApi,
  cluster: ZkCluster,
  objects: readonly LiveObject[],
  pods: readonly LiveObject[],
): Promise<readonly ObservedClaim[]> {
  const { meta, spec } = cluster
  const found = await Promise.all(
    (spec.storage.ephemeral ? [] : objects).map(async object => {
      const claim = readClaim(object, names.voters(meta.name), cluster)
      if (claim === undefined || claim.growthError !== undefined) return claim
      return { ...claim, growthError: await observeExpansion(kube, object, pods) }
    }),
  )
  return found
    .filter(claim => claim !== undefined)
    .sort((a, b) => a.ordinal - b.ordinal || (a.volume < b.volume ? -1 : 1))
}

/**
 * Returns the name of a StorageClass that the spec asks for but that doesn't exist. Returns
 * undefined if no missing class is found, or if the operator isn't allowed to read StorageClasses.
 */
export async function observeStorageClasses(
  kube: KubeApi,
  { spec }: ZkCluster,
  claims: readonly ObservedClaim[],
): Promise<string | undefined> {
  for (const { name: volume, storageClassName: name = '' } of claimedVolumes(spec)) {
    const isLacked = claims.some(each => each.volume === volume && each.storageClassName !== name)
    if (name === '' || !isLacked) continue
    const reading = kube.get({ ...KINDS.storageClass, namespace: '', name })
    const isMissing = reading.then(found => found === undefined)
    if ((await ignoreKubeError('Forbidden', isMissing)) === true) return name
  }
  return undefined
}

/** These conditions of a PVC tell us when its resize began. */
const GROWS = ['FileSystemResizePending', 'Resizing'] as const

/**
 * Finds out why a claim doesn't grow. After some errors, such as a full storage pool, the storage
 * driver may keep trying, and Kubernetes reports the error only in events. The resizer's events are
 * about the claim, and the kubelet's are about the pod.
 */
async function observeExpansion(
  kube: KubeApi,
  claim: LiveObject,
  pods: readonly LiveObject[],
): Promise<string | undefined> {
  const wanted = parseQuantity(textAt(claim, 'spec', 'resources', 'requests', 'storage')) ?? 0
  const has = parseQuantity(textAt(claim, 'status', 'capacity', 'storage')) ?? wanted
  const growing = GROWS.map(type => conditionOf(claim, type)).find(each => each !== undefined)
  if (has >= wanted || growing === undefined) return undefined
  const sinceMs = parseTime(textAt(growing, 'lastTransitionTime')) ?? 0
  const { name } = claim.metadata
  const pod = pods.find(each => name.endsWith(`-${each.metadata.name}`))
  const about = pod === undefined ? [claim] : [claim, pod]
  return newestWarning(kube, about, 'VolumeResizeFailed', sinceMs)
}
