import { deepEqual, equal } from 'node:assert/strict'
import dns, { type LookupAddress } from 'node:dns'
import { test } from 'node:test'
import { lookupMember } from './member-lookup.ts'

type Answer = (error: Error | null, addresses: readonly LookupAddress[]) => void

function resolveName(name: string): Promise<unknown> {
  return new Promise(resolve => {
    lookupMember(name, { all: true }, (error, addresses) => {
      resolve(error === null ? addresses : error.message)
    })
  })
}

test('a name that was resolved once works without DNS', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const questions: Answer[] = []
  t.mock.method(dns, 'lookup', (_: string, __: unknown, answer: Answer) => questions.push(answer))
  const [old, fresh] = ['10.0.0.1', '10.0.0.2'].map(address => [{ address, family: 4 }])
  const unknown = resolveName('zk-0')
  questions.pop()?.(new Error('EAI_AGAIN'), [])
  equal(await unknown, 'EAI_AGAIN')
  const first = resolveName('zk-0')
  questions.pop()?.(null, old!)
  deepEqual(await first, old)
  const refused = resolveName('zk-0')
  questions.pop()?.(new Error('EAI_AGAIN'), [])
  deepEqual(await refused, old)
  const both = [resolveName('zk-0'), resolveName('zk-0')]
  t.mock.timers.tick(500)
  deepEqual(await Promise.all(both), [old, old])
  equal(questions.length, 1, 'only one lookup runs at a time')
  questions.pop()?.(null, fresh!)
  const last = resolveName('zk-0')
  questions.pop()?.(null, fresh!)
  deepEqual(await last, fresh, 'a new address of a member is used')
})
