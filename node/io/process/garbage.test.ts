import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { getHeapSpaceStatistics } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { collectAllGarbage, collectYoungGeneration } from './garbage.ts'

const youngBytes = () =>
  getHeapSpaceStatistics().find(space => space.space_name === 'new_space')!.physical_space_size

test('a full collection returns the young generation of a busy time', () => {
  const inFlight = []
  for (let i = 0; youngBytes() < 8 << 20 && i < 10_000; i++) {
    for (let k = 0; k < 10_000; k++) inFlight[k] = { i, k }
  }
  const before = youngBytes()
  collectAllGarbage()
  ok(youngBytes() < before / 2, `${youngBytes()} of ${before} bytes stay`)
})

test('a program that embeds a member gets no global gc', () => {
  collectYoungGeneration()
  equal(runInNewContext('typeof gc'), 'undefined')
})
