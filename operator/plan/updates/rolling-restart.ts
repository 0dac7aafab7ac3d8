/**
 * Rolling restarts: observers first, then followers. The leader restarts last, after it has handed
 * over its leadership.
 */

import { maxUnavailableObservers } from '../../desired/disruption-budget.ts'
import { names } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { canaryReadyForMs } from '../clocks.ts'
import {
  isCommittedVoter,
  isPodOutdated,
  joinWithAnd,
  type PlanRule,
  refusedPod,
  refusedStep,
  unprocessedTemplateText,
  voterPods,
  waitStep,
} from '../context.ts'
import { type Leader, type LeadingPod, problemSuffix } from '../gate.ts'
import { fitsInPlaceOf, waitingForRoom } from '../placement/no-room.ts'
import type { Step } from '../steps.ts'
import { fittestToLead } from '../stops/evidence.ts'
import { nextToStop, restartsAsCure } from '../stops/refusals.ts'
import { growingClaims, growsAtStart, mountProblem } from '../storage/volumes.ts'
import { isUnreadyTooLong } from '../voters/repair.ts'
import { changeText } from './changes.ts'
import { sparingMemory } from './lowered-memory.ts'
import { isRestartRequested, requestedRestartText } from './restarts.ts'

export const rollingRestart: PlanRule = ({ observed, gate }) => {
  if (observed.cluster.spec.update.strategy === 'OnDelete' || !gate.isSettled) return undefined
  const observers = rollObservers(observed)
  if (observers !== undefined) return observers
  const due = voterPods(observed).filter(pod => reasonToRestart(observed, pod) !== undefined)
  if (due.length === 0) return undefined
  const canary = canaryOf(observed)
  if (canary !== undefined) return canary
  return restartNext(observed, due, gate.leader)
}

/** Restarts one of the voters that are due, unless it couldn't work with its new pod. */
function restartNext(
  observed: ObservedState,
  due: readonly ObservedPod[],
  leader: Leader,
): Step | undefined {
  const able = due.filter(pod => mountProblem(observed, pod) === undefined)
  const [stuck] = due
  if (able.length === 0 && stuck !== undefined) {
    const message = mountProblem(observed, stuck)
    return refusedStep('VolumeNotGrown', `${stuck.name} could not start again: ${message}`)
  }
  const { due: spared, held } = sparingMemory(observed, able)
  if (held !== undefined) return held
  const next = nextToStop(observed, spared, leader.id)
  if (next !== undefined && next.id !== leader.id) return restart(observed, next)
  return leader.old === undefined ? restartLeader(observed, leader) : undefined
}

/**
 * Waits for `canarySeconds` after the first voter has restarted with the new template. That way, a
 * bad template takes down only that voter.
 */
function canaryOf(observed: ObservedState): Step | undefined {
  const { canarySeconds } = observed.cluster.spec.update
  // A value of 0 turns the wait off. This needs its own check, because the canary's measured age
  // (`canaryReadyForMs`) is negative if its Kubernetes node's clock is slightly ahead. The
  // comparison below would then still wait.
  if (canarySeconds === 0) return undefined
  const [first, ...others] = voterPods(observed).filter(pod => !isPodOutdated(observed, pod))
  if (first === undefined || others.length > 0) return undefined
  if (canaryReadyForMs(observed, first) >= canarySeconds * 1000) return undefined
  return waitStep('Canary', `only ${first.name} runs the new template, for ${canarySeconds} s`)
}

/**
 * Waits until the StatefulSet controller has processed the new pod template. Until then, the
 * operator can't tell which pods are outdated. This rule runs after the rule `roll`, which restarts
 * the outdated pods.
 */
export const awaitTemplate: PlanRule = ({ observed }) => {
  const message = unprocessedTemplateText(observed)
  return message === undefined ? undefined : waitStep('TemplateNotSeen', message)
}

/**
 * Restarts a member whose pod has the annotation for that, also with the strategy OnDelete. An
 * observer waits for the rest of its pool, and a leader hands over first.
 */
export const restartOnRequest: PlanRule = ({ observed, gate }) => {
  if (!gate.isSettled) return undefined
  const due = observed.pods.filter(pod => isRestartRequested(observed, pod))
  const isPoolWhole = ({ set, uid }: ObservedPod): boolean => {
    const ready = observed.pods.filter(
      pod => pod.set === set && (pod.uid === uid || (pod.isReady && !pod.isTerminating)),
    )
    return ready.length >= (observed.sets.get(set)?.replicas ?? 0)
  }
  const observer = due.find(pod => !pod.isVoter && isPoolWhole(pod))
  if (observer !== undefined) return restart(observed, observer)
  const voters = due.filter(pod => pod.isVoter)
  return voters.length === 0 ? undefined : restartNext(observed, voters, gate.leader)
}

function reasonToRestart(
  observed: ObservedState,
  pod: ObservedPod,
): 'Changed' | 'VolumeGrown' | undefined {
  if (isPodOutdated(observed, pod)) return 'Changed'
  return growsAtStart(observed, pod) ? 'VolumeGrown' : undefined
}

function restartText(observed: ObservedState, pod: ObservedPod): string {
  const reason = reasonToRestart(observed, pod)
  if (reason === undefined) return requestedRestartText(pod)
  return reason === 'VolumeGrown'
    ? `restarting ${pod.name} to finish resizing its file system`
    : `restarting ${pod.name}, because ${changeText(observed, pod)}`
}

function restart(observed: ObservedState, pod: ObservedPod): Step {
  const reason = reasonToRestart(observed, pod) ?? 'Requested'
  const what = restartText(observed, pod)
  const message = restartsAsCure(observed, pod)
    ? `${what}. It could not come back as it is now, but this change may cure that, and the other voters don't need it`
    : what
  const growing = growingClaims(observed, pod)
  return { step: 'restartPod', pod, growing, reason, message }
}

/**
 * Chooses the next leader among the ready followers. It prefers a follower without faults, then
 * one on a node that isn't being drained, and then one that already runs the current pod template.
 */
export function chooseNextLeader(
  observed: ObservedState,
  leader: LeadingPod,
): ObservedPod | undefined {
  const ready = voterPods(observed).filter(
    pod => pod.id !== leader.id && isCommittedVoter(observed, pod.id) && pod.isReady,
  )
  const followers = fittestToLead(observed, ready)
  const staying = followers.filter(pod => pod.isNodeClosed !== true)
  return (
    staying.find(pod => !isPodOutdated(observed, pod)) ??
    staying[0] ??
    followers.find(pod => !isPodOutdated(observed, pod)) ??
    followers[0]
  )
}

function restartLeader(observed: ObservedState, leader: LeadingPod): Step {
  const successor = chooseNextLeader(observed, leader)
  if (successor === undefined) return restart(observed, leader)
  return {
    step: 'passLead',
    from: leader,
    to: successor.id,
    thenRestart: true,
    growing: growingClaims(observed, leader),
    message: `transferring leadership to ${successor.name} before ${restartText(observed, leader)}`,
  }
}

/**
 * Restarts the observers of each pool in batches of `maxUnavailable`. If an observer fails, all
 * further restarts stop. An observer that is only waiting for room on a node or in a quota doesn't
 * count as failed, because that wait doesn't show that the new pod template is broken. Such an
 * observer doesn't delay the restart of the voters either.
 */
function rollObservers(observed: ObservedState): Step | undefined {
  for (const resource of observed.pools) {
    const set = names.pool(resource.meta.name)
    const pods = observed.pods.filter(pod => pod.set === set)
    const due = pods.filter(pod => isPodOutdated(observed, pod) && !pod.isTerminating)
    const broken = due.find(pod => !pod.isReady)
    const waiting = waitingForRoom(observed, set)
    const away = pods.filter(
      pod => pod.isTerminating || !(pod.isReady || waiting.includes(pod.name)),
    )
    // A pod that takes too long to terminate counts as failed too. On an unreachable node, the old
    // pod never finishes stopping, so its replacement is never created.
    const failed = away.find(
      pod =>
        !pod.isReady &&
        (pod.isTerminating || !isPodOutdated(observed, pod)) &&
        isUnreadyTooLong(observed, pod),
    )
    if (failed !== undefined) {
      const what = failed.isTerminating ? 'does not stop' : 'does not become ready'
      return refusedStep(
        'ObserverNotReady',
        `${failed.name} ${what}${problemSuffix(failed)}: the rolling restart is on hold`,
      )
    }
    const fresh = away.filter(pod => pod.isTerminating || !isPodOutdated(observed, pod))
    const found = observed.sets.get(set)
    // Some observers may already be waiting for room on a node or in a quota. In that case, restart
    // a pod only if its replacement needs no more resources than the pod itself. A larger
    // replacement wouldn't start, and the pool would lose one observer after another.
    const next =
      broken ??
      due.find(pod => waiting.length === 0 || fitsInPlaceOf(found?.footprint, pod.footprint))
    if (next === undefined && fresh.length === 0) continue
    // An observer whose old pod is gone and whose new pod doesn't exist yet also counts as
    // unavailable.
    const replicas = Math.max(pods.length, found?.replicas ?? 0)
    const known = new Set([...pods.map(pod => pod.name), ...waiting])
    const missing = next === broken ? 0 : Math.max(0, replicas - known.size)
    const allowed = maxUnavailableObservers(resource.spec.maxUnavailable, replicas)
    if (next !== undefined && fresh.length + missing < allowed) return restart(observed, next)
    if (!hasWork(observed)) continue
    if (fresh.length > 0) {
      return waitStep('ObserverStarting', `waiting for ${joinWithAnd(fresh.map(pod => pod.name))}`)
    }
    const refusal = found && refusedPod(observed, found)
    return refusal === undefined
      ? waitStep('ObserverStarting', `waiting for a new pod of ${set}`)
      : refusedStep('ObserverRefused', refusal)
  }
  return undefined
}

/**
 * Reports outdated observers whose restart is on hold because Kubernetes has no room for the new
 * pods of their pool.
 */
export const reportHeldObservers: PlanRule = ({ observed }) => {
  if (observed.cluster.spec.update.strategy === 'OnDelete') return undefined
  const held = observed.pods.filter(
    pod =>
      !pod.isVoter && isPodOutdated(observed, pod) && waitingForRoom(observed, pod.set).length > 0,
  )
  if (held.length === 0) return undefined
  return refusedStep(
    'ObserverNotReady',
    `the restart of ${joinWithAnd(held.map(pod => pod.name))} is on hold, because there is no room for observers with the new resources or placement. Add capacity, or undo that change`,
  )
}

/**
 * Whether any member still has to restart. If none does, there is no need to wait for an unready
 * observer.
 */
function hasWork(observed: ObservedState): boolean {
  return observed.pods.some(pod => reasonToRestart(observed, pod) !== undefined)
}

/**
 * Moves the leadership to another voter when the leader's Kubernetes node is being drained, before
 * the leader's pod is evicted.
 */
export const handOverOnNodeDrain: PlanRule = ({ observed, gate }) => {
  if (!gate.isSettled || gate.leader.old !== undefined) return undefined
  if (gate.leader.isNodeClosed !== true) return undefined
  const successor = chooseNextLeader(observed, gate.leader)
  if (successor === undefined || successor.isNodeClosed !== false) return undefined
  return {
    step: 'passLead',
    from: gate.leader,
    to: successor.id,
    thenRestart: false,
    message: `the node of ${gate.leader.name} is about to be drained: transferring leadership to ${successor.name}`,
  }
}
