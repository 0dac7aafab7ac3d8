import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HostNameResolver, type LookUp } from './host-names.ts'

const SERVERS = [
  { host: 'zk-1', port: 2181 },
  { host: 'zk-2', port: 2182 },
  { host: '10.0.0.9', port: 2183 },
]

/** A resolver whose answers a test sets. */
class Resolver {
  readonly answers = new Map<string, readonly string[] | string>()
  readonly lookUp: LookUp = async host => {
    const answer = this.answers.get(host) ?? 'ENOTFOUND'
    if (typeof answer !== 'string') return answer.map(address => ({ address }))
    throw Object.assign(new Error(`${answer} ${host}`), { code: answer })
  }
}

async function namesAndAddresses(names: HostNameResolver): Promise<string[]> {
  return (await names.find(SERVERS)).map(({ name, address }) => `${name} ${address}`)
}

void test('names are looked up each time; the last address serves while the resolver fails', async () => {
  const resolver = new Resolver()
  const names = new HostNameResolver(resolver.lookUp)
  resolver.answers.set('zk-1', ['10.0.0.1']).set('zk-2', ['10.0.0.2', '10.0.0.3'])
  const literal = '10.0.0.9:2183 10.0.0.9'
  const two = ['10.0.0.2:2182 10.0.0.2', '10.0.0.3:2182 10.0.0.3']
  assert.deepEqual(await namesAndAddresses(names), ['zk-1:2181 10.0.0.1', ...two, literal])
  resolver.answers.set('zk-1', ['10.0.0.4']).set('zk-2', 'EAI_AGAIN')
  assert.deepEqual(await namesAndAddresses(names), ['zk-1:2181 10.0.0.4', ...two, literal])
  // Another machine may now have the address of a deleted name.
  resolver.answers.set('zk-2', 'ENOTFOUND')
  assert.deepEqual(await namesAndAddresses(names), ['zk-1:2181 10.0.0.4', literal])
  assert.deepEqual(names.failures, ['ENOTFOUND zk-2'])
})

void test('a slow name does not keep the others waiting, and is there for the next connection', async () => {
  let asked = 0
  let answer: (found: { address: string }[]) => void = () => {}
  const slow = new Promise<{ address: string }[]>(resolve => {
    answer = resolve
  })
  const names = new HostNameResolver(async host => {
    if (host === 'zk-1') return [{ address: '10.0.0.1' }]
    asked++
    return slow
  })
  assert.equal((await names.find(SERVERS)).length, 2)
  answer([{ address: '10.0.0.2' }])
  assert.equal((await names.find(SERVERS)).length, 3)
  assert.equal(asked, 1, 'it is asked once at a time')
})
