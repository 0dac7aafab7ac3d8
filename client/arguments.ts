/**
 * Checks arguments at run time, for callers that don't use TypeScript. Other ZooKeeper libraries
 * take a version or a callback where this client takes an options object. If this client silently
 * ignored a version in that position, the write would be executed even when the znode has a
 * different version.
 */
import { type Asked, ZkError } from './errors.ts'

/**
 * Checks a value. Returns undefined if the value is valid, and otherwise a description of what was
 * expected.
 */
type Rule = (value: unknown) => string | undefined

/** The rule for each option of a method. */
export type OptionRules = Readonly<Record<string, Rule>>

/** A rule that accepts everything, for values that are checked later, where they are used. */
export const CHECKED_LATER: Rule = () => undefined

export const FLAG_RULE: Rule = value => {
  const isFlag = typeof value === 'boolean' || value === null || value === 0 || value === 1
  return isFlag ? undefined : 'true or false'
}

export const COUNT_RULE: Rule = value => {
  return Number.isInteger(value) && Number(value) >= 1 ? undefined : 'a whole number of at least 1'
}

export const TEXT_RULE: Rule = value => (typeof value === 'string' ? undefined : 'a string')

export const LIST_RULE: Rule = value => (Array.isArray(value) ? undefined : 'a list')

export const FUNCTION_RULE: Rule = value => (typeof value === 'function' ? undefined : 'a function')

export const SIGNAL_RULE: Rule = value => {
  const isSignal = value === null || typeof Reflect.get(Object(value), 'aborted') === 'boolean'
  return isSignal ? undefined : 'an AbortSignal'
}

export const ABORTABLE_RULES: OptionRules = { signal: SIGNAL_RULE }

/** The default value of `options` parameters, which needs no check. */
export const NO_OPTIONS: Readonly<Record<string, never>> = Object.freeze({})

/**
 * Throws ZkError if `options` isn't an object, or has a key that `rules` doesn't list. It also
 * throws if the application passed another argument after the options. Pass that argument as
 * `surplus`.
 */
export function checkOptions(
  options: object,
  rules: OptionRules,
  asked: Asked,
  surplus?: unknown,
): void {
  if (options !== NO_OPTIONS) {
    const reason = faultOf(options, rules)
    if (reason !== undefined) throw new ZkError('badArguments', asked, { reason })
  }
  checkNoMoreArguments(surplus, asked)
}

/** Throws ZkError if the caller passed more arguments than the method takes. */
export function checkNoMoreArguments(surplus: unknown, asked: Asked): void {
  if (surplus === undefined) return
  const reason = `${shown(surplus)} is one argument too many`
  throw new ZkError('badArguments', asked, { reason })
}

/** Throws ZkError unless the argument with this name follows the rule. */
export function checkArgument(name: string, value: unknown, rule: Rule, asked: Asked): void {
  const reason = valueFault(name, value, rule)
  if (reason !== undefined) throw new ZkError('badArguments', asked, { reason })
}

function faultOf(options: unknown, rules: OptionRules): string | undefined {
  const expected = (): string => `expected { ${Object.keys(rules).join(', ')} }`
  // Check for a plain object without `instanceof`, which fails under test runners that have their
  // own copies of the built-in classes. This check also rejects an AbortSignal that was passed in
  // place of the options.
  if (Object.prototype.toString.call(options) !== '[object Object]') {
    return `the options are ${shown(options)}; ${expected()}`
  }
  for (const name of Object.keys(options as object)) {
    const value = (options as Record<string, unknown>)[name]
    if (value === undefined) continue
    if (!Object.hasOwn(rules, name)) return `there is no option ${name}; ${expected()}`
    const fault = valueFault(name, value, rules[name]!)
    if (fault !== undefined) return fault
  }
  return undefined
}

function valueFault(name: string, value: unknown, rule: Rule): string | undefined {
  const expected = rule(value)
  return expected === undefined ? undefined : `${name} is ${shown(value)}; expected ${expected}`
}

/**
 * Describes a value for an error message. The content of a string is never shown, because it could
 * be a password that was passed in the wrong position.
 */
function shown(value: unknown): string {
  if (typeof value === 'string') return 'text'
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return String(value)
  return Array.isArray(value) ? 'a list' : `an object (${value.constructor?.name})`
}
