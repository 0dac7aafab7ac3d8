/**
 * The syntax of Java's `Properties.load`, in which zoo.cfg and dynamic configuration files are
 * written. Keys and values are trimmed; the last of several duplicates wins.
 */
import { EXPECTED_ENCODING, isMisencoded } from './encoding.ts'

interface Properties {
  readonly entries: ReadonlyMap<string, string>
  /** The keys that occur more than once. */
  readonly duplicates: readonly string[]
  /** Sentences that describe malformed text and name its line. */
  readonly problems: readonly string[]
}

/** Longest text that is accepted as a configuration, in UTF-16 units. */
export const CONFIG_TEXT_MAX = 1_048_576

/** Never throws: malformed text is reported in `problems`. */
export function parseProperties(text: string): Properties {
  const entries = new Map<string, string>()
  const duplicates = new Set<string>()
  const problems: string[] = []
  if (text.length > CONFIG_TEXT_MAX) {
    problems.push(`the text has ${text.length} characters; expected at most ${CONFIG_TEXT_MAX}`)
    return { entries, duplicates: [], problems }
  }
  if (text.includes('\0')) {
    problems.push(`the text contains NUL bytes; expected ${EXPECTED_ENCODING}`)
    return { entries, duplicates: [], problems }
  }
  for (const { line, number } of logicalLines(text)) {
    if (isMisencoded(line)) problems.push(`line ${number}: expected ${EXPECTED_ENCODING}`)
    const [key, value] = entryOf(line, number, problems)
    if (entries.has(key)) duplicates.add(key)
    entries.set(key, value)
  }
  return { entries, duplicates: [...duplicates], problems }
}

interface LogicalLine {
  readonly line: string
  /** The line number in the file at which this logical line starts, counting from 1. */
  readonly number: number
  /** The number of lines in the file that this logical line spans. */
  readonly count: number
}

/**
 * Returns a warning if a value seems to end with a comment. In this format, such text is part of
 * the value.
 */
export function trailingCommentWarning(key: string, value: string): string | undefined {
  const sign = /(?:^\d*|\s)(#|\/\/|;)/.exec(value)?.[1]
  if (sign === undefined) return undefined
  return `${key}: what follows ${sign} belongs to the value; comments need a line of their own`
}

/**
 * Splits the text into logical lines. A line that ends with a backslash is joined with the next
 * one. Blank lines and comments are dropped.
 */
function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = []
  const natural = text.split(/\r\n|\r|\n/)
  for (let i = 0; i < natural.length; i++) {
    let line = natural[i]!.replace(/^[ \t\f]+/, '')
    // A comment never continues on the next line, even if it ends with a backslash.
    if (line === '' || line.startsWith('#') || line.startsWith('!')) continue
    const number = i + 1
    const parts: string[] = []
    while (continues(line)) {
      parts.push(line.slice(0, -1))
      line = (natural[++i] ?? '').replace(/^[ \t\f]+/, '')
    }
    parts.push(line)
    lines.push({ line: parts.join(''), number, count: i + 2 - number })
  }
  return lines
}

/** Whether the line ends with an odd number of backslashes. */
function continues(line: string): boolean {
  let at = line.length
  while (at > 0 && line[at - 1] === '\\') at--
  return (line.length - at) % 2 === 1
}

/** A key ends at the first `=`, `:` or blank that is not escaped. */
const KEY_AND_SEPARATOR = /^((?:[^\\=: \t\f]|\\.)*)[ \t\f]*[=:]?[ \t\f]*/s

function entryOf(line: string, number: number, problems: string[]): [key: string, value: string] {
  const [head = '', key = ''] = KEY_AND_SEPARATOR.exec(line) ?? []
  const value = line.slice(head.length)
  return [unescape(key, number, problems).trim(), unescape(value, number, problems).trim()]
}

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }

function unescape(text: string, number: number, problems: string[]): string {
  return text.replace(/\\(u.{0,4}|.?)/gs, (_, code: string) => {
    if (!code.startsWith('u')) return ESCAPES[code] ?? code
    if (/^u[0-9a-f]{4}$/i.test(code)) return String.fromCharCode(Number.parseInt(code.slice(1), 16))
    // The digits are not shown, because the line may contain a password.
    problems.push(`line ${number}: expected four hexadecimal digits after \\u`)
    return ''
  })
}

/** The numbers of the lines on which the keys begin, counting from 1. */
export function keyLineNumbers(text: string): ReadonlyMap<string, number> {
  return new Map(
    logicalLines(text).map(({ line, number }) => [entryOf(line, number, [])[0], number]),
  )
}

/**
 * Returns the text with each setting replaced by what `shown` returns for it. If that is undefined,
 * the line becomes the comment `hidden`. So does a comment for which `isSuspect` is true, and a
 * word with `#` directly below a hidden value, because a password may begin with that sign.
 */
export function redactProperties(
  text: string,
  shown: (key: string, value: string) => readonly [key: string, value: string] | undefined,
  hidden: string,
  isSuspect: (comment: string) => boolean,
): string {
  const natural = text.split(/\r\n|\r|\n/)
  const gone = new Set<number>()
  const belowHidden = new Set<number>()
  for (const { line, number, count } of logicalLines(text)) {
    const [key, value] = entryOf(line, number, [])
    const entry = shown(key, value)
    if (entry?.[0] === key && entry[1] === value) continue
    natural[number - 1] = entry === undefined ? `# ${hidden}` : printProperty(...entry)
    for (let i = 1; i < count; i++) gone.add(number - 1 + i)
    belowHidden.add(number - 1 + count)
  }
  const isHiddenComment = (line: string, i: number): boolean =>
    /^[ \t\f]*[#!]/.test(line) && (isSuspect(line) || (belowHidden.has(i) && !/[#!]\s/.test(line)))
  return natural
    .map((line, i) => (isHiddenComment(line, i) ? `# ${hidden}` : line))
    .filter((_, i) => !gone.has(i))
    .join('\n')
}

/** One `key=value` line that reads back as the same key and value. */
export function printProperty(key: string, value: string): string {
  return `${escape(key, /[\\ =:]|^[#!]/g)}=${escape(value, /\\|^[ #!]/g)}`
}

/**
 * Puts a backslash before each character that matches `special`. Characters other than printable
 * ASCII become escapes such as `\u00e4`.
 */
function escape(text: string, special: RegExp): string {
  return text
    .replace(special, '\\$&')
    .replace(/[^ -~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
