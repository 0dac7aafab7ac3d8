import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { refusalFindings } from '../../../lib/verdicts/findings/refusals.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { authRequest, createRequest, saslToken } from '../../../lib/wire/records/proto.ts'
import {
  type RefusalKind,
  readRefusalSeries,
  refusalSeriesFields,
  SERIES_PAUSE_MS,
} from '../../../lib/wire/status/refusals.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { TestClient } from '../testing/client.ts'
import { JAAS_PATH, type Keys, TestMember } from '../testing/member.ts'
import { RefusalRecord } from './refusals.ts'

const ADDRESS = '10.0.0.7'

function attached(member: TestMember): TestClient {
  const client = member.open(ADDRESS)
  client.attach()
  member.settle()
  return client
}

function logIn(client: TestClient, scheme: string, auth: string): void {
  const request = { type: 0, scheme, auth: utf8Bytes(auth) }
  client.ask(OpCode.auth, writer => authRequest.write(writer, request))
}

function create(client: TestClient, path: string, scheme: string, id: string, flags = 0): void {
  const request = { path, data: null, acl: [{ perms: Perms.all, scheme, id }], flags }
  client.ask(OpCode.create, writer => createRequest.write(writer, request))
}

function beforeClosedZnode(member: TestMember): TestClient {
  const client = attached(member)
  create(client, '/closed', 'digest', 'bob:hash')
  member.settle()
  return client
}

const push = (bytes: Uint8Array) => (member: TestMember) => member.open(ADDRESS).push(bytes)

const CASES: readonly (readonly [string, RefusalKind, Keys, (member: TestMember) => unknown])[] = [
  ['an unknown scheme', 'login', {}, member => logIn(attached(member), 'other', 'x')],
  [
    'a SASL login at a member without a JAAS file',
    'saslOff',
    {},
    member =>
      attached(member).ask(OpCode.sasl, writer =>
        saslToken.write(writer, { token: new Uint8Array(0) }),
      ),
  ],
  [
    'no login',
    'loginRequired',
    { sessionRequireClientSASLAuth: true, 'java.security.auth.login.config': JAAS_PATH },
    member => attached(member).read(OpCode.getData, '/'),
  ],
  [
    'a closed read',
    'noAuth',
    {},
    member => beforeClosedZnode(member).read(OpCode.getData, '/closed'),
  ],
  ['a closed write', 'noAuth', {}, member => beforeClosedZnode(member).setData('/closed', null)],
  [
    'a large value',
    'tooLarge',
    {},
    member => attached(member).setData('/', new Uint8Array(2 << 20)),
  ],
  ['a TLS hello', 'unexpectedTls', {}, push(Uint8Array.of(0x16, 3, 1, 2, 0))],
  ['an HTTP probe', 'notZookeeper', {}, push(utf8Bytes('GET / HTTP/1.1\r\n\r\n'))],
  [
    'lost writes',
    'newerZxid',
    {},
    member => member.open(ADDRESS).attach({ lastZxidSeen: 1n << 40n }),
  ],
  [
    'an old session',
    'expiredSession',
    {},
    member => member.open(ADDRESS).attach({ sessionId: 77n }),
  ],
  ['auth without a login', 'invalidAcl', {}, member => create(attached(member), '/a', 'auth', '')],
  ['an unknown operation', 'disabled', {}, member => attached(member).ask(9999)],
  ['half a request', 'malformed', {}, member => attached(member).ask(OpCode.getData)],
  [
    'too many watches',
    'quota',
    { 'session.maxWatches': 1 },
    member => {
      const client = attached(member)
      for (const path of ['/', '/zookeeper']) client.read(OpCode.getData, path, true)
    },
  ],
  [
    'a member without a role',
    'notServing',
    {},
    member => {
      member.pipeline.isServing = false
      member.open(ADDRESS).attach()
    },
  ],
]

for (const [name, kind, config, act] of CASES) {
  void test(`${name} is recorded as ${kind}`, () => {
    const member = new TestMember({ config })
    act(member)
    member.settle()
    const recorded = member.pipeline.refusals.recent()
    deepEqual(
      recorded.map(each => [each.kind, each.count, each.address]),
      [[kind, 1, ADDRESS]],
    )
  })
}

test('ordinary errors, and a client that leaves without a word, are no refusals', () => {
  const member = new TestMember()
  const client = attached(member)
  client.read(OpCode.exists, '/missing')
  client.create('/zookeeper')
  client.setData('/', null, 99)
  member.open(ADDRESS).cut()
  member.settle()
  deepEqual(member.pipeline.refusals.recent(), [])
})

test('a survey of the tree may meet closed znodes, but its writes still count', () => {
  const member = new TestMember()
  const client = beforeClosedZnode(member)
  client.read(OpCode.getAcl, '/')
  client.read(OpCode.getData, '/closed')
  equal(member.pipeline.refusals.total('noAuth'), 0)
  client.setData('/closed', null)
  member.settle()
  equal(member.pipeline.refusals.total('noAuth'), 1)
})

test('no part of a login is recorded', () => {
  const member = new TestMember()
  const client = beforeClosedZnode(member)
  logIn(client, 'digest', 'hunter2:hunter2')
  client.read(OpCode.getData, '/closed')
  logIn(attached(member), 'hunter2', 'digest')
  const text = JSON.stringify(member.pipeline.refusals.recent())
  match(text, /getData \/closed was denied to a client with a digest login.*an unknown scheme/)
  doesNotMatch(text, /hunter2/)
})

test('a denied write is named, and so is a client that insists on its expired session', () => {
  const member = new TestMember()
  const detail = (): unknown => member.pipeline.refusals.recent().at(-1)?.detail
  beforeClosedZnode(member).setData('/closed', null)
  member.settle()
  match(String(detail()), /^setData.* was denied to a client without a login$/)
  const details = [77n, 78n, 78n].map(sessionId => {
    member.open(ADDRESS).attach({ sessionId })
    return detail()
  })
  deepEqual(details, [undefined, undefined, 'it keeps asking for the same session'])
})

function record() {
  const state = { nowMs: 0, zxid: 10n }
  return {
    state,
    refusals: new RefusalRecord({ monotonicMs: () => state.nowMs }, () => state.zxid),
  }
}

test('a pause begins a new series, and an old series is no longer reported', () => {
  const { state, refusals } = record()
  for (const address of ['a', 'b', 'c']) {
    refusals.note('login', address)
    state.nowMs += SERIES_PAUSE_MS
  }
  const [forMs, agoMs] = [2 * SERIES_PAUSE_MS, SERIES_PAUSE_MS]
  const earlier = [
    { address: 'b', agoMs: 2 * agoMs },
    { address: 'a', agoMs: 3 * agoMs },
  ]
  deepEqual(refusals.recent(), [{ kind: 'login', count: 3, forMs, agoMs, address: 'c', earlier }])
  state.nowMs++
  refusals.note('login', 'd')
  deepEqual(refusals.recent(), [{ kind: 'login', count: 1, forMs: 0, agoMs: 0, address: 'd' }])
  state.nowMs += 3_600_000
  deepEqual([refusals.recent(), refusals.total('login')], [[], 4])
})

test('a probe that is refused all day does not hide the address of a victim', () => {
  const { state, refusals } = record()
  for (let i = 0; i < 100; i++, state.nowMs += 1000) {
    if (i === 50) refusals.note('login', '10.0.0.9', 'the victim')
    refusals.note('login', '10.0.0.1', 'the probe')
  }
  const shown = (showsDetails: boolean): string => {
    const sent = refusals.recent().map(each => refusalSeriesFields(each, showsDetails))
    const member = { id: 1, name: 'member 1', isVoter: true, state: 'serving' } as const
    const members = [{ ...member, refusals: sent.flatMap(each => readRefusalSeries(each) ?? []) }]
    return refusalFindings({ members, hasQuorum: true, margin: 0, isComplete: true })[0]!.text
  }
  match(shown(true), /latest came from 10.0.0.1, .* Another one came from 10.0.0.9, .*the victim/)
  doesNotMatch(shown(false), /10\.0\.0|victim/)
})

test('many addresses and long details do not make the record grow', () => {
  const { refusals } = record()
  for (let i = 0; i < 1000; i++) refusals.note('tooLarge', `10.0.0.${i}`, 'x'.repeat(5000))
  ok(JSON.stringify(refusals.recent()).length < 2500)
})

test('clients that are only a moment ahead of a busy follower make no series', () => {
  const { state, refusals } = record()
  for (let i = 0; i < 100; i++) {
    refusals.noteNewerZxid(ADDRESS, state.zxid + 1n, '')
    equal(refusals.recent()[0]?.count, 1)
    state.nowMs += 1000
    state.zxid++
    deepEqual(refusals.recent(), [])
  }
  equal(refusals.total('newerZxid'), 100)
})
