/** The texts of `help`. */
import type { Command } from './command.ts'
import { type CommandOption, JSON_OPTION, optionWithDashes } from './options.ts'
import { formatTable } from './table.ts'

/**
 * One way to call a command. `get` and `export` have a second form, which reads an earlier state
 * from the backups.
 */
export interface CommandForm extends Pick<Command, 'usage' | 'does' | 'options'> {
  readonly name: string
}

const NAME_WIDTH = 13

/** Returns the usage and the description for each of the given ways to call a command. */
export function commandListText(forms: readonly CommandForm[]): string {
  return forms
    .map(({ name, usage, does }) => `\t${`${name} ${usage}`.trimEnd()}\n\t\t${does}`)
    .join('\n')
}

/** Lists the commands by task, one line for each. */
export function commandOverviewText(
  groups: Readonly<Record<string, readonly string[]>>,
  formsOf: (name: string) => readonly CommandForm[],
): string {
  const sections = Object.entries(groups).map(([title, names]) => {
    const rows = names.map(name => [name.padEnd(NAME_WIDTH), formsOf(name)[0]?.does ?? ''])
    return [`${title}:`, ...rows.map(row => `  ${row.join('  ')}`)].join('\n')
  })
  return [...sections, '`help command` shows the arguments and options of a command.'].join('\n\n')
}

/**
 * Returns the options of all the given ways to call a command. The keys are the option names as
 * they are typed, with their dashes.
 */
export function spelledOptions(forms: readonly CommandForm[]): ReadonlyMap<string, CommandOption> {
  return new Map(
    [...forms, { usage: '', options: JSON_OPTION }].flatMap(({ usage, options = {} }) => {
      return Object.entries(options).map(
        ([name, each]) => [optionWithDashes(name, usage), each] as const,
      )
    }),
  )
}

/** Returns the detailed help for one command: each way to call it, and a line for each option. */
export function commandHelpText(forms: readonly CommandForm[]): string {
  const rows = [...spelledOptions(forms)].map(([name, { value = '', does }]) => {
    return [`${name} ${value}`.trimEnd(), does]
  })
  return [commandListText(forms), '', ...formatTable(rows).map(line => `\t${line}`)].join('\n')
}
