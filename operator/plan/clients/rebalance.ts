/**
 * Implements `spec.rebalanceClients`. Whenever the pods have changed, the operator makes one pass
 * to spread the clients evenly over the members. Rebalancing runs independently of the operator's
 * other steps, so it delays neither repairs nor the cluster's Ready condition. All of its state is
 * in `status.rebalance`.
 */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import {
  EXEMPT_SESSIONS_TEXT,
  planRebalanceRound,
  REBALANCE_OUTCOME_TEXTS,
  ROUND_PAUSE_MS,
} from '../../../lib/base/rebalance.ts'
import { textHash } from '../../../lib/base/text-hash.ts'
import { mergedFindings, shouldHaveClients } from '../../../lib/wire/status/slow-members.ts'
import { formatTime } from '../../api/time.ts'
import type { RebalanceStatus } from '../../api/types.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { elapsedMs } from '../clocks.ts'
import { isPodOutdated, voterPods } from '../context.ts'
import {
  type ClientGroup,
  clientGroups,
  isOverloaded,
  mean,
  movableConnections,
} from '../observers/demand.ts'
import { leavingPods } from '../observers/drain-observers.ts'
import type { Plan } from '../plan.ts'
import type { PodShed } from '../steps.ts'

export interface Rebalancing {
  readonly status: RebalanceStatus
  /**
   * The requests that tell members to close connections in the current round of rebalancing. This
   * round is already counted in `status`.
   */
  readonly sheds?: readonly PodShed[]
  /** True if the operator should count the connections again soon. */
  readonly isActive?: boolean
}

/**
 * The pause between two rounds of rebalancing. It has an extra second, because the timestamps in a
 * status are rounded down to whole seconds.
 */
const PAUSE_MS = ROUND_PAUSE_MS + 1000
/**
 * If members are still overloaded this long after a rebalancing has ended, a new rebalancing
 * begins.
 */
const RETRY_MS = 600_000
const WAITING = 'Clients move when all members serve and the ensemble matches its spec.'
const SLOW = 'No client moves while a member is slow, because it could move to that member.'
const OWN_SERVICE = "If they use a pool's own Service, set dedicated: true on that pool."

/**
 * Returns the state of the rebalancing for each group of members behind one Service. Returns
 * undefined if `spec.rebalanceClients` is off.
 */
export function planRebalancing(
  observed: ObservedState,
  plan: Plan,
): readonly Rebalancing[] | undefined {
  const { cluster, migration } = observed
  if (!cluster.spec.rebalanceClients) return undefined
  // Rebalance even if the operator is still waiting for some observers, as long as it has nothing
  // else to do. Otherwise a single observer that can't start would block rebalancing forever, and
  // no clients would move to the other observers.
  const isQuiet =
    plan.step.step === 'settled' || ['observersReady', 'reportHeldObservers'].includes(plan.rule)
  const isSettled =
    ((isQuiet && plan.gate.isSettled) || isOnlyBusy(observed, plan)) && migration === undefined
  return clientGroups(observed).map(group => {
    const pods = group.pods.filter(pod => pod.isVoter || pod.isReady || pod.problem === undefined)
    const isShrinking = group.pools.some(pool => leavingPods(observed, pool).length > 0)
    return advance(observed, group, pods, isSettled && !isShrinking && pods.every(takesClients))
  })
}

/**
 * Checks whether the ensemble seems unstable only because overload makes a voter lag behind the
 * leader. Rebalancing normally waits for a stable ensemble. It doesn't wait in this case, because
 * an overload is exactly when clients must move.
 */
function isOnlyBusy(observed: ObservedState, { rule }: Plan): boolean {
  return (
    rule === 'waitUntilSettled' &&
    clientGroups(observed).some(isOverloaded) &&
    voterPods(observed).length === observed.cluster.spec.voters &&
    !observed.pods.some(pod => isPodOutdated(observed, pod))
  )
}

/**
 * An overload makes a member and its links look slow too, and waiting for that to pass would keep
 * the clients that cause it in place. So a finding doesn't count if it is about an overloaded
 * member with more than its share of the clients, because that member is going to lose clients.
 */
function couldClientsMoveToSlowMember(observed: ObservedState, group: ClientGroup): boolean {
  const share = mean(group.pods, pod => movableConnections(observed, pod))
  const crowded = group.pods.filter(
    pod => movableConnections(observed, pod) > share && isOverloaded({ ...group, pods: [pod] }),
  )
  const findings = mergedFindings(observed.pods.flatMap(({ answer }) => answer?.slow ?? []))
  const unexplained = findings.filter(finding =>
    crowded.every(({ id }) => shouldHaveClients(id, [finding])),
  )
  return !group.pods.every(({ id }) => shouldHaveClients(id, unexplained))
}

/** Whether the rebalancing has an outcome. */
export function hasRebalanceEnded({ state }: RebalanceStatus): boolean {
  return Object.hasOwn(REBALANCE_OUTCOME_TEXTS, state)
}

function takesClients({ isReady, isTerminating, answer }: ObservedPod): boolean {
  return isReady && !isTerminating && answer?.isServing === true
}

function advance(
  observed: ObservedState,
  group: ClientGroup,
  pods: readonly ObservedPod[],
  isSettled: boolean,
): Rebalancing {
  const { cluster, nowMs } = observed
  const { service } = group
  // Include the time at which each pod last became ready or unready, so that the hash also changes
  // when a container restarts. The pod's uid stays the same in that case.
  const starts = pods.map(({ uid, changedMs }) => `${uid} ${changedMs}`)
  const base = { service, podsHash: textHash(starts.sort().join()), time: formatTime(nowMs) }
  const waiting = { ...base, state: 'Waiting', message: WAITING }
  const before = cluster.status.rebalance?.find(each => each.service === service)
  if (before?.podsHash !== base.podsHash) return { status: waiting, isActive: isSettled }
  const sinceMs = elapsedMs(observed, before.time)
  const isRetry = isSettled && sinceMs >= RETRY_MS && isOverloaded(group)
  if (hasRebalanceEnded(before) && !isRetry) return { status: before }
  if (!isSettled) {
    return {
      status: { ...waiting, time: before.time, ...omitUndefined({ progress: before.progress }) },
    }
  }
  if (couldClientsMoveToSlowMember(observed, { ...group, pods })) {
    return {
      status: hasRebalanceEnded(before) ? before : { ...waiting, time: before.time, message: SLOW },
    }
  }
  if (sinceMs < PAUSE_MS) return { status: before, isActive: true }
  const exemptsOwners = cluster.spec.rebalanceExempt === 'EphemeralOwners'
  const members = pods.map(pod => ({ id: pod.id, connections: movableConnections(observed, pod) }))
  const decision = planRebalanceRound(members, before.progress)
  if ('outcome' in decision) {
    const { outcome } = decision
    const isMixed = outcome === 'NoEffect' && group.pools.some(({ spec }) => !spec.dedicated)
    const message = [
      REBALANCE_OUTCOME_TEXTS[outcome],
      isMixed && OWN_SERVICE,
      exemptsOwners && EXEMPT_SESSIONS_TEXT,
    ]
      .filter(Boolean)
      .join(' ')
    return { status: { ...base, state: outcome, message } }
  }
  const sheds = pods.flatMap(({ id, name, address }) => {
    const shed = decision.sheds.find(each => each.id === id)
    return shed && address
      ? [{ pod: name, address, percentage: shed.percentage, exemptsOwners }]
      : []
  })
  const message = 'The fullest members disconnect some of their clients.'
  const status = { ...base, state: 'Moving', message, progress: decision.progress }
  return { status, sheds, isActive: true }
}
