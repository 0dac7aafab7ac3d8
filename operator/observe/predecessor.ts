/**
 * When a cluster is about to adopt the PVCs of another StatefulSet, this module reads that
 * StatefulSet while it still exists.
 */

import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { numberAt, objectAt, textAt } from '../api/read.ts'
import { names } from '../desired/names.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPredecessor } from '../ports/observed.ts'
import { observeOldSettings, serverContainer } from './foreign-pods.ts'

const IMAGE_USERS = { Bitnami: 1001, Pravega: 0, Pinot: 1000 } as const

export async function observePredecessor(
  kube: KubeApi,
  { meta: { namespace, name }, spec: { adoptFrom } }: ZkCluster,
  claims: readonly LiveObject[],
): Promise<ObservedPredecessor | undefined> {
  if (adoptFrom === undefined) return undefined
  const set = await kube.get({ ...KINDS.statefulSet, namespace, name: names.voters(name) })
  if (set === undefined) return undefined
  const template = objectAt(set, 'spec', 'template')
  return {
    settings: await observeOldSettings(kube, namespace, template),
    user:
      numberAt(serverContainer(template), 'securityContext', 'runAsUser') ??
      numberAt(template, 'spec', 'securityContext', 'runAsUser') ??
      IMAGE_USERS[adoptFrom],
    claimWithFixedOwner: await ignoreKubeError('Forbidden', findFixedOwner(kube, claims)),
  }
}

async function findFixedOwner(
  kube: KubeApi,
  claims: readonly LiveObject[],
): Promise<string | undefined> {
  for (const claim of claims) {
    const name = textAt(claim, 'spec', 'volumeName')
    if (name === undefined) continue
    const spec = objectAt(await kube.get({ ...KINDS.volume, namespace: '', name }), 'spec')
    if ('hostPath' in spec || 'nfs' in spec) return claim.metadata.name
  }
  return undefined
}
