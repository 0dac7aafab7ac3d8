/** `client.tlsRequired`: what plaintext clients may still do. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { authRequest } from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { assumeRole } from '../role-change.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember, type TestMemberSettings } from '../testing/member.ts'

const sha1 = (text: string): string => createHash('sha1').update(text).digest('base64')

const SUPER: Pick<TestMemberSettings, 'hash' | 'superDigest'> = {
  hash: { digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest() },
  superDigest: `super:${sha1('super:pw')}`,
}

const KEYS = {
  'client.tlsRequired': true,
  'client.portUnification': true,
  'ssl.keyStore.location': '/keys.pem',
}

function start(): TestMember {
  return new TestMember({
    config: KEYS,
    ...SUPER,
  })
}

function logIn(client: TestClient, credentials: string): void {
  const auth = { type: 0, scheme: 'digest', auth: utf8Bytes(credentials) }
  client.ask(OpCode.auth, writer => authRequest.write(writer, auth))
}

test('without TLS only the super user is served', () => {
  const member = start()
  const [stranger, user, operator] = [member.connect(), member.connect(), member.connect()]
  stranger.read(OpCode.exists, '/')
  logIn(user, 'alice:pw')
  user.read(OpCode.exists, '/')
  for (const client of [stranger, user]) {
    equal(client.last.err, ErrorCode.sessionClosedRequireSaslAuth)
    ok(!client.isOpen)
  }
  logIn(operator, 'super:pw')
  operator.create('/a')
  member.settle()
  equal(operator.last.err, ErrorCode.ok)
})

test('a refused client causes no transaction, the super user gets a normal session', () => {
  const ensemble = new TestEnsemble(2, KEYS, SUPER)
  for (const member of ensemble.members) {
    const { entries } = ensemble.leader.log
    const before = entries.length
    const [stranger, idle, operator] = [member.open(), member.open(), member.open()]
    for (const client of [stranger, idle, operator]) client.attach({ timeOut: 20_000 })
    stranger.read(OpCode.exists, '/')
    logIn(idle, 'alice:pw')
    ensemble.settle()
    equal(stranger.last.err, ErrorCode.sessionClosedRequireSaslAuth)
    equal(entries.length, before)
    equal(ensemble.leader.database.sessions.size, 0)
    equal(member.pipeline.sessions.local.size, 2)
    logIn(operator, 'super:pw')
    operator.create('/e', null, CreateMode.ephemeral)
    ensemble.settle()
    deepEqual(
      operator.replies.map(({ err }) => err),
      [ErrorCode.ok, ErrorCode.ok],
    )
    deepEqual([...ensemble.leader.database.sessions.keys()], [operator.session])
    operator.ask(OpCode.closeSession)
    ensemble.settle()
    equal(ensemble.leader.database.sessions.size, 0)
  }
})

test('a session that began with TLS cannot be resumed without it', () => {
  const member = start()
  const client = member.open(undefined, true)
  client.attach()
  member.settle()
  const thief = member.open()
  thief.reattach(client.session!)
  ok(!thief.isOpen)
  client.create('/a')
  member.settle()
  deepEqual(
    client.replies.map(({ err }) => err),
    [ErrorCode.ok],
  )
  const again = member.open(undefined, true)
  again.reattach(client.session!)
  equal(again.session, client.session)
})

test('a read-only member gives no session on trial, because it could not make it global', () => {
  const member = start()
  assumeRole(member.pipeline, 'readOnly')
  const client = member.open()
  client.attach({ readOnly: true })
  deepEqual([client.isOpen, member.pipeline.sessionCount], [false, 0])
})
