import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { proseParts } from './prose.ts'

test('commands and session ids are found, and the names of znodes stay as they are', () => {
  const parts = proseParts('`zk du` shows /a`b`. Close session 0x1f, at zxid 0x2 (`zk top`).')
  deepEqual(
    parts.map(({ kind, text }) => `${kind}:${text}`),
    [
      'code:zk du',
      'text: shows /a`b`. Close session ',
      'session:0x1f',
      'text:, at zxid 0x2 (',
      'code:zk top',
      'text:).',
    ],
  )
})
