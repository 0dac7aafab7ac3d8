/** Splits words into options and arguments. Options may have one dash or two, as in zkCli.sh. */
import { parseArgs } from 'node:util'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { Command, CommandArgs } from '../command.ts'
import { CommandError } from '../errors.ts'
import { type CommandOptions, JSON_OPTION, optionWithDashes } from '../options.ts'
import { resolvePath } from '../working-path.ts'

/**
 * Rewrites the arguments into the GNU style that `parseArgs` understands. `parseArgs` doesn't
 * support long names after a single dash, or values that begin with a dash.
 */
function asGnu(words: readonly string[], options: CommandOptions): readonly string[] {
  const result: string[] = []
  for (let i = 0; i < words.length; i++) {
    const word = words[i] ?? ''
    if (word === '--') return [...result, ...words.slice(i)]
    const name = /^--?([a-z][a-z-]*)$/i.exec(word)?.[1] ?? ''
    const option = Object.hasOwn(options, name) ? options[name] : undefined
    const value = words[i + 1]
    if (option?.value !== undefined && value !== undefined) {
      result.push(`--${name}=${value}`)
      i++
    } else {
      result.push(option === undefined ? word : `--${name}`)
    }
  }
  return result
}

/** Parses the words. If they are invalid, throws a CommandError that includes `usage`. */
export function parseWords(
  words: readonly string[],
  options: CommandOptions,
  usage: string,
): CommandArgs {
  const known = Object.entries(options).map(([name, { value }]) => {
    const type = value === undefined ? ('boolean' as const) : ('string' as const)
    return [name, name.length === 1 ? { type, short: name } : { type }] as const
  })
  const args = [...asGnu(words, options)]
  // Don't use strict mode, because the error messages of Node.js name neither the command nor its
  // options.
  const parsed = parseArgs({
    args,
    options: Object.fromEntries(known),
    strict: false,
    tokens: true,
  })
  const flags = new Set<string>()
  const values = new Map<string, string>()
  for (const token of parsed.tokens) {
    if (token.kind !== 'option') continue
    const { name, rawName, value, index } = token
    const option = Object.hasOwn(options, name) ? options[name] : undefined
    if (option === undefined) throw unknownOption(rawName, args[index] ?? '', usage)
    const isNextOption = token.inlineValue === false && /^-./.test(token.value)
    if (isNextOption || (option.value === undefined) !== (value === undefined)) {
      const fault = option.value === undefined ? 'takes no value' : `needs a value: ${option.value}`
      throw new CommandError(`${optionWithDashes(name, usage)} ${fault}`, usage)
    }
    if (value === undefined) flags.add(name)
    else values.set(name, value)
  }
  return { words: parsed.positionals, flags, values }
}

function unknownOption(option: string, word: string, usage: string): CommandError {
  const [command] = usage.replace(/^usage: /, '').split(' ')
  // A short word such as -rf is a group of one-letter options, so name the unknown letter. A longer
  // word is more likely a misspelt option, so show all of it.
  const shown = /^-[a-z]{2,3}$/i.test(word) ? option : word.replace(/=.*/s, '')
  const hint = /^-[a-z-]/i.test(word)
    ? `\`${command} --help\` explains the options`
    : 'put text that begins with a dash after --'
  return new CommandError(`${command} has no option ${escapeName(shown)}`, `${usage}\n  ${hint}`)
}

/**
 * Whether the user asks for help. `-h` counts only if it is the only argument. If there are other
 * arguments, the user may have meant `-h` as an option for a host, or as znode data.
 */
export function asksForHelp(words: readonly string[]): boolean {
  return hasOption(words, '--help') || (words.length === 1 && /^-(h|help)$/.test(words[0] ?? ''))
}

/** Whether the words include this option, not counting text after `--`. */
export function hasOption(words: readonly string[], ...spellings: readonly string[]): boolean {
  const end = words.indexOf('--')
  return words.slice(0, end < 0 ? undefined : end).some(word => spellings.includes(word))
}

/** Parses the arguments of a command. Throws CommandError with its usage, as zkCli.sh does. */
export function parseCommand(
  name: string,
  command: Omit<Command, 'run'>,
  words: readonly string[],
  here?: string,
): CommandArgs & { readonly isJson: boolean } {
  const usage = `${name} ${command.usage}`.trimEnd()
  const typed = parseWords(words, { ...command.options, ...JSON_OPTION }, usage)
  const isHere = here !== undefined && command.isHereByDefault === true && typed.words.length === 0
  const full = typed.words.map((word, i) => (i === command.pathAt ? resolvePath(here, word) : word))
  const given = { ...typed, words: isHere ? [here] : full }
  const [min, max] = command.words
  if (given.words.length < min) throw new CommandError(usage)
  if (given.words.length > max) {
    const [extra = ''] = given.words.slice(max)
    // If a line break is missing after ARCHIVER_OPTIONS, systemd passes the next variable too.
    const shown = extra.replace(/^([A-Z_]+=).+/s, '$1...')
    const advice = `"${shown}" is an unexpected argument: put quotes around text that contains spaces; nothing was done`
    throw new CommandError(usage, advice)
  }
  return { ...given, isJson: given.flags.has('json') }
}
