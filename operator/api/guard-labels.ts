/**
 * With `guardPods`, the labels of a Secret, a claim or a ServiceAccount name the one cluster that
 * may use it. Only users who may edit that object can set them.
 */

import { GROUP } from '../../lib/kubernetes/zk-cluster.ts'
import type { Manifest, ObjectKey } from './manifest.ts'

const NAME = `${GROUP}/cluster`
/**
 * The label with the cluster's namespace. Without it, the cluster must be in the same namespace as
 * the object.
 */
const NAMESPACE = `${GROUP}/cluster-namespace`

/**
 * Describes the labels that would admit `cluster`. Returns undefined if the object already has
 * them.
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
