import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { v8Flags } from './v8-flags.ts'

test('V8 optimizes early only if its compiler has a spare core', () => {
  const calls = (cores: number) => Number(/turbofan=(\d+)/.exec(v8Flags(cores).join(' '))?.[1])
  assert.deepEqual([0.2, 1, 2, Number.POSITIVE_INFINITY].map(calls), [30_000, 30_000, 500, 500])
})

test('this version of Node.js knows every flag, also those that change while a member runs', () => {
  const later = ['garbage.ts', 'full-collections.ts'].flatMap(file => {
    const source = readFileSync(join(import.meta.dirname, file), 'utf8')
    const calls = source.matchAll(/setFlagsFromString\(['`](--[\w-]+)(=?)/g)
    return Array.from(calls, ([, flag, hasValue]) => (hasValue ? `${flag}=2` : `${flag}`))
  })
  assert.ok(later.includes('--heap-growing-percent=2'), 'the search has found the flags')
  const flags = [...v8Flags(1), ...later]
  const { status, stderr } = spawnSync(process.execPath, [...flags, '--eval', '0'])
  assert.deepEqual([status, String(stderr)], [0, ''])
})
