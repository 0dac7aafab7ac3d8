/**
 * With `guardPods`, a cluster may use a Secret, PersistentVolumeClaim or ServiceAccount only if
 * that object's labels name the cluster. Setting those labels requires permission to edit the
 * object. So the labels prove that a user with this permission has consented.
 */

import { API_GROUP } from '../../lib/kubernetes/zk-cluster.ts'
import type { Manifest, ObjectKey } from './manifest.ts'

const NAME = `${API_GROUP}/cluster`
/**
 * The label with the cluster's namespace. Without it, the cluster must be in the same namespace as
 * the object.
 */
const NAMESPACE = `${API_GROUP}/cluster-namespace`

/**
 * Describes the labels that an object needs so that `cluster` may use it. Returns undefined if the
 * object already has them.
 */
export function missingGuardLabels(
  { namespace, labels = {} }: Pick<Manifest['metadata'], 'namespace' | 'labels'>,
  cluster: Pick<ObjectKey, 'namespace' | 'name'>,
): string | undefined {
  const name = `${NAME}: ${cluster.name}`
  if ((labels[NAMESPACE] ?? namespace) !== cluster.namespace) {
    return `the labels ${name} and ${NAMESPACE}: ${cluster.namespace}`
  }
  return labels[NAME] === cluster.name ? undefined : `the label ${name}`
}
