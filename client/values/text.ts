/** Recognises text, JSON and XML in a value, and indents them for reading. */
import { isSameBytes } from '../../lib/base/bytes.ts'
import { decodeUtf8, hasReplacementCharacter, plainUtf8Bytes } from '../../lib/wire/utf8.ts'

export type TextFormat = 'JSON' | 'XML'

/** Decodes the data, or returns undefined if it isn't valid UTF-8. */
export function decodeIfUtf8(data: Uint8Array): string | undefined {
  const text = decodeUtf8(data, 0, data.length)
  return !hasReplacementCharacter(text) || isSameBytes(plainUtf8Bytes(text), data)
    ? text
    : undefined
}

/** The format that a text seems to have, judged by its beginning. The text may be invalid. */
export function guessTextFormat(text: string): TextFormat | undefined {
  if (/^\s*[[{]/.test(text)) return 'JSON'
  return /^\s*<[\p{L}_?!]/u.test(text) ? 'XML' : undefined
}

/** Explains why a text isn't valid JSON. Returns undefined if it is valid. */
export function jsonSyntaxProblem(text: string): string | undefined {
  try {
    JSON.parse(text.replace(/^\uFEFF/, ''))
    return undefined
  } catch (error) {
    return (error as SyntaxError).message
  }
}

/** Longer texts aren't indented, because parsing takes many times their size in memory. */
const INDENTED_INPUT_MAX: number = 16 << 20
/** Indenting is abandoned when the result has more lines or characters than this. */
const INDENTED_LINES_MAX = 1_000_000
const INDENTED_LENGTH_MAX: number = 64 << 20
/** The deepest level of indentation. */
const INDENT_MAX = 40
const INDENTS = Array.from({ length: INDENT_MAX + 1 }, (_, depth) => '  '.repeat(depth))

/**
 * Returns JSON with one value per line, and XML that was on a single line with one element per
 * line. Returns undefined for any other text, and for a text that is too large.
 */
export function prettyPrint(text: string): string | undefined {
  const format = text.length > INDENTED_INPUT_MAX ? undefined : guessTextFormat(text)
  if (format === undefined) return undefined
  const isJson = format === 'JSON'
  if (
    !isJson &&
    text
      .trim()
      .replace(/^<\?xml[^>]*>\s*/, '')
      .includes('\n')
  )
    return undefined
  const lines: string[] = []
  let length = 0
  for (const [depth, line] of isJson ? jsonLines(text) : xmlLines(text)) {
    const indent = INDENTS[Math.max(0, Math.min(depth, INDENT_MAX))]!
    length += indent.length + line.length
    if (lines.push(indent + line) > INDENTED_LINES_MAX || length > INDENTED_LENGTH_MAX) {
      return undefined
    }
  }
  // Validate last, so that the limit on lines also limits the objects that parsing creates.
  return isJson && jsonSyntaxProblem(text) !== undefined ? undefined : lines.join('\n')
}

/** Removes all whitespace between the tokens of valid JSON. */
export function compactJson(text: string): string {
  return Array.from(jsonTokens(text)).join('')
}

type Line = readonly [depth: number, text: string]

/**
 * Splits JSON into lines. It works on the text, so that numbers, strings and the order of keys stay
 * unchanged. `JSON.parse` would round a number such as 12345678901234567890.
 */
function* jsonLines(text: string): Generator<Line> {
  let [depth, line, last] = [0, '', '']
  for (const token of jsonTokens(text)) {
    const isClosing = token === '}' || token === ']'
    const isAfterOpening = last === '{' || last === '['
    if (last === ',' || isClosing !== isAfterOpening) {
      yield [depth, line]
      line = ''
      depth += Number(isAfterOpening) - Number(isClosing)
    }
    line += token === ':' ? ': ' : token
    last = token
  }
  yield [depth, line]
}

function* jsonTokens(text: string): Generator<string> {
  const start = /["{}[\],:]|[^\s"{}[\],:]+/g
  for (let found = start.exec(text); found !== null; found = start.exec(text)) {
    if (found[0] === '"') start.lastIndex = stringEnd(text, start.lastIndex)
    yield text.slice(found.index, start.lastIndex)
  }
}

/** A regular expression for a whole string would overflow its stack on a string of megabytes. */
function stringEnd(text: string, from: number): number {
  let at = from
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1
  return Math.min(at + 1, text.length)
}

/** Splits XML wherever one tag directly follows another, except within an empty element. */
function* xmlLines(text: string): Generator<Line> {
  let [depth, lineDepth, lineStart, lastEnd] = [0, 0, 0, -1]
  let wasOpening = false
  for (let at = text.indexOf('<'); at >= 0; at = text.indexOf('<', lastEnd)) {
    const end = markupEnd(text, at)
    const isClosing = text[at + 1] === '/'
    if (isClosing) depth--
    if (at === lastEnd && !(isClosing && wasOpening)) {
      yield [lineDepth, text.slice(lineStart, at)]
      ;[lineDepth, lineStart] = [depth, at]
    }
    wasOpening = !'/?!'.includes(text[at + 1] ?? '/') && text[end - 2] !== '/'
    if (wasOpening) depth++
    lastEnd = end
  }
  yield [lineDepth, text.slice(lineStart)]
}

function markupEnd(text: string, at: number): number {
  const isComment = text.startsWith('<!--', at)
  const closing = isComment ? '-->' : text.startsWith('<![CDATA[', at) ? ']]>' : '>'
  const found = text.indexOf(closing, at)
  return found < 0 ? text.length : found + closing.length
}
