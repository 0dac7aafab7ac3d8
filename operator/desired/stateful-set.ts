/** The StatefulSets of voters and of pools. */
import { KINDS } from '../api/kinds.ts'
import type { Manifest, ManifestPart } from '../api/manifest.ts'
import {
  Annotation,
  commonLabels,
  poolSelector,
  SERVES_ALL_CLIENTS_LABELS,
  voterSelector,
} from './labels.ts'
import { type ExtraMetadata, ownedManifest, ownerReferenceTo } from './manifest.ts'
import { names, voterId } from './names.ts'
import { claimedVolumes, claimTemplate, type PodInput, podTemplate } from './pod.ts'
import type { DesiredInput, ObserverPool } from './settings.ts'

/**
 * Pods start in parallel, and only the operator replaces them, because a StatefulSet knows neither
 * the leader nor the quorum.
 */
const MANAGEMENT = {
  podManagementPolicy: 'Parallel',
  updateStrategy: { type: 'OnDelete' },
  revisionHistoryLimit: 5,
} as const

/**
 * Builds the voters' StatefulSet. `replicas` comes from the planner instead of the spec, because
 * members join and leave one at a time. `sizes` has the volume sizes from the existing
 * StatefulSet's claim templates, which Kubernetes doesn't allow to change.
 */
export function voterStatefulSet(
  input: DesiredInput,
  configName: string,
  replicas: number,
  sizes: ReadonlyMap<string, string>,
): Manifest {
  const { meta, spec } = input.cluster
  const selector = voterSelector(meta.name)
  const claimed = claimedVolumes(spec).map(volume => ({
    ...volume,
    ...input.facts.claimSettings?.get(volume.name),
    size: sizes.get(volume.name) ?? volume.size,
  }))
  const pod: PodInput = {
    input,
    set: names.voters(meta.name),
    selector,
    labels: { ...commonLabels(meta.name), ...SERVES_ALL_CLIENTS_LABELS },
    configName,
    firstId: voterId(input.cluster, 0),
    isVoter: true,
    isPinned: false,
    resources: spec.resources,
    placement: spec.placement,
    claimed: claimed.map(volume => volume.name),
  }
  const templates = claimed.map(volume => claimTemplate(spec, volume, selector))
  return statefulSet(pod, replicas, {
    // Kubernetes must keep the PVCs on a scale-down, because the operator's planner decides what
    // happens to the PVCs of removed voters.
    persistentVolumeClaimRetentionPolicy: {
      whenDeleted: spec.storage.whenDeleted,
      whenScaled: 'Retain',
    },
    ...(templates.length === 0 ? {} : { volumeClaimTemplates: templates }),
  })
}

export function poolStatefulSet(
  input: DesiredInput,
  pool: ObserverPool,
  configName: string,
  replicas: number,
): Manifest {
  const { meta, spec } = pool.resource
  const template: PodInput = {
    input,
    set: names.pool(meta.name),
    selector: poolSelector(spec.cluster, meta.name),
    labels: { ...commonLabels(spec.cluster), ...(spec.dedicated ? {} : SERVES_ALL_CLIENTS_LABELS) },
    configName,
    firstId: pool.firstId,
    isVoter: false,
    isPinned: spec.membership === 'Pinned',
    resources: spec.resources,
    placement: spec.placement,
    claimed: [],
  }
  const annotations = { [Annotation.firstId]: String(pool.firstId) }
  return statefulSet(
    template,
    replicas,
    {},
    { annotations, owner: ownerReferenceTo('ZkObservers', meta) },
  )
}

function statefulSet(
  pod: PodInput,
  replicas: number,
  storage: ManifestPart,
  extra: Omit<ExtraMetadata, 'labels'> = {},
): Manifest {
  const { meta, spec } = pod.input.cluster
  const body = {
    ...MANAGEMENT,
    replicas,
    serviceName: names.headless(meta.name),
    minReadySeconds: spec.update.minReadySeconds,
    selector: { matchLabels: pod.selector },
    template: pod.input.facts.keptTemplates?.get(pod.set) ?? podTemplate(pod),
    ...storage,
  }
  const more = { ...extra, labels: pod.selector }
  return ownedManifest(pod.input, KINDS.statefulSet, pod.set, { spec: body }, more)
}
