/** The commands that end a hold. The operator only prints them, and each must work as printed. */
import { isRefusedByFault, judgeStops } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import { guardedCommand, kubectlCommand } from '../../api/kubectl.ts'
import { Annotation } from '../../desired/labels.ts'
import { names } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { knownVoters, voterPods } from '../context.ts'
import { holdsLastCopy } from '../storage/last-copy.ts'
import { failedLinks, involves, strandedVoters, suspectVoters } from './connections.ts'
import { looksHealthy, stopEvidence, voterOf } from './evidence.ts'
import { areFaultsIgnored, lastingSince, sickFirst, unprovenVoters } from './hidden-faults.ts'

/**
 * Offers to move one voter to another node: the one that is blamed for the failed connections, or
 * one for which a drain is waiting. Undefined if no such move is safe.
 */
export function moveAdvice(observed: ObservedState, areDrainsHeld: boolean): string | undefined {
  if (lastingSince(observed) === undefined || observed.split !== undefined) return undefined
  const suspects = suspectVoters(observed)
  // An operator that may not read nodes can't see a drain, and offers the sickest voter instead.
  const drained = sickFirst(observed, voterPods(observed)).filter(
    pod => areDrainsHeld && pod.node !== undefined && pod.isNodeClosed !== false,
  )
  const pod = [...drained.filter(each => each.isNodeClosed), ...suspects, ...drained].find(each =>
    mayMove(observed, each, suspects.includes(each)),
  )
  if (pod === undefined) return undefined
  const node = pod.node ?? 'its node'
  const command = moveCommand(observed, pod)
  if (!suspects.includes(pod))
    return `${pod.name} may stop, so to drain ${node}, first run: ${command}`
  if (suspects.some(each => each !== pod && each.node === pod.node && pod.node !== undefined)) {
    return `${node} is the likely cause. If you can't repair its network, move ${pod.name} to another node, and then read this message again: ${command}`
  }
  const isLeader = strandedVoters(observed)?.leader.id === pod.id
  const pause = isLeader ? ', which pauses writes until the others have elected a leader' : ''
  return `${pod.name} is the likely cause. If you can't repair the network of ${node}, move the pod to another node${pause}: ${command}`
}

/** `curesConnections` is true if the pod's connections are expected to work on its next node. */
function mayMove(observed: ObservedState, pod: ObservedPod, curesConnections: boolean): boolean {
  if (pod.isTerminating || pod.isBeingRestored === true || holdsLastCopy(observed, pod))
    return false
  const evidence = stopEvidence(observed, id => curesConnections && id === pod.id)
  const own = evidence.members.find(({ id }) => id === pod.id)
  if (own === undefined || (curesConnections && own.check?.startProblem !== undefined)) return false
  // The voters that reach all but the leader will vote again as soon as it is gone.
  const stranded = strandedVoters(observed)
  const otherLinks = failedLinks(observed).filter(link => !involves(link, pod.id))
  const returning = (stranded?.leader.id === pod.id ? stranded.pods : [])
    .map(({ id }) => id)
    .filter(id => !otherLinks.some(link => involves(link, id)))
  if (unprovenVoters(observed).some(id => id !== pod.id && !returning.includes(id))) return false
  const members = evidence.members.map(member => {
    if (returning.includes(member.id)) return { ...member, seen: 'follower' as const }
    // The leader's self-check would contradict that, because it doesn't list them as followers.
    return returning.length > 0 && member === own
      ? { ...member, seen: 'leader' as const, check: undefined }
      : member
  })
  const verdict = judgeStops({ ...evidence, members }).members.find(({ id }) => id === pod.id)
  return verdict !== undefined && !isRefusedByFault(verdict)
}

/**
 * Deleting a pod ignores the budget. So the command first checks that it is still the same pod, and
 * that no other voter has failed since, which works even while the operator is away.
 */
function moveCommand(observed: ObservedState, pod: ObservedPod): string {
  const { namespace } = observed.cluster.meta
  const others = voterPods(observed).filter(each => each !== pod && looksHealthy(each))
  const needsCordon = pod.node !== undefined && pod.isNodeClosed !== true
  return [
    guardedCommand(namespace, `pod/${pod.name}`, `jsonpath={.metadata.uid}=${pod.uid}`),
    ...(others.length === 0
      ? []
      : [
          guardedCommand(
            namespace,
            others.map(({ name }) => `pod/${name}`),
            'condition=Ready',
          ),
        ]),
    ...(needsCordon ? [kubectlCommand(namespace, 'cordon', pod.node)] : []),
    kubectlCommand(namespace, 'delete', 'pod', pod.name),
  ].join(' && ')
}

/**
 * Offers the override, if it would release something. It can't while the operator is paused. Nor
 * can it while a voter is down, because the usual budget and every rollout then wait too.
 */
export function overrideAdvice(observed: ObservedState): string | undefined {
  const { meta, spec } = observed.cluster
  const since = lastingSince(observed)
  const isComplete = knownVoters(observed).every(({ id }) => looksHealthy(voterOf(observed, id)))
  if (since === undefined || spec.paused || !isComplete || areFaultsIgnored(observed))
    return undefined
  const mark = `${Annotation.ignoreFaultsSince}=${since}`
  const words = ['annotate', 'zkcluster', meta.name, mark, '--overwrite']
  return `To restart and drain anyway, at the risk of an outage: ${kubectlCommand(meta.namespace, ...words)}`
}

/** Restores the usual budget without the operator. */
export function releaseCommand({ cluster: { meta } }: ObservedState): string {
  const patch = {
    metadata: { annotations: { [Annotation.drainsHeld]: null } },
    spec: { maxUnavailable: 1 },
  }
  const budget = names.voters(meta.name)
  return kubectlCommand(meta.namespace, 'patch', 'pdb', budget, '--type=merge', '-p', patch)
}
