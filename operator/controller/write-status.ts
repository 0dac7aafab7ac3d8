/** Writes statuses and events. */

import type { Clock } from '../../lib/base/ports.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { POOLS_MAX } from '../api/limits.ts'
import { canonicalJson, type Manifest } from '../api/manifest.ts'
import type { ObjectMeta, ZkObservers } from '../api/objects.ts'
import type { Condition, ZkClusterStatus, ZkObserversStatus } from '../api/types.ts'
import { readCluster } from '../observe/resources.ts'
import type { Plan } from '../plan/plan.ts'
import { toConditions } from '../plan/status/conditions.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { orphanStatus, poolStatus } from '../plan/status/status.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { ObservedState } from '../ports/observed.ts'
import {
  type Announcement,
  adoptionAnnouncements,
  conditionAnnouncements,
  placementAnnouncements,
  poolAnnouncements,
  rebalanceAnnouncements,
  restoreAnnouncements,
  roomAnnouncements,
  scalingAnnouncements,
} from './announce.ts'

export interface StatusWriter {
  readonly ports: { readonly kube: KubeApi }
  readonly clock: Clock
  /**
   * For each cluster, the time at which the zxids, lags and connection counts in its status were
   * last written. These times are lost when the operator restarts, which only costs one extra
   * write.
   */
  readonly figures: Map<string, number>
}

/**
 * The minimum interval between status writes that update only zxids, lags and connection counts,
 * which change all the time. Those figures can therefore be out of date by this interval plus the
 * time between two reconciliations.
 */
const FIGURES_MS = 60_000

/** Writes the statuses that have changed. */
export async function writeStatuses(
  { ports: { kube }, clock, figures }: StatusWriter,
  observed: ObservedState,
  decided: Plan,
  status: ZkClusterStatus,
): Promise<void> {
  const { cluster } = observed
  const key = `${cluster.meta.namespace}/${cluster.meta.name}`
  const nowMs = clock.monotonicMs()
  const isDue = nowMs - (figures.get(key) ?? Number.NEGATIVE_INFINITY) >= FIGURES_MS
  const hasChanged = isDue ? isDifferent : isDifferentBesideFigures
  for (const resource of observed.pools) {
    if (decided.desired.pools.some(({ pool }) => pool.resource === resource)) continue
    if (resource.meta.isDeleting) continue
    const message = `a cluster has at most ${POOLS_MAX} pools of observers`
    await writePoolStatus(
      kube,
      resource,
      orphanStatus(resource, 'NoFreeIds', message, observed.nowMs),
    )
  }
  for (const { pool } of decided.desired.pools) {
    await writePoolStatus(kube, pool.resource, poolStatus(observed, decided, pool), hasChanged)
  }
  // Write the cluster's status after the statuses of its pools. If the API server refuses a pool's
  // status, the cluster's status then doesn't wrongly report success.
  if (hasChanged(status, cluster.status)) {
    await kube.applyStatus(clusterStatusOf(cluster.meta, status))
    const events = [
      ...conditionAnnouncements(status.conditions ?? [], cluster.status.conditions ?? []),
      ...restoreAnnouncements(status, cluster.status),
      ...placementAnnouncements(status, cluster.status),
      ...adoptionAnnouncements(status, cluster.status, observed.predecessor === undefined),
      ...roomAnnouncements(status, cluster.status),
      ...rebalanceAnnouncements(status, cluster.status),
    ]
    await announce(kube, KINDS.cluster, cluster.meta, events)
  }
  if (isDue) figures.set(key, nowMs)
}

/**
 * Reports in the status that the cluster can't be observed, with `what` as the message. The other
 * conditions are kept, although they may be outdated.
 */
export async function reportUnobservable(
  kube: KubeApi,
  namespace: string,
  name: string,
  { reason }: KubeError,
  what: string,
  nowMs: number,
): Promise<void> {
  const found = await kube.get({ ...KINDS.cluster, namespace, name })
  if (found === undefined) return
  const { meta, status: before } = readCluster(found)
  const finding = { reason: `Kubernetes${reason}`, message: what }
  const findings = new Map<string, ConditionFinding>([
    ['Ready', { status: 'Unknown', ...finding }],
    ['Degraded', { status: 'True', ...finding }],
  ])
  const old = before.conditions ?? []
  const changed = toConditions(findings, old, meta.generation, nowMs)
  const others = old.filter(({ type }) => !findings.has(type))
  const status = { ...before, summary: finding.message, conditions: [...changed, ...others] }
  if (!isDifferent(status, before)) return
  await kube.applyStatus(clusterStatusOf(meta, status))
  await announce(kube, KINDS.cluster, meta, conditionAnnouncements(changed, old))
}

export async function writePoolStatus(
  kube: KubeApi,
  { meta, status: before }: ZkObservers,
  status: ZkObserversStatus,
  hasChanged: (now: object, before: object) => boolean = isDifferentBesideFigures,
): Promise<void> {
  if (!hasChanged(status, before)) return
  const { name, namespace } = meta
  await kube.applyStatus({ ...KINDS.pool, metadata: { name, namespace }, status })
  const events = [
    ...poolAnnouncements(status.conditions ?? [], before.conditions ?? []),
    ...scalingAnnouncements(status, before),
  ]
  await announce(kube, KINDS.pool, meta, events)
}

interface WithConditions {
  readonly conditions?: readonly Condition[]
}

interface StatusOwner<Status> {
  readonly kind: Kind
  readonly meta: ObjectMeta
  readonly status: Status
}

/**
 * Writes a status that consists of `fields` and one condition for each entry of `findings`. Does
 * nothing if the object already has that status. Rejects with a conflict if the object has changed
 * since it was read.
 */
export async function writeStatus<Status extends WithConditions>(
  kube: KubeApi,
  { kind, meta, status: before }: StatusOwner<Status>,
  findings: ReadonlyMap<string, ConditionFinding>,
  fields: NoInfer<Status>,
  nowMs: number,
): Promise<void> {
  const { name, namespace, resourceVersion, generation } = meta
  const found = toConditions(findings, before.conditions ?? [], generation, nowMs)
  const status = { ...fields, observedGeneration: generation, conditions: found }
  if (!isDifferent(status, before)) return
  await kube.applyStatus({ ...kind, metadata: { name, namespace, resourceVersion }, status })
}

/**
 * Writes the status of a resource whose only condition is Ready. Returns false if the write fails,
 * for example because the object has changed since it was read. An object that no longer exists
 * counts as written.
 */
export async function writeReadyStatus<Status extends WithConditions>(
  kube: KubeApi,
  object: StatusOwner<Status>,
  finding: ConditionFinding,
  fields: NoInfer<Status>,
  nowMs: number,
): Promise<boolean> {
  try {
    await writeStatus(kube, object, new Map([['Ready', finding]]), fields, nowMs)
    return true
  } catch (error) {
    if (error instanceof KubeError) return error.reason === 'NotFound'
    throw error
  }
}

async function announce(
  kube: KubeApi,
  kind: Kind,
  { name, namespace, uid }: ObjectMeta,
  events: readonly Announcement[],
): Promise<void> {
  for (const each of events)
    await kube.record({ about: { ...kind, namespace, name, uid }, ...each })
}

/**
 * Builds a status update that applies only to the ZkCluster that was observed. A user may have
 * deleted and recreated the ZkCluster in the meantime. The new one must not get the old one's
 * `initialized: true`, because that forbids starting with empty disks, so no member would ever
 * start. The update identifies the ZkCluster by its resource version, because the API server
 * ignores a uid in a status update.
 */
function clusterStatusOf(meta: ObjectMeta, status: ZkClusterStatus): Manifest {
  const { name, namespace, resourceVersion } = meta
  return { ...KINDS.cluster, metadata: { name, namespace, resourceVersion }, status }
}

function isDifferent(now: object, before: object): boolean {
  return canonicalJson(now) !== canonicalJson(before)
}

const FIGURES: ReadonlySet<string> = new Set([
  'zxid',
  'lag',
  'znodes',
  'lastWrite',
  'connections',
  'readLatencyMs',
  'utilizationPercent',
  'load',
  'wantedReplicas',
  'restorableUntil',
  'lastZxid',
  'lastTransactionTime',
])

export function isDifferentBesideFigures(now: object, before: object): boolean {
  return canonicalJson(now, FIGURES) !== canonicalJson(before, FIGURES)
}
