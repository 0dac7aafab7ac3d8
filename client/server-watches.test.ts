import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { PERSISTENT_KINDS, ServerWatches } from './server-watches.ts'

test('a removed persistent watch no longer stands in for one-shot watches', () => {
  for (const [type, covered] of [
    ['data', [true, true]],
    ['recursive', [true, true]],
    ['persistent', [true, false]],
    ['any', [false, false]],
  ] as const) {
    const watches = new ServerWatches()
    for (const kind of PERSISTENT_KINDS) watches.added(kind, '/a')
    watches.removed(type, '/a')
    deepEqual([watches.covers('data', '/a'), watches.covers('child', '/a')], covered, type)
  }
})

test('the server keeps each watch that the client still needs', () => {
  for (const [lasting, used, unneeded] of [
    [[], [], ['any']],
    [[], ['data'], ['children']],
    [[], ['exist'], ['children']],
    [[], ['child'], ['data']],
    [[], ['exist', 'child'], []],
    [['persistent'], ['data'], []],
    [['recursive'], ['child'], []],
    [PERSISTENT_KINDS, ['persistent'], []],
    [PERSISTENT_KINDS, ['recursive', 'child'], []],
    [PERSISTENT_KINDS, ['recursive'], ['persistent']],
  ] as const) {
    const watches = new ServerWatches()
    for (const kind of lasting) watches.added(kind, '/a')
    deepEqual(watches.unneeded('/a', new Set(used)), unneeded, JSON.stringify({ lasting, used }))
  }
})
