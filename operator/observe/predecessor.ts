/**
 * When a cluster is about to adopt the PVCs of another StatefulSet, this module reads that
 * StatefulSet while it still exists.
 */

import { unless } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { names } from '../desired/names.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPredecessor } from '../ports/observed.ts'
import { serverContainer, serverVariables } from './foreign-pods.ts'

const IMAGE_USERS = { Bitnami: 1001, Pravega: 0, Pinot: 1000 } as const
const PREFIX = 'ZOO_CFG_'

export async function observePredecessor(
  kube: KubeApi,
  { meta: { namespace, name }, spec: { adoptFrom } }: ZkCluster,
  claims: readonly LiveObject[],
): Promise<ObservedPredecessor | undefined> {
  if (adoptFrom === undefined) return undefined
  const set = await kube.get({ ...KINDS.statefulSet, namespace, name: names.voters(name) })
  if (set === undefined) return undefined
  const template = objectAt(set, 'spec', 'template')
  const variables = adoptFrom === 'Bitnami' ? await variableNames(kube, namespace, template) : []
  const flags = adoptFrom === 'Pinot' ? serverVariables(template).get('JVMFLAGS') : undefined
  return {
    maxBufferFlag: flags?.match(/-Djute\.maxbuffer=\w+/g)?.at(-1),
    configKeys: variables
      .filter(each => each.startsWith(PREFIX))
      .map(each => each.slice(PREFIX.length).replaceAll('_', '.')),
    user:
      numberAt(serverContainer(template), 'securityContext', 'runAsUser') ??
      numberAt(template, 'spec', 'securityContext', 'runAsUser') ??
      IMAGE_USERS[adoptFrom],
    claimWithFixedOwner: await unless('Forbidden', findFixedOwner(kube, claims)),
  }
}

/** The names of a pod's variables, including those from ConfigMaps and Secrets. */
async function variableNames(kube: KubeApi, namespace: string, pod: unknown): Promise<string[]> {
  const found = [...serverVariables(pod).keys()]
  for (const source of listAt(serverContainer(pod), 'envFrom')) {
    for (const kind of ['configMap', 'secret'] as const) {
      const name = textAt(source, `${kind}Ref`, 'name')
      if (name === undefined) continue
      const data = objectAt(await kube.get({ ...KINDS[kind], namespace, name }), 'data')
      found.push(...Object.keys(data).map(key => (textAt(source, 'prefix') ?? '') + key))
    }
  }
  return found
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
