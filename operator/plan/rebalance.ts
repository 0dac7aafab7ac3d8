/**
 * `spec.rebalanceClients`: one rebalancing after each change of the pods. It is no step of the
 * plan, so it delays neither a repair nor Ready. `status.rebalance` is its only state.
 */

import { defined } from '../../lib/base/defined.ts'
import { OUTCOME_TEXTS, planRound, ROUND_PAUSE_MS } from '../../lib/base/rebalance.ts'
import { textHash } from '../../lib/base/text-hash.ts'
import { formatTime, parseTime } from '../api/time.ts'
import type { RebalanceStatus } from '../api/types.ts'
import { names } from '../desired/names.ts'
import type { Observed, ObservedPod } from '../ports/observed.ts'
import type { Plan } from './plan.ts'

export interface Rebalancing {
  readonly status: RebalanceStatus
  /** The round that `status` already counts. */
  readonly sheds?: readonly PodShed[]
  /** The operator should count again soon. */
  readonly isActive?: boolean
}

interface PodShed {
  readonly pod: string
  readonly address: string
  readonly percentage: number
}

/** Times in a status are cut to whole seconds. */
const PAUSE_MS = ROUND_PAUSE_MS + 1000
const WAITING = 'Clients move when all members serve and the ensemble matches its spec.'

/** One for each group of members that share their clients. Undefined: the spec asks for none. */
export function rebalancings(observed: Observed, plan: Plan): readonly Rebalancing[] | undefined {
  const { cluster, pods, migration } = observed
  if (!cluster.spec.rebalanceClients) return undefined
  const dedicated = plan.desired.pools
    .map(({ pool }) => pool.resource)
    .filter(({ spec }) => spec.dedicated)
    .map(({ meta }) => names.pool(meta.name))
  const shared = names.client(cluster.meta.name)
  const isSettled = plan.step.step === 'settled' && plan.gate.isSettled && migration === undefined
  return [shared, ...dedicated].map(service => {
    const group = pods.filter(({ set }) => service === (dedicated.includes(set) ? set : shared))
    return advance(observed, service, group, isSettled && group.every(takesClients))
  })
}

/** Whether only another change of the pods moves clients again. */
export function hasEnded({ state }: RebalanceStatus): boolean {
  return Object.hasOwn(OUTCOME_TEXTS, state)
}

function takesClients({ isReady, isTerminating, answer }: ObservedPod): boolean {
  return isReady && !isTerminating && answer?.isServing === true
}

function advance(
  { cluster, nowMs }: Observed,
  service: string,
  pods: readonly ObservedPod[],
  isSettled: boolean,
): Rebalancing {
  // A container that restarts keeps its pod, but the pod becomes ready anew.
  const starts = pods.map(({ uid, changedMs }) => `${uid} ${changedMs}`)
  const base = { service, podsHash: textHash(starts.sort().join()), time: formatTime(nowMs) }
  const waiting = { ...base, state: 'Waiting', message: WAITING }
  const before = cluster.status.rebalance?.find(each => each.service === service)
  if (before?.podsHash !== base.podsHash) return { status: waiting, isActive: isSettled }
  if (hasEnded(before)) return { status: before }
  if (!isSettled) {
    return { status: { ...waiting, time: before.time, ...defined({ progress: before.progress }) } }
  }
  // A time far in the future comes from an operator with another clock.
  const sinceMs = Math.abs(nowMs - (parseTime(before.time) ?? 0))
  if (sinceMs < PAUSE_MS) return { status: before, isActive: true }
  const members = pods.map(({ id, answer }) => ({ id, connections: answer?.connections ?? 0 }))
  const decision = planRound(members, before.progress)
  if ('outcome' in decision) {
    const { outcome } = decision
    return { status: { ...base, state: outcome, message: OUTCOME_TEXTS[outcome] } }
  }
  const sheds = pods.flatMap(({ id, name, address }) => {
    const shed = decision.sheds.find(each => each.id === id)
    return shed && address ? [{ pod: name, address, percentage: shed.percentage }] : []
  })
  const message = 'The fullest members disconnect some of their clients.'
  const status = { ...base, state: 'Moving', message, progress: decision.progress }
  return { status, sheds, isActive: true }
}
