import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { collectAfterDeletions } from './full-collections.ts'

/** The tree has these sizes in MB, one for each second. Returns the seconds with a collection. */
function collections(sizesMb: number[], isHeapSmall = true) {
  const seconds: number[] = []
  let second = 0
  let tick = () => {}
  const every = (_ms: number, callback: () => void) => {
    tick = callback
    return { cancel: () => {} }
  }
  const heap = { collectAll: () => void seconds.push(second), isHeapSmall: () => isHeapSmall }
  collectAfterDeletions(() => sizesMb[second]! * 2 ** 20, { every }, { info: () => {} }, heap)
  for (second = 1; second < sizesMb.length; second++) tick()
  return seconds
}

test('the member collects once after each large deletion, when it has ended', () => {
  deepEqual(collections([0, 200, 150, 90, 30, 30, 30, 30, 100, 10, 11, 11]), [5, 10])
})

test('a small deletion, or a small share of a large tree, causes no pause', () => {
  deepEqual(collections([30, 0, 0, 30, 0, 0]), [])
  deepEqual(collections([1000, 600, 600, 1000, 600, 600]), [])
})

test('a large heap is not collected, because that would stall the clients', () => {
  deepEqual(collections([200, 0, 0, 0], false), [])
})
