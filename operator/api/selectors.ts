/** Evaluates the label selectors and node selectors of Kubernetes. */
import type { Json } from './crd.ts'
import type { Labels } from './manifest.ts'
import { listAt, objectAt, textAt } from './read.ts'

/** Whether labels meet one entry of `matchExpressions`. An unknown operator matches nothing. */
function meets(labels: Labels, requirement: Json): boolean {
  const key = textAt(requirement, 'key') ?? ''
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined
  const values = listAt(requirement, 'values')
  const isListed = value !== undefined && values.includes(value)
  switch (textAt(requirement, 'operator') ?? '') {
    case 'In':
      return isListed
    case 'NotIn':
      return !isListed
    case 'Exists':
      return value !== undefined
    case 'DoesNotExist':
      return value === undefined
    case 'Gt':
      return Number(value) > Number(values[0])
    case 'Lt':
      return Number(value) < Number(values[0])
    default:
      return false
  }
}

/** Whether a LabelSelector selects these labels. An empty selector selects everything. */
export function selectorMatches(selector: unknown, labels: Labels = {}): boolean {
  return (
    Object.entries(objectAt(selector, 'matchLabels')).every(([key, is]) => labels[key] === is) &&
    listAt(selector, 'matchExpressions').every(each => meets(labels, each))
  )
}

/**
 * Whether a node matches one of the `nodeSelectorTerms`. Without terms, every node matches. But
 * unlike an empty label selector, an empty term matches nothing.
 */
export function matchesNode(
  terms: readonly Json[],
  { name, labels }: { readonly name: string; readonly labels?: Labels | undefined },
): boolean {
  const matches = (term: Json): boolean =>
    ['matchExpressions', 'matchFields'].some(key => listAt(term, key).length > 0) &&
    selectorMatches(term, labels) &&
    listAt(term, 'matchFields').every(each => meets({ 'metadata.name': name }, each))
  return terms.length === 0 || terms.some(matches)
}
