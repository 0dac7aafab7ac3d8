/** Combines the user's affinity with the anti-affinity of `placement.separateNodes`. */
import type { Json } from '../api/crd.ts'
import { canonicalJson, type Labels, type ManifestPart } from '../api/manifest.ts'
import { listAt, objectAt } from '../api/read.ts'
import type { Placement } from '../api/types.ts'

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution'
const PREFERRED = 'preferredDuringSchedulingIgnoredDuringExecution'

function termOf(selector: Labels): Json {
  return { labelSelector: { matchLabels: selector }, topologyKey: 'kubernetes.io/hostname' }
}

/**
 * Builds the affinity of a pod. If `separateNodes` is `Preferred`, a pod anti-affinity from the
 * user replaces the operator's. If it is `Required`, the operator's rule is always added to the
 * user's rules.
 */
export function affinityOf(
  { separateNodes, affinity }: Placement,
  selector: Labels,
): ManifestPart | undefined {
  if (separateNodes === 'Off') return affinity
  const own = objectAt(affinity, 'podAntiAffinity')
  if (separateNodes === 'Preferred') {
    if (Object.keys(own).length > 0) return affinity
    const preference = { weight: 100, podAffinityTerm: termOf(selector) }
    return { ...affinity, podAntiAffinity: { [PREFERRED]: [preference] } }
  }
  if (nodeSeparationOf(affinity, selector) === 'Required') return affinity
  const terms = [...listAt(own, REQUIRED), termOf(selector)]
  return { ...affinity, podAntiAffinity: { ...own, [REQUIRED]: terms } }
}

/** Returns the value of `separateNodes` that corresponds to a pod's affinity. */
export function nodeSeparationOf(affinity: unknown, selector: Labels): Placement['separateNodes'] {
  const isOurs = (term: unknown): boolean => canonicalJson(term) === canonicalJson(termOf(selector))
  const rules = objectAt(affinity, 'podAntiAffinity')
  if (listAt(rules, REQUIRED).some(isOurs)) return 'Required'
  const preferred = listAt(rules, PREFERRED).map(each => objectAt(each, 'podAffinityTerm'))
  return preferred.some(isOurs) ? 'Preferred' : 'Off'
}
