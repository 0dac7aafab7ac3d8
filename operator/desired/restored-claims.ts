/** Claims that are restored from a snapshot. */
import { KINDS } from '../api/kinds.ts'
import type { Manifest } from '../api/manifest.ts'
import { Annotation, voterSelector } from './labels.ts'
import { names, podName } from './names.ts'
import { claimedVolumes, claimSpec } from './pod.ts'
import type { DesiredInput } from './settings.ts'

interface RestoredClaim {
  /** Name of the VolumeSnapshot. */
  readonly from: string
  readonly manifest: Manifest
}

/**
 * The claims of the first voter, under the names that the StatefulSet expects. They have no owner,
 * and only the labels that StatefulSet claims have. With `app.kubernetes.io/instance`, Argo CD
 * would consider an ownerless claim its own and prune it.
 */
export function restoredClaims({ cluster }: DesiredInput): readonly RestoredClaim[] {
  const { name, namespace, uid } = cluster.meta
  const first = podName(names.voters(name), 0)
  return claimedVolumes(cluster.spec).flatMap(volume => {
    const from = volume.restoreFrom
    if (from === undefined) return []
    const metadata = {
      name: names.claim(volume.name, first),
      namespace,
      labels: { ...voterSelector(name) },
      annotations: { [Annotation.restored]: uid },
    }
    const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: from }
    const spec = { ...claimSpec(volume), dataSource }
    const manifest = { ...KINDS.claim, metadata, spec }
    return [{ from, manifest }]
  })
}
