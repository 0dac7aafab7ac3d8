import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { getHeapSpaceStatistics } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { collectAll, collectYoung } from './garbage.ts'

const youngBytes = () =>
  getHeapSpaceStatistics().find(space => space.space_name === 'new_space')!.physical_space_size

test('a full collection returns the young generation of a busy time', () => {
  const inFlight = []
  for (let i = 0; youngBytes() < 8 << 20 && i < 10_000; i++) {
    for (let k = 0; k < 10_000; k++) inFlight[k] = { i, k }
  }
  const before = youngBytes()
  collectAll()
  ok(youngBytes() < before / 2, `${youngBytes()} of ${before} bytes stay`)
})

test('a program that embeds a member gets no global gc', () => {
  collectYoung()
  equal(runInNewContext('typeof gc'), 'undefined')
})
