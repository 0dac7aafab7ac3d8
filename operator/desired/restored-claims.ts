/**
 * Builds the PersistentVolumeClaims whose volumes are restored from a VolumeSnapshot or a backup.
 */
import { KINDS } from '../api/kinds.ts'
import { contentHash, type Labels, type Manifest, type ManifestPart } from '../api/manifest.ts'
import { Annotation, voterSelector } from './labels.ts'
import { names, podName, volumeName } from './names.ts'
import { type ClaimedVolume, claimedVolumes, claimSpec } from './pod.ts'
import type { DesiredInput } from './settings.ts'

interface RestoredClaim {
  /** The name of the VolumeSnapshot, or an identifier of the backup. */
  readonly from: string
  readonly manifest: Manifest
}

/**
 * Builds a PersistentVolumeClaim for the first voter, with the name that the StatefulSet expects.
 * Like the claims that a StatefulSet creates, it has no owner and only a few labels. It must not
 * have the label `app.kubernetes.io/instance`, or Argo CD would consider it one of its own objects
 * and prune it.
 */
function firstClaim(
  { cluster }: DesiredInput,
  volume: ClaimedVolume,
  annotations: Labels,
  more: ManifestPart,
): Manifest {
  const { name, namespace, uid } = cluster.meta
  const metadata = {
    name: names.claim(volumeName(cluster.spec, volume.name), podName(names.voters(name), 0)),
    namespace,
    labels: { ...volume.givenLabels, ...voterSelector(name) },
    annotations: { ...volume.annotations, [Annotation.restored]: uid, ...annotations },
  }
  return { ...KINDS.claim, metadata, spec: { ...claimSpec(volume), ...more } }
}

/** The claims for spec.storage.data.restoreFrom. */
export function restoredClaims(input: DesiredInput): readonly RestoredClaim[] {
  return claimedVolumes(input.cluster.spec).flatMap(volume => {
    const from = volume.restoreFrom
    if (from === undefined) return []
    const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: from }
    return [{ from, manifest: firstClaim(input, volume, {}, { dataSource }) }]
  })
}

/**
 * The prefix of `RestoredClaim.from` if the volume is restored from a backup rather than a
 * VolumeSnapshot. No VolumeSnapshot's name can start with this prefix.
 */
export const FROM_BACKUP_PREFIX = 'backup:'

/**
 * Builds the PersistentVolumeClaim into which `spec.restore` restores a backup. The volume starts
 * out empty.
 */
export function claimForBackup(input: DesiredInput): RestoredClaim | undefined {
  const { spec } = input.cluster
  const [data] = claimedVolumes(spec)
  if (spec.restore === undefined || data === undefined) return undefined
  const { source: _source, acceptDamage: _accepts, ...moment } = spec.restore
  const from = FROM_BACKUP_PREFIX + contentHash(moment)
  return { from, manifest: firstClaim(input, data, { [Annotation.restoredFrom]: from }, {}) }
}
