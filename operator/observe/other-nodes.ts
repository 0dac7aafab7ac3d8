/** Finds the nodes to which voters could move, if too many of them share a node. */
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import { listAt, objectAt, textAt } from '../api/read.ts'
import { matchesNode, selectorMatches } from '../api/selectors.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod, ObservedState } from '../ports/observed.ts'
import { isNodeClosing, isNodeDown } from './closing-nodes.ts'
import { observeMountingNodes } from './volume-ties.ts'

/**
 * Sets `otherNodes` on each voter whose node holds more voters than the ensemble can lose. The
 * operator doesn't see other workloads' pods, so it can't tell whether such a node is full.
 */
export async function markOtherNodes(
  kube: KubeApi,
  observed: ObservedState,
  podObjects: readonly LiveObject[],
  claimObjects: readonly LiveObject[],
): Promise<ObservedState> {
  const voters = observed.pods.filter(pod => pod.isVoter)
  const margin = Math.floor((voters.length - 1) / 2)
  const countOn = (node: string): number => voters.filter(pod => pod.node === node).length
  const crowded = voters.filter(({ node }) => node !== undefined && countOn(node) > margin)
  const isWanted = observed.cluster.spec.placement.separateNodes === 'Preferred'
  if (!isWanted || margin === 0 || crowded.length === 0) return observed
  const marked = async (): Promise<readonly ObservedPod[]> => {
    const open = (await kube.list(KINDS.node, '', '')).filter(
      node => !isNodeClosing(node) && !isNodeDown(node) && countOn(node.metadata.name) < margin,
    )
    const pods = observed.pods.map(async pod => {
      if (!crowded.includes(pod)) return pod
      const object = podObjects.find(({ metadata }) => metadata.uid === pod.uid)
      const allowed = open.filter(node => mayRunOn(object, node))
      if (allowed.length === 0) return { ...pod, otherNodes: [] }
      const own = observed.claims.filter(claim => claim.ordinal === pod.ordinal)
      const claims = claimObjects.filter(each => own.some(({ uid }) => uid === each.metadata.uid))
      const canMount = await observeMountingNodes(kube, claims)
      return { ...pod, otherNodes: allowed.filter(canMount).map(node => node.metadata.name) }
    })
    return await Promise.all(pods)
  }
  return { ...observed, pods: (await ignoreKubeError('Forbidden', marked())) ?? observed.pods }
}

function mayRunOn(pod: LiveObject | undefined, node: LiveObject): boolean {
  const affinity = objectAt(pod, 'spec', 'affinity', 'nodeAffinity')
  const required = objectAt(affinity, 'requiredDuringSchedulingIgnoredDuringExecution')
  const isTolerated = (taint: Json): boolean =>
    textAt(taint, 'effect') === 'PreferNoSchedule' ||
    listAt(pod, 'spec', 'tolerations').some(each => tolerates(each, taint))
  return (
    selectorMatches({ matchLabels: objectAt(pod, 'spec', 'nodeSelector') }, node.metadata.labels) &&
    matchesNode(listAt(required, 'nodeSelectorTerms'), node.metadata) &&
    listAt(node, 'spec', 'taints').every(isTolerated)
  )
}

/** An empty key or effect in a toleration matches any. */
function tolerates(toleration: Json, taint: Json): boolean {
  const isSame = (field: string): boolean =>
    (textAt(toleration, field) ?? '') === (textAt(taint, field) ?? '')
  return (
    ['key', 'effect'].every(field => !textAt(toleration, field) || isSame(field)) &&
    (textAt(toleration, 'operator') === 'Exists' || isSame('value'))
  )
}
