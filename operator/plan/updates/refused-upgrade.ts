/**
 * A new release may refuse a setting that the old one only warned about. The first member that
 * restarted would then stay down, so the members keep their image until the setting is corrected.
 */
import { problemWithFlags } from '../../desired/config-keys.ts'
import { nextZooCfg } from '../../desired/config-map.ts'
import { wantedImage } from '../../desired/pod.ts'
import type { DesiredInput } from '../../desired/settings.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { type PlanRule, refusedStep, voterSetOf } from '../context.ts'
import { servedImage } from './downgrade.ts'

function refusalOfUpgrade(observed: ObservedState, input: DesiredInput): string | undefined {
  const served = servedImage(observed)
  if (served === undefined || served === wantedImage(input)) return undefined
  return problemWithFlags(nextZooCfg(input), input)
}

export function withoutRefusedUpgrade(observed: ObservedState, input: DesiredInput): DesiredInput {
  if (input.facts.heldImage !== undefined) return input
  if (refusalOfUpgrade(observed, input) === undefined) return input
  const set = voterSetOf(observed)
  // Prefer the template to the pods, whose image an admission webhook may have rewritten.
  const heldImage = set?.isEdited === false ? set.image : servedImage(observed)
  return heldImage === wantedImage(input)
    ? input
    : { ...input, facts: { ...input.facts, heldImage } }
}

export const reportRefusedUpgrade: PlanRule = ({ observed, desired: { input } }) => {
  const { heldImage } = input.facts
  const problem = heldImage && refusalOfUpgrade(observed, input)
  if (!problem) return undefined
  const message = `the members keep ${heldImage} until you correct spec.config or their JVM flags, because ${wantedImage(input)} would not start: ${problem}`
  return refusedStep('UpgradeRefused', message)
}
