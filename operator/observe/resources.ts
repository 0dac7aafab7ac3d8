/** Converts API objects to the custom resource types. */
import type { Json } from '../api/crd.ts'
import { isObject, withDefaults } from '../api/defaults.ts'
import { canonicalJson } from '../api/manifest.ts'
import type { ObjectMeta, ZkBackup, ZkCluster, ZkObservers } from '../api/objects.ts'
import { controllerUid, objectAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { ZK_CLUSTER } from '../api/zk-cluster.ts'
import { ZK_OBSERVERS } from '../api/zk-observers.ts'
import type { LiveObject } from '../ports/kube-api.ts'

export function readCluster(object: LiveObject): ZkCluster {
  const spec = withDefaults(
    ZK_CLUSTER.spec,
    objectAt(object, 'spec'),
  ) as unknown as ZkCluster['spec']
  return {
    meta: metaOf(object),
    spec,
    status: objectAt(object, 'status'),
    ...(spec.firstId === undefined ? {} : { firstId: spec.firstId }),
  }
}

export function readPool(object: LiveObject): ZkObservers {
  const spec = withDefaults(ZK_OBSERVERS.spec, objectAt(object, 'spec'))
  return {
    meta: metaOf(object),
    spec: spec as unknown as ZkObservers['spec'],
    status: objectAt(object, 'status'),
    ownerUid: controllerUid(object),
  }
}

export function readBackup(object: LiveObject): ZkBackup {
  return { meta: metaOf(object), status: objectAt(object, 'status') }
}

export function metaOf({ metadata }: LiveObject): ObjectMeta {
  return {
    name: metadata.name,
    namespace: metadata.namespace,
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    generation: metadata.generation ?? 0,
    createdMs: parseTime(metadata.creationTimestamp) ?? 0,
    annotations: metadata.annotations ?? {},
    isDeleting: metadata.deletionTimestamp !== undefined,
  }
}

/**
 * Checks whether the ZkObservers object that the operator created from `spec.observers` now differs
 * from that field, because it was scaled or edited. Fields that `spec.observers` omits aren't
 * compared.
 */
export function isPoolEdited({ spec, ownerUid }: ZkObservers, cluster: ZkCluster): boolean {
  const wanted = cluster.spec.observers
  if (wanted === undefined || ownerUid !== cluster.meta.uid) return false
  return !holds(spec as unknown as Json, wanted as unknown as Json)
}

/** Whether `found` contains all wanted fields. */
function holds(found: Json | undefined, wanted: Json): boolean {
  if (!isObject(wanted)) return canonicalJson(found) === canonicalJson(wanted)
  return Object.entries(wanted).every(([key, value]) => {
    return holds(isObject(found) ? found[key] : undefined, value)
  })
}
