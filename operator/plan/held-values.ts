/**
 * Values of the spec that the operator does not apply, because members would not start with them or
 * would be downgraded. Members keep the present value, and these rules only report it.
 */
import { startupProblem } from '../desired/config-keys.ts'
import { wantedImage } from '../desired/pod.ts'
import { zooCfg } from '../desired/zoo-cfg.ts'
import { type Rule, refused } from './world.ts'

/**
 * Reports a configuration that members would refuse. desired/config-map.ts keeps the current one.
 */
export const configRefused: Rule = ({ desired: { input } }) => {
  const { memberTls, kerberos, auth } = input.facts
  const message = startupProblem(zooCfg(input.cluster.spec, memberTls, kerberos, auth), input)
  if (message === undefined) return undefined
  return refused('ConfigInvalid', `members refuse spec.config: ${message}`)
}

/** Reports an image that would be a downgrade. plan/facts.ts keeps the current one. */
export const downgrade: Rule = ({ desired }) => {
  const held = desired.input.facts.heldImage
  if (held === undefined) return undefined
  const wanted = wantedImage(desired.input)
  const way = 'update.allowDowngrade: true allows it'
  return refused(
    'DowngradeRefused',
    `${wanted} is older than ${held}, which all voters run; ${way}`,
  )
}
