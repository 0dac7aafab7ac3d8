/**
 * A variable that protects access is in force, or the member does not start. It may be meant for
 * another image, or a mounted zoo.cfg may override it.
 */
import type { Config } from '../config.ts'
import { keysOf } from '../key.ts'
import { findKey, TABLES } from '../keys.ts'
import type { Findings } from '../problems.ts'
import { parseProperties } from '../properties.ts'
import { type BitnamiVariables, keyOfVariable } from './bitnami-variables.ts'
import { standsInFor } from './layout.ts'

type Protection = readonly [variable: string, needs: string, isInForce: (config: Config) => boolean]

const PROTECTIONS: readonly Protection[] = [
  [
    'ZOO_ENABLE_AUTH',
    'a JAAS file with a section Server',
    ({ auth }) => (auth.sasl.users ?? auth.sasl.service) !== undefined,
  ],
  [
    'ZOO_ENABLE_QUORUM_AUTH',
    'quorum.auth.enableSasl=true',
    ({ quorum }) => quorum?.sasl.enabled ?? true,
  ],
  [
    'ZOO_TLS_CLIENT_ENABLE',
    'secureClientPort with a key store',
    ({ client }) => client.secure !== undefined || client.portUnification,
  ],
  // An ensemble passes through port unification when it turns TLS on.
  [
    'ZOO_TLS_QUORUM_ENABLE',
    'sslQuorum=true',
    ({ quorum }) => quorum === undefined || quorum.tls.enabled || quorum.tls.portUnification,
  ],
]

export function checkProtections(
  config: Config,
  variables: BitnamiVariables,
  findings: Findings,
): void {
  const isBitnami = standsInFor(variables.environment) === 'bitnami'
  const otherWay = isBitnami ? 'no such variable' : 'the image zkcluster-as-bitnami'
  const refuse = (variable: string, needs: string): void =>
    findings.problem(`${variable} would have no effect: expected ${needs}, or ${otherWay}`)
  for (const [variable, needs, isInForce] of PROTECTIONS) {
    if (variables.flag(variable) && !isInForce(config)) refuse(variable, needs)
  }
  for (const [variable, value] of variables.environment) {
    const key = keyOfVariable(variable)
    if (key && value && protectsAccess(key) && !isSet(config, key))
      refuse(variable, `${key} in zoo.cfg`)
  }
}

/** The name of the variable promises more than Bitnami's older images do. */
export function warnOfAnonymous(
  { auth }: Config,
  variables: BitnamiVariables,
  findings: Findings,
): void {
  if (!variables.flag('ZOO_ENABLE_AUTH') || auth.enforce.enabled) return
  findings.warn(
    'ZOO_ENABLE_AUTH: anonymous clients may connect, and use znodes with open ACLs; ' +
      'sessionRequireClientSASLAuth=true refuses them',
  )
}

function protectsAccess(name: string): boolean {
  const { auth, audit, tls, memberTls, quorumTls, quorumSasl, client, admin } = TABLES
  const single = [client.tlsRequired, admin.forceHttps, admin.needClientAuth]
  const key = findKey(name)
  return keysOf([auth, audit, tls, memberTls, quorumTls, quorumSasl, single]).some(
    each => each === key,
  )
}

function isSet({ configText, properties }: Config, key: string): boolean {
  return properties.has(`zookeeper.${key}`) || parseProperties(configText).entries.has(key)
}
