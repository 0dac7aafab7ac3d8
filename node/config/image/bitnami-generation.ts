/**
 * Detects which generation of Bitnami's image the variables are for. The newest images give the
 * same variables a stricter meaning.
 */
import type { BitnamiVariables } from './bitnami-variables.ts'

export function hasSasl(variables: BitnamiVariables): boolean {
  return ['ZOO_ENABLE_AUTH', 'ZOO_ENABLE_QUORUM_AUTH'].some(name => variables.flag(name))
}

/**
 * Checks whether Bitnami's newest images would accept these variables and start (see their
 * `zookeeper_validate`). If so, this member may be replacing one of those images. It must then
 * interpret the variables as strictly as those images do, so that it doesn't admit clients that
 * they would have refused.
 */
export function fitsNewestImage(variables: BitnamiVariables): boolean {
  if (hasSasl(variables) && variables.flag('ZOO_FIPS_MODE') !== false) return false
  return ['ZOO_ENABLE_AUTH', 'ALLOW_EMPTY_PASSWORD'].some(name => variables.flag(name))
}
