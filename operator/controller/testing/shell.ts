/** Parses the part of the shell's language that the operator's commands use. */

export interface ShellCommand {
  readonly words: readonly string[]
  /** The text after `<<<`. */
  readonly input: string | undefined
}

const WORD = /(?:'[^']*'|"[^"]*"|\$\([^)]*\)|\\.|[^\s'"\\])+/g
const QUOTING = /'([^']*)'|"([^"]*)"|\\(.)/g

/** Splits a line at `&&`. Of a pipeline, only the first command is kept. */
export function parseShell(line: string): readonly ShellCommand[] {
  const parts: string[][] = [[]]
  for (const word of line.match(WORD) ?? []) {
    if (word === '&&') parts.push([])
    else parts.at(-1)!.push(word)
  }
  return parts.map(part => {
    const words = part.map(word => word.replace(QUOTING, '$1$2$3'))
    const end = part.findIndex(word => word === '|' || word === '<<<')
    const input = part[end] === '<<<' ? words[end + 1] : undefined
    return { words: end < 0 ? words : words.slice(0, end), input }
  })
}

/** The value of an option that is written as `--name=value`, or as `-n value`. */
export function optionOf(words: readonly string[], name: string): string | undefined {
  if (words.includes(name)) return words[words.indexOf(name) + 1]
  return words.find(word => word.startsWith(`${name}=`))?.slice(name.length + 1)
}

const WITH_VALUE: readonly string[] = ['-n', '-p', '-c', '-f', '--version']

/** The words that are neither options nor their values. */
export function operandsOf(words: readonly string[]): readonly string[] {
  return words.filter(
    (word, i) => !word.startsWith('-') && !WITH_VALUE.includes(words[i - 1] ?? ''),
  )
}
