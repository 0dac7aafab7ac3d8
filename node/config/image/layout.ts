/** What an image makes of its variables, and which image this one stands in for. */
import { JAAS_KEY } from '../sasl-users.ts'

export type Environment = ReadonlyMap<string, string>

export interface NewFile {
  readonly path: string
  readonly text: string
  /** Only its owner may read it. */
  readonly isSecret?: boolean
}

export interface Layout {
  readonly dataDir: string
  /** They must exist before the start. */
  readonly directories: readonly string[]
  /** The file to write if there is none. */
  readonly zooCfg: NewFile
  /** Further files to write if they are missing. */
  readonly files: readonly NewFile[]
  readonly systemProperties: ReadonlyMap<string, string>
  /** Variables that name the member's id, with their values. */
  readonly ids: readonly (readonly [name: string, value: string])[]
  /** Variables that have no effect if another zoo.cfg exists. */
  readonly written: readonly string[]
  readonly isRead: (variable: string) => boolean
  /** For messages. */
  readonly title: string
}

/** The Dockerfile's targets `as-bitnami` and `as-official` set this variable. */
export function standsInFor(environment: Environment): 'bitnami' | 'official' | undefined {
  const name = environment.get('ZK_STANDS_IN_FOR')
  return name === 'bitnami' || name === 'official' ? name : undefined
}

/** The folder of zoo.cfg. Bitnami's image ignores ZOO_CONF_DIR. */
export function confDirOf(environment: Environment): string {
  if (standsInFor(environment) !== 'bitnami') return environment.get('ZOO_CONF_DIR') || '/conf'
  return `${environment.get('BITNAMI_ROOT_DIR') || '/opt/bitnami'}/zookeeper/conf`
}

/** Adds the defaults of a stand-in to these system properties. */
export function withStandInDefaults(
  environment: Environment,
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (standsInFor(environment) === undefined) return properties
  const defaults = new Map([['zookeeper.ruok.failsInConflict', 'true']])
  // Passwords work without this too, but removing it would turn off members' host name checks.
  if (properties.has(JAAS_KEY)) defaults.set('zookeeper.fips-mode', 'false')
  return new Map([...defaults, ...properties])
}
