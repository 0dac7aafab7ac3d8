/** Reads what a pod requires from its node and from a ResourceQuota. */
import { canonicalJson } from '../api/manifest.ts'
import { parseQuantity } from '../api/quantity.ts'
import { listAt, objectAt } from '../api/read.ts'
import type { PodFootprint } from '../ports/observed.ts'

/** Reads the resource requests and limits of a pod, or of a StatefulSet's pod template. */
export function readFootprint(pod: unknown): PodFootprint {
  const amounts = new Map<string, number>()
  const containers = ['initContainers', 'containers'].flatMap(key => listAt(pod, 'spec', key))
  for (const container of containers) {
    const limits = objectAt(container, 'resources', 'limits')
    // If a resource has a limit but no request, Kubernetes uses the limit as the request.
    const requests = { ...limits, ...objectAt(container, 'resources', 'requests') }
    for (const [kind, resources] of Object.entries({ requests, limits })) {
      for (const [resource, value] of Object.entries(resources)) {
        const key = `${kind}.${resource}`
        const amount = typeof value === 'string' ? parseQuantity(value) : Number(value)
        amounts.set(key, (amounts.get(key) ?? 0) + (amount ?? 0))
      }
    }
  }
  const choice = ['nodeSelector', 'affinity'].map(key => objectAt(pod, 'spec', key))
  return { amounts, nodeChoice: canonicalJson(choice) }
}
