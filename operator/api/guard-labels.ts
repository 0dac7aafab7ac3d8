/**
 * With `guardPods`, the labels of a Secret, a claim or a ServiceAccount name the one cluster that
 * may use it. Only users who may edit that object can set them.
 */

import { GROUP } from '../../lib/kubernetes/zk-cluster.ts'
import type { Manifest, ObjectKey } from './manifest.ts'

const NAME = `${GROUP}/cluster`
/** Absent: the cluster is in the namespace of the object. */
const NAMESPACE = `${GROUP}/cluster-namespace`

/** The labels that would admit `cluster`, for a message. Undefined if the object has them. */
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
