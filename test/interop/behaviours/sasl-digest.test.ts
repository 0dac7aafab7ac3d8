/** SASL with DIGEST-MD5 (client.md "SASL"). */
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { saslToken } from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { acl, type Client, fails, ok } from '../harness/client.ts'
import { jaasFile } from '../harness/jaas.ts'
import { suite } from '../harness/suite.ts'

const DIGEST_URI = 'zookeeper/zk-sasl-md5'
const REALM = 'zk-sasl-md5'

const jaas = jaasFile({
  Server: { user_bob: 'secret', user_eve: 'other', user_super: 'adminpw', user_ann: 'annpw' },
})

const PROVIDER = {
  'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
}
const OPTIONS = { jvm: { 'java.security.auth.login.config': jaas } }
const SERVED = { ...PROVIDER, 'fips-mode': false }

suite('SASL DIGEST-MD5', { cfg: SERVED, ...OPTIONS }, item => {
  item('184: a client with the right password gets its identity', async ({ connect, root }) => {
    const [client, other] = [await connect(), await connect()]
    const challenge = await ask(client)
    assert.match(
      challenge,
      /^realm="zk-sasl-md5",nonce="[A-Za-z0-9+/=]{40}",charset=utf-8,algorithm=md5-sess$/,
    )
    const answer = respond(challenge, 'bob', 'secret')
    const last = ok(await client.ask('sasl', { token: utf8Bytes(answer.token) }))
    assert.equal(Buffer.from(last ?? []).toString(), `rspauth=${answer.rspauth}`)
    ok(await client.create(root, { acl: [acl(31, 'sasl', 'bob')] }))
    ok(await client.getData(root))
    fails(await other.getData(root), ErrorCode.noAuth)
    const users = ok(await client.ask('whoAmI')).map(info => `${info.authScheme}:${info.user}`)
    assert.deepEqual(users.sort(byText), ['ip:127.0.0.1', 'sasl:bob'])
    ok(await client.create(`${root}-auth`, { acl: [acl(31, 'auth', '')] }))
    assert.deepEqual(ok(await client.getAcl(`${root}-auth`)).acl, [acl(31, 'sasl', 'bob')])
  })

  item('185: a client with a wrong password is refused', async ({ connect }) => {
    const wrong = [
      ['bob', 'other'],
      ['mallory', 'secret'],
    ] as const
    for (const [user, password] of wrong) {
      const client = await connect()
      const { token } = respond(await ask(client), user, password)
      await refused(client, utf8Bytes(token), ErrorCode.authFailed)
    }
  })

  item('185: the first token is ignored, a second log-in fails', async ({ connect }) => {
    const client = await connect()
    const challenge = ok(await client.ask('sasl', { token: utf8Bytes('anything') }))
    const { token } = respond(Buffer.from(challenge ?? []).toString(), 'bob', 'secret')
    ok(await client.ask('sasl', { token: utf8Bytes(token) }))
    await refused(client, new Uint8Array(0), ErrorCode.authFailed)
  })

  item('184: valid and invalid ids in ACLs of scheme sasl', async ({ connect, root }) => {
    const client = await connect()
    const valid = ['a', 'a/b', 'a/b/c', 'a@R', 'a/b@R', '']
    const invalid = ['a@@b', 'a/b/c@R', 'a@b/c']
    for (const [i, id] of valid.entries()) {
      ok(await client.create(`${root}-${i}`, { acl: [acl(31, 'sasl', id)] }))
    }
    for (const id of invalid) {
      const answer = await client.create(`${root}-x`, { acl: [acl(31, 'sasl', id)] })
      fails(answer, ErrorCode.invalidAcl)
    }
  })
})

suite('SASL DIGEST-MD5 with super users, and with failed log-ins allowed', {
  cfg: {
    ...SERVED,
    superUser: 'ann',
    allowSaslFailedClients: true,
    letAnySaslUserDoX: 'anybody',
    'SASLAuthenticationProvider.superPassword': 'better',
  },
  ...OPTIONS,
}, item => {
  item('184: super users, and an ACL id for every SASL user', async ({ connect, root }) => {
    const [bob, ann, sup, anonymous] = [
      await connect(),
      await connect(),
      await connect(),
      await connect(),
    ]
    await logIn(bob, 'bob', 'secret')
    await logIn(ann, 'ann', 'annpw')
    await logIn(sup, 'super', 'better')
    ok(await anonymous.create(root, { acl: [acl(31, 'sasl', 'eve')] }))
    ok(await anonymous.create(`${root}-any`, { acl: [acl(31, 'sasl', 'anybody')] }))
    fails(await bob.getData(root), ErrorCode.noAuth)
    ok(await ann.getData(root))
    ok(await sup.getData(root))
    ok(await bob.getData(`${root}-any`))
    fails(await anonymous.getData(`${root}-any`), ErrorCode.noAuth)
  })

  item('185: after a failed log-in a client has no SASL identity', async ({ connect }) => {
    const client = await connect()
    const { token } = respond(await ask(client), 'bob', 'wrong')
    assert.equal(ok(await client.ask('sasl', { token: utf8Bytes(token) })), null)
    ok(await client.exists('/'))
    const again = await client.ask('sasl', { token: new Uint8Array(0) })
    assert.equal(ok(again), null, 'a second log-in is not possible')
  })
})

suite('SASL DIGEST-MD5 required', {
  cfg: { ...SERVED, sessionRequireClientSASLAuth: true, allowSaslFailedClients: true },
  ...OPTIONS,
}, item => {
  item('185: a wrong password is answered with -124', async ({ connect }) => {
    const client = await connect()
    const { token } = respond(await ask(client), 'bob', 'wrong')
    await refused(client, utf8Bytes(token), ErrorCode.sessionClosedRequireSaslAuth)
  })

  item('181: the log-in must come before all other requests', async ({ connect }) => {
    const [hasty, bob] = [await connect(), await connect()]
    fails(await hasty.exists('/'), ErrorCode.sessionClosedRequireSaslAuth)
    await hasty.raw.closed
    await logIn(bob, 'bob', 'secret')
    ok(await bob.exists('/'))
  })
})

const FIPS = { ...PROVIDER, 'fips-mode': true }

suite('SASL DIGEST-MD5 in FIPS mode', { cfg: FIPS, ...OPTIONS }, item => {
  item('188: DIGEST-MD5 is refused', async ({ connect }) => {
    await refused(await connect(), new Uint8Array(0), ErrorCode.authFailed)
  })
})

async function ask(client: Client): Promise<string> {
  return Buffer.from(ok(await client.ask('sasl', { token: new Uint8Array(0) })) ?? []).toString()
}

/** Unlike other errors, this one has a body. It ends the connection. */
async function refused(client: Client, token: Uint8Array, err: number): Promise<void> {
  const reply = await client.raw.call(102, writer => saslToken.write(writer, { token }))
  assert.equal(reply.err, err)
  assert.equal(saslToken.read(new Reader(reply.body)).token, null)
  assert.equal(reply.body.length, 4)
  await client.raw.closed
}

async function logIn(client: Client, user: string, password: string): Promise<void> {
  const { token } = respond(await ask(client), user, password)
  ok(await client.ask('sasl', { token: utf8Bytes(token) }))
}

/** The client's token, and the answer expected from the server. */
function respond(
  challenge: string,
  user: string,
  password: string,
): { token: string; rspauth: string } {
  const nonce = /nonce="([^"]+)"/.exec(challenge)?.[1] ?? ''
  const cnonce = randomBytes(15).toString('base64')
  const secret = md5(`${user}:${REALM}:${password}`)
  const a1 = md5(Buffer.concat([secret, Buffer.from(`:${nonce}:${cnonce}`)])).toString('hex')
  const value = (a2: string) => {
    const hash = md5(a2).toString('hex')
    return md5(`${a1}:${nonce}:00000001:${cnonce}:auth:${hash}`).toString('hex')
  }
  const response = value(`AUTHENTICATE:${DIGEST_URI}`)
  const token =
    `charset=utf-8,username="${user}",realm="${REALM}",nonce="${nonce}",nc=00000001,` +
    `cnonce="${cnonce}",digest-uri="${DIGEST_URI}",maxbuf=65536,response=${response},qop=auth`
  return { token, rspauth: value(`:${DIGEST_URI}`) }
}

function md5(data: string | Uint8Array): Buffer {
  return createHash('md5').update(data).digest()
}

function byText(a: string, b: string): number {
  return a < b ? -1 : 1
}
