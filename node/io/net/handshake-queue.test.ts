import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextRound } from 'node:timers/promises'
import { HandshakeQueue } from './handshake-queue.ts'

test('a single TLS handshake begins at once, and many begin one per round', async () => {
  const queue = new HandshakeQueue()
  let begun = ''
  for (const name of 'abc') queue.add(() => (begun += name))
  const seen = []
  for (let i = 0; i < 4; i++) {
    seen.push(begun)
    await nextRound()
  }
  queue.add(() => (begun += 'd'))
  assert.deepEqual([...seen, begun], ['a', 'ab', 'abc', 'abc', 'abcd'])
})
