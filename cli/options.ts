/** The options of a command. The parser, `help` and completion all read these declarations. */

export interface CommandOption {
  /** The name of the option's value in `help`, or undefined if it takes none. */
  readonly value?: string
  /** The values that completion offers. */
  readonly choices?: readonly string[]
  /** The description in `help`. */
  readonly does: string
}

/** The options of a command, by their names without dashes. */
export type CommandOptions = Readonly<Record<string, CommandOption>>

export function flagOption(does: string): CommandOption {
  return { does }
}

/** Declares an option that takes the next argument as its value. */
export function valueOption(value: string, does: string): CommandOption {
  return { value, does }
}

export function choiceOption(choices: readonly string[], does: string): CommandOption {
  return { value: choices.join('|'), choices, does }
}

/** Every command has this option. */
export const JSON_OPTION: CommandOptions = { json: flagOption('prints results and errors as JSON') }

/**
 * Returns an option's name with its leading dashes. Users may write a long option with one dash or
 * two. The result uses the same form as the command's `usage` text.
 */
export function optionWithDashes(name: string, usage: string): string {
  const hasOneDash = name.length === 1 || usage.split(/[\s[\]|]/).includes(`-${name}`)
  return `${hasOneDash ? '-' : '--'}${name}`
}
