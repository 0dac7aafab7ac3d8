/** TLS and SASL logins: the same tests for our members and Apache's. */
import assert from 'node:assert/strict'
import { connect, type TlsOptions, type ZkClient } from '../../../client/io/index.ts'
import { fails } from '../../../client/io/testing/scene-helpers.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { jaasFile } from '../harness/jaas.ts'
import type { ServerOptions } from '../harness/server.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'

const ALICE = AUTHORITY.issue({ name: 'alice' })
const TLS: TlsOptions = {
  ca: AUTHORITY.certificate,
  key: ALICE.key,
  cert: ALICE.certificate,
}

/** Options of a server that accepts certificates at `securePort`, and the SASL user bob. */
export function guardedServer(securePort: number): ServerOptions {
  const own = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
  const cfg = {
    ...pemStores('ssl.', 'own-client', own),
    serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    secureClientPort: securePort,
    'fips-mode': false,
    'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    extendedTypesEnabled: true,
  }
  const jaas = jaasFile({ Server: { user_bob: 'secret' } })
  return { cfg, jvm: { 'java.security.auth.login.config': jaas } }
}

async function usersOf(zk: ZkClient): Promise<string[]> {
  const users = (await zk.whoAmI()).map(({ scheme, user }) => `${scheme}:${user}`)
  await zk.close()
  return users
}

/** Declares a test for each way to log in. */
export function testLogins(
  declare: (name: string, play: () => Promise<void>) => void,
  plain: () => string,
  securePort: number,
): void {
  const secure = `localhost:${securePort}`

  declare('TLS: the client presents its certificate', async () => {
    let asked = 0
    const tls = (): TlsOptions => {
      asked++
      return TLS
    }
    const users = await usersOf(await connect(secure, { tls }))
    assert.ok(users.includes('x509:CN=alice'), users.join())
    assert.ok(asked > 1, 'once for the check, and once for each connection')
  })

  declare('TLS: errors name the problem', async () => {
    const short = { sessionTimeoutMs: 3000 }
    const [unknown, other] = await Promise.all([
      fails(connect(secure, { ...short, tls: true }), 'connectionLoss'),
      fails(connect(secure, { ...short, tls: { ...TLS, servername: 'other' } }), 'connectionLoss'),
    ])
    assert.match(unknown.message, /could not open a session on any server: .*certificate/)
    assert.match(other.message, /could not open a session on any server: .*other/)
    const unreadable = await fails(connect(secure, { tls: { cert: 'x' } }), 'badArguments')
    assert.match(unreadable.message, /^connect: tls: /)
  })

  declare('SASL: the right password is accepted, a wrong one is refused', async () => {
    const zk = await connect(plain(), { sasl: { user: 'bob', password: 'secret' } })
    const users = await usersOf(zk)
    assert.ok(users.includes('sasl:bob'), users.join())
    await fails(connect(plain(), { sasl: { user: 'bob', password: 'wrong' } }), 'authFailed')
  })
}
