/**
 * Manages the Services in `spec.extraServices`. Another tool may have created these Services, and
 * may still edit them.
 */
import { canonicalJson, type Manifest, objectKeyOf, shortKey } from '../../api/manifest.ts'
import { objectAt } from '../../api/read.ts'
import { Label } from '../../desired/labels.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { applyOutdated, ownerOfName, type PlanRule, refusedStep } from '../context.ts'

export const extraServices: PlanRule = ({ observed, desired }) => {
  const wanted = desired.extraServices
  const objects = wanted.filter(service => needsTakeover(observed, service))
  if (objects.length > 0) {
    const names = objects.map(({ metadata }) => `Service ${metadata.name}`).join(', ')
    return { step: 'apply', objects, message: `leading ${names} to the members` }
  }
  for (const [name, { isExtra }] of observed.services) {
    if (!isExtra || wanted.some(({ metadata }) => metadata.name === name)) continue
    const object = observed.objects.get(`Service/${name}`)
    if (object?.controllerUid !== observed.cluster.meta.uid) continue
    return { step: 'remove', object, message: `the spec no longer asks for Service ${name}` }
  }
  return applyOutdated(observed, wanted)
}

/**
 * Whether the operator must take over an existing Service. That is needed after a user has labelled
 * the Service for this cluster, or after an upgrade of the Service's Helm chart has changed its
 * selector.
 */
function needsTakeover(
  { cluster, objects, services, pods }: ObservedState,
  wanted: Manifest,
): boolean {
  const found = services.get(wanted.metadata.name)
  // Never take over a headless Service. During a migration, the old members find each other through
  // such a Service.
  if (found === undefined || found.isHeadless) return false
  const owner = objects.get(shortKey(objectKeyOf(wanted)))?.controllerUid
  if (owner === undefined) return pods.some(pod => pod.isReady)
  const isSame =
    canonicalJson(found.selector) === canonicalJson(objectAt(wanted, 'spec', 'selector'))
  return owner === cluster.meta.uid && !isSame
}

/**
 * Reports a Service in `spec.extraServices` that already exists, and that the operator isn't
 * allowed to take over. During a migration, the status lists the takeover as a next step instead.
 */
export const reportForeignServices: PlanRule = ({ observed, desired }) => {
  const foreign = desired.extraServices
    .map(objectKeyOf)
    .find(key => ownerOfName(observed, key) === 'other')
  if (foreign === undefined) return undefined
  const label = `${Label.cluster}=${observed.cluster.meta.name}`
  const expected = `expected the label ${label}, a cluster IP and no ownerReferences`
  return refusedStep('NameTaken', `${shortKey(foreign)} exists and is not taken over; ${expected}`)
}
