/** Converts Kubernetes pods into the `ObservedPod` values that the planner uses. */

import type { Json } from '../api/crd.ts'
import { MEMBER_CONTAINER_NAME } from '../api/limits.ts'
import { conditionOf, listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { Annotation, Label, Role } from '../desired/labels.ts'
import { ordinalOf } from '../desired/names.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod, PodSetup } from '../ports/observed.ts'
import { containerStatuses, isCrashLooping, lastCrashTimeMs } from './crashes.ts'
import { readFootprint } from './footprint.ts'
import { readAuth } from './logins.ts'
import { readClientTls, readKerberos, readMemberTls } from './tls.ts'

/**
 * Converts a pod to an `ObservedPod`, without the fields that require asking its member or reading
 * its node. Returns undefined if the pod belongs to no known StatefulSet.
 */
export function readPod(
  object: LiveObject,
  firstIds: ReadonlyMap<string, number>,
): Omit<ObservedPod, 'answer' | 'isNodeClosed' | 'zone' | 'nodeAddress'> | undefined {
  const { metadata } = object
  const owner = metadata.ownerReferences?.find(each => each.controller)
  const set = owner?.name ?? setOfOrphan(metadata.name)
  const firstId = firstIds.get(set)
  const ordinal = ordinalOf(set, metadata.name)
  if (firstId === undefined || ordinal === undefined) return undefined
  const ready = conditionOf(object, 'Ready')
  const createdMs = parseTime(metadata.creationTimestamp) ?? 0
  return {
    name: metadata.name,
    uid: metadata.uid,
    set,
    ordinal,
    id: firstId + ordinal,
    isVoter: metadata.labels?.[Label.role] === Role.voter,
    isReady: ready?.['status'] === 'True',
    changedMs: parseTime(textAt(ready, 'lastTransitionTime')) ?? createdMs,
    isTerminating: metadata.deletionTimestamp !== undefined,
    revision: metadata.labels?.['controller-revision-hash'],
    address: textAt(object, 'status', 'podIP'),
    node: textAt(object, 'spec', 'nodeName'),
    credentialsUid: metadata.annotations?.[Annotation.credentials],
    problem: podProblem(object),
    crashedMs: lastCrashTimeMs(object),
    startedMs: memberStartTimeMs(object),
    isBeingRestored: isBeingRestored(object),
    isRestartRequested: metadata.annotations?.[Annotation.restart] !== undefined,
    namesDisposableVolumes: metadata.annotations?.[Annotation.disposableVolumes] !== undefined,
    ...readPodSetup(object),
  }
}

function memberStartTimeMs(pod: LiveObject): number | undefined {
  const member = containerStatuses(pod).find(each => textAt(each, 'name') === MEMBER_CONTAINER_NAME)
  return parseTime(textAt(member, 'state', 'running', 'startedAt'))
}

/**
 * The current and the former name of the init container that Velero adds to a pod for a file-system
 * restore.
 */
const RESTORE_HELPERS: ReadonlySet<unknown> = new Set(['restore-wait', 'restic-wait'])

function isBeingRestored(pod: LiveObject): boolean {
  const isHelper = (container: Json): boolean => RESTORE_HELPERS.has(textAt(container, 'name'))
  if (!listAt(pod, 'spec', 'initContainers').some(isHelper)) return false
  const status = listAt(pod, 'status', 'initContainerStatuses').find(isHelper)
  const isOver = numberAt(status, 'state', 'terminated', 'exitCode') === 0
  return !isOver && textAt(pod, 'status', 'phase') !== 'Running'
}

/**
 * Derives the StatefulSet's name from a pod's name. This is needed because pods have no owner while
 * their StatefulSet is being recreated.
 */
function setOfOrphan(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('-')))
}

/** Reads the settings of a pod, or of the pod template of a StatefulSet. */
export function readPodSetup(pod: unknown): PodSetup {
  const member = listAt(pod, 'spec', 'containers').find(
    each => textAt(each, 'name') === MEMBER_CONTAINER_NAME,
  )
  const affinity = objectAt(pod, 'spec', 'affinity')
  return {
    image: textAt(member, 'image'),
    restartedAt: textAt(pod, 'metadata', 'annotations', Annotation.restartedAt),
    restartAsked: textAt(pod, 'metadata', 'annotations', Annotation.restartAsked),
    footprint: readFootprint(pod),
    affinity: Object.keys(affinity).length === 0 ? undefined : affinity,
    configMaps: listAt(pod, 'spec', 'volumes')
      .map(volume => textAt(volume, 'configMap', 'name'))
      .filter(name => name !== undefined),
    memberTls: readMemberTls(pod),
    clientTls: readClientTls(pod),
    kerberos: readKerberos(pod),
    auth: readAuth(pod),
  }
}

/**
 * Returns why a pod isn't running, or undefined if no problem is known. The text is the scheduler's
 * message, or a container's failure reason and last message.
 */
export function podProblem(object: LiveObject): string | undefined {
  const isReady = conditionOf(object, 'Ready')?.['status'] === 'True'
  const scheduled = conditionOf(object, 'PodScheduled')
  if (scheduled?.['status'] === 'False') {
    return `${textAt(scheduled, 'reason') ?? 'Pending'}: ${textAt(scheduled, 'message') ?? ''}`
  }
  for (const status of containerStatuses(object)) {
    const problem = containerProblem(status) ?? (isReady ? undefined : crashText(status))
    if (problem === undefined) continue
    const name = textAt(status, 'name')
    return name === MEMBER_CONTAINER_NAME ? problem : `container ${name}: ${problem}`
  }
  return undefined
}

/** Maximum length of a quoted member message. */
const MESSAGE_MAX = 1000

function containerProblem(status: Json): string | undefined {
  const waiting = objectAt(status, 'state', 'waiting')
  const ended = objectAt(status, 'state', 'terminated')
  // Ignore an init container that has finished, such as that of a service mesh.
  if (numberAt(ended, 'exitCode') === 0) return undefined
  const reason = textAt(waiting, 'reason') ?? textAt(ended, 'reason')
  if (reason === undefined || reason === 'ContainerCreating' || reason === 'PodInitializing') {
    return undefined
  }
  return withLastWords(reason, status)
}

/** Describes a container that is in a crash loop but happens to be running now. */
function crashText(status: Json): string | undefined {
  return isCrashLooping(status) ? lastTerminationOf(status) : undefined
}

/**
 * Describes the last exit of a container that has been restarted. Returns undefined if it was never
 * restarted.
 */
export function lastTerminationOf(status: Json | undefined): string | undefined {
  const count = numberAt(status, 'restartCount') ?? 0
  if (status === undefined || count === 0) return undefined
  return withLastWords(`ended ${count === 1 ? 'once' : `${count} times`}`, status)
}

function withLastWords(reason: string, status: Json): string {
  const waiting = objectAt(status, 'state', 'waiting')
  const ended = objectAt(status, 'state', 'terminated')
  const before = objectAt(status, 'lastState', 'terminated')
  const last = textAt(ended, 'message') ?? textAt(before, 'message') ?? textAt(waiting, 'message')
  const code = numberAt(ended, 'exitCode') ?? numberAt(before, 'exitCode')
  // Prefer a specific cause such as OOMKilled to the generic `Error`.
  const cause = textAt(before, 'reason') ?? 'Error'
  const how = cause === 'Error' || cause === reason ? '' : `, ${cause}`
  const exit = code === undefined ? '' : `${how}, exit code ${code}`
  return last === undefined
    ? `${reason}${exit}`
    : `${reason}${exit}: ${last.trim().slice(-MESSAGE_MAX)}`
}
