/**
 * The parts of the pods and of zoo.cfg that implement `spec.auth`. The passwords are in a Secret,
 * which the code in operator/applications writes. Members re-read that Secret while they run.
 */
import type { AuthStage } from '../api/auth-fields.ts'
import type { ManifestPart } from '../api/manifest.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { names } from './names.ts'
import type { DesiredInput, ObservedFacts } from './settings.ts'

export const LOGINS_VOLUME = 'zkcluster-logins'
const MOUNT = '/etc/zkcluster/logins'

/**
 * The keys of the logins Secret. Each key holds a JAAS file: one for the members, and one for the
 * archiver, which doesn't need the clients' logins.
 */
export const LoginsKey = { members: 'jaas.conf', archiver: 'archiver-jaas.conf' } as const

export const LOGINS_FLAG: string = `-Djava.security.auth.login.config=${MOUNT}/jaas.conf`

type Config = Readonly<Record<string, string>>
type Security = Pick<ObservedFacts, 'auth' | 'kerberos' | 'memberTls'>

/** Whether clients log in with passwords. Members offer either those or Kerberos, never both. */
export function hasPasswords({
  auth,
  kerberos,
}: Pick<ObservedFacts, 'auth' | 'kerberos'>): boolean {
  return auth !== undefined && kerberos === undefined
}

/** The id that stands for every SASL user in an ACL. */
export function anySaslUser({ config }: ZkClusterSpec): string {
  return config['letAnySaslUserDoX'] ?? 'authenticated'
}

/** The zoo.cfg keys for `spec.auth`, if it is set. */
export function authConfig(spec: ZkClusterSpec, facts: Security): Config {
  if (facts.auth === undefined) return {}
  const keepsTls = facts.memberTls !== undefined && spec.config['fips-mode'] !== 'false'
  return {
    'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    letAnySaslUserDoX: anySaslUser(spec),
    enforceQuota: spec.config['enforceQuota'] ?? 'true',
    // Require a login with the `enforce.auth.*` keys. The alternative,
    // sessionRequireClientSASLAuth, would lock out the operator's super user. The scheme `digest`
    // isn't listed, because it would accept any name with any password.
    ...(spec.auth?.required === true && {
      'enforce.auth.enabled': 'true',
      'enforce.auth.schemes': 'sasl,super',
    }),
    ...(hasPasswords(facts) && {
      'sasl.closeRemovedUsers': 'true',
      ...passwordConfig(facts.auth, keepsTls),
    }),
  }
}

/**
 * Returns the zoo.cfg keys for password logins, which both the members and the archiver need. These
 * keys turn off FIPS mode. Without FIPS mode, members check the host names in each other's
 * certificates by default, but the certificates may lack those names. So if `keepsTls` is true, the
 * host name check is turned off explicitly.
 */
export function passwordConfig(stage: AuthStage, keepsTls: boolean): Config {
  return {
    'fips-mode': 'false',
    ...(keepsTls && { 'ssl.quorum.hostnameVerification': 'false' }),
    ...(stage !== 'clients' && {
      'quorum.auth.enableSasl': 'true',
      'quorum.auth.learnerRequireSasl': String(stage !== 'accepted'),
      'quorum.auth.serverRequireSasl': String(stage === 'required'),
    }),
  }
}

/**
 * Returns the `-D` flags for system properties that can't be set in zoo.cfg. Each flag is preceded
 * by a space.
 */
export function authFlags(facts: ObservedFacts): string {
  return hasPasswords(facts) ? ` ${LOGINS_FLAG}` : ''
}

/** Returns a mount that makes the entry `key` of the logins Secret the pod's JAAS file. */
export function loginsMount(
  { cluster }: DesiredInput,
  key: string,
): { readonly name: string; readonly mountPath: string; readonly source: ManifestPart } {
  const secretName = names.logins(cluster.meta.name)
  const source = { secret: { secretName, items: [{ key, path: 'jaas.conf' }] } }
  return { name: LOGINS_VOLUME, mountPath: MOUNT, source }
}

export function authVolumes(input: DesiredInput): readonly ManifestPart[] {
  const { name, source } = loginsMount(input, LoginsKey.members)
  return hasPasswords(input.facts) ? [{ name, ...source }] : []
}

export function authMounts({ facts }: DesiredInput): readonly ManifestPart[] {
  return hasPasswords(facts) ? [{ name: LOGINS_VOLUME, mountPath: MOUNT, readOnly: true }] : []
}

/**
 * A section of a JAAS file. Names and values must not contain a line break, or `${`, which JAAS
 * would expand.
 */
export function jaasSection(name: string, options: readonly (readonly [string, string])[]): string {
  const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&')}"`
  const word = (text: string): string => (/^\w+$/.test(text) ? text : quoted(text))
  const lines = options.map(([key, value]) => `\n  ${word(key)}=${quoted(value)}`)
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  return `${name} {\n  ${module}${lines.join('')};\n};\n`
}

/** The sections with which members authenticate each other. */
export function memberSections(user: string, password: string): string {
  return (
    jaasSection('QuorumServer', [[`user_${user}`, password]]) +
    jaasSection('QuorumLearner', [
      ['username', user],
      ['password', password],
    ])
  )
}

/**
 * A sample JAAS file. When a zoo.cfg is validated, it stands in for the real file in the Secret.
 */
export const SAMPLE_JAAS: string =
  jaasSection('Server', [['user_a', 'a']]) + memberSections('a', 'a')
