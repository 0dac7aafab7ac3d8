/** What remains when a ZkCluster does not exist: pools of observers, and pods without an owner. */
import { KINDS } from '../api/kinds.ts'
import { controllerUid, numberAt } from '../api/read.ts'
import { Label } from '../desired/labels.ts'
import { FIELD_MANAGER, names } from '../desired/names.ts'
import { readPool } from '../observe/resources.ts'
import { orphanStatus } from '../plan/status.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { writePoolStatus } from './write-status.ts'

/**
 * Observers without an ensemble serve no clients. They are stopped, and start again with the next
 * ZkCluster of that name. If voters still run without their ZkCluster (--cascade=orphan), their
 * observers keep running too, and this returns false.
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
 * Kubernetes deletes pods together with their StatefulSet. If that was deleted before with
 * --cascade=orphan, pods remain that nothing would ever stop. If the ZkCluster was deleted with
 * --cascade=orphan as well, its other objects remain without an owner, and the pods keep running.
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
