/**
 * Keys of the configuration, and short forms for declaring them. A table is a class whose fields
 * are keys or nested tables. Its fields become the fields of the configuration. `npm run generate`
 * turns the comment of each key into its description in docs/reference/configuration.md.
 */
import type { Secret } from './secret.ts'

/**
 * Where the value of a key can be set:
 * - `zoo.cfg`: only in zoo.cfg, where the key is parsed explicitly.
 * - `property`: as `<name>` in zoo.cfg, or with `-Dzookeeper.<name>`. zoo.cfg takes precedence.
 * - `both`: in zoo.cfg. `-Dzookeeper.<name>` sets the key's default.
 * - `jvm`: only with `-D<name>`.
 */
export type KeySource = 'zoo.cfg' | 'property' | 'both' | 'jvm'

/**
 * What zkcluster does with a key. An `honoured` key works. A `warned` key has no effect, and a
 * warning says why. With a `refused` key, any value except the default prevents the start.
 */
export type KeyUse = 'honoured' | 'warned' | 'refused'

export type Unit = '' | 'ms' | 'hours' | 'ticks' | 'bytes' | 'KB' | 'MB'

export type KeyType =
  /** `otherwise` is the value that a system property gets if its text is neither true nor false. */
  | { readonly kind: 'boolean'; readonly otherwise: boolean }
  | {
      readonly kind: 'integer'
      readonly min: number
      readonly max: number
      /** As in Apache, a value below this number is raised to this number, with a warning. */
      readonly raiseTo: number
    }
  | { readonly kind: 'number'; readonly min: number; readonly max: number }
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
  /**
   * A `membership` value is a line of the ensemble's configuration, which lib/wire/config-string.ts
   * parses. `host` is an address to listen on.
   */
  | { readonly kind: 'yesNo' | 'text' | 'host' | 'path' | 'list' | 'secret' | 'membership' }

interface Value<T> {
  readonly type: KeyType
  /** The default as text, or '' if there is none. */
  readonly default: string
  readonly unit: Unit
  /** This field is never set. It only tells the compiler the type of the value. */
  readonly sets?: () => T
}

export interface Key<T = unknown> extends Value<T> {
  /**
   * The name as written in zoo.cfg, or after -D for the source `jvm`. A final `.N` stands for any
   * suffix.
   */
  readonly name: string
  /**
   * The name as it is declared in its table, before `withKeyPrefix` adds a prefix such as `ssl.`.
   */
  readonly declaredAs: string
  readonly source: KeySource
  readonly use: KeyUse
  /** Why the key has no effect or is refused. It is empty for a key that works. */
  readonly reason: string
}

/** The configuration that a table describes. Times are in milliseconds, sizes in bytes. */
export type ConfigValues<Table> = {
  readonly [Field in keyof Table]: Table[Field] extends Key<infer T>
    ? T
    : ConfigValues<Table[Field]>
}

interface Range {
  readonly min?: number
  readonly max?: number
  readonly raiseTo?: number
}

const INTEGER_MAX = 0x7fff_ffff
export const PORT_RANGE: Range = { max: 0xffff }

export function booleanValue(value: boolean, otherwise: boolean = false): Value<boolean> {
  return { type: { kind: 'boolean', otherwise }, default: String(value), unit: '' }
}

export function yesNo(value: 'yes' | 'no'): Value<boolean> {
  return { type: { kind: 'yesNo' }, default: value, unit: '' }
}

export function integerValue(value: number, unit: Unit = '', range: Range = {}): Value<number> {
  return { type: integer(range), default: String(value), unit }
}

/**
 * Declares a whole number that may be negative. A negative value means that the feature is off, or
 * that the actual value is derived.
 */
export function signedInteger(value: number, unit: Unit = ''): Value<number> {
  return integerValue(value, unit, { min: -INTEGER_MAX - 1 })
}

/** A whole number without a default. */
export function optionalInteger(unit: Unit, range: Range): Value<number | undefined> {
  return { type: integer(range), default: '', unit }
}

function integer({ min = 0, max = INTEGER_MAX, raiseTo = min }: Range): KeyType {
  return { kind: 'integer', min, max, raiseTo }
}

export function fractionValue(value: number, min: number = 0, max: number = 1): Value<number> {
  return { type: { kind: 'number', min, max }, default: String(value), unit: '' }
}

export function choiceValue<const T extends string>(value: T, choices: readonly T[]): Value<T> {
  return { type: { kind: 'choice', choices }, default: value, unit: '' }
}

export function textValue(value: string): Value<string> {
  return { type: { kind: 'text' }, default: value, unit: '' }
}

export function hostValue(value: string): Value<string> {
  return { type: { kind: 'host' }, default: value, unit: '' }
}

export function optionalValue(kind: 'text' | 'host' | 'path'): Value<string | undefined> {
  return { type: { kind }, default: '', unit: '' }
}

export function listValue(value: string = ''): Value<readonly string[]> {
  return { type: { kind: 'list' }, default: value, unit: '' }
}

export function secretValue(): Value<Secret | undefined> {
  return { type: { kind: 'secret' }, default: '', unit: '' }
}

/** The values of all keys of a family (`superUser.1`, `superUser.2`), sorted by suffix. */
export function familyValues({ type }: Value<unknown>): Value<readonly string[]> {
  return { type, default: '', unit: '' }
}

export function membershipLine(): Value<undefined> {
  return { type: { kind: 'membership' }, default: '', unit: '' }
}

/** Declares a key that can only be set in zoo.cfg. */
export function zooCfg<T>(name: string, value: Value<T>): Key<T> {
  return declareKey('zoo.cfg', name, value)
}

/** Declares a property that can be set in zoo.cfg or on the command line. */
export function property<T>(name: string, value: Value<T>): Key<T> {
  return declareKey('property', name, value)
}

/** Declares a system property whose name doesn't start with `zookeeper.`. */
export function jvmProperty<T>(name: string, value: Value<T>): Key<T> {
  return declareKey('jvm', name, value)
}

/** Declares a key of zoo.cfg whose default comes from a system property. */
export function zooCfgOrProperty<T>(name: string, value: Value<T>): Key<T> {
  return declareKey('both', name, value)
}

export function declareKey<T>(source: KeySource, name: string, value: Value<T>): Key<T> {
  return { name, declaredAs: name, source, ...value, use: 'honoured', reason: '' }
}

export function isKey(entry: object): entry is Key {
  return 'declaredAs' in entry
}

/** All keys of a table and of the tables in it. */
export function keysInTable(table: object): readonly Key[] {
  return Object.values(table).flatMap((entry: object) =>
    isKey(entry) ? [entry] : keysInTable(entry),
  )
}

/** Returns a copy of the table in which the name of every key starts with `prefix`. */
export function withKeyPrefix<Table extends object>(prefix: string, table: Table): Table {
  const entries = Object.entries(table).map(([field, entry]: [string, object]) => [
    field,
    isKey(entry) ? { ...entry, name: prefix + entry.name } : withKeyPrefix(prefix, entry),
  ])
  return Object.fromEntries(entries) as Table
}

/**
 * Checks whether a key stands for a family of keys that differ only in their suffix, such as
 * `server.N`.
 */
export function isKeyFamily(key: Key): boolean {
  return key.name.endsWith('.N')
}

/** Returns the prefix of a family, such as `server.` for `server.N`. */
export function familyPrefix(key: Key): string {
  return key.name.slice(0, -1)
}
