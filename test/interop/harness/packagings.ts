/**
 * How the popular packages start Apache. The facts come from their Dockerfiles, and from the init
 * script of Debian's `zookeeperd`.
 */
import { execFileSync } from 'node:child_process'
import { APACHE_VERSION, apachePeer, oldApachePeer } from '../peers/apache.ts'
import { java11Programs } from '../peers/java.ts'

export interface Packaging {
  readonly name: string
  readonly version: string
  /** 17 is the Java of this machine. */
  readonly java: 11 | 17
  /** `LANG` and `TZ`, as far as they are set. */
  readonly variables: Readonly<Record<string, string>>
  readonly flags: readonly string[]
  readonly user: { readonly uid: number; readonly gid: number }
  /** Java's default charset, which follows from the above. */
  readonly charset: 'UTF-8' | 'US-ASCII' | 'ISO-8859-1'
}

/** It sets no locale, and its user has no name. */
export const BITNAMI: Packaging = {
  name: "Bitnami's image",
  version: '3.9.6',
  java: 11,
  variables: {},
  flags: [],
  user: { uid: 1001, gid: 0 },
  charset: 'US-ASCII',
}

/** Its base image, Temurin, sets en_US.UTF-8. A machine for tests may lack that locale. */
export const OFFICIAL: Packaging = {
  name: 'the official image',
  version: APACHE_VERSION,
  java: 17,
  variables: { LANG: 'C.UTF-8' },
  flags: [],
  user: { uid: 1000, gid: 1000 },
  charset: 'UTF-8',
}

export const CONFLUENT: Packaging = {
  ...OFFICIAL,
  name: "Confluent's image",
  version: '3.8.4',
  java: 11,
}

/**
 * The init script sets neither a locale nor a time zone, so those of the machine apply. The flag
 * stands in for the locale `en_US`, which would have to be installed. Debian 12 has Apache 3.8.0.
 */
export const DEBIAN: Packaging = {
  name: "Debian's package",
  version: '3.8.4',
  java: 17,
  variables: { TZ: 'Asia/Kathmandu' },
  flags: ['-Dfile.encoding=ISO-8859-1'],
  user: { uid: 108, gid: 112 },
  charset: 'ISO-8859-1',
}

export const PACKAGINGS: readonly Packaging[] = [BITNAMI, OFFICIAL, CONFLUENT, DEBIAN]

/** The command that starts Apache's Java, up to and including the class path. */
export async function javaCommandOf(packaging: Packaging): Promise<readonly [string, ...string[]]> {
  const { version, java, flags } = packaging
  const { classPath } = await (version === APACHE_VERSION ? apachePeer() : oldApachePeer(version))
  const program = java === 11 ? `${await java11Programs()}/java` : 'java'
  return [program, ...flags, '-cp', classPath]
}

/**
 * Returns the arguments before a server's command that give it the package's locale and time zone.
 * Under root, they also give it the package's user, who becomes the owner of `folders`.
 */
export function prepareSurroundings(
  { variables, user }: Packaging,
  folders: readonly string[],
): readonly [string, ...string[]] {
  const inherited = Object.keys(process.env).filter(name => /^(LANG|LC_|TZ$)/.test(name))
  const own = Object.entries(variables).map(pair => pair.join('='))
  const env = ['env', ...inherited.flatMap(name => ['-u', name]), ...own] as const
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return env
  execFileSync('chown', ['-R', `${user.uid}:${user.gid}`, ...folders])
  const ids = [`--reuid=${user.uid}`, `--regid=${user.gid}`, '--clear-groups']
  // The programs may lie in root's home, so the user may read everything, but writes only its own.
  const reading = ['--inh-caps', '--ambient-caps'].map(option => `${option}=+dac_read_search`)
  return [...env, 'setpriv', ...ids, ...reading, '--securebits=+no_setuid_fixup']
}
