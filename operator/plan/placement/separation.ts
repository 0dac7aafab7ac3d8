/**
 * Decides when `separateNodes: Required` takes effect for members that so far have only the user's
 * own affinity. The rule restarts the members. If two voters share a node, one of them may then
 * find no node to run on, so the operator waits until each member has a node of its own.
 */
import type { Labels } from '../../api/manifest.ts'
import type { Placement } from '../../api/types.ts'
import { nodeSeparationOf } from '../../desired/affinity.ts'
import { poolSelector, voterSelector } from '../../desired/labels.ts'
import { names } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { joinWithAnd } from '../context.ts'

/** The voters, or the observers of a pool. */
interface Group {
  readonly set: string
  readonly placement: Placement
  readonly selector: Labels
}

function groupsOf({ cluster: { meta, spec }, pools }: ObservedState): readonly Group[] {
  return [
    { set: names.voters(meta.name), placement: spec.placement, selector: voterSelector(meta.name) },
    ...pools.map(pool => ({
      set: names.pool(pool.meta.name),
      placement: pool.spec.placement,
      selector: poolSelector(meta.name, pool.meta.name),
    })),
  ]
}

/**
 * Returns the StatefulSets to which the anti-affinity of `separateNodes` isn't added yet. Their
 * pods get only the user's own affinity.
 */
export function postponedSeparations(observed: ObservedState): ReadonlySet<string> {
  const postponed = groupsOf(observed).filter(group => isPostponed(observed, group))
  return new Set(postponed.map(group => group.set))
}

function isPostponed(observed: ObservedState, group: Group): boolean {
  const { affinity, separateNodes } = group.placement
  if (separateNodes !== 'Required') return false
  const set = observed.sets.get(group.set)
  const pods = observed.pods.filter(pod => pod.set === group.set)
  // The StatefulSet is missing while it is being recreated. In that case, read its former affinity
  // from one of its pods.
  const present = set ?? pods[0]
  if (affinity === undefined || present?.affinity === undefined) return false
  if (nodeSeparationOf(present.affinity, group.selector) !== 'Off') return false
  const nodes = new Set(pods.flatMap(pod => pod.node ?? []))
  const isVoters = group.set === names.voters(observed.cluster.meta.name)
  // Also count voters that have no pod right now. Such a voter's volume may tie it to a node that
  // another voter uses.
  const needed = Math.max(
    pods.length,
    set?.replicas ?? 0,
    isVoters ? observed.cluster.spec.voters : 0,
  )
  return nodes.size < needed
}

/** Explains why `separateNodes: Required` isn't in force yet. Undefined if it is. */
export function postponedSeparationText(
  observed: ObservedState,
  postponed: ReadonlySet<string> = new Set(),
): string | undefined {
  for (const { set } of groupsOf(observed)) {
    if (!postponed.has(set)) continue
    const pods = observed.pods.filter(pod => pod.set === set && pod.node !== undefined)
    const node = pods.find(pod => pods.some(each => each !== pod && each.node === pod.node))?.node
    if (node === undefined) continue
    const together = joinWithAnd(pods.filter(pod => pod.node === node).map(pod => pod.name))
    return `separateNodes: Required takes effect once every member has a node of its own, but ${together} share the node ${node}. Make sure that another node has room, cordon ${node}, delete one of these pods, and uncordon the node again`
  }
  return undefined
}
