/**
 * Problems that Kubernetes reports only as events, while it retries with growing pauses. Pods are
 * missing because the API server refuses them: a quota, Pod Security, an admission webhook, a
 * missing priority class. Claims get no volume because their class or snapshot does not exist.
 * Pods do not start on their node because their volume is attached to another one, or because IP
 * addresses have run out.
 */

import { unless } from '../../lib/kubernetes/errors.ts'
import { textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { names } from '../desired/names.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod } from '../ports/observed.ts'
import { quotaRefusals } from './quotas.ts'

/** Maximum length of a quoted API server message. */
const MESSAGE_MAX = 1000

/**
 * `create Pod zk-0 in StatefulSet zk failed error: ...`, with an optional claim before the pod.
 * Newer versions of Kubernetes start with a capital letter.
 */
const MESSAGE = /^[Cc]reate (Claim \S+ )?Pod (\S+) in StatefulSet \S+ (failed error: |success)/

/** Returns the refusals by pod. Only the newest event about a pod counts. */
export function refusedPods(events: readonly LiveObject[]): ReadonlyMap<string, string> {
  const newest = new Map<string, { readonly atMs: number; readonly refusal: string | undefined }>()
  for (const event of events) {
    const message = textAt(event, 'message') ?? ''
    const match = MESSAGE.exec(message)
    if (match === null) continue
    const [all, claim, pod = '', outcome] = match
    const isRefusal = outcome !== 'success'
    // A created claim says nothing about its pod.
    if (!isRefusal && claim !== undefined) continue
    const refusal = isRefusal ? message.slice(all.length).slice(0, MESSAGE_MAX) : undefined
    const atMs = timeOf(event)
    const known = newest.get(pod)
    // Timestamps have a resolution of one second. Within the same second, success counts.
    const isNewer = known === undefined || atMs > known.atMs
    if (isNewer || (atMs === known.atMs && !isRefusal)) newest.set(pod, { atMs, refusal })
  }
  const refused = new Map<string, string>()
  for (const [pod, { refusal }] of newest) if (refusal !== undefined) refused.set(pod, refusal)
  return refused
}

function timeOf(event: LiveObject): number {
  return (
    parseTime(textAt(event, 'series', 'lastObservedTime')) ??
    parseTime(textAt(event, 'lastTimestamp')) ??
    parseTime(textAt(event, 'eventTime')) ??
    parseTime(event.metadata.creationTimestamp) ??
    0
  )
}

/**
 * Reads an object's events. If the operator may not read them, there are none, and the cause stays
 * unknown.
 */
async function eventsAbout(
  kube: KubeApi,
  { apiVersion, kind, metadata: { namespace, name, uid } }: LiveObject,
): Promise<readonly LiveObject[]> {
  const about = { apiVersion, kind, namespace, name, uid }
  return (await unless('Forbidden', kube.eventsAbout(about))) ?? []
}

/** Refusals of pods, for StatefulSets that lack pods. */
export async function observeRefusals(
  kube: KubeApi,
  sets: readonly LiveObject[],
): Promise<ReadonlyMap<string, string>> {
  const found = await Promise.all(sets.map(async set => eventsAbout(kube, set)))
  const byQuotas = await Promise.all(sets.map(async set => quotaRefusals(kube, set)))
  return new Map([...refusedPods(found.flat()), ...byQuotas.flat()])
}

/**
 * Why claims have no volume and scheduled pods do not start: the newest warning
 * about each, by name.
 */
export async function observePending(
  kube: KubeApi,
  claims: readonly LiveObject[],
  pods: readonly LiveObject[],
): Promise<ReadonlyMap<string, string>> {
  const placed = pods.filter(pod => textAt(pod, 'spec', 'nodeName') !== undefined)
  const pending = [...claims, ...placed].filter(
    each => textAt(each, 'status', 'phase') === 'Pending',
  )
  const found = await Promise.all(
    pending.map(async object => {
      const events = await eventsAbout(kube, object)
      const warnings = events.filter(
        // Scheduling failures are stale once a pod has a node.
        event =>
          textAt(event, 'type') === 'Warning' && textAt(event, 'reason') !== 'FailedScheduling',
      )
      const message = newestMessage(warnings)
      return message === undefined ? [] : [[object.metadata.name, message] as const]
    }),
  )
  return new Map(found.flat())
}

/**
 * The newest event about these objects with this reason, or undefined if there was none since
 * `sinceMs`.
 */
export async function newestWarning(
  kube: KubeApi,
  objects: readonly LiveObject[],
  reason: string,
  sinceMs: number,
): Promise<string | undefined> {
  const found = await Promise.all(objects.map(async object => eventsAbout(kube, object)))
  return newestMessage(
    found.flat().filter(event => textAt(event, 'reason') === reason && timeOf(event) >= sinceMs),
  )
}

function newestMessage(events: readonly LiveObject[]): string | undefined {
  const [newest] = events.toSorted((a, b) => timeOf(b) - timeOf(a))
  return textAt(newest, 'message')?.slice(0, MESSAGE_MAX)
}

/**
 * Adds the warnings to a pod, with its claim's problem first, because the scheduler's message about
 * a missing volume says less.
 */
export function withWarnings(pod: ObservedPod, pending: ReadonlyMap<string, string>): ObservedPod {
  const problems = (['data', 'log', 'data-log', 'datalog'] as const).flatMap(volume => {
    const claim = names.claim(volume, pod.name)
    const message = pending.get(claim)
    return message === undefined ? [] : [`claim ${claim}: ${message}`]
  })
  const own = pod.problem ?? pending.get(pod.name)
  const all = [problems, own ?? []].flat()
  return all.length === 0 ? pod : { ...pod, problem: all.join('; ') }
}
