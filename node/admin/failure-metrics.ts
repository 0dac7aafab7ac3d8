/**
 * The metrics about refusals, crashes and lost roles. Their only label is a kind from a fixed list,
 * so no client can add a time series.
 */
import { JOIN_TROUBLES } from '../../lib/wire/status/failure-kinds.ts'
import { ALL_REFUSAL_KINDS } from '../../lib/wire/status/refusals.ts'
import { joinProblemOf } from './problem-fields.ts'
import type { AdminView } from './view.ts'

export const FAILURE_METRICS = {
  zkcluster_refusals_total:
    'The number of connections, logins and requests that the member has refused since it started. The label `kind` says why.',
  zkcluster_cannot_join:
    '1 while the member has been unable to join its ensemble for five seconds, and knows why. The label `kind` names the cause.',
  zkcluster_recent_crashes:
    'The number of times that the member has crashed or was killed in the last hour, up to 20.',
  zkcluster_role_losses_total:
    'The number of times that the member has lost its role since it started, apart from hand-overs.',
} as const

export interface FailureFamily {
  readonly name: keyof typeof FAILURE_METRICS
  readonly type: 'counter' | 'gauge'
  readonly values: readonly {
    readonly labels: Readonly<Record<string, string>>
    readonly value: number
  }[]
}

/** Every kind has a sample, because `increase` misses the first step of a new time series. */
export function readFailureMetrics(view: AdminView): readonly FailureFamily[] {
  const refusals = ALL_REFUSAL_KINDS.map(kind => ({
    labels: { kind },
    value: view.refusals.total(kind),
  }))
  const ofAll: FailureFamily[] = [
    { name: 'zkcluster_refusals_total', type: 'counter', values: refusals },
    {
      name: 'zkcluster_recent_crashes',
      type: 'gauge',
      values: [{ labels: {}, value: view.crashes().length }],
    },
  ]
  const quorum = view.quorum()
  if (quorum === undefined) return ofAll
  const cause = joinProblemOf(view)?.kind
  const causes = JOIN_TROUBLES.map(kind => ({ labels: { kind }, value: Number(kind === cause) }))
  const losses = [{ labels: {}, value: quorum.roleLosses?.total ?? 0 }]
  return [
    ...ofAll,
    { name: 'zkcluster_cannot_join', type: 'gauge', values: causes },
    { name: 'zkcluster_role_losses_total', type: 'counter', values: losses },
  ]
}
