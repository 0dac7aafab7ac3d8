/** Bitnami's newest images give the same variables a stricter meaning than the older ones. */
import type { BitnamiVariables } from './bitnami-variables.ts'

export function hasSasl(variables: BitnamiVariables): boolean {
  return ['ZOO_ENABLE_AUTH', 'ZOO_ENABLE_QUORUM_AUTH'].some(name => variables.flag(name))
}

/**
 * Whether the newest images would start with these variables (`zookeeper_validate`). Then the
 * member may be replacing one of them, and must not admit clients that it refused.
 */
export function fitsNewestImage(variables: BitnamiVariables): boolean {
  if (hasSasl(variables) && variables.flag('ZOO_FIPS_MODE') !== false) return false
  return ['ZOO_ENABLE_AUTH', 'ALLOW_EMPTY_PASSWORD'].some(name => variables.flag(name))
}
