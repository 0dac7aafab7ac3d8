/** Generates long texts a slice at a time, so that other work can run between the slices. */
import type { Clock, Timers } from './ports.ts'

/**
 * Texts are generated in short rounds of work, with a pause after each round. These constants limit
 * how long one round may take, and how many characters it may produce. All texts that are being
 * generated share these limits.
 */
export const WORK_ROUND_MS = 4
export const TEXT_LENGTH_PER_ROUND: number = 256 << 10
const PIECES_PER_CLOCK_READ = 8
/**
 * The pause between two rounds of work. We use a timer, because a `Timers.soon` callback could run
 * in the same iteration of the event loop.
 */
const PAUSE_MS = 1

/**
 * A text that is produced in pieces, each of which takes much less than a millisecond. A generator
 * that works for longer without producing text must yield empty strings in between, so that it can
 * be paused.
 */
export type TextPieces = Iterable<string>

interface Slice {
  readonly text: string
  readonly isLast: boolean
}

export class TimeSlicer {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #timers: Pick<Timers, 'after'>
  readonly #waiting: (() => boolean)[] = []
  /** When the current round of work began. Undefined between two rounds. */
  #beganMs: number | undefined = undefined
  #length = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'after'>) {
    this.#clock = clock
    this.#timers = timers
  }

  /**
   * Calls `step` repeatedly until it returns false. The calls are synchronous until the current
   * round of work reaches `WORK_ROUND_MS` or `TEXT_LENGTH_PER_ROUND`. The remaining calls are made
   * in later rounds, after a pause. `step` should call `take` to get the next slice of its text,
   * and must catch its own errors.
   */
  run(step: () => boolean): void {
    this.#waiting.push(step)
    this.#work()
  }

  /**
   * Joins the next pieces of a text into one slice. Stops at the end of the text, or when the
   * current round of work has reached `WORK_ROUND_MS` or `TEXT_LENGTH_PER_ROUND`.
   */
  take(pieces: Iterator<string>): Slice {
    let text = ''
    for (let i = 0; this.#length < TEXT_LENGTH_PER_ROUND; i++) {
      // Check the time only now and then, because reading the clock takes as long as producing a
      // short piece of text.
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
    return (
      this.#length >= TEXT_LENGTH_PER_ROUND ||
      this.#clock.monotonicMs() - this.#beganMs >= WORK_ROUND_MS
    )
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

/** `sortInSlices` yields after it has sorted or merged this many items. */
const STEP = 256

/**
 * Returns a sorted copy of `items`, and yields regularly so that other work can run. Use it for
 * lists that clients can make very long, and call it with `yield*`.
 */
export function* sortInSlices<T>(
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
