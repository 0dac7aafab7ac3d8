import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { v8Flags } from './v8-flags.ts'

test('V8 optimizes early only if its compiler has a spare core', () => {
  const calls = (cores: number) => Number(/turbofan=(\d+)/.exec(v8Flags(cores).join(' '))?.[1])
  assert.deepEqual([0.2, 1, 2, Number.POSITIVE_INFINITY].map(calls), [30_000, 30_000, 500, 500])
})

test('this version of Node.js knows every flag', () => {
  const { status, stderr } = spawnSync(process.execPath, [...v8Flags(1), '--eval', '0'])
  assert.deepEqual([status, String(stderr)], [0, ''])
})
