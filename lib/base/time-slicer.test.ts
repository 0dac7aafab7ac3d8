import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import type { Alarm } from './ports.ts'
import { sortInSlices, TEXT_LENGTH_PER_ROUND, TimeSlicer, WORK_ROUND_MS } from './time-slicer.ts'

/** Each piece takes a hundredth of a round. The test ends the rounds. */
class Rounds {
  readonly slices: TimeSlicer = new TimeSlicer(
    { monotonicMs: () => this.#nowMs },
    { after: (_ms, callback) => this.#after(callback) },
  )
  #nowMs = 0
  #due: (() => void)[] = []

  /** Writes a text; returns the lengths of the parts that were written at once. */
  write(pieces: Iterator<string>): number[] {
    const lengths: number[] = []
    this.slices.run(() => {
      const { text, isLast } = this.slices.take(pieces)
      lengths.push(text.length)
      return !isLast
    })
    return lengths
  }

  *lines(count: number, length: number = 3): Generator<string> {
    for (let i = 0; i < count; i++) {
      this.#nowMs += WORK_ROUND_MS / 100
      yield 'x'.repeat(length)
    }
  }

  next(): boolean {
    const due = this.#due
    this.#due = []
    for (const callback of due) callback()
    return due.length > 0
  }

  #after(callback: () => void): Alarm {
    this.#due.push(callback)
    return { cancel: () => {} }
  }
}

const sum = (lengths: readonly number[]): number => lengths.reduce((all, one) => all + one, 0)

test('a long text is produced in slices, a short one at once', () => {
  const rounds = new Rounds()
  const long = rounds.write(rounds.lines(250))
  equal(long.length, 1)
  while (rounds.next());
  equal(long.length, 3)
  equal(sum(long), 750)
  deepEqual(rounds.write(rounds.lines(10)), [30])
})

test('a few long pieces fill a round too', () => {
  const rounds = new Rounds()
  const written = rounds.write(rounds.lines(4, TEXT_LENGTH_PER_ROUND / 2))
  while (rounds.next());
  deepEqual(written, [TEXT_LENGTH_PER_ROUND, TEXT_LENGTH_PER_ROUND, 0])
})

test('concurrent texts share each round, and a short text waits for one slice of each', () => {
  const rounds = new Rounds()
  const long = [rounds.write(rounds.lines(500)), rounds.write(rounds.lines(500))]
  const short = rounds.write(rounds.lines(1))
  let count = 1
  while (rounds.next()) {
    count++
    if (count === 4) equal(short.length, 1)
    ok(sum(long.flat()) <= count * 330, 'no round has more than one slice')
  }
  equal(sum(long.flat()), 3000)
})

test('lists are sorted like `sort`, in steps', () => {
  const compare = (a: number, b: number): number => Math.floor(a / 2) - Math.floor(b / 2)
  fc.assert(
    fc.property(fc.array(fc.nat(500), { maxLength: 3000, size: 'max' }), items => {
      const steps = sortInSlices(items, compare)
      let result = steps.next()
      let count = 0
      for (; result.done !== true; result = steps.next()) count++
      deepEqual(result.value, items.toSorted(compare))
      ok(count >= Math.floor(items.length / 256))
    }),
    { numRuns: 50 },
  )
})
