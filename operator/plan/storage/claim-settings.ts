/**
 * Applies the spec's StorageClass, annotations and labels to the PVCs, or to the StatefulSet's
 * claim templates.
 */
import type { ClaimSettings } from '../../api/claim-settings.ts'
import { canonicalJson } from '../../api/manifest.ts'
import { Annotation } from '../../desired/labels.ts'
import { claimedVolumes } from '../../desired/pod.ts'
import type { ObservedClaim, ObservedState } from '../../ports/observed.ts'
import {
  claimsOfVoter,
  hasOldTemplate,
  isMoving,
  type PlanRule,
  voterSetOf,
  wantedClasses,
} from '../context.ts'
import { labelObjects } from '../lifecycle/spec-labels.ts'
import type { Step } from '../steps.ts'

/**
 * Applies the spec's annotations to the PVCs. Annotations that other tools have written are kept.
 */
export const annotateClaims: PlanRule = ({ observed }) => {
  const wanted = claimedVolumes(observed.cluster.spec)[0]?.annotations
  for (const claim of observed.claims) {
    const before = claim.annotations?.[Annotation.givenKeys]?.split(',') ?? []
    const gone = Object.fromEntries([...before, Annotation.givenKeys].map(key => [key, null]))
    const message = `claim ${claim.name} gets the annotations of the spec`
    const step = annotating(claim, { ...gone, ...wanted }, message)
    if (step !== undefined) return step
  }
  return undefined
}

/**
 * Annotates the PVCs that must be replaced by PVCs of another StorageClass. A PVC is replaced only
 * if the user has changed the class in the spec. A reused or adopted PVC that merely has another
 * class stays as it is. The operator detects the user's change by comparing the spec with the
 * StatefulSet's claim templates. That difference disappears when the templates are updated, so this
 * rule first records it on the PVCs.
 */
export const markMoves: PlanRule = ({ observed }) => {
  if (!isTemplateOld(observed, 'storageClassName')) return undefined
  for (const claim of observed.claims) {
    const isDue = claimsOfVoter(observed, claim.ordinal).some(each => hasOtherClass(observed, each))
    if (!isDue || isMoving(observed, claim)) continue
    // Keep the classes that are already in the annotation, and append the new ones. Suppose the
    // user changes the class from A to B, then to C while the PVCs are being replaced, and then
    // back to B. If the claim templates still say B at that point, this rule doesn't run again. So
    // B must still be in the annotation.
    const marks = [claim.annotations?.[Annotation.movesTo] ?? [], wantedClasses(observed)].flat()
    const message = `claim ${claim.name} will be replaced: the StorageClass has changed`
    const step = annotating(claim, { [Annotation.movesTo]: marks.join(' ') }, message)
    if (step !== undefined) return step
  }
  return undefined
}

function hasOtherClass({ cluster }: ObservedState, claim: ObservedClaim): boolean {
  const wanted = cluster.spec.storage[claim.volume]?.storageClassName
  return wanted !== undefined && claim.storageClassName !== wanted
}

/**
 * Returns the step that sets these annotations on a PVC. Returns undefined if the PVC already has
 * them or is being deleted.
 */
function annotating(
  claim: ObservedClaim,
  annotations: Readonly<Record<string, string | null>>,
  message: string,
): Step | undefined {
  const isDone = Object.entries(annotations).every(
    ([key, value]) => (claim.annotations?.[key] ?? null) === value,
  )
  return isDone || claim.isDeleting
    ? undefined
    : { step: 'annotateClaim', claim, annotations, message }
}

/**
 * Recreates the StatefulSet with new claim templates, because claim templates are immutable. This
 * rule doesn't wait for a new voter to start, because the StorageClass in the old template may be
 * the reason why that voter can't start. It does wait until the existing PVCs have their new
 * annotations. That way, an annotation that the API server refuses never gets into the templates.
 */
export const renewClaimTemplates: PlanRule = world => {
  const { observed, desired, gate } = world
  const set = voterSetOf(observed)
  if (set === undefined || !gate.isSettled || observed.missingClass !== undefined) return undefined
  if (!isTemplateOld(observed)) return undefined
  const isEarly = (labelObjects(world) ?? annotateClaims(world) ?? markMoves(world)) !== undefined
  if (isEarly || hasOldTemplate(observed, desired)) return undefined
  const message = `new claims need other settings: StatefulSet ${set.name} is recreated`
  return {
    step: 'releasePods',
    set,
    present: desired.voterSet(set.replicas, set.claimSizes),
    message,
  }
}

/**
 * Checks whether the StatefulSet's claim templates differ from the spec in `field`. If `field` is
 * omitted, all fields except the size are compared.
 */
export function isTemplateOld(observed: ObservedState, field?: keyof ClaimSettings): boolean {
  const all = ['storageClassName', 'annotations', 'givenLabels'] as const
  const fields = field === undefined ? all : [field]
  const templates = voterSetOf(observed)?.claimSettings
  return claimedVolumes(observed.cluster.spec).some(volume => {
    const template = templates?.get(volume.name)
    return (
      template && fields.some(key => canonicalJson(template[key]) !== canonicalJson(volume[key]))
    )
  })
}
