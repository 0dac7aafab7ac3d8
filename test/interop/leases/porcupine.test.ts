/** The checker of histories can fail. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkHistories, type Operation } from './porcupine.ts'

/** Operations such as `write 1`, one after the other. */
function history(path: string, text: string): readonly Operation[] {
  return text.split(', ').map((step, i) => {
    const [kind, version = 0] = step.split(' ') as [Operation['kind'], string?]
    return { path, kind, version: Number(version), callMs: 2 * i, returnMs: 2 * i + 1 }
  })
}

void test('Porcupine finds a lost write, a stale read and two holders, and nothing else', async () => {
  const found = await checkHistories([
    ...history('/lost-write', 'write 1, write 2, write 2'),
    ...history('/stale-read', 'write 1, read 0'),
    ...history('/two-holders', 'acquire, acquire, release, release'),
    ...history('/in-turn', 'acquire, release, acquire, release'),
    ...history('/unanswered-and-late', 'write -1, write 1, read 2'),
    ...history('/unanswered-and-dropped', 'write -1, write 1, read 1'),
  ])
  assert.deepEqual(found, ['/lost-write: Illegal', '/stale-read: Illegal', '/two-holders: Illegal'])
})
