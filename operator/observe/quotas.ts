/**
 * Finds the pods that a ResourceQuota has no room for. Kubernetes events don't show this reliably:
 * after 25 events about a StatefulSet, Kubernetes records only one every five minutes.
 */
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { parseQuantity } from '../api/quantity.ts'
import { listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { podName } from '../desired/names.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { quotaRefusalOf } from '../ports/kubernetes-sentences.ts'
import { readFootprint } from './footprint.ts'

/**
 * Returns each missing pod of a StatefulSet that a quota rejects, with an error message in the API
 * server's wording.
 */
export async function quotaRefusals(
  kube: KubeApi,
  set: LiveObject,
): Promise<readonly (readonly [pod: string, refusal: string])[]> {
  const { name, namespace } = set.metadata
  const quotas = (await ignoreKubeError('Forbidden', kube.list(KINDS.quota, namespace, ''))) ?? []
  const [excess] = quotas.flatMap(quota =>
    describeQuotaExcess(quota, objectAt(set, 'spec', 'template')),
  )
  if (excess === undefined) return []
  // Fetch the pods only now, after the quotas were fetched. In the opposite order, a pod that is
  // created in between would count towards the quota but be missing from the list of pods. We would
  // then wrongly report that the quota has rejected that pod.
  const labels = objectAt(set, 'spec', 'selector', 'matchLabels')
  const selector = Object.keys(labels).map(key => `${key}=${textAt(labels, key)}`)
  const pods = await kube.list(KINDS.pod, namespace, selector.join())
  return Array.from({ length: numberAt(set, 'spec', 'replicas') ?? 1 }, (_, i) => podName(name, i))
    .filter(pod => !pods.some(each => each.metadata.name === pod))
    .map(pod => [pod, quotaRefusalOf(pod, excess)])
}

/**
 * Describes the quota's limits that one more pod would certainly exceed. Some refusals can't be
 * predicted here, and are detected only through Kubernetes events. First, a pod may need more than
 * its containers request. Second, quotas with scopes are skipped, because they may not apply to the
 * pod.
 */
export function describeQuotaExcess(quota: LiveObject, template: unknown): readonly string[] {
  const selectors = listAt(quota, 'spec', 'scopeSelector', 'matchExpressions')
  const scopes = [...listAt(quota, 'spec', 'scopes'), ...selectors]
  if (scopes.some(scope => scope !== 'NotTerminating')) return []
  const containers = listAt(template, 'spec', 'containers')
  const { amounts } = readFootprint({ spec: { containers } })
  return Object.keys(objectAt(quota, 'status', 'hard')).flatMap(key => {
    const isCount = key === 'pods' || key === 'count/pods'
    const needed = isCount ? 1 : (amounts.get(key) ?? amounts.get(`requests.${key}`) ?? 0)
    const [used, hard] = ['used', 'hard'].map(field => textAt(quota, 'status', field, key))
    const free = (parseQuantity(hard) ?? Number.POSITIVE_INFINITY) - (parseQuantity(used) ?? 0)
    // Round to thousandths, as Kubernetes does, because floating-point sums aren't exact.
    if (needed === 0 || Math.round((needed - free) * 1000) <= 0) return []
    return `${quota.metadata.name}, used: ${key}=${used}, limited: ${key}=${hard}`
  })
}
