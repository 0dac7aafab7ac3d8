/** Observes the archiver, the restore Job and the ZkBackups of a cluster. */

import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { hasErrorReason } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkBackup, ZkCluster } from '../api/objects.ts'
import { conditionOf, controllerUid, listAt, numberAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import type { RestoreStatus } from '../api/types.ts'
import { RESTORE_CONTAINER } from '../desired/backup.ts'
import { Label, Role } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedArchiver, ObservedBackups, ObservedRestore } from '../ports/observed.ts'
import { lastTerminationOf, podProblem } from './pods.ts'
import { newestWarning } from './refusals.ts'
import { readBackup } from './resources.ts'

interface Ports {
  readonly kube: KubeApi
  readonly ensemble: EnsembleApi
}

/**
 * Lists a cluster's ZkBackups. The list is empty if the kind isn't installed, or if the operator
 * has the permissions of an older version.
 */
export async function observeBackupRequests(
  kube: KubeApi,
  namespace: string,
  cluster: string,
): Promise<readonly ZkBackup[]> {
  const all = await kube.list(KINDS.backup, namespace, '').catch((error: unknown) => {
    if (hasErrorReason(error, 'NotFound', 'Forbidden')) return []
    throw error
  })
  return all.filter(each => textAt(each, 'spec', 'cluster') === cluster).map(readBackup)
}

/**
 * Observes a cluster's backups. `known` holds the cluster's objects that have already been read.
 * The archiver and the restore Job use a ServiceAccount that is never deleted. If `known` lacks
 * that account, the cluster has never had an archiver or a restore Job, so this function doesn't
 * look for them.
 */
export async function observeBackups(
  ports: Ports,
  { meta: { namespace, name } }: ZkCluster,
  known: readonly LiveObject[],
): Promise<{ readonly backups: ObservedBackups; readonly objects: readonly LiveObject[] }> {
  const { kube } = ports
  const isUsed = known.some(
    ({ kind, metadata }) => kind === KINDS.account.kind && metadata.name === names.backup(name),
  )
  const requests = await observeBackupRequests(kube, namespace, name)
  if (!isUsed) return { backups: { requests }, objects: [] }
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
  const [archiver, restore] = await Promise.all([
    observeArchiver(ports, named(deployments, names.archiver(name)), podsOf(Role.archiver)),
    observeRestore(kube, named(jobs, names.restore(name)), podsOf(Role.restore)),
  ])
  return { backups: { requests, archiver, restore }, objects: [...deployments, ...jobs] }
}

function createdMs({ metadata }: LiveObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0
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
    problem: pod === undefined ? refusal : await notRunningReason(kube, pod),
  }
}

async function observeRestore(
  kube: KubeApi,
  job: LiveObject | undefined,
  pods: readonly LiveObject[],
): Promise<ObservedRestore> {
  const own = pods.filter(each => job !== undefined && controllerUid(each) === job.metadata.uid)
  const done = own.find(hasRestored)
  const [pod] = own
  const container = restoreContainer(done ?? pod)
  const isComplete = done !== undefined || conditionOf(job, 'Complete')?.['status'] === 'True'
  const refusal =
    job && !pod && !isComplete ? await newestWarning(kube, [job], 'FailedCreate', 0) : undefined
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
    hasFailed: refusal !== undefined || (numberAt(container, 'restartCount') ?? 0) > 0,
  }
}

/**
 * The status of the restore's container. A service mesh may have added other containers to the pod.
 */
function restoreContainer(pod: LiveObject | undefined): Json | undefined {
  const all = listAt(pod, 'status', 'containerStatuses')
  return all.find(each => textAt(each, 'name') === RESTORE_CONTAINER)
}

/**
 * Whether the restore has succeeded. The pod may still be running then, because an injected sidecar
 * never ends.
 */
function hasRestored(pod: LiveObject): boolean {
  const exitCode = numberAt(restoreContainer(pod), 'state', 'terminated', 'exitCode')
  return exitCode === 0 || textAt(pod, 'status', 'phase') === 'Succeeded'
}

/**
 * Parses the JSON report that `zk restore` leaves in its pod. The result is empty if there is no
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
