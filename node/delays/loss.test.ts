import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { LossCounter } from './loss.ts'

/** Plays one ping a second, and returns whether the link is lossy in the end. */
function isLossy(
  seconds: number,
  excessAt: (second: number) => number,
  isPausing = false,
): boolean {
  const counter = new LossCounter()
  for (let second = 0; second < seconds; second++) {
    if (isPausing && second % 20 < 6) counter.doubt(6000, second * 1000)
    counter.add(excessAt(second), second * 1000)
  }
  return counter.isLossy(seconds * 1000)
}

const everyTenth = (second: number): number => (second % 10 === 9 ? 205 : 1)

test('a link that loses every tenth ping is lossy, until it has been quiet', () => {
  equal(isLossy(39, everyTenth), false)
  equal(isLossy(40, everyTenth), true)
  const repaired = (second: number): number => (second < 60 ? everyTenth(second) : 1)
  equal(isLossy(100, repaired), true)
  equal(isLossy(110, repaired), false)
})

test('one interruption, outages and pauses of a process are no packet loss', () => {
  const interrupted = (second: number): number => (second > 20 && second < 30 ? 900 : 1)
  equal(isLossy(40, interrupted), false)
  const outages = (second: number): number => 20 * everyTenth(second)
  equal(isLossy(60, outages), false)
  equal(isLossy(60, everyTenth, true), false)
})
