/** Writes statuses and events. */

import type { Clock } from '../../lib/base/ports.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { POOLS_MAX } from '../api/limits.ts'
import { canonical, type Manifest } from '../api/manifest.ts'
import type { ObjectMeta, ZkObservers } from '../api/objects.ts'
import type { Condition, ZkClusterStatus, ZkObserversStatus } from '../api/types.ts'
import { readCluster } from '../observe/resources.ts'
import { conditions } from '../plan/conditions.ts'
import type { Finding } from '../plan/finding.ts'
import type { Plan } from '../plan/plan.ts'
import { orphanStatus, poolStatus } from '../plan/status.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { Observed } from '../ports/observed.ts'
import {
  type Announcement,
  announcements,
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
   * When zxids, lags and connections were last written, by cluster. This is lost when the operator
   * restarts, which only costs one extra write.
   */
  readonly figures: Map<string, number>
}

/**
 * Zxids, lags and connection counts change all the time. If nothing else has changed, the status is
 * written only this often. Those figures can therefore be out of date by this long, plus the time
 * between two reconciliations.
 */
const FIGURES_MS = 60_000

/** Writes the statuses that have changed. */
export async function writeStatuses(
  { ports: { kube }, clock, figures }: StatusWriter,
  observed: Observed,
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
  // Write the cluster's status last, so that it doesn't report success if a pool's status is
  // refused.
  if (hasChanged(status, cluster.status)) {
    await kube.applyStatus(clusterStatusOf(cluster.meta, status))
    const events = [
      ...announcements(status.conditions ?? [], cluster.status.conditions ?? []),
      ...restoreAnnouncements(status, cluster.status),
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
  const findings = new Map<string, Finding>([
    ['Ready', { status: 'Unknown', ...finding }],
    ['Degraded', { status: 'True', ...finding }],
  ])
  const old = before.conditions ?? []
  const changed = conditions(findings, old, meta.generation, nowMs)
  const others = old.filter(({ type }) => !findings.has(type))
  const status = { ...before, summary: finding.message, conditions: [...changed, ...others] }
  if (!isDifferent(status, before)) return
  await kube.applyStatus(clusterStatusOf(meta, status))
  await announce(kube, KINDS.cluster, meta, announcements(changed, old))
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
 * Writes `fields` and a condition for each finding, unless the object has them already. Rejects
 * with a conflict if the object has changed since it was read.
 */
export async function writeStatus<Status extends WithConditions>(
  kube: KubeApi,
  { kind, meta, status: before }: StatusOwner<Status>,
  findings: ReadonlyMap<string, Finding>,
  fields: NoInfer<Status>,
  nowMs: number,
): Promise<void> {
  const { name, namespace, resourceVersion, generation } = meta
  const found = conditions(findings, before.conditions ?? [], generation, nowMs)
  const status = { ...fields, observedGeneration: generation, conditions: found }
  if (!isDifferent(status, before)) return
  await kube.applyStatus({ ...kind, metadata: { name, namespace, resourceVersion }, status })
}

/**
 * Writes the status of a kind whose only condition is Ready. Returns false if the object has
 * changed since it was read.
 */
export async function writeReadyStatus<Status extends WithConditions>(
  kube: KubeApi,
  object: StatusOwner<Status>,
  finding: Finding,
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
 * recreated the ZkCluster since. If the new ZkCluster got `initialized: true` from its predecessor,
 * its members wouldn't be allowed to start with empty disks, so none would ever start. The update
 * identifies the ZkCluster by its resource version, because the API server ignores a uid in a
 * status update.
 */
function clusterStatusOf(meta: ObjectMeta, status: ZkClusterStatus): Manifest {
  const { name, namespace, resourceVersion } = meta
  return { ...KINDS.cluster, metadata: { name, namespace, resourceVersion }, status }
}

function isDifferent(now: object, before: object): boolean {
  return canonical(now) !== canonical(before)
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

function isDifferentBesideFigures(now: object, before: object): boolean {
  return canonical(now, FIGURES) !== canonical(before, FIGURES)
}
