/** Compares two texts line by line. */

export interface DiffLine {
  /** The kind of line. `…` stands for equal lines that are left out. */
  readonly sign: '+' | '-' | ' ' | '…'
  readonly text: string
}

/**
 * An exact comparison costs the number of old lines times the number of new lines. Above this cost,
 * the texts are first split at the lines that occur exactly once in each, such as the keys of JSON.
 */
const CELLS_MAX = 4_000_000
/**
 * The total cost of all exact comparisons of one diff. Beyond it, the old lines of a part are
 * simply shown as removed and the new ones as added.
 */
const TOTAL_CELLS_MAX = 100_000_000
/** How often a part may be split again, at the lines that are unique within that part. */
const SPLITS_MAX = 3
/** How many equal lines are shown around a change. */
const CONTEXT = 3

export function diffLines(before: string, after: string): readonly DiffLine[] {
  const diff = new Diff()
  diff.compare(before.split('\n'), after.split('\n'), SPLITS_MAX)
  return diff.finish()
}

/** The diff that adds a whole text. */
export function addedLines(text: string): readonly DiffLine[] {
  return text.split('\n').map(line => ({ sign: '+', text: line }))
}

class Diff {
  readonly #lines: DiffLine[] = []
  /** The equal lines since the last change. */
  #equal: string[] = []
  #cellsLeft = TOTAL_CELLS_MAX

  compare(a: readonly string[], b: readonly string[], splitsLeft: number): void {
    let start = 0
    while (start < a.length && start < b.length && a[start] === b[start]) {
      this.#equal.push(a[start++]!)
    }
    let end = 0
    const rest = Math.min(a.length, b.length) - start
    while (end < rest && a[a.length - 1 - end] === b[b.length - 1 - end]) end++
    const cells = (a.length - start - end) * (b.length - start - end)
    // Split at the unique lines of the equal end too. Otherwise, in a text with repeated lines, the
    // end of a removed entry would be matched with the end of the entry before it.
    const isSplit = cells > CELLS_MAX && splitsLeft > 0
    if (isSplit && this.#compareInParts(a.slice(start), b.slice(start), splitsLeft)) return
    const [old, now] = [a.slice(start, a.length - end), b.slice(start, b.length - end)]
    if (cells > 0 && cells <= Math.min(CELLS_MAX, this.#cellsLeft)) {
      this.#cellsLeft -= cells
      this.#compareExactly(old, now)
    } else {
      for (const line of old) this.#addChange('-', line)
      for (const line of now) this.#addChange('+', line)
    }
    for (let at = a.length - end; at < a.length; at++) this.#equal.push(a[at]!)
  }

  finish(): readonly DiffLine[] {
    this.#addEqual(0)
    return this.#lines
  }

  /** Compares the parts between the unique lines. Returns false if there are no such lines. */
  #compareInParts(a: readonly string[], b: readonly string[], splitsLeft: number): boolean {
    const anchors = anchorsOf(a, b)
    if (anchors.length === 0) return false
    let [i, j] = [0, 0]
    for (const [inA, inB] of anchors) {
      this.compare(a.slice(i, inA), b.slice(j, inB), splitsLeft - 1)
      this.#equal.push(a[inA]!)
      ;[i, j] = [inA + 1, inB + 1]
    }
    this.compare(a.slice(i), b.slice(j), splitsLeft - 1)
    return true
  }

  /** Compares two lists of lines by finding their longest common subsequence. */
  #compareExactly(a: readonly string[], b: readonly string[]): void {
    const width = b.length + 1
    /**
     * `common[i * width + j]` is the length of the longest common subsequence of `a.slice(i)` and
     * `b.slice(j)`.
     */
    const common = new Uint32Array((a.length + 1) * width)
    for (let i = a.length - 1; i >= 0; i--) {
      for (let j = b.length - 1; j >= 0; j--) {
        const [below, right] = [common[(i + 1) * width + j]!, common[i * width + j + 1]!]
        common[i * width + j] =
          a[i] === b[j] ? common[(i + 1) * width + j + 1]! + 1 : Math.max(below, right)
      }
    }
    let [i, j] = [0, 0]
    while (i < a.length || j < b.length) {
      if (i < a.length && j < b.length && a[i] === b[j]) {
        this.#equal.push(a[i++]!)
        j++
      } else if (
        j === b.length ||
        (i < a.length && common[(i + 1) * width + j]! >= common[i * width + j + 1]!)
      ) {
        this.#addChange('-', a[i++]!)
      } else this.#addChange('+', b[j++]!)
    }
  }

  #addChange(sign: '+' | '-', text: string): void {
    if (this.#equal.length > 0) this.#addEqual(CONTEXT)
    this.#lines.push({ sign, text })
  }

  /** Adds the equal lines that follow the last change, and the final `tail` ones. */
  #addEqual(tail: number): void {
    const equal = this.#equal
    const head = this.#lines.length === 0 ? 0 : CONTEXT
    const add = (texts: readonly string[]): void => {
      for (const text of texts) this.#lines.push({ sign: ' ', text })
    }
    if (equal.length <= head + tail) add(equal)
    else {
      add(equal.slice(0, head))
      this.#lines.push({ sign: '…', text: '' })
      add(equal.slice(equal.length - tail))
    }
    this.#equal = []
  }
}

type Anchor = readonly [inA: number, inB: number]

/**
 * Finds the longest series of lines that occur exactly once in each text, and in the same order in
 * both. This is the first step of the algorithm known as patience diff.
 */
function anchorsOf(a: readonly string[], b: readonly string[]): readonly Anchor[] {
  const placesInB = uniquePlaces(b)
  const pairs: Anchor[] = []
  for (const [line, inA] of uniquePlaces(a)) {
    const inB = placesInB.get(line) ?? REPEATED
    if (inA !== REPEATED && inB !== REPEATED) pairs.push([inA, inB])
  }
  /** `ends[n]` is the pair that ends the best series of n + 1 pairs so far. */
  const ends: number[] = []
  const previous = pairs.map(([, inB], at) => {
    let [low, high] = [0, ends.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (pairs[ends[middle]!]![1] < inB) low = middle + 1
      else high = middle
    }
    ends[low] = at
    return ends[low - 1] ?? -1
  })
  const anchors: Anchor[] = []
  for (let at = ends.at(-1) ?? -1; at >= 0; at = previous[at]!) anchors.push(pairs[at]!)
  return anchors.reverse()
}

const REPEATED = -1

/** Maps each line to its index, or to `REPEATED`. The map is in the order of the lines. */
function uniquePlaces(lines: readonly string[]): ReadonlyMap<string, number> {
  const places = new Map<string, number>()
  for (const [at, line] of lines.entries()) places.set(line, places.has(line) ? REPEATED : at)
  return places
}
