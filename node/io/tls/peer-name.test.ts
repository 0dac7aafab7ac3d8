import { deepEqual, equal, match } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import callbackDns from 'node:dns'
import dns from 'node:dns/promises'
import { syncBuiltinESMExports } from 'node:module'
import { after, mock, test } from 'node:test'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { AUTHORITY } from '../../../tools/test-helpers/tls-stores.ts'
import { resolveMember } from '../net/member-lookup.ts'
import { checkPeerName, nameProblem, serverNameOf } from './peer-name.ts'

const ADDRESS = '192.0.2.7'
/** The addresses that names resolve to. */
const ADDRESSES: Readonly<Record<string, string>> = {
  'hosts.example': ADDRESS,
  'other.example': ADDRESS,
  'zk1.example': ADDRESS,
  'zk2.example': '192.0.2.8',
}
/** The first name is not in DNS, only in the hosts file. */
const inDns = [...Object.keys(ADDRESSES).slice(1), 'gone.example']
mock.method(dns, 'reverse', () => Promise.resolve(inDns))
mock.method(dns, 'lookupService', () => Promise.resolve({ hostname: 'hosts.example', service: '' }))
mock.method(dns, 'lookup', async (name: string) => {
  const address = ADDRESSES[name]
  if (address === undefined) throw new Error('ENOTFOUND')
  return [{ address: '192.0.2.1' }, { address }]
})
syncBuiltinESMExports()
after(() => {
  mock.restoreAll()
  syncBuiltinESMExports()
})

async function isNamedBy(...args: Parameters<typeof checkPeerName>): Promise<boolean> {
  return (await checkPeerName(...args)) === 'matches'
}

function certificateFor(host: string): X509Certificate {
  return new X509Certificate(new Authority('a').issue({ name: 'a', hosts: [host] }).certificate)
}

test("a server's certificate must match the name that was connected to, whatever DNS says", async () => {
  const certificate = certificateFor('zk1.example')
  const isNamed = (host: string | undefined, mayAskDns: boolean): Promise<boolean> =>
    isNamedBy(certificate, { address: `::ffff:${ADDRESS}`, host }, mayAskDns)
  equal(await isNamed('zk1.example', false), true)
  equal(await isNamed('zk1.example.', false), true)
  equal(await isNamed('zk2.example', true), false)
  equal(await isNamed(ADDRESS, true), true)
  equal(await isNamed(undefined, true), true)
  equal(await isNamed(undefined, false), false)
})

test('Java members get no server name that would abort their handshake', () => {
  const told = ['zk-1.example', 'localhost', 'zk-1.example.', 'zoo_1', '-a', ADDRESS, 'fe80::1']
  deepEqual(told.map(serverNameOf), ['zk-1.example', 'localhost', 'zk-1.example', '', '', '', ''])
})

test('a name from reverse DNS counts only if it resolves to the address', async () => {
  const peer = { address: ADDRESS, host: undefined }
  for (const [name, isNamed] of [
    ['hosts.example', true],
    ['zk1.example', true],
    ['zk2.example', false],
    ['gone.example', false],
  ] as const) {
    equal(await isNamedBy(certificateFor(name), peer, true), isNamed, name)
  }
})

test('the certificate is checked for every notation of an address', async () => {
  const addresses = ['10.0.0.1', 'fe80::1']
  const { certificate } = AUTHORITY.issue({ name: 'peer', addresses })
  const expected = {
    '10.0.0.1': true,
    '::ffff:10.0.0.1': true,
    'fe80::1%eth0': true,
    'fe80::2%eth0': false,
    // Its connection was reset after the handshake.
    '': false,
  }
  for (const [address, isNamed] of Object.entries(expected)) {
    const peer = { address, host: undefined }
    equal(await isNamedBy(new X509Certificate(certificate), peer, false), isNamed, address)
  }
})

test('a matching name suffices, whatever addresses the certificate lists', async () => {
  const subject = { name: 'peer', hosts: ['hosts.example'], addresses: ['10.0.0.1'] }
  const certificate = new X509Certificate(AUTHORITY.issue(subject).certificate)
  for (const host of [undefined, ADDRESS, 'hosts.example']) {
    equal(await isNamedBy(certificate, { address: ADDRESS, host }, true), true, String(host))
  }
  equal(await isNamedBy(certificate, { address: ADDRESS, host: 'zk1.example' }, true), false)
})

test('while DNS is down, members that were known are accepted, and the log blames DNS', async t => {
  let addresses: Readonly<Record<string, string>> | undefined = ADDRESSES
  const down = Object.assign(new Error('down'), { code: 'EAI_AGAIN' })
  t.mock.method(callbackDns, 'lookup', (name: string, _: object, done: Function) =>
    addresses === undefined ? done(down) : done(null, [{ address: addresses[name] }]),
  )
  const check = (name: string, isMember = true) =>
    checkPeerName(certificateFor(name), { address: ADDRESS, host: undefined, isMember }, true)
  // This member has called zk1 and zk2, and an observer named other.example has called it.
  await Promise.all(['zk1.example', 'zk2.example'].map(resolveMember))
  equal(await check('other.example'), 'matches')
  addresses = undefined
  for (const method of ['reverse', 'lookupService', 'lookup'] as const) {
    t.mock.method(dns, method, () => Promise.reject(down))
  }
  syncBuiltinESMExports()
  for (const [name, isMember, expected] of [
    ['zk1.example', true, 'matches'],
    ['other.example', true, 'matches'],
    ['zk2.example', true, 'nameUnknown'],
    ['zk1.example', false, 'nameUnknown'],
  ] as const) {
    equal(await check(name, isMember), expected, name)
  }
  match(nameProblem(certificateFor('zk2.example'), 'nameUnknown'), /zk2.example, but DNS is down/)
  addresses = { 'zk1.example': '192.0.2.9' }
  equal(await check('zk1.example'), 'nameUnknown', 'the name has moved to another address')
})
