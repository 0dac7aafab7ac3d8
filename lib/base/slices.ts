/** Creates long texts in slices, so that other work continues in between. */
import type { Clock, Timers } from './ports.ts'

/** The time and the number of characters that one round of work may use, for all texts together. */
export const ROUND_MS = 4
export const ROUND_LENGTH: number = 256 << 10
const PIECES_PER_CLOCK_READ = 8
/**
 * The pause between two rounds. We use a timer, because a `Timers.soon` callback could run in the
 * same round of the event loop.
 */
const PAUSE_MS = 1

/**
 * A text that is produced in pieces, each of which takes much less than a millisecond. A generator
 * that works for longer without producing text must yield empty strings in between, so that it can
 * be paused.
 */
export type Pieces = Iterable<string>

interface Slice {
  readonly text: string
  readonly isLast: boolean
}

export class Slices {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #timers: Pick<Timers, 'after'>
  readonly #waiting: (() => boolean)[] = []
  /** Start of the present round; undefined between two rounds. */
  #beganMs: number | undefined = undefined
  #length = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'after'>) {
    this.#clock = clock
    this.#timers = timers
  }

  /**
   * Calls `step` at once if this round has time left, then once per round as long as it returns
   * true. `step` gets its text from `take`, and must catch its own errors.
   */
  run(step: () => boolean): void {
    this.#waiting.push(step)
    this.#work()
  }

  /** Takes as many pieces of a text as the rest of this round allows. */
  take(pieces: Iterator<string>): Slice {
    let text = ''
    for (let i = 0; this.#length < ROUND_LENGTH; i++) {
      // Read the clock only now and then, because that takes as long as producing a short piece.
      if (i % PIECES_PER_CLOCK_READ === 0 && this.#isRoundOver) break
      const { done, value } = pieces.next()
      if (done === true) return { text, isLast: true }
      text += value
      this.#length += value.length
    }
    return { text, isLast: false }
  }

  get #isRoundOver(): boolean {
    if (this.#beganMs === undefined) return false
    return this.#length >= ROUND_LENGTH || this.#clock.monotonicMs() - this.#beganMs >= ROUND_MS
  }

  #work(): void {
    while (!this.#isRoundOver) {
      const step = this.#waiting.shift()
      if (step === undefined) return
      this.#openRound()
      if (step()) this.#waiting.push(step)
    }
  }

  #openRound(): void {
    if (this.#beganMs !== undefined) return
    this.#beganMs = this.#clock.monotonicMs()
    this.#timers.after(PAUSE_MS, () => {
      this.#beganMs = undefined
      this.#length = 0
      this.#work()
    })
  }
}

/** `sorted` yields after it has sorted or merged this many items. */
const STEP = 256

/** Sorts like `sort`, in steps, for lists that clients can make long. Call it with `yield*`. */
export function* sorted<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
): Generator<string, readonly T[]> {
  let runs: T[][] = []
  for (let at = 0; at < items.length; at += STEP) {
    runs.push(items.slice(at, at + STEP).sort(compare))
    yield ''
  }
  while (runs.length > 1) {
    const longer: T[][] = []
    for (let i = 0; i < runs.length; i += 2) {
      longer.push(yield* merged(runs[i]!, runs[i + 1] ?? [], compare))
    }
    runs = longer
  }
  return runs[0] ?? []
}

function* merged<T>(
  a: readonly T[],
  b: readonly T[],
  compare: (a: T, b: T) => number,
): Generator<string, T[]> {
  const all: T[] = []
  let i = 0
  let j = 0
  while (i < a.length || j < b.length) {
    const isFirst = j === b.length || (i < a.length && compare(a[i]!, b[j]!) <= 0)
    all.push(isFirst ? a[i++]! : b[j++]!)
    if (all.length % STEP === 0) yield ''
  }
  return all
}
