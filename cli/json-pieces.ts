/** Splits a JSON text of any length into values that are small enough for `JSON.parse`. */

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

  /**
   * `isEntered` is called with the keys that lead to an object or array. If it returns true, that
   * object or array is split into its values.
   */
  constructor(isEntered: (keys: JsonKeyPath) => boolean) {
    this.#isEntered = isEntered
  }

  /**
   * Adds the next part of the text, and returns the values that it completes. Throws SyntaxError if
   * the JSON is invalid.
   */
  add(part: string): readonly JsonPiece[] {
    const pieces: JsonPiece[] = []
    const text = this.#text + part
    let at = find(SIGN, text, 0)
    while (at >= 0) {
      const end = this.#step(text, at, pieces)
      if (end < 0) break
      at = find(SIGN, text, end)
    }
    this.#text = at < 0 ? '' : text.slice(at)
    if (this.#text.length > PIECE_MAX_LENGTH) throw new SyntaxError('a value has no end')
    return pieces
  }

  /** Throws SyntaxError if the text is incomplete. */
  end(): void {
    if (this.#expected !== 'nothing') throw new SyntaxError('the text ends too early')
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
    if (sign === (isArray ? ']' : '}') && ['first', 'comma'].includes(this.#expected)) {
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
    const end = endOfValue(text, at)
    if (end < 0) return end
    const value: unknown = JSON.parse(text.slice(at, end))
    if (expected === 'name') {
      keys[keys.length - 1] = String(value)
      return this.#expect('colon', end)
    }
    pieces.push({ keys: [...keys], value })
    return this.#afterValue(end)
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

function endOfValue(text: string, begin: number): number {
  if (!'"[{'.includes(text[begin] ?? '')) return find(END_OF_WORD, text, begin)
  let depth = 0
  for (let at = begin; at >= 0; at = find(STRUCTURE, text, at + 1)) {
    const sign = text[at]
    if (sign === '"') at = closingQuote(text, at)
    else depth += sign === '[' || sign === '{' ? 1 : -1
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
