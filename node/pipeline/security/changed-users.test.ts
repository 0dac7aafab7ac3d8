/** From the JAAS file to the subtrees of a connection, at the log-in and after a change. */
import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { CLIENT_SASL_SERVICE, DigestMd5Client } from '../../../lib/wire/digest-md5.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import { systemHash } from '../../io/hash.ts'
import { buildAuthSchemes } from '../../member/options.ts'
import { TestMember } from '../testing/member.ts'
import { closeRemovedUsers } from './auth-requests.ts'
import { updateConfinements } from './confinement.ts'

const BOB = 'user_bob="b"'
const within = (paths: string) => `${BOB} subtrees_bob="${paths}"`

function saslOf(options: string) {
  const config = parseZooCfg({
    text: 'dataDir=/data\nclientPort=2181',
    path: undefined,
    systemProperties: new Map([['java.security.auth.login.config', '/jaas']]),
    readFile: path =>
      path !== '/jaas'
        ? undefined
        : `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="a" ${options}; };`,
  })
  return buildAuthSchemes(config, { hash: systemHash }).sasl!
}

function logIn(member: TestMember, user: string, password: string) {
  const client = member.connect()
  const side = new DigestMd5Client(systemHash, CLIENT_SASL_SERVICE, { user, password }, 'nonce')
  client.ask(OpCode.sasl, writer => writer.buffer(new Uint8Array()))
  const answer = side.answer(new Reader(client.last.body).buffer()!)
  client.ask(OpCode.sasl, writer => writer.buffer('token' in answer ? answer.token : null))
  return client
}

const CHANGES: Record<string, readonly [before: string, after: string, readable: string]> = {
  'keeps its subtrees': [within('/a, /b'), within('/b,/a'), '/a /b'],
  'has no subtree': [within(''), within(''), ''],
  'gains a subtree': [within('/a'), within('/a,/c'), '/a /c'],
  'gains a parent': [within('/a/x'), within('/a'), '/a'],
  'is set free': [within('/a'), BOB, '/a /b /c'],
  'is removed': [within('/a'), '', '/a'],
  'loses one of two subtrees': [within('/a,/b'), within('/a'), 'disconnected'],
  'keeps only a child': [within('/a'), within('/a/x'), 'disconnected'],
  'is confined for the first time': [BOB, within('/a'), 'disconnected'],
}

for (const [name, [before, after, expected]] of Object.entries(CHANGES)) {
  test(`a connected user that ${name} gets no more than the file allows`, () => {
    const member = new TestMember({ sasl: saslOf(before) })
    const [ann, bob] = [logIn(member, 'ann', 'a'), logIn(member, 'bob', 'b')]
    Object.assign(member.pipeline.schemes, { sasl: saslOf(after) })
    updateConfinements(member.pipeline)
    const readable = ['/a', '/b', '/c'].filter(path => {
      bob.read(OpCode.getData, path)
      return bob.last.err !== ErrorCode.noAuth
    })
    equal(bob.isOpen ? readable.join(' ') : 'disconnected', expected)
    deepEqual([ann.isOpen, ann.connection.subtrees], [true, undefined])
  })
}

test('only the connections of a removed user are closed', () => {
  const member = new TestMember({ sasl: saslOf(BOB) })
  const clients = [logIn(member, 'ann', 'a'), logIn(member, 'bob', 'b'), member.connect()]
  closeRemovedUsers(member.pipeline, user => user === 'ann')
  deepEqual(
    clients.map(client => client.isOpen),
    [true, false, true],
  )
})

test('a typo in the subtrees is refused instead of leaving the user free', () => {
  throws(() => saslOf(`${BOB} subtrees_bop="/a"`), /expected user_bop/)
  throws(() => saslOf(within('/a,b')), /expected paths/)
})
