import { deepEqual, equal, rejects } from 'node:assert/strict'
import dns from 'node:dns'
import { test } from 'node:test'
import { failedLookups, resolveMember } from './member-lookup.ts'

test('a failed lookup is reported until the name resolves again', async t => {
  let error: Error | null = Object.assign(new Error('no answer'), { code: 'EAI_AGAIN' })
  t.mock.method(dns, 'lookup', (_name: string, _how: object, done: (...args: unknown[]) => void) =>
    setImmediate(done, error, [{ address: '127.0.0.1', family: 4 }]),
  )
  await rejects(resolveMember('zk-1.example'))
  deepEqual(failedLookups(), { 'zk-1.example': 'EAI_AGAIN' })
  error = null
  await resolveMember('zk-1.example')
  equal(failedLookups(), undefined)
})
