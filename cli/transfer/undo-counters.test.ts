import { deepEqual, match, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { PathStates } from './path-states.ts'
import type { ZnodeCopyState } from './transfer-plan.ts'
import {
  breaksSequenceOrder,
  counterChanges,
  describeCounterChanges,
  refuseBrokenOrder,
  verifySequenceOrder,
} from './undo-counters.ts'

/** The counter of /q is at 5, and that of /r at 0. */
function changesOf(numbers: number[], stepsMax: number) {
  const paths = [...numbers.map(n => `/q/n${String(n).padStart(10, '0')}`), '/r/0000000000']
  const counter = (reached: number, wanted: number) => ({ reached, wanted, isKnown: true })
  const counters = new Map([
    ['/r', counter(0, 10)],
    ['/q', counter(5, 100_005)],
    ['/same', counter(3, 3)],
  ])
  const states = new PathStates<ZnodeCopyState>()
  for (const path of paths) states.add(path, 'missing')
  return counterChanges(
    {
      states,
      parents: [],
      counters,
      largest: {},
      writesProtectedZnodes: false,
      aclIds: { missing: [], differing: [] },
    },
    '',
    stepsMax,
  )
}

test('the order breaks if a counter stays at or below a number that it gave out', () => {
  const cases: [number[], number, boolean][] = [
    [[5, 1], 99_999, true],
    [[5], 100_000, false],
    [[4], 10, false],
    [[100_005], 10, false],
  ]
  for (const [numbers, stepsMax, breaks] of cases)
    deepEqual(changesOf(numbers, stepsMax).map(breaksSequenceOrder), [breaks, false])
  throws(() => refuseBrokenOrder(changesOf([5], 0)), { advice: /--counters 100000 / })
})

test('the plan lists counters that restart or are expensive to raise', () => {
  match(
    describeCounterChanges(changesOf([5], 10), 9).join('\n'),
    /^restart .*\/q at 5 instead of 100005 .*sort before.*$/,
  )
  match(
    describeCounterChanges(changesOf([5], 1e6), 1).join('\n'),
    /^raise .*\/q from 5 to 100005\nand 1 more.*\n.*about \d+\.\d MB/,
  )
})

test('an undo fails if a counter could not be raised past the restored znodes', async () => {
  const at = (count: number) =>
    ({
      zk: { exists: async () => ({ cversion: count, numChildren: count }) },
    }) as unknown as SubtreeJob
  await rejects(
    verifySequenceOrder(at(5), changesOf([5], 1e6), ''),
    /children of \/q will sort before/,
  )
  await verifySequenceOrder(at(6), changesOf([5], 1e6), '')
})
