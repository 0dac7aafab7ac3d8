/** Finds out which defaults an ensemble was created with (desired/creation-defaults.ts). */
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, controllerUid } from '../api/read.ts'
import { defaultsOfNewEnsemble } from '../desired/creation-defaults.ts'
import { Annotation } from '../desired/labels.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { ObservedClaim, ObservedDefaults, ObservedStatefulSet } from '../ports/observed.ts'

/**
 * The record is on the ensemble's ConfigMap, and on the PVCs, which outlive the ZkCluster. An
 * ensemble that exists without a record is older than these defaults, and gets none.
 */
export function observeDefaults(
  { meta, spec, status }: ZkCluster,
  ensembleMap: LiveObject | undefined,
  voterSet: ObservedStatefulSet | undefined,
  claims: readonly ObservedClaim[],
): ObservedDefaults {
  // The objects of an earlier ZkCluster with the same name may still await their deletion.
  const stays = (ownerUid: string | undefined): boolean => (ownerUid ?? meta.uid) === meta.uid
  const set = stays(voterSet?.controllerUid) ? voterSet : undefined
  const kept = claims.filter(each => !each.isDeleting && (each.ownerUid ?? set?.uid) === set?.uid)
  const stored =
    ensembleMap && stays(controllerUid(ensembleMap))
      ? annotationOf(ensembleMap, Annotation.creationDefaults)
      : undefined
  const record =
    stored ?? kept.flatMap(each => each.annotations?.[Annotation.creationDefaults] ?? [])[0]
  if (record !== undefined) return { stored, names: record.split(',').filter(Boolean) }
  const exists =
    status.initialized === true ||
    set !== undefined ||
    kept.some(each => each.initialized !== undefined)
  return { stored, names: exists ? [] : defaultsOfNewEnsemble(spec) }
}
