/** SASL requests (operation 102): client.md "SASL". */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import type { Hash } from '../../../lib/base/ports.ts'
import { WORK_ROUND_MS } from '../../../lib/base/time-slicer.ts'
import { parseNameRules } from '../../../lib/kerberos/names.ts'
import { PlainContext, ticketOf } from '../../../lib/kerberos/testing/plain-context.ts'
import { CLIENT_SASL_SERVICE, DigestMd5Client } from '../../../lib/wire/digest-md5.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { createRequest, saslToken } from '../../../lib/wire/records/proto.ts'
import { ClientSasl, type ClientSaslOptions } from '../../auth/sasl.ts'
import { suspendRequests } from '../role-change.ts'
import type { TestClient } from '../testing/client.ts'
import { JAAS_PATH, type Keys, TestMember } from '../testing/member.ts'

const hash: Hash = {
  digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest(),
}
const PASSWORDS: Readonly<Record<string, string>> = { bob: 'secret', root: 'adminpw' }
const ENFORCED = {
  'enforce.auth.enabled': true,
  'enforce.auth.schemes': 'sasl',
  'java.security.auth.login.config': JAAS_PATH,
}

function start(more: Partial<ClientSaslOptions> = {}, config: Keys = {}): TestMember {
  const sasl = new ClientSasl({
    hash,
    passwordOf: user => PASSWORDS[user],
    isFipsMode: false,
    superUsers: ['root'],
    allowFailedClients: false,
    ...more,
  })
  return new TestMember({ sasl, config })
}

/** Sends a token and returns the token of the reply; every reply has a body. */
function send(client: TestClient, token: Uint8Array): Uint8Array | null {
  client.ask(OpCode.sasl, writer => saslToken.write(writer, { token }))
  equal(client.last.zxid, 0n)
  return saslToken.read(new Reader(client.last.body)).token
}

function logIn(client: TestClient, user: string, password: string): Uint8Array | null {
  const side = new DigestMd5Client(hash, CLIENT_SASL_SERVICE, { user, password }, 'cnonce')
  const response = side.answer(send(client, new Uint8Array(0)) ?? new Uint8Array(0))
  ok(response.outcome === 'more')
  return send(client, response.token)
}

function createFor(client: TestClient, path: string, user: string): number {
  const acl = [{ perms: 31, scheme: 'sasl', id: user }]
  client.ask(OpCode.create, writer =>
    createRequest.write(writer, { path, data: null, acl, flags: 0 }),
  )
  client.member.settle()
  return client.last.err
}

test('the right password gives a user that matches ACLs', () => {
  const member = start()
  const [bob, anonymous] = [member.connect(), member.connect()]
  const last = logIn(bob, 'bob', 'secret')
  ok(
    Buffer.from(last ?? [])
      .toString()
      .startsWith('rspauth='),
  )
  equal(createFor(bob, '/bob', 'bob'), ErrorCode.ok)
  bob.read(OpCode.getData, '/bob')
  equal(bob.last.err, ErrorCode.ok)
  anonymous.read(OpCode.getData, '/bob')
  equal(anonymous.last.err, ErrorCode.noAuth)
  deepEqual(bob.connection.ids.at(-1), { scheme: 'sasl', id: 'bob' })
})

test('a super user passes every check', () => {
  const member = start()
  const [bob, root] = [member.connect(), member.connect()]
  equal(createFor(bob, '/bob', 'bob'), ErrorCode.ok)
  logIn(root, 'root', 'adminpw')
  root.read(OpCode.getData, '/bob')
  equal(root.last.err, ErrorCode.ok)
})

test('a wrong password gets an empty token and closes the connection', () => {
  for (const [config, err] of [
    [{}, ErrorCode.authFailed],
    [ENFORCED, ErrorCode.sessionClosedRequireSaslAuth],
  ] as const) {
    const member = start({}, config)
    const client = member.connect()
    equal(logIn(client, 'bob', 'wrong'), null)
    equal(client.last.err, err)
    ok(!client.isOpen)
    equal(member.pipeline.stats.authFailedCount, 1)
  }
})

test('after a failure a client may continue without an identity, if this is allowed and SASL is optional', () => {
  const client = start({ allowFailedClients: true }).connect()
  equal(logIn(client, 'bob', 'wrong'), null)
  equal(client.last.err, ErrorCode.ok)
  ok(client.isOpen)
  equal(client.connection.ids.length, 1)
  const other = start({ allowFailedClients: true }, ENFORCED).connect()
  logIn(other, 'bob', 'wrong')
  ok(!other.isOpen)
})

test('where SASL is required, requests are accepted only after authentication', () => {
  const member = start({}, ENFORCED)
  const [hasty, bob] = [member.connect(), member.connect()]
  hasty.read(OpCode.exists, '/')
  equal(hasty.last.err, ErrorCode.sessionClosedRequireSaslAuth)
  ok(!hasty.isOpen)
  logIn(bob, 'bob', 'secret')
  bob.read(OpCode.exists, '/')
  equal(bob.last.err, ErrorCode.ok)
})

test('FIPS mode refuses the first token', () => {
  const client = start({ isFipsMode: true }).connect()
  equal(send(client, new Uint8Array(0)), null)
  equal(client.last.err, ErrorCode.authFailed)
  ok(!client.isOpen)
})

test('a connection can authenticate once', () => {
  const client = start().connect()
  logIn(client, 'bob', 'secret')
  equal(send(client, new Uint8Array(0)), null)
  ok(!client.isOpen)
})

test('Kerberos log-ins take turns with other requests, and keep the order of their own', () => {
  const pass = (): void => void (member.clock.nowMs += WORK_ROUND_MS)
  const acceptor = { defaultRealm: 'R', begin: () => new PlainContext(undefined, pass) }
  const naming = { rules: parseNameRules('DEFAULT'), removesHost: true, removesRealm: true }
  const member = start({ kerberos: { acceptor, naming } })
  const clients = [member.connect(), member.connect(), member.connect()]
  const other = member.connect()
  for (const client of clients) {
    for (const token of [ticketOf('root/a@R'), new Uint8Array(0), Uint8Array.of(1, 0, 0, 0)]) {
      client.ask(OpCode.sasl, writer => saslToken.write(writer, { token }))
    }
    client.ask(OpCode.whoAmI)
  }
  other.ask(OpCode.whoAmI)
  const counts = (): number[] => [...clients, other].map(({ replies }) => replies.length)
  deepEqual(counts(), [1, 0, 0, 1])
  // As a change of roles does.
  member.pipeline.wake(clients[1]!.connection)
  clients[2]!.connection.close('it has left')
  deepEqual(counts(), [1, 0, 0, 1])
  for (let round = 0; round < 3; round++) member.timers.ring()
  deepEqual(counts(), [4, 4, 0, 1])
  for (const { replies, connection, isPaused } of clients.slice(0, 2)) {
    deepEqual(
      replies.map(({ xid }) => xid),
      [1, 2, 3, 4],
    )
    deepEqual(
      connection.ids.map(({ scheme }) => scheme),
      ['ip', 'sasl', 'super'],
    )
    equal(isPaused, false)
  }
})

test('an id of any one of the enforced schemes is enough, also after a failed log-in', () => {
  const member = start(
    { allowFailedClients: true },
    { ...ENFORCED, 'enforce.auth.schemes': 'digest,ip' },
  )
  const client = member.connect()
  logIn(client, 'bob', 'wrong')
  client.read(OpCode.exists, '/')
  deepEqual([client.isOpen, client.last.err], [true, ErrorCode.ok])
})

test('a truncated request or a null token closes only its connection', () => {
  const member = start()
  for (const [type, length] of [
    [OpCode.sasl, -1],
    [OpCode.sasl, 9],
    [OpCode.auth, 0],
  ] as const) {
    const client = member.connect()
    client.ask(type, out => out.int(length))
    deepEqual([client.isOpen, client.replies], [false, []])
  }
})

test('a log-in that waits for its turn is not answered after the role has ended', t => {
  const member = start()
  const client = member.connect()
  Object.assign(member.pipeline.schemes.sasl!, { isCostly: true })
  const steps: (() => boolean)[] = []
  t.mock.method(member.pipeline.ports.slices, 'run', (step: () => boolean) => steps.push(step))
  client.ask(OpCode.sasl, out => out.int(0))
  suspendRequests(member.pipeline)
  steps[0]!()
  deepEqual([client.isOpen, client.replies], [false, []])
})
