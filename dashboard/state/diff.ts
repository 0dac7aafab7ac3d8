/** Compares two texts line by line. */

export interface DiffLine {
  /** The kind of line. `…` stands for equal lines that are left out. */
  readonly sign: '+' | '-' | ' ' | '…'
  readonly text: string
}

/**
 * The cost of a comparison is the number of old lines times the number of new lines. If the cost is
 * above this limit, the old lines are simply shown as removed and the new ones as added.
 */
const CELLS_MAX = 4_000_000
/** How many equal lines are shown around a change. */
const CONTEXT = 2

export function diffOf(before: string, after: string): readonly DiffLine[] {
  const [a, b] = [before.split('\n'), after.split('\n')]
  let start = 0
  while (start < a.length && start < b.length && a[start] === b[start]) start++
  let end = 0
  const rest = Math.min(a.length, b.length) - start
  while (end < rest && a[a.length - 1 - end] === b[b.length - 1 - end]) end++
  return shortened([
    ...signed(' ', a.slice(0, start)),
    ...middleOf(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...signed(' ', a.slice(a.length - end)),
  ])
}

function signed(sign: DiffLine['sign'], lines: readonly string[]): readonly DiffLine[] {
  return lines.map(text => ({ sign, text }))
}

/**
 * Compares two lists of lines by finding their longest common subsequence. The caller has already
 * removed the equal lines at the start and at the end.
 */
function middleOf(a: readonly string[], b: readonly string[]): readonly DiffLine[] {
  const width = b.length + 1
  if ((a.length + 1) * width > CELLS_MAX) return [...signed('-', a), ...signed('+', b)]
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
  const lines: DiffLine[] = []
  let [i, j] = [0, 0]
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ sign: ' ', text: a[i]! })
      i++
      j++
    } else if (
      j === b.length ||
      (i < a.length && common[(i + 1) * width + j]! >= common[i * width + j + 1]!)
    ) {
      lines.push({ sign: '-', text: a[i++]! })
    } else lines.push({ sign: '+', text: b[j++]! })
  }
  return lines
}

function shortened(lines: readonly DiffLine[]): readonly DiffLine[] {
  const isNear = new Uint8Array(lines.length)
  for (const [at, { sign }] of lines.entries()) {
    if (sign !== ' ') isNear.fill(1, Math.max(0, at - CONTEXT), at + CONTEXT + 1)
  }
  const short: DiffLine[] = []
  for (const [at, line] of lines.entries()) {
    if (isNear[at] === 1) short.push(line)
    else if (short.at(-1)?.sign !== '…') short.push({ sign: '…', text: '' })
  }
  return short
}
