/**
 * The operator doesn't apply values from the spec that would keep members from starting, or would
 * downgrade them. The members keep their current values. The rules in this file only report that a
 * value was refused.
 */

import { startupProblem } from '../../desired/config-keys.ts'
import { wantedImage } from '../../desired/pod.ts'
import type { DesiredInput } from '../../desired/settings.ts'
import { zooCfg } from '../../desired/zoo-cfg.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { type PlanRule, refusedStep } from '../context.ts'
import {
  RELEASE_UNSUPPORTED,
  unsupportedImage,
  unsupportedReleaseText,
} from './unsupported-release.ts'
import { isOlderVersion } from './versions.ts'

/**
 * Reports a configuration that members would refuse. desired/config-map.ts keeps the members on
 * their current configuration.
 */
export const configRefused: PlanRule = ({ desired: { input } }) => {
  const { memberTls, kerberos, auth } = input.facts
  const message = startupProblem(zooCfg(input.cluster.spec, memberTls, kerberos, auth), input)
  if (message === undefined) return undefined
  return refusedStep('ConfigInvalid', `members refuse spec.config: ${message}`)
}

/**
 * Reports that the spec's image would be a downgrade. downgrade.ts keeps the members on their
 * current image.
 */
export const reportDowngrade: PlanRule = ({ observed, desired }) => {
  const message = downgradeText(observed, desired.input)
  return message === undefined ? undefined : refusedStep('DowngradeRefused', message)
}

export function downgradeText(observed: ObservedState, input: DesiredInput): string | undefined {
  const held = input.facts.heldImage
  if (held === undefined || unsupportedImage(observed) !== undefined) return undefined
  if (!isOlderVersion(wantedImage(input), held)) return undefined
  const way = 'update.allowDowngrade: true allows it'
  return `${wantedImage(input)} is older than ${held}, which all voters have run; ${way}`
}

export const reportUnsupportedRelease: PlanRule = ({ observed }) => {
  const message = unsupportedReleaseText(observed)
  return message === undefined ? undefined : refusedStep(RELEASE_UNSUPPORTED, message)
}
