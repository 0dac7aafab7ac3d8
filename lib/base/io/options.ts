/** The options of development commands such as `npm run sim`. */
import { parseArgs } from 'node:util'

type Defaults = Readonly<Record<string, boolean | number | string>>

type Options<D extends Defaults> = {
  readonly [Name in keyof D]: D[Name] extends boolean
    ? boolean
    : D[Name] extends number
      ? number
      : string
}

/**
 * Parses the command line. Each option has the type of its default. Numbers must be 0 or more. For
 * `--help`, it prints `help` and ends the process. For an invalid option, it ends the process with
 * exit code 2.
 */
export function readOptions<const D extends Defaults>(help: string, defaults: D): Options<D> {
  const isText = (name: string): boolean => typeof defaults[name] !== 'boolean'
  const options = Object.fromEntries(
    [...Object.keys(defaults), 'help'].map(name => [
      name,
      { type: name !== 'help' && isText(name) ? ('string' as const) : ('boolean' as const) },
    ]),
  )
  try {
    const { help: isHelp, ...given } = parseArgs({ options }).values
    if (isHelp === true) {
      process.stdout.write(help)
      process.exit(0)
    }
    const values = Object.entries(given).map(([name, value]) => [
      name,
      typeof defaults[name] === 'number' ? numberOf(name, String(value)) : value,
    ])
    return { ...defaults, ...Object.fromEntries(values) } as Options<D>
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n--help lists the options\n`)
    process.exit(2)
  }
}

function numberOf(name: string, text: string): number {
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (value >= 0 && value < Number.POSITIVE_INFINITY) return value
  throw new Error(`--${name} ${text}: a number of 0 or more is valid`)
}
