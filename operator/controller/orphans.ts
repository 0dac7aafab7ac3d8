/**
 * Cleans up the observer pools and the ownerless pods that belong to a ZkCluster that doesn't
 * exist.
 */
import { KINDS } from '../api/kinds.ts'
import { controllerUid, numberAt } from '../api/read.ts'
import { Label } from '../desired/labels.ts'
import { FIELD_MANAGER, names } from '../desired/names.ts'
import { readPool } from '../observe/resources.ts'
import { orphanStatus } from '../plan/status/status.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { writePoolStatus } from './write-status.ts'

/**
 * Stops the observers whose ZkCluster doesn't exist, because they can't serve clients without an
 * ensemble. They start again when a ZkCluster with that name is created. If the voters are still
 * running (after --cascade=orphan), the observers keep running too, and this function returns
 * false.
 */
export async function stopOrphans(
  kube: KubeApi,
  namespace: string,
  cluster: string,
  nowMs: number,
): Promise<boolean> {
  const voters = await kube.get({ ...KINDS.statefulSet, namespace, name: names.voters(cluster) })
  if (voters === undefined) await removePods(kube, namespace, cluster)
  const objects = await kube.list(KINDS.pool, namespace, '')
  const pools = objects
    .map(readPool)
    .filter(pool => pool.spec.cluster === cluster && !pool.meta.isDeleting)
  if (pools.length === 0) return true
  const hasEnsemble = voters !== undefined
  for (const pool of pools) {
    const key = { ...KINDS.statefulSet, namespace, name: names.pool(pool.meta.name) }
    const set = hasEnsemble ? undefined : await kube.get(key)
    const isOurs = set !== undefined && controllerUid(set) === pool.meta.uid
    if (isOurs && numberAt(set, 'spec', 'replicas') !== 0) {
      await kube.patch(key, { spec: { replicas: 0 } }, { uid: set.metadata.uid })
    }
    const message = `there is no ZkCluster ${cluster} in ${namespace}`
    const status = orphanStatus(
      pool,
      'ClusterNotFound',
      hasEnsemble ? message : `${message}: observers are stopped until there is one`,
      nowMs,
    )
    const stopped = hasEnsemble ? {} : { replicas: 0, readyReplicas: 0 }
    await writePoolStatus(kube, pool, { ...status, ...stopped })
  }
  return !hasEnsemble
}

/**
 * Deletes member pods that have no owner. Kubernetes normally deletes pods with their StatefulSet,
 * but if the StatefulSet was deleted earlier with --cascade=orphan, nothing would ever stop them.
 *
 * The pods keep running if the ZkCluster was also deleted with --cascade=orphan. In that case its
 * ConfigMap still exists, without an owner.
 */
async function removePods(kube: KubeApi, namespace: string, cluster: string): Promise<void> {
  const selector = `${Label.cluster}=${cluster},${Label.managedBy}=${FIELD_MANAGER}`
  const found = await kube.list(KINDS.pod, namespace, selector)
  const pods = found.filter(pod => controllerUid(pod) === undefined)
  if (pods.length === 0) return
  const key = { ...KINDS.configMap, namespace, name: names.ensemble(cluster) }
  const kept = await kube.get(key)
  if (kept !== undefined && controllerUid(kept) === undefined) return
  for (const { metadata } of pods) {
    await kube.remove({ ...KINDS.pod, namespace, name: metadata.name }, { uid: metadata.uid })
  }
}
