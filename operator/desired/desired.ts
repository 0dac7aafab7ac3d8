/**
 * Computes all objects that should exist, from the spec and a little of the cluster's current state
 * (`ObservedFacts`).
 */

import { KINDS } from '../api/kinds.ts'
import type { Manifest, ObjectKey } from '../api/manifest.ts'
import { archiverObjects, type DesiredRestore, restoreObjects } from './backup.ts'
import { configMap, discoveryMap, ensembleMap, settingsHash } from './config-map.ts'
import { dashboardService } from './dashboard.ts'
import { poolBudget, voterBudget } from './disruption-budget.ts'
import { ownedManifest } from './manifest.ts'
import { names } from './names.ts'
import { networkPolicy } from './network-policy.ts'
import {
  adoptedServices,
  clientService,
  extraServices,
  headlessService,
  observerServices,
  poolService,
  type ServiceForOrdinal,
  voterServices,
} from './services.ts'
import type { DesiredInput, ObserverPool } from './settings.ts'
import { poolStatefulSet, voterStatefulSet } from './stateful-set.ts'

export interface DesiredPool {
  readonly pool: ObserverPool
  readonly objects: readonly Manifest[]
  readonly set: (replicas: number) => Manifest
  readonly memberService: ServiceForOrdinal | undefined
}

export interface DesiredState {
  readonly input: DesiredInput
  /** The objects that members need in order to start, in the order in which they are applied. */
  readonly foundation: readonly Manifest[]
  /**
   * The PodDisruptionBudget, the NetworkPolicy and the dashboard's Service. These objects are
   * created before the first member starts, but running members don't need them.
   */
  readonly extras: readonly Manifest[]
  /** Objects that are created only after the ensemble has been created. */
  readonly later: readonly Manifest[]
  readonly extraServices: readonly Manifest[]
  /** The archiver's objects. They aren't created until the ensemble exists. */
  readonly archiver: readonly Manifest[]
  readonly restore: DesiredRestore | undefined
  /** Optional objects that the spec doesn't ask for. They may still exist from an earlier spec. */
  readonly unwanted: readonly Omit<ObjectKey, 'namespace'>[]
  readonly voterSet: (replicas: number, sizes?: ReadonlyMap<string, string>) => Manifest
  /**
   * Builds the Service of a single member. Undefined if the spec doesn't ask for a Service per
   * member.
   */
  readonly memberService: ServiceForOrdinal | undefined
  readonly pools: readonly DesiredPool[]
  readonly configName: string
  readonly settingsHash: string
}

const NO_SIZES: ReadonlyMap<string, string> = new Map()

export function buildDesiredState(input: DesiredInput): DesiredState {
  const cluster = input.cluster.meta.name
  const name = names.voters(cluster)
  const config = configMap(input)
  const configName = config.metadata.name
  const page = names.dashboard(cluster)
  const extras = [
    { ...KINDS.budget, name, object: voterBudget(input) },
    { ...KINDS.networkPolicy, name, object: networkPolicy(input) },
    { ...KINDS.service, name: page, object: dashboardService(input) },
  ]
  return {
    input,
    foundation: [...ownAccount(input), headlessService(input), config, ensembleMap(input)],
    extras: extras.flatMap(({ object }) => object ?? []),
    // Clients get access only after the ensemble has been created. Until then, the operator may
    // discard the ensemble and start again.
    later: [
      clientService(input),
      adoptedServices(input),
      discoveryMap(input),
      shortFormPool(input) ?? [],
    ].flat(),
    extraServices: extraServices(input),
    archiver: archiverObjects(input),
    restore: restoreObjects(input),
    unwanted: extras.filter(({ object }) => object === undefined),
    voterSet: withLast((replicas, sizes) => voterStatefulSet(input, configName, replicas, sizes)),
    pools: input.pools.map(pool => ({
      pool,
      objects: [poolService(input, pool), poolBudget(input, pool)],
      set: replicas => poolStatefulSet(input, pool, configName, replicas),
      memberService: observerServices(input, pool),
    })),
    memberService: voterServices(input),
    configName,
    settingsHash: settingsHash(input),
  }
}

/**
 * Builds the cluster's own ServiceAccount, unless the spec names an existing account. The user's
 * account may have the same name as ours, and must not be overwritten.
 */
function ownAccount(input: DesiredInput): readonly Manifest[] {
  const { meta, spec } = input.cluster
  if (spec.pod.serviceAccountName !== undefined) return []
  const body = { automountServiceAccountToken: false }
  const extra = { annotations: spec.pod.serviceAccountAnnotations }
  return [ownedManifest(input, KINDS.account, names.voters(meta.name), body, extra)]
}

/**
 * Wraps `make` so that its last result is cached. Several rules ask for the same StatefulSet while
 * a plan is made, and hashing a StatefulSet takes time.
 */
function withLast(
  make: (replicas: number, sizes: ReadonlyMap<string, string>) => Manifest,
): DesiredState['voterSet'] {
  let last: { replicas: number; sizes: ReadonlyMap<string, string>; set: Manifest } | undefined
  return (replicas, sizes = NO_SIZES) => {
    if (last?.replicas !== replicas || last.sizes !== sizes) {
      last = { replicas, sizes, set: make(replicas, sizes) }
    }
    return last.set
  }
}

/**
 * Builds the ZkObservers for the shorthand `spec.observers`. If `spec.observers` omits `replicas`,
 * the operator leaves that field to an autoscaler.
 */
function shortFormPool(input: DesiredInput): Manifest | undefined {
  const { meta, spec } = input.cluster
  if (spec.observers === undefined) return undefined
  return ownedManifest(input, KINDS.pool, meta.name, {
    spec: { cluster: meta.name, ...spec.observers },
  })
}
