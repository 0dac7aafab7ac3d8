/** Each fault of a client's log-in has one message with its cause. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { fails } from '../../../client/io/testing/scene-helpers.ts'
import { TicketCache } from '../../../lib/kerberos/io/tickets.ts'
import { TOKEN_MAX_BYTES } from '../../../lib/kerberos/sasl-gssapi.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Proxy } from '../clients/proxy.ts'
import { Client } from '../harness/client.ts'
import { flagsOf, REALM, withKeytab } from '../harness/kdc.ts'
import type { Server } from '../harness/server.ts'
import { until, within } from '../harness/wait.ts'
import { capture } from '../peers/command.ts'
import { idAt, type Realm, SERVICE, whoami } from './realm.ts'

async function tokenOf(principal: string, keytab: string): Promise<Uint8Array> {
  const tickets = new TicketCache({ principal, keytab, ticketCache: undefined })
  return (await tickets.open(SERVICE)).token
}

/** The error code for this first token. */
async function answerTo(server: Server, token: Uint8Array): Promise<number> {
  const client = await Client.connect(server.port)
  return (await client.ask('sasl', { token }).finally(() => client.raw.destroy())).err
}

async function assertRefused(server: Server, token: Uint8Array, cause: RegExp): Promise<void> {
  const before = server.log.length
  const lines = (): string[] => server.log.slice(before).split('\n').slice(0, -1)
  assert.equal(await answerTo(server, token), ErrorCode.authFailed)
  await until('the log has a line', () => lines().length > 0)
  assert.equal(lines().length, 1, lines().join('\n'))
  assert.match(lines().join(), cause)
}

export async function testFaults(t: TestContext, realm: Realm): Promise<void> {
  const { kdc, keytab, alice } = realm

  await t.test('a member does not start without the library, a key or krb5.conf', async () => {
    const broken = join(kdc.folder, 'broken')
    mkdirSync(broken)
    writeFileSync(join(broken, 'libgssapi_krb5.so.2'), '')
    const good = kdc.properties({ Server: withKeytab(SERVICE, realm.serviceKeytab) })
    for (const [properties, env, cause] of [
      [good, { LD_LIBRARY_PATH: broken }, /install libgssapi-krb5-2/],
      [
        kdc.properties({ Server: withKeytab(SERVICE, keytab) }),
        {},
        /No key .* zookeeper\/localhost/,
      ],
      [kdc.properties({ Server: withKeytab(SERVICE, '/none') }), {}, /'\/none' not found/],
      [{ ...good, 'java.security.krb5.conf': '/none' }, {}, /no such file .*\/none/],
    ] as const) {
      const args = ['node/main.ts', '2181', join(kdc.folder, 'data')]
      const options = {
        env: { ...env, JVMFLAGS: flagsOf(properties).join(' ') },
        timeoutMs: 20_000,
      }
      const { code, stdout } = await capture(process.execPath, args, options)
      assert.match(stdout, cause)
      assert.equal(code, 2)
    }
  })

  await t.test('a wrong clock and an expired ticket', async () => {
    const prefix = ['env', ...Object.entries(kdc.wrongClock).map(entry => entry.join('='))]
    const brief = await kdc.add('brief')
    await kdc.admin('modprinc', '-maxlife', '1 minute', 'brief')
    await realm.withServer('ours', { prefix }, async server => {
      await assertRefused(server, await tokenOf('alice', keytab), /Clock skew too great/)
      await assertRefused(server, await tokenOf('brief', brief), /Ticket expired/)
      const { stderr } = await whoami(server, { ZK_KERBEROS: `alice:${keytab}`, ...kdc.wrongClock })
      assert.match(stderr, /no ticket for zookeeper\/localhost: Clock skew too great/)
    })
  })

  await realm.withServer('ours', {}, async server => {
    await t.test('a replayed ticket', async () => {
      const token = await tokenOf('alice', keytab)
      assert.equal(await answerTo(server, token), ErrorCode.ok)
      await assertRefused(server, token, /Request is a replay/)
    })

    await t.test('a token of 64 KiB passes, a longer one and others do not', async () => {
      // The test's KDC issues no such tickets. The library ignores bytes behind a short one.
      const token = Buffer.concat([await tokenOf('alice', keytab)], TOKEN_MAX_BYTES)
      token.writeUInt16BE(TOKEN_MAX_BYTES - 4, 2)
      assert.equal(await answerTo(server, token), ErrorCode.ok)
      await assertRefused(server, new Uint8Array(TOKEN_MAX_BYTES + 1), /expected at most 65536/)
      await assertRefused(server, token.subarray(0, 500), /SASL failed/)
      await assertRefused(server, new Uint8Array(0), /no Kerberos ticket/)
    })

    await t.test('a client names what it lacks', async () => {
      for (const [kerberos, cause] of [
        [{ ...alice, serverPrincipal: 'zookeeper/other' }, /Server zookeeper\/other\S+ not found/],
        [{ ...alice, principal: 'bob' }, /No key .* bob/],
        [{ ticketCache: 'FILE:/none' }, /No credentials cache found/],
      ] as const) {
        const error = await fails(connect(server.connectString, { kerberos }), 'authFailed')
        assert.match(error.message, cause)
      }
    })

    await t.test('a new key needs no restart, and our client replaces its old ticket', async () => {
      const old = await tokenOf('alice', keytab)
      assert.equal(await idAt(server, alice), `alice@${REALM}`)
      await kdc.rekey(realm.serviceKeytab, SERVICE)
      await assertRefused(server, old, /Cannot find key for zookeeper\/localhost\S+ kvno \d/)
      assert.equal(await idAt(server, alice), `alice@${REALM}`)
    })

    await t.test('the right key counts under any version number, as in Java', async () => {
      for (const version of ['1', '9', '300']) {
        await kdc.admin('modprinc', '-kvno', version, SERVICE)
        const token = await tokenOf('alice', keytab)
        assert.equal(await answerTo(server, token), ErrorCode.ok)
        assert.equal(await answerTo(server, token), ErrorCode.authFailed, 'a replay')
      }
      assert.match((await whoami(server, { ZK_KERBEROS: `alice:${keytab}` })).stdout, /alice@/)
    })

    await t.test('a silent KDC stops only clients without a ticket', async () => {
      const proxy = await Proxy.start(server.port)
      try {
        await using zk = await connect(`127.0.0.1:${proxy.port}`, { kerberos: alice })
        kdc.suspend()
        const options = { kerberos: { keytab }, connectTimeoutMs: 3000 }
        const late = fails(connect(server.connectString, options), 'connectionLoss')
        const reconnected = new Promise(resolve => zk.once('connected', resolve))
        proxy.cut()
        await within(reconnected, 'the client logs in again')
        assert.ok((await zk.whoAmI()).some(({ scheme }) => scheme === 'sasl'))
        assert.match((await late).message, /the KDC has sent no ticket/)
      } finally {
        proxy.stop()
      }
    })
  })
}
