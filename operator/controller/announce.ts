/** Creates Kubernetes events when conditions change, for users who only watch events. */
import type { Condition, ZkClusterStatus, ZkObserversStatus } from '../api/types.ts'
import { hasRebalanceEnded } from '../plan/clients/rebalance.ts'
import { SCALING_OBSTACLES } from '../plan/observers/scaling-obstacles.ts'
import type { EventRecord } from '../ports/kube-api.ts'

/**
 * The types of conditions that are reported as events. Each type maps to the status that indicates
 * a problem.
 */
const REPORTED: Readonly<Record<string, Condition['status']>> = {
  Degraded: 'True',
  QuorumAvailable: 'False',
  DataAtRisk: 'True',
  DataSetAside: 'True',
  MemoryShort: 'True',
  MemberSlow: 'True',
  BudgetConflict: 'True',
  BackupHealthy: 'False',
}

/**
 * Conditions with this reason cause no event, because an election is over before an administrator
 * could react.
 */
const SHORT = 'Electing'

/**
 * The conditions of an observer pool that are reported as events. A pool's other conditions repeat
 * those of the cluster.
 */
const REPORTED_FOR_POOLS: Readonly<Record<string, Condition['status']>> = { Ready: 'False' }

/**
 * The reasons of a `Ready=False` condition which mean that the operator can't manage an observer
 * pool. Only these cause an event. A pool that is merely not ready yet gets none.
 */
const POOL_REFUSALS: readonly string[] = ['ClusterNotFound', 'NoFreeIds']

export type Announcement = Omit<EventRecord, 'about'>

/**
 * Returns an event for each condition that has started to report a problem, reports it for a
 * different reason, or has recovered.
 */
export function conditionAnnouncements(
  now: readonly Condition[],
  before: readonly Condition[],
  told: Readonly<Record<string, Condition['status']>> = REPORTED,
): readonly Announcement[] {
  return now.flatMap((condition): readonly Announcement[] => {
    const bad = told[condition.type]
    if (bad === undefined) return []
    const old = before.find(each => each.type === condition.type)
    const wasBad = old?.status === bad && old.reason !== SHORT
    const { reason, message } = condition
    if (condition.status === bad) {
      if (reason === SHORT) return []
      return wasBad && old.reason === reason ? [] : [{ type: 'Warning', reason, message }]
    }
    return wasBad ? [{ type: 'Normal', reason, message }] : []
  })
}

/** Warns when so many voters come to share a node that its loss would stop the ensemble. */
export function placementAnnouncements(
  now: ZkClusterStatus,
  before: ZkClusterStatus,
): readonly Announcement[] {
  const shared = ({ conditions = [] }: ZkClusterStatus): Condition | undefined =>
    conditions.find(({ type, reason }) => type === 'FaultTolerant' && reason === 'SharedNode')
  const message = shared(now)?.message
  if (message === undefined || message === shared(before)?.message) return []
  return [{ type: 'Warning', reason: 'SharedNode', message }]
}

/**
 * Returns a warning if a restore found no data. The warning also appears when a new cluster starts
 * for the first time, because the operator can't tell a new, empty archive from a mistyped
 * destination.
 */
export function restoreAnnouncements(
  now: ZkClusterStatus,
  before: ZkClusterStatus,
): readonly Announcement[] {
  if (now.restore?.zxid !== '0x0' || before.restore?.zxid === '0x0') return []
  const message =
    'the archive holds no data, so the ensemble starts empty. If you expected data, correct ' +
    'backup.destination, delete the ZkCluster and the claims of its members, and apply it again'
  return [{ type: 'Warning', reason: 'StartedEmpty', message }]
}

/**
 * Warns if an adoption stops waiting for the old servers' settings although the spec is unchanged.
 * Their StatefulSet is then gone, and the members start rather than prolong the outage.
 */
export function adoptionAnnouncements(
  now: ZkClusterStatus,
  before: ZkClusterStatus,
  isOldSetGone: boolean,
): readonly Announcement[] {
  const waiting = ({ conditions = [] }: ZkClusterStatus): Condition | undefined =>
    conditions.find(({ reason }) => reason === 'SettingsDiffer')
  const lost = waiting(before)
  if (!isOldSetGone || lost === undefined || waiting(now) !== undefined) return []
  if (now.observedGeneration !== before.observedGeneration) return []
  const message = `The old StatefulSet was deleted too early, so the members start anyway. The last warning was: ${lost.message}`
  return [{ type: 'Warning', reason: 'SettingsLost', message }]
}

/** An event for each running pod that has to stop to make room for a voter. */
export function roomAnnouncements(
  { room: now }: ZkClusterStatus,
  { room: before }: ZkClusterStatus,
): readonly Announcement[] {
  if (now?.limits === undefined || now.lastStopped === undefined) return []
  if (before?.limits !== undefined && before.lastStopped === now.lastStopped) return []
  const message = `Stopping ${now.lastStopped} to make room for the voter ${now.voter}.`
  return [{ type: 'Warning', reason: 'MakingRoom', message }]
}

/**
 * Returns an event when a rebalance starts to move clients, and another when it ends. A rebalance
 * that moves no clients causes no events.
 */
export function rebalanceAnnouncements(
  now: ZkClusterStatus,
  before: ZkClusterStatus,
): readonly Announcement[] {
  return (now.rebalance ?? []).flatMap((status): readonly Announcement[] => {
    const { service, state } = status
    const hadBegun =
      before.rebalance?.find(each => each.service === service)?.progress !== undefined
    const message = `Service ${service}: ${status.message}`
    if (!hadBegun)
      return state === 'Moving' ? [{ type: 'Normal', reason: 'Rebalancing', message }] : []
    if (state === 'Balanced') return [{ type: 'Normal', reason: 'Rebalanced', message }]
    return hasRebalanceEnded(status)
      ? [{ type: 'Warning', reason: 'RebalanceStopped', message }]
      : []
  })
}

/**
 * Returns an event when a pool's autoscaler changes the number of observers, or reports a new
 * reason why it can't add observers.
 */
export function scalingAnnouncements(
  { autoscaling: now }: ZkObserversStatus,
  { autoscaling: before }: ZkObserversStatus,
): readonly Announcement[] {
  const { reason = '', message = '', lastStep } = now ?? {}
  if (lastStep !== undefined && lastStep.time !== before?.lastStep?.time) {
    return [{ type: 'Normal', reason: 'ObserversScaled', message: lastStep.message }]
  }
  const isNewObstacle = Object.hasOwn(SCALING_OBSTACLES, reason) && reason !== before?.reason
  return isNewObstacle ? [{ type: 'Warning', reason: 'ScalingLimited', message }] : []
}

/** Returns the events for an observer pool that the operator can't manage. */
export function poolAnnouncements(
  now: readonly Condition[],
  before: readonly Condition[],
): readonly Announcement[] {
  return conditionAnnouncements(now, before, REPORTED_FOR_POOLS).filter(each =>
    POOL_REFUSALS.includes(each.reason),
  )
}
