/**
 * Keeps the member from starting if a security-related environment variable would have no effect.
 * That happens if the variable is meant for another image, or if a mounted zoo.cfg overrides it.
 */
import type { Config } from '../config.ts'
import { keysInTable } from '../key.ts'
import { findKey, KEY_TABLES } from '../keys.ts'
import type { ConfigFindings } from '../problems.ts'
import { parseProperties } from '../properties.ts'
import { type BitnamiVariables, keyOfVariable } from './bitnami-variables.ts'
import { imitatedImage } from './layout.ts'

type Protection = readonly [variable: string, needs: string, isInForce: (config: Config) => boolean]

/**
 * If ZOO_ENABLE_QUORUM_AUTH is on, these keys must be set. They may be `false`, because a running
 * ensemble enables SASL in several steps, and requires it only in the later ones.
 */
const QUORUM_SASL_STEPS = ['quorum.auth.learnerRequireSasl', 'quorum.auth.serverRequireSasl']

const PROTECTIONS: readonly Protection[] = [
  [
    'ZOO_ENABLE_AUTH',
    'a JAAS file with a section Server',
    ({ auth }) => (auth.sasl.users ?? auth.sasl.service) !== undefined,
  ],
  [
    'ZOO_ENABLE_QUORUM_AUTH',
    ['quorum.auth.enableSasl', ...QUORUM_SASL_STEPS].map(key => `${key}=true`).join(', '),
    config =>
      config.quorum === undefined ||
      (config.quorum.sasl.enabled &&
        QUORUM_SASL_STEPS.every(key => configuredValue(config, key) !== undefined)),
  ],
  [
    'ZOO_TLS_CLIENT_ENABLE',
    'secureClientPort with a key store',
    ({ client }) => client.secure !== undefined || client.portUnification,
  ],
  // Accept `portUnification` in place of `sslQuorum`. An ensemble that is turning TLS on in steps
  // sets `portUnification` first.
  [
    'ZOO_TLS_QUORUM_ENABLE',
    'sslQuorum=true',
    ({ quorum }) => quorum === undefined || quorum.tls.enabled || quorum.tls.portUnification,
  ],
]

export function checkProtections(
  config: Config,
  variables: BitnamiVariables,
  findings: ConfigFindings,
): void {
  const isBitnami = imitatedImage(variables.environment) === 'bitnami'
  const otherWay = (variable: string): string =>
    isBitnami || variable === 'ZOO_CFG_EXTRA'
      ? 'no such variable'
      : 'the image zkcluster-as-bitnami'
  const refuse = (variable: string, needs: string): void =>
    findings.problem(
      `${variable} would have no effect: expected ${needs}, or ${otherWay(variable)}`,
    )
  for (const [variable, needs, isInForce] of PROTECTIONS) {
    if (variables.flag(variable) && !isInForce(config)) refuse(variable, needs)
  }
  for (const [prefix, variable, { clientAuth }] of [
    ['ZOO_TLS_CLIENT', 'ZOO_TLS_CLIENT_AUTH', config.tls.client],
    ['ZOO_TLS_QUORUM', 'ZOO_TLS_QUORUM_CLIENT_AUTH', config.tls.quorum],
  ] as const) {
    const isNeeded =
      variables.flag(`${prefix}_ENABLE`) && variables.text(variable).toLowerCase() === 'need'
    if (isNeeded && clientAuth !== 'need') refuse(variable, 'no other clientAuth in zoo.cfg')
  }
  for (const [variable, value] of variables.environment) {
    for (const [key = '', wanted] of linesOf(variable, value)) {
      if (!protectsAccess(key)) continue
      const found = configuredValue(config, key)
      if (found === undefined) refuse(variable, `${key} in zoo.cfg`)
      else if (ON.test(wanted ?? '') && !ON.test(found))
        refuse(variable, `${key}=${wanted} in zoo.cfg`)
    }
  }
}

const ON = /^(true|need)\s*$/i

/** The keys of zoo.cfg that a variable sets, each with its value. */
function linesOf(variable: string, value: string): readonly (readonly string[])[] {
  if (variable === 'ZOO_CFG_EXTRA') return value.split(/\s+/).map(line => line.split('='))
  const key = keyOfVariable(variable)
  return key && value ? [[key, value]] : []
}

/**
 * Warns if anonymous clients can still connect although ZOO_ENABLE_AUTH is set. In Bitnami's older
 * images, that variable allows clients to log in, but doesn't require it.
 */
export function warnOfAnonymous(
  { auth }: Config,
  variables: BitnamiVariables,
  findings: ConfigFindings,
): void {
  if (!variables.flag('ZOO_ENABLE_AUTH') || auth.enforce.enabled) return
  findings.warn(
    'ZOO_ENABLE_AUTH: anonymous clients may connect, and use znodes with open ACLs; ' +
      'sessionRequireClientSASLAuth=true refuses them',
  )
}

export function protectsAccess(name: string): boolean {
  const { auth, audit, tls, memberTls, quorumTls, quorumSasl, client, admin } = KEY_TABLES
  const single = [client.tlsRequired, admin.forceHttps, admin.needClientAuth]
  const key = findKey(name)
  return keysInTable([auth, audit, tls, memberTls, quorumTls, quorumSasl, single]).some(
    each => each === key,
  )
}

export function configuredValue(
  { configText, properties }: Config,
  key: string,
): string | undefined {
  return parseProperties(configText).entries.get(key) ?? properties.get(`zookeeper.${key}`)
}
