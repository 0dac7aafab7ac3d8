/** PodDisruptionBudgets, which limit how many pods a drain may evict. */
import { KINDS } from '../api/kinds.ts'
import type { Manifest } from '../api/manifest.ts'
import { poolSelector, voterSelector } from './labels.ts'
import { manifest, ownerOf } from './manifest.ts'
import { names } from './names.ts'
import type { DesiredInput, Pool } from './settings.ts'
import { presentVoters } from './zoo-cfg.ts'

/**
 * The voters' budget. A drain may evict one voter at a time. A single voter gets no budget, since
 * it would block every drain. While an ensemble shrinks to one voter, the budget stays until only
 * that voter is left. If the quorum is lost, no voter is ready, and IfHealthyBudget keeps a drain
 * from evicting the remaining ones.
 */
export function voterBudget(input: DesiredInput): Manifest | undefined {
  const { meta, spec } = input.cluster
  const voters = Math.max(spec.voters, presentVoters(input.facts).length)
  if (!spec.disruptionBudget || voters === 1) return undefined
  return manifest(input, KINDS.budget, names.voters(meta.name), {
    spec: {
      maxUnavailable: 1,
      unhealthyPodEvictionPolicy: 'IfHealthyBudget',
      selector: { matchLabels: voterSelector(meta.name) },
    },
  })
}

/** How many observers may be down at a time. At least one, or no restart could ever happen. */
export function allowedAway(maxUnavailable: string, observers: number): number {
  const count = maxUnavailable.endsWith('%')
    ? Math.floor((Number(maxUnavailable.slice(0, -1)) / 100) * observers)
    : Number(maxUnavailable)
  return Math.max(1, count)
}

export function poolBudget(input: DesiredInput, pool: Pool): Manifest {
  const { meta, spec } = pool.resource
  const body = {
    // Give the budget a number and not a percentage, because Kubernetes rounds percentages up,
    // whereas the operator rounds down for its own restarts. Raise the number by the observers that
    // are waiting for room, because they would otherwise use up the budget and block every drain
    // and rollout.
    maxUnavailable: allowedAway(spec.maxUnavailable, spec.replicas) + (pool.waitingForRoom ?? 0),
    // Unhealthy observers may always be evicted, because they hold no data that other members lack.
    unhealthyPodEvictionPolicy: 'AlwaysAllow',
    selector: { matchLabels: poolSelector(spec.cluster, meta.name) },
  }
  const owner = ownerOf('ZkObservers', meta)
  return manifest(input, KINDS.budget, names.pool(meta.name), { spec: body }, { owner })
}
