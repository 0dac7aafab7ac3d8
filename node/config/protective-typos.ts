/** Refuses settings that were meant to turn a protection on, but that the member wouldn't read. */
import type { Key } from './key.ts'
import { findKey } from './keys.ts'
import type { ConfigFindings, ProblemCause } from './problems.ts'
import { isOffValue, PROTECTIVE_NAMES, protectiveKeyLike } from './protective-keys.ts'
import { quotableName } from './secret-typos.ts'
import type { RawSettings } from './settings.ts'
import { OF_EVERY_JVM, PROPERTY_PREFIX } from './unread-keys.ts'

/** The search is slow, and a file with more unknown names than this is not a configuration. */
const COMPARED_MAX = 1000

/** Matches a protective setting inside a value, which is where a missing line break puts it. */
const SWALLOWED = new RegExp(
  `(${PROTECTIVE_NAMES.map(name => name.replaceAll('.', '\\.')).join('|')}) ?= ?(\\S*)`,
)

/** zoo.cfg or the `-D` flags. */
interface Source {
  readonly settings: RawSettings
  readonly isRead: (name: string) => boolean
  readonly placeOf: (name: string) => string
  readonly spellingOf: (key: Key) => string
  readonly separator: 'line break' | 'blank'
  readonly cause: ProblemCause | undefined
}

/** `given` has the values that the member does read, from both `entries` and `flags`. */
export function refuseProtectiveTypos(
  entries: RawSettings,
  flags: RawSettings,
  given: RawSettings,
  findings: ConfigFindings,
): void {
  const zooCfg: Source = {
    settings: entries,
    isRead: name => findKey(name) !== undefined,
    placeOf: name => `${quotableName(name)} in zoo.cfg`,
    spellingOf: key => key.name,
    separator: 'line break',
    cause: 'line',
  }
  const commandLine: Source = {
    settings: flags,
    isRead: isReadFlag,
    placeOf: name => `-D${quotableName(name)}`,
    spellingOf: ({ name, source }) =>
      source === 'zoo.cfg' ? `${name} in zoo.cfg` : `-D${PROPERTY_PREFIX}${name}`,
    separator: 'blank',
    cause: undefined,
  }
  // Configurations that were put together from several guides often have a setting twice, and only
  // one of the two works.
  const isLost = (key: Key | undefined, value: string): key is Key =>
    key !== undefined &&
    !isOffValue(key, value) &&
    given.get(key.name)?.toLowerCase() !== value.toLowerCase()
  for (const { settings, isRead, placeOf, spellingOf, separator, cause } of [zooCfg, commandLine]) {
    const unread = [...settings].filter(([name]) => !isRead(name) && !OF_EVERY_JVM.test(name))
    for (const [name, value] of unread.slice(0, COMPARED_MAX)) {
      const key = protectiveKeyLike(name)
      if (!isLost(key, value)) continue
      findings.problem(
        `${placeOf(name)} looks like a security setting, but would have no effect: write it as ` +
          `${spellingOf(key)}, or remove it`,
        cause,
      )
    }
    for (const [name, value] of settings) {
      const [, swallowed = '', wanted = ''] = SWALLOWED.exec(value) ?? []
      if (!isRead(name) || !isLost(findKey(swallowed), wanted)) continue
      findings.problem(
        `The value of ${placeOf(name)} contains the security setting ${swallowed}, which would ` +
          `have no effect there: put a ${separator} before it`,
        cause,
      )
    }
  }
}

function isReadFlag(name: string): boolean {
  if (!name.startsWith(PROPERTY_PREFIX)) return findKey(name)?.source === 'jvm'
  const source = findKey(name.slice(PROPERTY_PREFIX.length))?.source
  return source === 'property' || source === 'both'
}
