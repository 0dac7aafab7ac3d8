/** Clients log in with Kerberos: ours at both kinds of servers, and unmodified ones at ours. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { CREATOR_ONLY, connect } from '../../../client/io/index.ts'
import { fails } from '../../../client/io/testing/scene-helpers.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Program } from '../applications/program.ts'
import { Dialogue } from '../clients/dialogue.ts'
import { REALM } from '../harness/kdc.ts'
import { type Server, serverKinds } from '../harness/server.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'
import { curatorClassPath, needJavaCompiler } from '../peers/curator.ts'
import { kafkaClassPath } from '../peers/kafka.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { saslCClient } from '../peers/kerberos.ts'
import { idAt, type Realm, SERVICE, USERS, whoami } from './realm.ts'

const JVM = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const ALICE = `alice@${REALM}`

const REQUIRED = { sessionRequireClientSASLAuth: true }
const SHORT = {
  'kerberos.removeHostFromPrincipal': true,
  'kerberos.removeRealmFromPrincipal': true,
}
const RULE = `RULE:[2:$1@$0](hbase@${REALM})s/.*/svc/`

/** Keys of zoo.cfg, and the ids of `USERS` with them. The last one is the super user. */
const IDS: readonly (readonly [Record<string, string | boolean>, readonly string[]])[] = [
  [SHORT, ['alice', 'hbase']],
  // No rule fits alice.
  [{ 'security.auth_to_local': RULE }, [ALICE, `svc/rs1.example@${REALM}`]],
]

export async function testIds(t: TestContext, realm: Realm): Promise<void> {
  const [user, admin] = USERS.map(principal => ({ principal, keytab: realm.keytab }))
  for (const kind of serverKinds()) {
    for (const [keys, ids] of IDS) {
      await t.test(`${kind}: the ids are ${ids.join(' and ')}`, async () => {
        const cfg = { ...keys, ...REQUIRED, superUser: ids[1]! }
        await realm.withServer(kind, { cfg }, async server => {
          assert.deepEqual([await idAt(server, user!), await idAt(server, admin!)], ids)
          await using own = await connect(server.connectString, { kerberos: user })
          await using boss = await connect(server.connectString, { kerberos: admin })
          await own.create('/own', 'x', { acl: CREATOR_ONLY })
          await boss.create('/boss', 'x', { acl: CREATOR_ONLY })
          await boss.getData('/own')
          await fails(own.getData('/boss'), 'noAuth')
          await fails(connect(server.connectString), 'sessionClosedRequireSaslAuth')
        })
      })
    }
  }
}

/** The server refuses every request without a log-in. */
export async function testClients(t: TestContext, realm: Realm): Promise<void> {
  const { kdc, clientFlags } = realm
  const KRB5CCNAME = await kdc.kinit('alice', realm.keytab)
  await realm.withServer('ours', { cfg: REQUIRED }, async server => {
    const address = `localhost:${server.port}`

    await t.test('zk: with a ticket cache, a keytab, and a JAAS file', async () => {
      const ways = [
        { ZK_KERBEROS: 'true', KRB5CCNAME },
        { ZK_KERBEROS: `alice:${realm.keytab}` },
        { CLIENT_JVMFLAGS: clientFlags.join(' '), KRB5_CONFIG: '/none' },
      ]
      for (const env of ways) {
        const { stdout, stderr } = await whoami(server, env)
        assert.ok(stdout.includes(`sasl: ${ALICE}`), stdout + stderr)
      }
    })

    await t.test('the Java client, which wants no mutual authentication', async () => {
      const main = ['org.apache.zookeeper.ZooKeeperMain', '-waitforconnection', '-server', address]
      const args = [...JVM, ...clientFlags, '-cp', (await apachePeer()).classPath, ...main]
      const input = 'create /java x auth::cdrwa\ngetAcl /java\nquit\n'
      const output = await run('java', args, { input, timeoutMs: 60_000 })
      assert.ok(output.includes(`'sasl,'${ALICE}`), output)
    })

    await t.test('Curator', async () => {
      await needJavaCompiler()
      const source = join(import.meta.dirname, '..', 'clients', 'CuratorScenarios.java')
      const args = [...JVM, ...clientFlags, '-cp', await curatorClassPath(), source, address]
      assert.match(await run('java', args, { timeoutMs: 90_000 }), /^ok cache$/m)
    })

    await t.test('kazoo', async () => {
      // kazoo asks for a ticket under the server's address.
      const config = join(kdc.folder, 'kazoo.conf')
      writeFileSync(
        config,
        kdc.config.replace(/^(dns_canonicalize_hostname|rdns) = false$/gm, '$1 = true'),
      )
      const PYTHONPATH = join(kdc.peer.usr, 'lib', 'python3', 'dist-packages')
      const args = [join(import.meta.dirname, 'kazoo_gssapi.py'), server.connectString]
      const env = { KRB5CCNAME, KRB5_CONFIG: config, PYTHONPATH }
      assert.equal(await run(await kazooPython(), args, { env }), `sasl ${ALICE}\n`)
    })

    await t.test('the C client', async () => {
      const { libraries } = kdc.peer
      const env = { KRB5CCNAME, LD_LIBRARY_PATH: libraries, SASL_PATH: join(libraries, 'sasl2') }
      const args = ['--mechlist', 'GSSAPI', '--server-fqdn', 'localhost', '--host', address]
      const dialogue = new Dialogue(await saslCClient(), args, env)
      try {
        await dialogue.hear(/Watcher SESSION_EVENT state = CONNECTED_STATE/)
        await dialogue.ask('get /java', /rc = 0\n value_len = 1\nx\n/)
      } finally {
        await dialogue.end()
      }
    })

    await t.test('a Kafka broker', () => runBroker(realm, server))
  })
}

async function runBroker(realm: Realm, server: Server): Promise<void> {
  const broker = new Program('kafka')
  const [port] = await freePorts(1)
  const lines = [
    `listeners=PLAINTEXT://127.0.0.1:${port}`,
    `log.dirs=${join(broker.folder, 'data')}`,
    `zookeeper.connect=${server.connectString}/kafka`,
    'zookeeper.set.acl=true',
    'broker.id=1',
  ]
  const file = join(broker.folder, 'server.properties')
  writeFileSync(file, lines.join('\n'))
  const flags = [...JVM, ...realm.clientFlags, `-Dzookeeper.server.principal=${SERVICE}`]
  let failed = true
  try {
    const args = [...flags, '-cp', await kafkaClassPath(), 'kafka.Kafka', file]
    await broker.start('java', args, /\[KafkaServer id=1\] started/)
    await using zk = await connect(server.connectString, { kerberos: realm.alice })
    const { acl } = await zk.getAcl('/kafka/brokers/ids/1')
    assert.ok(
      acl.some(({ scheme, id }) => scheme === 'sasl' && id === ALICE),
      JSON.stringify(acl),
    )
    failed = false
  } finally {
    await broker.stop(failed)
  }
}
