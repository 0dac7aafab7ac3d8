/** Splits a JSON text of any length into values that are small enough for `JSON.parse`. */
import { formatCount } from '../../lib/base/amounts.ts'

/** The names and indexes that lead to a value. */
export type JsonKeyPath = readonly (string | number)[]

export interface JsonPiece {
  readonly keys: JsonKeyPath
  readonly value: unknown
}

/**
 * The size limit for one JSON value that is passed to `JSON.parse`. It is far above the largest
 * znode that servers are configured for.
 */
const PIECE_MAX_LENGTH = 200_000_000

/**
 * An unfinished value that is longer than this is searched for its end only when its text has
 * doubled. Searching it after every part would take quadratic time.
 */
const LONG_PIECE_LENGTH = 2_000_000

/** A value whose end hasn't been read yet, because it has a long string. */
export interface OpenPiece {
  readonly keys: JsonKeyPath
  /** The text of the value before that string. */
  readonly head: string
  /** The number of characters that the string has so far. */
  readonly stringLength: number
}

const SIGN = /[^ \t\r\n]/g
const STRUCTURE = /["[\]{}]/g
const END_OF_WORD = /[\s,\]}]/g

type Expected = 'value' | 'first' | 'name' | 'colon' | 'comma' | 'nothing'

export class JsonPieces {
  readonly #isEntered: (keys: JsonKeyPath) => boolean
  /**
   * For each object or array that encloses the current position, the name or index of the value
   * being read.
   */
  readonly #keys: (string | number)[] = []
  #expected: Expected = 'value'
  #text = ''
  /** The length of `#text` after the last search. */
  #searchedLength = 0
  /** Whether each value is still assumed to end with its line. */
  #triesLines = true
  #open: OpenPiece | undefined = undefined

  /**
   * `isEntered` is called with the keys that lead to an object or array. If it returns true, that
   * object or array is split into its values.
   */
  constructor(isEntered: (keys: JsonKeyPath) => boolean) {
    this.#isEntered = isEntered
  }

  /**
   * Adds the next part of the text, and yields the values that it completes. Throws SyntaxError if
   * the JSON is invalid, and RangeError if a value is too long.
   */
  *add(part: string): Generator<JsonPiece> {
    this.#text += part
    const isLong = this.#searchedLength > LONG_PIECE_LENGTH
    const dueLength = Math.min(2 * this.#searchedLength, PIECE_MAX_LENGTH)
    if (!isLong || this.#text.length > dueLength) yield* this.#split()
  }

  /** Yields the last values. Throws SyntaxError if the text is incomplete. */
  *end(): Generator<JsonPiece> {
    yield* this.#split()
    if (this.#expected !== 'nothing') throw new SyntaxError('the text ends too early')
  }

  /** The value at the end of the text, if the last search has stopped in a long string of it. */
  get open(): OpenPiece | undefined {
    return this.#open
  }

  /** Each value is parsed only when it is asked for, so that it is garbage soon afterwards. */
  *#split(): Generator<JsonPiece> {
    const pieces: JsonPiece[] = []
    const text = this.#text
    this.#triesLines = true
    this.#open = undefined
    let at = find(SIGN, text, 0)
    while (at >= 0) {
      const end = this.#step(text, at, pieces)
      if (end < 0) break
      if (pieces.length > 0) yield pieces.pop()!
      at = find(SIGN, text, end)
    }
    this.#text = at < 0 ? '' : text.slice(at)
    this.#searchedLength = this.#text.length
    if (this.#text.length > PIECE_MAX_LENGTH) {
      throw new RangeError(`more than ${formatCount(PIECE_MAX_LENGTH)} characters`)
    }
  }

  /**
   * Reads one punctuation mark or value. Returns the position after it, or -1 if more text is
   * needed.
   */
  #step(text: string, at: number, pieces: JsonPiece[]): number {
    const keys = this.#keys
    const sign = text[at]
    const key = keys.at(-1)
    const isArray = typeof key === 'number'
    const item = isArray ? 'value' : 'name'
    if (
      sign === (isArray ? ']' : '}') &&
      (this.#expected === 'first' || this.#expected === 'comma')
    ) {
      keys.pop()
      return this.#afterValue(at + 1)
    }
    const expected = this.#expected === 'first' ? item : this.#expected
    if (expected === 'comma' && sign === ',') {
      if (isArray) keys[keys.length - 1] = key + 1
      return this.#expect(item, at + 1)
    }
    if (expected === 'colon' && sign === ':') return this.#expect('value', at + 1)
    if (expected === 'value' && (sign === '{' || sign === '[') && this.#isEntered(keys)) {
      keys.push(sign === '[' ? 0 : '')
      return this.#expect('first', at + 1)
    }
    if (expected !== 'value' && (expected !== 'name' || sign !== '"')) {
      throw new SyntaxError(`unexpected ${JSON.stringify(text.slice(at, at + 20))}`)
    }
    const endOfLine = sign === '{' && this.#triesLines ? this.#parseLine(text, at, pieces) : -1
    if (endOfLine >= 0) return this.#afterValue(endOfLine)
    const end = endOfValue(text, at, quote => {
      const stringLength = text.length - quote
      if (stringLength <= LONG_PIECE_LENGTH) return
      this.#open = { keys: [...keys], head: text.slice(at, quote), stringLength }
    })
    if (end < 0) return end
    const value: unknown = JSON.parse(text.slice(at, end))
    if (expected === 'name') {
      keys[keys.length - 1] = String(value)
      return this.#expect('colon', end)
    }
    pieces.push({ keys: [...keys], value })
    return this.#afterValue(end)
  }

  /**
   * Parses the rest of the line as one object, which is how `export` writes a znode. That saves the
   * search for the object's end. Returns the position after it, or -1 if the layout is different.
   */
  #parseLine(text: string, at: number, pieces: JsonPiece[]): number {
    const newline = text.indexOf('\n', at)
    const end = newline < 0 ? -1 : text.lastIndexOf('}', newline) + 1
    try {
      if (end > at) {
        pieces.push({ keys: this.#keys.slice(), value: JSON.parse(text.slice(at, end)) })
        return end
      }
    } catch {
      // The search finds the real end, or reports the error.
    }
    this.#triesLines = false
    return -1
  }

  #afterValue(end: number): number {
    return this.#expect(this.#keys.length === 0 ? 'nothing' : 'comma', end)
  }

  #expect(expected: Expected, end: number): number {
    this.#expected = expected
    return end
  }
}

function find(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from
  return pattern.test(text) ? pattern.lastIndex - 1 : -1
}

/** Returns -1 if the text ends first. If it ends in a string, `onOpenString` gets its position. */
function endOfValue(text: string, begin: number, onOpenString: (quote: number) => void): number {
  if (!'"[{'.includes(text[begin] ?? '')) return find(END_OF_WORD, text, begin)
  let depth = 0
  for (let at = begin; at >= 0; at = find(STRUCTURE, text, at + 1)) {
    const sign = text[at]
    if (sign === '"') {
      const closing = closingQuote(text, at)
      if (closing < 0) onOpenString(at)
      at = closing
    } else depth += sign === '[' || sign === '{' ? 1 : -1
    if (at < 0) break
    if (depth === 0) return at + 1
  }
  return -1
}

function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let slashes = 0
    while (text[at - slashes - 1] === '\\') slashes++
    if (slashes % 2 === 0) return at
  }
  return -1
}
