/**
 * Builds the environment variables of a member's container: those that node/io/process/pod.ts
 * reads, and those that the user has set in the spec.
 */
import { ADOPT_VARIABLE } from '../../node/config/adopted-disk.ts'
import { RESERVED_VARIABLE_PREFIX } from '../api/limits.ts'
import type { ManifestPart } from '../api/manifest.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { authFlags } from './auth.ts'
import { kerberosFlags, kerberosVariables } from './kerberos.ts'
import { memberDomain, names } from './names.ts'
import type { DesiredInput } from './settings.ts'

interface EnvironmentInput {
  readonly input: DesiredInput
  readonly firstId: number
  readonly isVoter: boolean
  readonly isPinned: boolean
}

/**
 * The environment variables with Java flags, in the order in which members read them. If a flag is
 * set more than once, the last value wins.
 */
const FLAGS: readonly string[] = ['SERVER_JVMFLAGS', 'JVMFLAGS']

/** The variable that members read after those in FLAGS. */
const LAST_FLAGS = '_JAVA_OPTIONS'

/**
 * A helper variable that holds the operator's Java flags when they have to be merged with the
 * user's flags.
 */
const OWN_FLAGS = `${RESERVED_VARIABLE_PREFIX}JVMFLAGS`

export function containerEnvironment(pod: EnvironmentInput): readonly ManifestPart[] {
  const { meta, spec } = pod.input.cluster
  const isEphemeral = spec.storage.ephemeral || !pod.isVoter
  const given = spec.pod.env ?? []
  const merged = given.filter(entry => needsMerging(entry, spec))
  // `envFrom` may set Java flags that the operator can't see. Those flags must still apply, but
  // must not override the operator's flags. So with `envFrom`, the operator puts its flags into
  // LAST_FLAGS, the variable that members read last.
  const hasUnseen = spec.pod.envFrom !== undefined && !given.some(({ name }) => name === LAST_FLAGS)
  const variable = hasUnseen ? LAST_FLAGS : FLAGS[0]
  const hasServerFlags = merged.some(({ name }) => name === variable)
  const { kerberos } = pod.input.facts
  const more = kerberosFlags(kerberos) + authFlags(pod.input.facts) + maxBufferFlag(spec)
  const serverFlags = more === '' ? ownFlags(meta.name) : { value: `$(${OWN_FLAGS})${more}` }
  return [
    { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    { name: 'ZK_POD_FIRST_ID', value: String(pod.firstId) },
    { name: 'ZK_POD_ROLE', value: pod.isVoter ? 'voter' : 'observer' },
    { name: 'ZK_POD_PINNED', value: String(pod.isPinned) },
    { name: 'ZK_POD_EPHEMERAL', value: String(isEphemeral) },
    { name: 'ZK_POD_DOMAIN', value: memberDomain(pod.input) },
    ...(spec.adoptFrom === undefined ? [] : [{ name: ADOPT_VARIABLE, value: spec.adoptFrom }]),
    ...kerberosVariables(kerberos),
    ...(merged.length === 0 && more === '' ? [] : [{ name: OWN_FLAGS, ...ownFlags(meta.name) }]),
    ...(hasServerFlags ? [] : [{ name: variable, ...serverFlags }]),
    ...given.flatMap(entry => (merged.includes(entry) ? withOwnFlags(entry, more) : [entry])),
  ]
}

/** The flag for `spec.maxBufferBytes` with a leading space, or '' if the field is unset. */
export function maxBufferFlag({ maxBufferBytes }: ZkClusterSpec): string {
  return maxBufferBytes === undefined ? '' : ` -Djute.maxbuffer=${maxBufferBytes}`
}

/** The flag with the digest of the operator's password. Without it, members reject the operator. */
function ownFlags(cluster: string): ManifestPart {
  return { valueFrom: { secretKeyRef: { name: names.secret(cluster), key: 'server-jvmflags' } } }
}

/**
 * Checks whether the operator must merge its own Java flags into a variable that the user has set.
 * SERVER_JVMFLAGS always needs merging, because the operator sets that variable too. JVMFLAGS needs
 * merging only if it might override the operator's `superDigest` or `jute.maxbuffer` flag. So
 * JVMFLAGS is left alone if its value is plain text without those flags. A needless merge would
 * change the pod template and restart the members.
 */
function needsMerging({ name, value }: ManifestPart, spec: ZkClusterSpec): boolean {
  if (name === FLAGS[0]) return true
  if (name !== FLAGS[1]) return false
  if (typeof value !== 'string' || /superDigest|\$\(/.test(value)) return true
  return spec.maxBufferBytes !== undefined && value.includes('-Djute.maxbuffer=')
}

/**
 * Appends the operator's flags to one of the user's variables. The user's value moves to a helper
 * variable, and the original variable refers to it. That works because Kubernetes expands `$(NAME)`
 * to the value of an earlier variable.
 */
function withOwnFlags(entry: ManifestPart, more: string): readonly ManifestPart[] {
  const name = String(entry['name'])
  const source = `${RESERVED_VARIABLE_PREFIX}GIVEN_${name}`
  return [
    { ...entry, name: source },
    { name, value: `$(${source}) $(${OWN_FLAGS})${more}` },
  ]
}
