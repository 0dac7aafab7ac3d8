/** Applies the spec's StorageClass, annotations and labels to the claims or their templates. */
import type { ClaimSettings } from '../api/claim-settings.ts'
import { canonical } from '../api/manifest.ts'
import { Annotation } from '../desired/labels.ts'
import { claimedVolumes } from '../desired/pod.ts'
import type { Observed, ObservedClaim } from '../ports/observed.ts'
import type { Step } from './steps.ts'
import {
  claimsOf,
  hasOldTemplate,
  isMoving,
  type Rule,
  voterSetOf,
  wantedClasses,
} from './world.ts'

/** Applies the spec's annotations to the claims, and keeps those that other tools have written. */
export const annotateClaims: Rule = ({ observed }) => {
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
 * Marks the claims that must move to another StorageClass. Voters move only if the user has changed
 * the class, so kept or adopted claims of another class stay as they are. That change is visible
 * only until the old claim templates are replaced, so it is recorded on the claims.
 */
export const markMoves: Rule = ({ observed }) => {
  if (!isTemplateOld(observed, 'storageClassName')) return undefined
  for (const claim of observed.claims) {
    const isDue = claimsOf(observed, claim.ordinal).some(each => hasOtherClass(observed, each))
    if (!isDue || isMoving(observed, claim)) continue
    // Keep earlier marks, because the user may change the spec during a move and then change it
    // back to the templates' class.
    const marks = [claim.annotations?.[Annotation.movesTo] ?? [], wantedClasses(observed)].flat()
    const message = `claim ${claim.name} will be replaced: the StorageClass has changed`
    const step = annotating(claim, { [Annotation.movesTo]: marks.join(' ') }, message)
    if (step !== undefined) return step
  }
  return undefined
}

function hasOtherClass({ cluster }: Observed, claim: ObservedClaim): boolean {
  const wanted = cluster.spec.storage[claim.volume]?.storageClassName
  return wanted !== undefined && claim.storageClassName !== wanted
}

/**
 * Returns the change of a claim's annotations, or undefined if it already has them or is being
 * deleted.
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
 * Recreates the StatefulSet with new claim templates, because those are immutable. This doesn't
 * wait for a new voter to start, because the class in the old template may be the reason why it
 * doesn't. Values that the API server has refused on a claim never reach the templates.
 */
export const renewClaimTemplates: Rule = world => {
  const { observed, desired, gate } = world
  const set = voterSetOf(observed)
  if (set === undefined || !gate.isSettled || observed.missingClass !== undefined) return undefined
  if (!isTemplateOld(observed)) return undefined
  const isEarly = (annotateClaims(world) ?? markMoves(world)) !== undefined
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
 * Whether the claim templates differ from the spec in `field`. Without `field`, it compares all
 * fields except the size.
 */
export function isTemplateOld(observed: Observed, field?: keyof ClaimSettings): boolean {
  const all = ['storageClassName', 'annotations', 'givenLabels'] as const
  const fields = field === undefined ? all : [field]
  const templates = voterSetOf(observed)?.claimSettings
  return claimedVolumes(observed.cluster.spec).some(volume => {
    const template = templates?.get(volume.name)
    return template && fields.some(key => canonical(template[key]) !== canonical(volume[key]))
  })
}
