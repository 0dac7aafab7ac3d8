/** Reads the configured values, using the types and defaults in the tables of keys.ts. */
import { type ConfigValues, isKey, isKeyFamily, type Key, type KeyType, type Unit } from './key.ts'
import { UNUSED_KEYS } from './keys/unused.ts'
import { findKey } from './keys.ts'
import { type ConfigFindings, formatSetting } from './problems.ts'
import { isProtective } from './protective-keys.ts'
import { Secret } from './secret.ts'

/**
 * The configured values as text, indexed by the key names in keys.ts. For a family of keys such as
 * `superUser.N`, each value is stored under the name that was actually configured, such as
 * `superUser.1`.
 */
export type RawSettings = ReadonlyMap<string, string>

/** The address that Java uses for an empty host. */
const LOCAL_HOST = '127.0.0.1'

/** The factor that converts each unit to milliseconds or bytes. */
const FACTORS: Readonly<Record<Unit, number>> = {
  '': 1,
  ms: 1,
  hours: 3_600_000,
  ticks: 1,
  bytes: 1,
  KB: 1024,
  MB: 1024 * 1024,
}

/**
 * Reads the value of every key in a table of configuration keys. A malformed value is reported in
 * `findings` and replaced by the default, so that one pass finds all problems.
 */
export class SettingsReader {
  readonly #given: RawSettings
  readonly #findings: ConfigFindings
  readonly #inZooCfg: RawSettings

  constructor(given: RawSettings, findings: ConfigFindings, inZooCfg: RawSettings = new Map()) {
    this.#inZooCfg = inZooCfg
    this.#given = given
    this.#findings = findings
  }

  read<Table extends object>(table: Table): ConfigValues<Table> {
    const values = Object.entries(table).map(([field, entry]: [string, object]) => [
      field,
      isKey(entry) ? this.#valueOf(entry) : this.read(entry),
    ])
    return Object.fromEntries(values) as ConfigValues<Table>
  }

  #valueOf(key: Key): unknown {
    const { type } = key
    if (type.kind === 'membership') return undefined
    if (isKeyFamily(key)) return this.#family(key)
    const text = this.#text(key)
    switch (type.kind) {
      case 'boolean':
        return this.#boolean(key, text, type.otherwise)
      case 'yesNo':
        return this.#yesNo(key, text)
      case 'integer':
        return this.#integer(key, text, type)
      case 'number':
        return this.#number(key, text, type)
      case 'choice':
        return this.#choose(key.name, text, key, type.choices)
      case 'list':
        // Split at commas, trim the parts, and drop the empty ones.
        return text
          .split(',')
          .map(part => part.trim())
          .filter(part => part !== '')
      case 'secret':
        return text === '' ? undefined : new Secret(text)
      case 'host':
        return this.#host(key, text)
      case 'text':
      case 'path':
        return text === '' && key.default === '' ? undefined : text
    }
  }

  #refuse(name: string, text: string, expected: string): void {
    const cause = this.#inZooCfg.has(name) ? 'line' : undefined
    this.#findings.problem(`${formatSetting(name, text)}: ${expected}`, cause)
  }

  #boolean(key: Key, text: string, otherwise: boolean): boolean {
    const word = text.toLowerCase()
    if (word === 'true' || word === 'false') return word === 'true'
    // Apache reads any other word as `otherwise`. That must not turn a protection off unasked.
    const saysOtherwise = (otherwise ? /^(yes|on|1)$/ : /^(no|off|0)$/).test(word)
    if (isProperty(key) && (saysOtherwise || !isProtective(key))) {
      this.#findings.warn(
        `${formatSetting(key.name, text)} is treated as ${otherwise}; expected true or false`,
      )
      return otherwise
    }
    this.#refuse(key.name, text, 'expected true or false')
    return false
  }

  /** Any word other than yes and no counts as the default, as in Apache. */
  #yesNo(key: Key, text: string): boolean {
    const word = text.toLowerCase()
    if (word === 'yes' || word === 'no') return word === 'yes'
    this.#findings.warn(
      `${formatSetting(key.name, text)} is treated as ${key.default}; expected yes or no`,
    )
    return key.default === 'yes'
  }

  #integer(
    key: Key,
    text: string,
    { min, max, raiseTo }: Extract<KeyType, { kind: 'integer' }>,
  ): number | undefined {
    if (text === '' && (isProperty(key) || !this.#given.has(key.name))) return undefined
    const intervalMs = key.unit === 'hours' ? parseInterval(text) : undefined
    if (intervalMs !== undefined) return intervalMs
    const parsed = isProperty(key) ? decode(text) : parse(text)
    const isValid = parsed !== undefined && parsed >= min && parsed <= max
    if (!isValid) {
      const units = key.unit === 'hours' ? ', alone or with ms, s, m, h or d' : ''
      const valid = `expected a whole number from ${min} to ${max}${units}`
      this.#refuse(key.name, text, valid)
      if (key.default === '') return undefined
    } else if (parsed < raiseTo) {
      const raised = `is raised to ${raiseTo}, the smallest supported value`
      this.#findings.warn(`${formatSetting(key.name, text)} ${raised}`)
    }
    const value = isValid ? Math.max(parsed, raiseTo) : Number(key.default)
    return value < 0 ? value : value * FACTORS[key.unit]
  }

  #number(key: Key, text: string, { min, max }: { min: number; max: number }): number {
    const value = /^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?[dDfF]?$/.test(text)
      ? Number.parseFloat(text)
      : Number.NaN
    if (value >= min && value <= max) return value
    this.#refuse(key.name, text, `expected a number from ${min} to ${max}`)
    return Number(key.default)
  }

  /**
   * Returns the choice that matches `text`, ignoring case. The result is spelled as in `choices`.
   */
  #choose(name: string, text: string, key: Key, choices: readonly string[]): string {
    const found = choices.find(each => each.toLowerCase() === text.toLowerCase())
    if (found !== undefined) return found
    const valid = choices.filter(each => each !== '').join(', ')
    this.#refuse(name, text, `expected ${valid}`)
    return key.default
  }

  /**
   * Reads a listen address. A configuration template may leave the value empty by accident. That
   * must not open the port to other machines, so an empty value means loopback.
   */
  #host(key: Key, text: string): string | undefined {
    if (this.#given.get(key.name) !== '') return text === '' ? undefined : text
    this.#findings.warn(
      `${key.name} is empty, which means ${LOCAL_HOST}: only this machine can connect; without the ` +
        'key all machines can',
    )
    return LOCAL_HOST
  }

  #family(key: Key): readonly string[] {
    const found = new Map<string, string>()
    for (const [name, text] of this.#given) {
      // Skip empty values, which templates often leave for unused keys.
      if (text === '' || findKey(name) !== key) continue
      found.set(
        name,
        key.type.kind === 'choice' ? this.#choose(name, text, key, key.type.choices) : text,
      )
    }
    return [...found.keys()].sort().map(name => found.get(name)!)
  }

  /**
   * Returns the text of a value. As in Apache, an empty property counts as not set, unless it is a
   * boolean.
   */
  #text(key: Key): string {
    const value = this.#given.get(key.name) ?? key.default
    return value === '' && isProperty(key) && key.type.kind !== 'boolean' ? key.default : value
  }
}

/** Whether Apache reads the value with the lenient rules for system properties. */
function isProperty({ source }: Key): boolean {
  return source === 'property' || source === 'jvm'
}

const SUFFIX_MS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
])

/** A time with a unit, such as `30m`, in milliseconds (Apache's `Time.parseTimeInterval`). */
function parseInterval(text: string): number | undefined {
  const [, count, suffix = ''] = /^([+-]?\d{1,10})([a-z]+)$/.exec(text.toLowerCase()) ?? []
  const unitMs = SUFFIX_MS.get(suffix)
  return unitMs === undefined ? undefined : Number(count) * unitMs
}

/** Parses a number like Java's `Integer.parseInt`. */
function parse(text: string): number | undefined {
  return /^[+-]?\d{1,18}$/.test(text) ? Number(text) : undefined
}

/**
 * Parses a number like Java's `Integer.decode`, which Apache uses for properties. It accepts 0x1f,
 * #1f and octal 017.
 */
function decode(text: string): number | undefined {
  const match = /^([+-]?)(?:(?:0[xX]|#)([0-9a-fA-F]{1,12})|0([0-7]{1,15})|(\d{1,18}))$/.exec(text)
  if (match === null) return undefined
  const [, sign, hexadecimal, octal, decimal] = match
  const value =
    hexadecimal !== undefined
      ? Number.parseInt(hexadecimal, 16)
      : octal !== undefined
        ? Number.parseInt(octal, 8)
        : Number(decimal)
  return sign === '-' ? -value : value
}

/**
 * Checks the configured keys that zkcluster doesn't use. Each one causes a warning, or an error if
 * the key must not be set.
 */
export function checkUnusedKeys(given: RawSettings, findings: ConfigFindings): void {
  for (const key of UNUSED_KEYS) {
    const value = given.get(key.name)
    if (!value || value.toLowerCase() === key.default.toLowerCase()) continue
    const valid = key.default === '' ? 'leaving it out' : key.default
    if (key.use === 'refused') {
      findings.problem(`${formatSetting(key.name, value)}: ${key.reason} Expected ${valid}`)
    } else {
      findings.warn(`${formatSetting(key.name, value)} has no effect in zkcluster. ${key.reason}`)
    }
  }
}
