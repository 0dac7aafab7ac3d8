/**
 * Explains why a voter has no node. The scheduler's message isn't enough for that. It names only
 * the first obstacle on each node, and it checks CPU and memory before volumes and spreading. So it
 * reports "Insufficient cpu" even if the voter's volume is in a zone that has been lost.
 */
import { guardedCommand, kubectlCommand, patchUnchangedCluster } from '../api/kubectl.ts'
import type { ZkCluster } from '../api/objects.ts'
import { conditionOf, listAt, textAt } from '../api/read.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod, ObservedState } from '../ports/observed.ts'
import { observeStrandedVolumes, type StrandedVolume } from './volume-ties.ts'

const HOST_LABEL = 'kubernetes.io/hostname'

/** Sets the field `unscheduled` on each voter pod for which the scheduler has found no node. */
export async function markUnscheduledVoters(
  kube: KubeApi,
  observed: ObservedState,
  podObjects: readonly LiveObject[],
  claimObjects: readonly LiveObject[],
): Promise<ObservedState> {
  const pods = observed.pods.map(async (pod): Promise<ObservedPod> => {
    const object = podObjects.find(({ metadata }) => metadata.uid === pod.uid)
    const isRefused = conditionOf(object, 'PodScheduled')?.['status'] === 'False'
    if (!pod.isVoter || pod.isTerminating || !isRefused) return pod
    const own = observed.claims.filter(claim => claim.ordinal === pod.ordinal)
    const claims = claimObjects.filter(each => own.some(({ uid }) => uid === each.metadata.uid))
    const stranded = await observeStrandedVolumes(kube, claims)
    const relaxing = relaxingAdvice(observed.cluster)
    const unscheduled = {
      isNominated: textAt(object, 'status', 'nominatedNodeName') !== undefined,
      isStranded: stranded !== undefined,
      isConfined: relaxing !== undefined,
    }
    if (stranded !== undefined) {
      return { ...pod, unscheduled, problem: strandedText(observed, stranded, pod, claims) }
    }
    if (relaxing === undefined || unscheduled.isNominated) return { ...pod, unscheduled }
    const advice = `Add a node in a zone that has no voter. If that isn't possible, ${relaxing}`
    return { ...pod, unscheduled, problem: `${pod.problem} ${advice}` }
  })
  return { ...observed, pods: await Promise.all(pods) }
}

/**
 * Says how to relax the rules that keep a voter out of the zones of the other voters. Returns
 * undefined if the spec has no such rule. The scheduler counts a lost zone as a place for a voter,
 * unless a constraint has `nodeTaintsPolicy: Honor`.
 */
function relaxingAdvice(cluster: ZkCluster): string | undefined {
  const { topologySpreadConstraints: all = [], affinity } = cluster.spec.placement
  const spansNodes = (rule: unknown): boolean => textAt(rule, 'topologyKey') !== HOST_LABEL
  const terms = listAt(
    affinity,
    'podAntiAffinity',
    'requiredDuringSchedulingIgnoredDuringExecution',
  )
  if (terms.some(spansNodes)) {
    return 'change the required podAntiAffinity in spec.placement.affinity to a preferred one, because it allows only one voter in each zone'
  }
  const strict = all.filter(
    each =>
      spansNodes(each) &&
      each['whenUnsatisfiable'] === 'DoNotSchedule' &&
      (each['nodeTaintsPolicy'] !== 'Honor' || 'minDomains' in each),
  )
  if (strict.length === 0) return undefined
  // Kubernetes accepts `minDomains` only together with DoNotSchedule.
  const topologySpreadConstraints = all.map(each =>
    strict.includes(each)
      ? { ...each, whenUnsatisfiable: 'ScheduleAnyway', minDomains: undefined }
      : each,
  )
  const command = patchUnchangedCluster(cluster, { placement: { topologySpreadConstraints } })
  return `change DoNotSchedule to ScheduleAnyway in spec.placement.topologySpreadConstraints, because it keeps the voter out of the other zones: ${command}`
}

/**
 * Explains why a voter's volume can't be mounted, and what to do. The caller puts the voter's name
 * and a colon in front of the text. The text suggests deleting the volume only if there is a
 * leader. Without a leader, the volume may hold writes that the other members lack.
 */
function strandedText(
  { cluster, committed }: ObservedState,
  { claim, place, kind }: StrandedVolume,
  pod: ObservedPod,
  claims: readonly LiveObject[],
): string {
  const cause = `the volume of its PVC ${claim} ${place}`
  if (committed === undefined) {
    return `${cause}. Bring the ${kind} back, and don't delete the PVC while there is no leader (docs/troubleshooting/quorum-lost.md)`
  }
  const relaxing = kind === 'zone' ? relaxingAdvice(cluster) : undefined
  if (relaxing !== undefined) return `${cause}. If the zone won't come back, first ${relaxing}`
  const { namespace, name } = cluster.meta
  const command = [
    guardedCommand(namespace, `zkcluster/${name}`, 'condition=QuorumAvailable'),
    guardedCommand(namespace, `pod/${pod.name}`, 'condition=PodScheduled=false'),
    kubectlCommand(
      namespace,
      'delete',
      'pvc',
      ...claims.map(each => each.metadata.name),
      '--wait=false',
    ),
    kubectlCommand(namespace, 'delete', 'pod', pod.name),
  ].join(' && ')
  return `${cause}. If the ${kind} won't come back, give the voter a new volume, and it will copy the data from the others: ${command}`
}
