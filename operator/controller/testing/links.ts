/**
 * Derives from the members' configuration whether they start, and whether they can connect to each
 * other.
 */
import { ConfigError } from '../../../node/config/problems.ts'
import { parseProperties } from '../../../node/config/properties.ts'
import { JAAS_KEY } from '../../../node/config/sasl-users.ts'
import { parseZooCfg } from '../../../node/config/zoo-cfg.ts'
import { JAAS_PATH } from '../../desired/kerberos.ts'

/** How a member connects to other members. */
export interface Links {
  readonly opensTls: boolean
  readonly accepts: 'plaintext' | 'tls' | 'both'
  /** The principal that the member authenticates as. */
  readonly proves?: string | undefined
  /** The principal that the member accepts from others. */
  readonly verifies?: string | undefined
  readonly requiresProof?: boolean
  /** Whether the AdminServer accepts TLS. */
  readonly hasAdminTls?: boolean
}

export function linksOf(zooCfg: string): Links {
  const { entries } = parseProperties(zooCfg)
  const opensTls = entries.get('sslQuorum') === 'true'
  const isOpenToBoth = entries.get('portUnification') === 'true'
  const principalIf = (key: string): string | undefined =>
    entries.get(key) === 'true'
      ? (entries.get('quorum.auth.kerberos.servicePrincipal') ?? 'password')
      : undefined
  return {
    opensTls,
    accepts: isOpenToBoth ? 'both' : opensTls ? 'tls' : 'plaintext',
    proves: principalIf('quorum.auth.learnerRequireSasl'),
    verifies: principalIf('quorum.auth.enableSasl'),
    hasAdminTls: entries.get('admin.portUnification') === 'true',
    requiresProof: entries.get('quorum.auth.serverRequireSasl') === 'true',
  }
}

/**
 * Whether two members are compatible. Both directions must work, because either may open the
 * connection.
 */
export function understand(a: Links, b: Links): boolean {
  const reaches = (from: Links, to: Links): boolean =>
    (to.accepts === 'both' || (to.accepts === 'tls') === from.opensTls) &&
    (from.proves === undefined ? !to.requiresProof : from.proves === to.verifies)
  return reaches(a, b) && reaches(b, a)
}

/**
 * Returns the error with which a member would refuse this configuration, or undefined if it would
 * start.
 */
export function refusalOf(zooCfg: string, jaas?: string): string | undefined {
  const text = `${zooCfg}server.1=zk-0:2888:3888;2181\n`
  const readFile = (path: string): string | undefined =>
    path.endsWith('myid') ? '1' : path === JAAS_PATH ? jaas : undefined
  const systemProperties = new Map(jaas === undefined ? [] : [[JAAS_KEY, JAAS_PATH]])
  try {
    parseZooCfg({ text, path: undefined, systemProperties, readFile })
    return undefined
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return error.message
  }
}
