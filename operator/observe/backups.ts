/** Observes the archiver, the restore Job and the ZkBackups of a cluster. */

import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkBackup, ZkCluster } from '../api/objects.ts'
import {
  annotationOf,
  conditionOf,
  controllerUid,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import type { RestoreStatus } from '../api/types.ts'
import { CHECK_CONTAINER, FOUND_ANNOTATION, RESTORE_CONTAINER } from '../desired/backup.ts'
import { Label, Role } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type {
  BackupPod,
  ObservedArchiveCheck,
  ObservedArchiver,
  ObservedBackups,
  ObservedRestore,
} from '../ports/observed.ts'
import { lastTerminationOf, podProblem } from './pods.ts'
import { newestWarning } from './refusals.ts'
import { readBackup } from './resources.ts'
import { readObject } from './stateful-sets.ts'

interface Ports {
  readonly kube: KubeApi
  readonly ensemble: EnsembleApi
}

/** Lists a cluster's ZkBackups. The list is empty if the kind isn't installed. */
export async function observeBackupRequests(
  kube: KubeApi,
  namespace: string,
  cluster: string,
): Promise<readonly ZkBackup[]> {
  const all = (await ignoreKubeError('NotFound', kube.list(KINDS.backup, namespace, ''))) ?? []
  return all.filter(each => textAt(each, 'spec', 'cluster') === cluster).map(readBackup)
}

/**
 * Whether the cluster may have an archiver or a restore Job, which can outlast their fields in the
 * spec. The archiver's ConfigMap is deleted after the archiver, and the Job soon after the first
 * start.
 */
function mayHaveBackupPods(
  { meta, spec, status }: ZkCluster,
  known: readonly LiveObject[],
): boolean {
  const traces = [names.backup(meta.name), names.archiver(meta.name)]
  return (
    (spec.backup ?? spec.restore ?? status.restore) !== undefined ||
    status.initialized !== true ||
    known.some(({ metadata }) => traces.includes(metadata.name))
  )
}

/** Observes a cluster's backups. `known` holds the cluster's objects that have already been read. */
export async function observeBackups(
  ports: Ports,
  cluster: ZkCluster,
  known: readonly LiveObject[],
): Promise<{ readonly backups: ObservedBackups; readonly objects: readonly LiveObject[] }> {
  const { kube } = ports
  const { namespace, name } = cluster.meta
  const requests = await observeBackupRequests(kube, namespace, name)
  if (!mayHaveBackupPods(cluster, known)) return { backups: { requests }, objects: [] }
  const [deployments, jobs, pods] = await Promise.all([
    kube.list(KINDS.deployment, namespace, `${Label.cluster}=${name}`),
    kube.list(KINDS.job, namespace, `${Label.cluster}=${name}`),
    kube.list(KINDS.pod, namespace, `${Label.backupOf}=${name}`),
  ])
  const podsOf = (role: string): LiveObject[] =>
    pods
      .filter(pod => pod.metadata.labels?.[Label.role] === role)
      .sort((a, b) => createdMs(b) - createdMs(a))
  const named = (objects: readonly LiveObject[], wanted: string): LiveObject | undefined =>
    objects.find(({ metadata }) => metadata.name === wanted)
  const job = named(jobs, names.restore(name))
  const check = job && observeCheck(job, podsOf(Role.restore))
  const [archiver, restore] = await Promise.all([
    observeArchiver(ports, named(deployments, names.archiver(name)), podsOf(Role.archiver)),
    observeRestore(kube, check ? undefined : job, podsOf(Role.restore)),
  ])
  return { backups: { requests, archiver, restore, check }, objects: [...deployments, ...jobs] }
}

function createdMs({ metadata }: LiveObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0
}

function readBackupPod(pod: LiveObject | undefined): BackupPod | undefined {
  if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return undefined
  return { ...readObject(pod), createdMs: createdMs(pod) }
}

/** Returns why a pod isn't running. Kubernetes reports a missing Secret only in an event. */
async function notRunningReason(kube: KubeApi, pod: LiveObject): Promise<string | undefined> {
  const isPending = textAt(pod, 'status', 'phase') === 'Pending'
  return (
    podProblem(pod) ?? (isPending ? await newestWarning(kube, [pod], 'FailedMount', 0) : undefined)
  )
}

async function observeArchiver(
  { kube, ensemble }: Ports,
  deployment: LiveObject | undefined,
  pods: readonly LiveObject[],
): Promise<ObservedArchiver> {
  const pod = pods.find(({ metadata }) => metadata.deletionTimestamp === undefined)
  const isRunning = textAt(pod, 'status', 'phase') === 'Running'
  const address = isRunning ? textAt(pod, 'status', 'podIP') : undefined
  const answer = address === undefined ? undefined : await ensemble.describeArchiver(address)
  const refusal = textAt(conditionOf(deployment, 'ReplicaFailure'), 'message')
  const [container] = listAt(deployment, 'spec', 'template', 'spec', 'containers')
  return {
    pods: pods
      .filter(each => !['Failed', 'Succeeded'].includes(textAt(each, 'status', 'phase') ?? ''))
      .map(each => ({
        name: each.metadata.name,
        uid: each.metadata.uid,
        node: textAt(each, 'spec', 'nodeName'),
        isTerminating: each.metadata.deletionTimestamp !== undefined,
      })),
    image: textAt(container, 'image'),
    address,
    answer,
    pod: readBackupPod(pod),
    problem: pod === undefined ? refusal : await notRunningReason(kube, pod),
  }
}

/** Returns undefined if the Job restores a backup instead. */
function observeCheck(
  job: LiveObject,
  pods: readonly LiveObject[],
): ObservedArchiveCheck | undefined {
  const containers = listAt(job, 'spec', 'template', 'spec', 'containers')
  if (!containers.some(each => textAt(each, 'name') === CHECK_CONTAINER)) return undefined
  const own = pods.filter(each => controllerUid(each) === job.metadata.uid)
  const done = own.find(hasSucceeded)
  const container = jobContainer(done ?? own[0])
  const recorded = annotationOf(job, FOUND_ANNOTATION)
  const { timeline, time } = resultIn(
    recorded ?? textAt(container, 'state', 'terminated', 'message'),
  )
  return {
    createdMs: createdMs(job),
    hasFailed: (numberAt(container, 'restartCount') ?? 0) > 0,
    isComplete: done !== undefined,
    isRecorded: recorded !== undefined,
    found: timeline === undefined ? undefined : omitUndefined({ timeline, time }),
  }
}

async function observeRestore(
  kube: KubeApi,
  job: LiveObject | undefined,
  pods: readonly LiveObject[],
): Promise<ObservedRestore> {
  const own = pods.filter(each => job !== undefined && controllerUid(each) === job.metadata.uid)
  const done = own.find(hasSucceeded)
  const [pod] = own
  const container = jobContainer(done ?? pod)
  const isComplete = done !== undefined || conditionOf(job, 'Complete')?.['status'] === 'True'
  const refusal =
    job && !pod && !isComplete ? await newestWarning(kube, [job], 'FailedCreate', 0) : undefined
  const hasRestarted = (numberAt(container, 'restartCount') ?? 0) > 0
  const isRunning = 'running' in objectAt(container, 'state')
  return {
    hasPod: pods.length > 0,
    isLingering: done !== undefined && textAt(done, 'status', 'phase') !== 'Succeeded',
    result: isComplete ? resultIn(textAt(container, 'state', 'terminated', 'message')) : undefined,
    // A container that keeps failing runs briefly between restarts, and its pod is Ready during
    // that time. So also check how the container last exited.
    problem:
      pod === undefined
        ? refusal
        : ((await notRunningReason(kube, pod)) ?? lastTerminationOf(container)),
    hasFailed:
      refusal !== undefined || hasRestarted || (numberAt(job, 'status', 'failed') ?? 0) > 0,
    failedPod: hasRestarted && !isRunning && !isComplete ? readBackupPod(pod) : undefined,
  }
}

/** The status of the Job's own container. A service mesh may have added others to the pod. */
function jobContainer(pod: LiveObject | undefined): Json | undefined {
  const all = listAt(pod, 'status', 'containerStatuses')
  return all.find(each => [RESTORE_CONTAINER, CHECK_CONTAINER].includes(textAt(each, 'name') ?? ''))
}

/**
 * Whether the Job's command has succeeded. The pod may still be running then, because an injected sidecar
 * never ends.
 */
function hasSucceeded(pod: LiveObject): boolean {
  const exitCode = numberAt(jobContainer(pod), 'state', 'terminated', 'exitCode')
  return exitCode === 0 || textAt(pod, 'status', 'phase') === 'Succeeded'
}

/**
 * Parses the JSON report that `zk` leaves in the Job's pod. The result is empty if there is no
 * report, for example because the pod is gone.
 */
function resultIn(message: string | undefined): RestoreStatus {
  let report: Json
  try {
    report = JSON.parse(message ?? '') as Json
  } catch {
    return {}
  }
  const [timeline, zxid, time, digest] = ['timeline', 'zxid', 'time', 'digest'].map(key =>
    textAt(report, key),
  )
  return omitUndefined({
    timeline,
    zxid,
    time,
    digest,
    znodes: numberAt(report, 'znodes'),
    maxBufferBytes: numberAt(report, 'maxBufferBytes'),
    largestZnode: textAt(report, 'largestZnode'),
  })
}
