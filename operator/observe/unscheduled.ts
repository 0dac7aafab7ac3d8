/**
 * Finds out which nodes an unscheduled voter could use. The scheduler's message isn't enough for
 * that. It names only the first obstacle on each node, and it checks CPU and memory before volumes.
 * So it reports "Insufficient cpu" even if the voter's volume is in a zone that has been lost.
 */
import { unless } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import { conditionOf, listAt, objectAt, textAt } from '../api/read.ts'
import { matchesNode, selects } from '../api/selectors.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { Observed, ObservedPod } from '../ports/observed.ts'
import { isClosing, isDown } from './closing.ts'
import { priorityOf } from './pods.ts'
import { observeVolumeTies, strandedText } from './volume-ties.ts'

/** Sets the field `unscheduled` on each voter pod for which the scheduler has found no node. */
export async function withUnscheduled(
  kube: KubeApi,
  observed: Observed,
  podObjects: readonly LiveObject[],
  claimObjects: readonly LiveObject[],
): Promise<Observed> {
  const pods = observed.pods.map(async pod => {
    const object = podObjects.find(({ metadata }) => metadata.uid === pod.uid)
    const isRefused = conditionOf(object, 'PodScheduled')?.['status'] === 'False'
    if (!pod.isVoter || pod.isTerminating || object === undefined || !isRefused) return pod
    const own = observed.claims.filter(claim => claim.ordinal === pod.ordinal)
    const claims = claimObjects.filter(each => own.some(({ uid }) => uid === each.metadata.uid))
    return { ...pod, ...(await observeVoter(kube, observed, object, claims)) }
  })
  return { ...observed, pods: await Promise.all(pods) }
}

async function observeVoter(
  kube: KubeApi,
  observed: Observed,
  pod: LiveObject,
  claims: readonly LiveObject[],
): Promise<Partial<ObservedPod>> {
  const ties = await unless('Forbidden', observeVolumeTies(kube, claims))
  const stranded = ties?.find(tie => tie.stranded !== undefined)?.stranded
  const nodes = await unless('Forbidden', nodesOfOtherPods(kube, observed))
  // If the operator isn't allowed to read volumes or nodes, it treats no node as usable.
  const usable = (nodes ?? []).filter(
    node => ties?.every(({ terms }) => matchesNode(terms, node.metadata)) && admits(node, pod),
  )
  const canPreempt = textAt(pod, 'spec', 'preemptionPolicy') !== 'Never'
  const unscheduled = {
    usableNodes: new Set(usable.map(node => node.metadata.name)),
    isNominated: textAt(pod, 'status', 'nominatedNodeName') !== undefined,
    preemptsBelow: canPreempt ? priorityOf(pod) : Number.NEGATIVE_INFINITY,
    isStranded: stranded !== undefined,
  }
  if (stranded === undefined) return { unscheduled }
  const hasLeader = observed.committed !== undefined
  return { unscheduled, problem: strandedText(stranded, pod, claims, hasLeader) }
}

/** The nodes on which the observers and the archiver run. */
async function nodesOfOtherPods(
  kube: KubeApi,
  { pods, backups }: Observed,
): Promise<readonly LiveObject[]> {
  const others = [...pods.filter(pod => !pod.isVoter), ...(backups.archiver?.pods ?? [])]
  const names = new Set(others.flatMap(pod => pod.node ?? []))
  const found = [...names].map(name => kube.get({ ...KINDS.node, namespace: '', name }))
  return (await Promise.all(found)).filter(node => node !== undefined)
}

/** Whether the node would accept the pod if it had enough room. */
function admits(node: LiveObject, pod: LiveObject): boolean {
  const affinity = objectAt(pod, 'spec', 'affinity', 'nodeAffinity')
  const required = objectAt(affinity, 'requiredDuringSchedulingIgnoredDuringExecution')
  const tolerations = listAt(pod, 'spec', 'tolerations')
  return (
    !isClosing(node) &&
    !isDown(node) &&
    selects({ matchLabels: objectAt(pod, 'spec', 'nodeSelector') }, node.metadata.labels) &&
    matchesNode(listAt(required, 'nodeSelectorTerms'), node.metadata) &&
    listAt(node, 'spec', 'taints').every(
      taint =>
        textAt(taint, 'effect') === 'PreferNoSchedule' ||
        tolerations.some(toleration => tolerates(toleration, taint)),
    )
  )
}

function tolerates(toleration: Json, taint: Json): boolean {
  const isSame = (key: string): boolean =>
    (textAt(toleration, key) ?? '') === (textAt(taint, key) ?? '')
  const covers = (key: string): boolean => !textAt(toleration, key) || isSame(key)
  const hasValue = textAt(toleration, 'operator') === 'Exists' || isSame('value')
  return covers('key') && covers('effect') && hasValue
}
