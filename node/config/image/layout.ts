/**
 * Describes the folders and files that a container image derives from its environment variables.
 * Also detects whether our image replaces Bitnami's or the official one.
 */
import { JAAS_KEY } from '../sasl-users.ts'

export type Environment = ReadonlyMap<string, string>

export interface NewFile {
  readonly path: string
  readonly text: string
  /** If true, only the file's owner may read it. */
  readonly isSecret?: boolean
}

export interface ImageLayout {
  readonly dataDir: string
  /** The directories that must exist before the start. */
  readonly directories: readonly string[]
  /** The zoo.cfg to write if none exists. */
  readonly zooCfg: NewFile
  /** Further files to write if they are missing. */
  readonly files: readonly NewFile[]
  readonly systemProperties: ReadonlyMap<string, string>
  /** Variables that name the member's id, with their values. */
  readonly ids: readonly (readonly [name: string, value: string])[]
  /**
   * The environment variables that are used only to generate zoo.cfg. They have no effect if a
   * zoo.cfg already exists.
   */
  readonly written: readonly string[]
  readonly isRead: (variable: string) => boolean
  /** The name of the image in messages. */
  readonly title: string
}

/**
 * Returns which ZooKeeper image our image replaces, if any. The Dockerfile targets `as-bitnami` and
 * `as-official` set the variable that this function reads.
 */
export function imitatedImage(environment: Environment): 'bitnami' | 'official' | undefined {
  const name = environment.get('ZK_STANDS_IN_FOR')
  return name === 'bitnami' || name === 'official' ? name : undefined
}

/** The folder of zoo.cfg. Bitnami's image ignores ZOO_CONF_DIR. */
export function confDirOf(environment: Environment): string {
  if (imitatedImage(environment) !== 'bitnami') return environment.get('ZOO_CONF_DIR') || '/conf'
  return `${environment.get('BITNAMI_ROOT_DIR') || '/opt/bitnami'}/zookeeper/conf`
}

/**
 * Adds the defaults that apply when our image replaces Bitnami's or the official one
 * (`imitatedImage`).
 */
export function withStandInDefaults(
  environment: Environment,
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (imitatedImage(environment) === undefined) return properties
  const defaults = new Map([['zookeeper.ruok.failsInConflict', 'true']])
  // If there is a JAAS file, default `fips-mode` to `false`. This makes members check the host
  // names in each other's certificates, which they otherwise don't. SASL logins with passwords
  // would work without this setting too.
  if (properties.has(JAAS_KEY)) defaults.set('zookeeper.fips-mode', 'false')
  return new Map([...defaults, ...properties])
}
