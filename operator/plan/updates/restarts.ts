/**
 * Handles restarts that a user requests. The pod template holds the time of the last request, so a
 * newer request makes the pods outdated. No restart is caused by removing the `restartedAt`
 * annotation, by recreating the ZkCluster or by rolling back the template.
 */
import { textAt } from '../../api/read.ts'
import { parseTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'

/**
 * Returns when a restart of the whole cluster was last requested. Users request one with
 * `spec.restartedAt`, or by giving the ZkCluster the annotation that `kubectl rollout restart`
 * uses.
 */
export function restartAsked(observed: ObservedState): string | undefined {
  const { meta, spec } = observed.cluster
  const all = [...observed.sets.values(), ...observed.pods]
  const known = all.map(each => each.restartAsked).reduce(later, undefined)
  return later(known, later(spec.restartedAt, meta.annotations[Annotation.restartedAt]))
}

/** The annotation doesn't count in a pod template, where it would restart the pods forever. */
export function isRestartRequested({ sets }: ObservedState, pod: ObservedPod): boolean {
  const inherited = textAt(
    sets.get(pod.set)?.template,
    'metadata',
    'annotations',
    Annotation.restart,
  )
  return pod.isRestartRequested === true && !pod.isTerminating && inherited === undefined
}

export function requestedRestartText({ name }: ObservedPod): string {
  return `restarting ${name}, because its pod has the annotation ${Annotation.restart}`
}

/** When `kubectl rollout restart` was last run for each StatefulSet. */
export function rolloutRestartTimes(observed: ObservedState): ReadonlyMap<string, string> {
  const restarts = new Map<string, string>()
  // Put the pods first and the StatefulSets last. If `later` can't parse one of its two times, it
  // returns the second one. In that case, the StatefulSet's value should win.
  const pods = observed.pods.map(({ set, restartedAt }) => ({ name: set, restartedAt }))
  for (const { name, restartedAt } of [...pods, ...observed.sets.values()]) {
    const latest = later(restarts.get(name), restartedAt)
    if (latest !== undefined) restarts.set(name, latest)
  }
  return restarts
}

/**
 * Returns the later of two times. The values come from users, so they may not be valid times. If
 * either one is invalid, the result is `next`.
 */
function later(known: string | undefined, next: string | undefined): string | undefined {
  if (next === undefined) return known
  const [knownMs, nextMs] = [parseTime(known), parseTime(next)]
  return knownMs !== undefined && nextMs !== undefined && nextMs <= knownMs ? known : next
}
