import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { monitorMemory } from './memory-monitor.ts'

test('a member warns before its memory is full, and again after it has recovered', () => {
  const told: unknown[] = []
  const warn: Log['warn'] = (_event, facts) => void told.push(facts?.['usedBytes'])
  const silent = (): void => {}
  const log: Log = { trace: silent, debug: silent, info: silent, warn, error: silent }
  let used = 0
  let tick = silent
  const every = (_ms: number, callback: () => void): { cancel(): void } => {
    tick = callback
    return { cancel: silent }
  }
  monitorMemory({ name: 'heap', limitBytes: () => 100, usedBytes: () => used }, { every }, log)
  for (used of [50, 85, 91, 95, 85, 92, 70, 93]) tick()
  deepEqual(told, [91, 93])
})
