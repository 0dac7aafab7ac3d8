/** TLS on client ports. */
import assert from 'node:assert/strict'
import type { ConnectionOptions } from 'node:tls'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Authority, type Certificate, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { acl, Client, fails, ok } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { ClosedError } from '../harness/raw-client.ts'
import { suite } from '../harness/suite.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { poll, until, WAIT_MS } from '../harness/wait.ts'

const [securePort = 0, renewedPort = 0] = await freePorts(2)
const NETTY = 'org.apache.zookeeper.server.NettyServerCnxnFactory'
const SERVER = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
const ALICE = AUTHORITY.issue({ name: 'alice, or bob' })
const ALICE_ID = 'CN=alice\\, or bob'
const ADMIN = AUTHORITY.issue({ name: 'admin' })

function showing(certificate?: Certificate, tls: ConnectionOptions = {}): ConnectionOptions {
  const own = certificate && { key: certificate.key, cert: certificate.certificate }
  return { ca: AUTHORITY.certificate, servername: 'localhost', ...own, ...tls }
}

async function come(port: number, tls: ConnectionOptions): Promise<Client> {
  return Client.connect(port, {}, '127.0.0.1', tls)
}

const cfg = { ...pemStores('ssl.', 'client-port', SERVER), serverCnxnFactory: NETTY }

suite('TLS on its own port', {
  cfg: { ...cfg, secureClientPort: securePort },
  jvm: { 'zookeeper.X509AuthenticationProvider.superUser': 'CN=admin' },
}, item => {
  item('212: a client with a certificate is accepted, plaintext is not', async ({ root }) => {
    const client = await come(securePort, showing(ALICE))
    ok(await client.create(root))
    client.destroy()
    await assert.rejects(Client.connect(securePort), ClosedError)
  })

  item('213: clients without a trusted certificate are refused', async () => {
    const stranger = new Authority('another authority').issue({ name: 'alice' })
    await assert.rejects(come(securePort, showing()))
    await assert.rejects(come(securePort, showing(stranger)))
  })

  item('failed handshakes and plaintext connections are counted', async ({ server }) => {
    const names = ['unsuccessful_handshake', 'auth_failed_count', 'non_mtls_local_conn_count']
    const counts = async (): Promise<readonly number[]> => {
      const text = await fourLetter(server.port, 'mntr')
      return names.map(name => Number(new RegExp(`^zk_${name}\\t(\\d+)`, 'm').exec(text)?.[1]))
    }
    const [refused = 0, failed = 0, plain = 0] = await counts()
    await assert.rejects(come(securePort, showing()))
    await until('the counts', async () => {
      const now = await counts()
      const hasPlain = (now[2] ?? 0) > plain
      return now[0] === refused + 1 && now[1] === failed + 1 && hasPlain
    })
  })

  item('182: the subject of the certificate is the x509 id', async ({ root, connect }) => {
    const [client, other] = [await come(securePort, showing(ALICE)), await connect()]
    const users = ok(await client.ask('whoAmI')).map(info => `${info.authScheme}:${info.user}`)
    assert.deepEqual(users.sort(), ['ip:127.0.0.1', `x509:${ALICE_ID}`])
    ok(await client.create(root, { acl: [acl(31, 'x509', ALICE_ID)] }))
    ok(await client.getData(root))
    fails(await other.getData(root), ErrorCode.noAuth)
    ok(await client.create(`${root}-auth`, { acl: [acl(31, 'auth', '')] }))
    assert.deepEqual(ok(await client.getAcl(`${root}-auth`)).acl, [acl(31, 'x509', ALICE_ID)])
    fails(
      await client.create(`${root}-x`, { acl: [acl(31, 'x509', 'alice')] }),
      ErrorCode.invalidAcl,
    )
    client.destroy()
  })

  item('183: a client whose subject is super may read everything', async ({ root, connect }) => {
    const other = await connect()
    ok(await other.create(root, { acl: [acl(31, 'digest', 'nobody:x')] }))
    fails(await other.getData(root), ErrorCode.noAuth)
    const admin = await come(securePort, showing(ADMIN))
    ok(await admin.getData(root))
    admin.destroy()
  })
})

suite('TLS and plaintext on one port', {
  cfg: { ...cfg, 'client.portUnification': true, 'ssl.clientAuth': 'want' },
}, item => {
  item('214: TLS and plaintext clients and words work', async ({ server, root, connect }) => {
    const client = await come(server.port, showing())
    ok(await client.create(root))
    ok(await (await connect()).getData(root))
    client.destroy()
    assert.equal(await fourLetter(server.port, 'ruok', WAIT_MS, showing()), 'imok')
    assert.equal(await fourLetter(server.port, 'ruok'), 'imok')
  })
})

const renewed = pemStores('ssl.', 'renewed', SERVER)

suite('renewed certificates', {
  cfg: { ...cfg, ...renewed, secureClientPort: renewedPort, 'client.certReload': true },
}, item => {
  item('215: new connections see the renewed certificate', async () => {
    const before = await come(renewedPort, showing(ALICE))
    const next = new Authority('the next authority')
    const own = next.issue({ name: 'server', ...LOCALHOST })
    tlsFile('renewed.pem', own.key, own.certificate)
    await poll(
      'the new certificate',
      async () => {
        const tls = showing(ALICE, { ca: next.certificate })
        const client = await come(renewedPort, tls).catch(() => undefined)
        client?.destroy()
        return client
      },
      30_000,
    )
    ok(await before.exists('/'))
    before.destroy()
    // Restores the file for the next kind of server.
    tlsFile('renewed.pem', SERVER.key, SERVER.certificate)
  })
})
