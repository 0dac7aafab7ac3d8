/**
 * The folders and files that an image derives from its variables, and which image ours is
 * replacing.
 */
import { JAAS_KEY } from '../sasl-users.ts'

export type Environment = ReadonlyMap<string, string>

export interface NewFile {
  readonly path: string
  readonly text: string
  /** If true, only the file's owner may read it. */
  readonly isSecret?: boolean
}

export interface Layout {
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
  /** Variables that have no effect if another zoo.cfg exists. */
  readonly written: readonly string[]
  readonly isRead: (variable: string) => boolean
  /** The name of the image in messages. */
  readonly title: string
}

/**
 * Returns the image that ours replaces, from a variable that the Dockerfile's targets `as-bitnami`
 * and `as-official` set.
 */
export function standsInFor(environment: Environment): 'bitnami' | 'official' | undefined {
  const name = environment.get('ZK_STANDS_IN_FOR')
  return name === 'bitnami' || name === 'official' ? name : undefined
}

/** The folder of zoo.cfg. Bitnami's image ignores ZOO_CONF_DIR. */
export function confDirOf(environment: Environment): string {
  if (standsInFor(environment) !== 'bitnami') return environment.get('ZOO_CONF_DIR') || '/conf'
  return `${environment.get('BITNAMI_ROOT_DIR') || '/opt/bitnami'}/zookeeper/conf`
}

/**
 * Adds the defaults that apply when our image replaces Bitnami's or the official one
 * (`standsInFor`).
 */
export function withStandInDefaults(
  environment: Environment,
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (standsInFor(environment) === undefined) return properties
  const defaults = new Map([['zookeeper.ruok.failsInConflict', 'true']])
  // Set `fips-mode` to `false` explicitly. SASL passwords would also work without it, but only an
  // explicit `false` turns on the host name checks between members.
  if (properties.has(JAAS_KEY)) defaults.set('zookeeper.fips-mode', 'false')
  return new Map([...defaults, ...properties])
}
