/**
 * Restarts a voter that shares its node with too many others, so that the scheduler moves it. A
 * preferred anti-affinity only counts when a pod starts, so voters end up together after drains.
 *
 * The scheduler may put the voter back, for example because the other node is full. So each attempt
 * is recorded before the restart. Unless it has helped, the next one waits for different nodes.
 */
import { textHash } from '../../../lib/base/text-hash.ts'
import { nodeSeparationOf } from '../../desired/affinity.ts'
import { Annotation, voterSelector } from '../../desired/labels.ts'
import { names } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { type PlanRule, voterPods, voterSetOf } from '../context.ts'
import { quorumSize } from '../gate.ts'
import type { Step } from '../steps.ts'
import { refusalOfStep } from '../stops/refusals.ts'

/** All voters must have been ready for this long, because another drain may be about to follow. */
const CALM_MS = 60_000
/** The pause after an attempt that didn't help. It doubles with each further one. */
const RETRY_MS = 600_000

interface Attempt {
  readonly podUid: string
  /** How many voters had to move. */
  readonly excess: number
  /** A hash of the nodes to which they could move. */
  readonly nodes: string
  readonly atMs: number
  /** How many attempts before this one haven't helped. */
  readonly failures: number
}

export const separateVoters: PlanRule = ({ observed, gate }) => {
  if (!gate.isSettled) return undefined
  const excess = excessOf(observed)
  if (excess === 0) {
    const message = 'the voters run on separate nodes again'
    return observed.lastSeparation === undefined ? undefined : recording(observed, null, message)
  }
  const voters = voterPods(observed)
  const isCalm = voters.every(
    pod => pod.isNodeClosed !== true && Math.abs(observed.nowMs - pod.changedMs) >= CALM_MS,
  )
  if (!isCalm || separationObstacle(observed) !== undefined) return undefined
  const last = lastAttempt(observed)
  const movable = movableVoters(observed)
  const pod =
    movable.find(({ uid }) => uid === last?.podUid) ??
    movable.find(({ id }) => id !== gate.leader.id) ??
    movable[0]
  if (pod === undefined) return undefined
  const message = `restarting ${pod.name}, so that it leaves the node ${pod.node}, which it shares with other voters`
  const restart: Step = { step: 'restartPod', pod, reason: 'SharedNode', message }
  // Nobody has asked for this restart, so the status shouldn't report it as held.
  if (refusalOfStep(observed, restart) !== undefined) return undefined
  if (pod.uid === last?.podUid) return restart
  const failures = last === undefined || excess < last.excess ? 0 : last.failures + 1
  const attempt = {
    podUid: pod.uid,
    excess,
    nodes: nodesHash(observed),
    atMs: observed.nowMs,
    failures,
  }
  return recording(observed, attempt, `${pod.name} will move to another node`)
}

/** Says why voters that share a node stay there. Undefined if one of them is going to move. */
export function separationObstacle(observed: ObservedState): string | undefined {
  const { meta, spec } = observed.cluster
  const separation = nodeSeparationOf(voterSetOf(observed)?.affinity, voterSelector(meta.name))
  if (separation !== 'Preferred') return 'their affinity does not separate them'
  if (spec.paused) return 'spec.paused is true'
  if (spec.update.strategy === 'OnDelete') return 'update.strategy is OnDelete'
  if (voterPods(observed).every(pod => pod.otherNodes === undefined)) {
    return 'the operator knows of no other node, either because voters are still changing or because it may not read nodes'
  }
  const margin = marginOf(observed)
  const room = [...new Set(voterPods(observed).flatMap(pod => pod.otherNodes ?? []))]
    .map(node => margin - votersOn(observed, node))
    .reduce((sum, free) => sum + free, 0)
  if (room < excessOf(observed)) return 'too few other nodes can run them and mount their volumes'
  const last = lastAttempt(observed)
  const isPending = movableVoters(observed).some(({ uid }) => uid === last?.podUid)
  if (last === undefined || isPending || excessOf(observed) < last.excess) return undefined
  const isDue = observed.nowMs - last.atMs >= RETRY_MS * 2 ** last.failures
  return isDue && last.nodes !== nodesHash(observed)
    ? undefined
    : 'a restart has found no room on another node. Add a node, or make room and restart one of them'
}

function marginOf(observed: ObservedState): number {
  const { length } = voterPods(observed)
  return length - quorumSize(length)
}

function votersOn(observed: ObservedState, node: string): number {
  return voterPods(observed).filter(pod => pod.node === node).length
}

/** How many voters must move until the ensemble survives the loss of any node. */
function excessOf(observed: ObservedState): number {
  const margin = marginOf(observed)
  const nodes = margin === 0 ? [] : [...new Set(voterPods(observed).flatMap(pod => pod.node ?? []))]
  return nodes.reduce((sum, node) => sum + Math.max(0, votersOn(observed, node) - margin), 0)
}

function movableVoters(observed: ObservedState): readonly ObservedPod[] {
  return voterPods(observed).filter(({ otherNodes = [] }) => otherNodes.length > 0)
}

function nodesHash(observed: ObservedState): string {
  const nodes = new Set(voterPods(observed).flatMap(pod => pod.otherNodes ?? []))
  return textHash([...nodes].sort().join())
}

function lastAttempt({ lastSeparation }: ObservedState): Attempt | undefined {
  const [podUid = '', nodes = '', ...figures] = lastSeparation?.split(' ') ?? []
  const [excess = 0, atMs = 0, failures = 0] = figures.map(each => Number(each) || 0)
  return podUid === '' ? undefined : { podUid, nodes, excess, atMs, failures }
}

function recording(
  { cluster, objects }: ObservedState,
  attempt: Attempt | null,
  message: string,
): Step | undefined {
  const object = objects.get(`ConfigMap/${names.ensemble(cluster.meta.name)}`)
  const text =
    attempt &&
    [attempt.podUid, attempt.nodes, attempt.excess, attempt.atMs, attempt.failures].join(' ')
  const annotations = { [Annotation.lastSeparation]: text }
  return object && { step: 'label', object, labels: {}, annotations, message }
}
