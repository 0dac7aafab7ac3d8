/** Converts arguments to numbers. */
import type { CommandArgs } from './command.ts'
import { CommandError } from './errors.ts'

const INT_MAX = 0x7fff_ffff

/** Parses an integer argument. Throws CommandError if it is invalid or out of range. */
export function parseIntegerArgument(
  what: string,
  text: string,
  min: number,
  max: number = INT_MAX,
): number {
  const value = /^[+-]?\d{1,16}$/.test(text) ? Number(text) : Number.NaN
  if (value >= min && value <= max) return value
  throw new CommandError(valueText(what, text), `expected a whole number from ${min} to ${max}`)
}

/**
 * Reads an option with fixed choices, of which the first is the default. Throws CommandError for
 * any other value.
 */
export function readChoiceOption<const T extends string>(
  what: string,
  text: string | undefined,
  choices: readonly T[],
): T {
  const found = choices.find(each => text === undefined || each === text)
  if (found !== undefined) return found
  throw new CommandError(valueText(what, text), `expected one of ${choices.join(', ')}`)
}

/** An unset shell variable, as in `--rate "$RATE"`, gives an empty value. */
function valueText(what: string, text: string = ''): string {
  return `${what} is ${text.trim() === '' ? 'empty' : text}`
}

/** The value of `-v`. The default -1 means any version. */
export function readVersionOption({ values }: CommandArgs): number {
  const text = values.get('v')
  return text === undefined ? -1 : parseIntegerArgument('-v', text, -1)
}
