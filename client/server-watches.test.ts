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
