/** Finds voters that would fail together, because they share a node or a zone. */
import type { Observed, ObservedPod } from '../ports/observed.ts'
import { isCommittedVoter, listed, voterPods } from './world.ts'

export interface SharedPlace {
  readonly reason: 'SharedNode' | 'SharedZone'
  readonly text: string
  /** False if the spec allows voters to share this node or zone. */
  readonly isUnwanted: boolean
}

/** A node or zone that holds more synchronised voters than the ensemble can lose (`margin`). */
export function sharedPlace(observed: Observed, margin: number): SharedPlace | undefined {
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

function describeColocation(
  pods: readonly ObservedPod[],
  margin: number,
  kind: 'node' | 'zone',
): string | undefined {
  for (const { [kind]: place } of pods) {
    const there = pods.filter(pod => pod[kind] === place).map(pod => pod.name)
    if (place === undefined || there.length <= margin) continue
    const where = `${kind === 'node' ? 'on node' : 'in zone'} ${place}`
    return `${listed(there)} run ${where}, whose loss stops the ensemble`
  }
  return undefined
}
