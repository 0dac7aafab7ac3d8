/** Finds voters that would fail together, because they share a node or a zone. */
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { isCommittedVoter, joinWithAnd, voterPods } from '../context.ts'
import { separationObstacle } from './separate-voters.ts'

export interface SharedNodeOrZone {
  readonly reason: 'SharedNode' | 'SharedZone'
  readonly text: string
  /**
   * True if the spec asks for the separation that is missing: separate nodes for `SharedNode`, or
   * separate zones for `SharedZone`.
   */
  readonly isUnwanted: boolean
}

/**
 * Finds a node or zone that holds more than `margin` synchronised voters. `margin` is the number of
 * voters that the ensemble can afford to lose.
 */
export function sharedNodeOrZone(
  observed: ObservedState,
  margin: number,
): SharedNodeOrZone | undefined {
  const { separateNodes, separateZones } = observed.cluster.spec.placement
  const synced = voterPods(observed).filter(
    pod => pod.answer?.isServing === true && isCommittedVoter(observed, pod.id),
  )
  const places = [
    ['SharedNode', describeColocation(synced, margin, 'node'), separateNodes !== 'Off'],
    [
      'SharedZone',
      describeColocation(synced, margin, 'zone'),
      separateZones && separateNodes !== 'Off',
    ],
  ] as const
  const found = places.flatMap(([reason, text, isUnwanted]) =>
    text === undefined ? [] : [{ reason, text, isUnwanted }],
  )
  return found.find(place => place.isUnwanted) ?? found[0]
}

/** Describes the voters that would fail together, and says whether one of them will move. */
export function sharedText(observed: ObservedState, { reason, text }: SharedNodeOrZone): string {
  if (reason !== 'SharedNode') return text
  return `${text}; ${separationObstacle(observed) ?? 'the operator is about to move one of them'}`
}

function describeColocation(
  pods: readonly ObservedPod[],
  margin: number,
  kind: 'node' | 'zone',
): string | undefined {
  for (const { [kind]: place } of pods) {
    const there = pods.filter(pod => pod[kind] === place).map(pod => pod.name)
    if (place === undefined || there.length <= margin) continue
    const where = `${kind === 'node' ? 'on node' : 'in zone'} ${place}`
    return `${joinWithAnd(there)} run ${where}, whose loss stops the ensemble`
  }
  return undefined
}
