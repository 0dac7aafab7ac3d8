import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { pairedRatio } from './statistics.ts'

const rounded = (a: number[], b: number[]) =>
  Object.values(pairedRatio(a, b)).map((each: number) => each.toFixed(2))

test('a machine whose speed changes between rounds does not widen the interval', () => {
  deepEqual(rounded([1, 10, 100], [2, 20, 200]), ['0.50', '0.50', '0.50'])
})

test('rounds that disagree give a wide interval, and one round gives none', () => {
  deepEqual(rounded([1, 2, 4], [1, 1, 1]), ['2.00', '0.36', '11.18'])
  deepEqual(rounded([3], [1]), ['3.00', 'NaN', 'NaN'])
})
