/** Kafka keeps its metadata in our ensemble. Failures of members must not disturb it. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect as connectTo } from '../../../client/io/index.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { Dialogue } from '../clients/dialogue.ts'
import { type Ensemble, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { KNOWS_SUPER, superClient } from '../ensemble/super-user.ts'
import { fails, ok } from '../harness/client.ts'
import { jaasFile } from '../harness/jaas.ts'
import { startServer } from '../harness/server.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'
import { kafkaClassPath } from '../peers/kafka.ts'
import { Program } from './program.ts'

const jaas = jaasFile({
  Server: { user_kafka: 'secret' },
  Client: { username: 'kafka', password: 'secret' },
})

/**
 * Secured as Kafka's documentation describes: brokers authenticate, and only they can access their
 * znodes.
 */
const OPTIONS = {
  cfg: {
    'fips-mode': false,
    'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  },
  jvm: { 'java.security.auth.login.config': jaas, ...KNOWS_SUPER },
}

/**
 * Complaints in a broker's log. Warnings do not count, because a broker logs one for every lost
 * connection.
 */
const COMPLAINT = /^.* (ERROR|FATAL) .*$|^.*[Ss]ession expired.*$/gm

/** How long a step may take: JVMs are slow on a busy machine. */
const SILENCE_MS = 120_000

const JVM = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']

async function startBroker(
  broker: Program,
  { id, port, connect }: { readonly id: number; readonly port: number; readonly connect: string },
  overrides: string = '',
): Promise<void> {
  const settings = {
    'broker.id': id,
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'log.dirs': join(broker.folder, 'data'),
    'zookeeper.connect': `${connect}/kafka`,
    'zookeeper.session.timeout.ms': 6000,
    // This period includes loading the JVM's classes for TLS.
    'zookeeper.connection.timeout.ms': SILENCE_MS,
    'zookeeper.set.acl': true,
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.replication.factor': 2,
    'offsets.topic.num.partitions': 2,
    'group.initial.rebalance.delay.ms': 0,
  }
  const file = join(broker.folder, 'server.properties')
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync(file, lines.join('') + overrides)
  const login = `-Djava.security.auth.login.config=${jaas}`
  const args = [...JVM, login, '-cp', await kafkaClassPath(), 'kafka.Kafka', file]
  await broker.start('java', args, /\[KafkaServer id=\d+\] started/)
}

/** Makes the brokers elect a controller again, as an administrator would. */
async function moveController(ensemble: Ensemble): Promise<void> {
  const stranger = await ensemble.member(1).connect()
  fails(await stranger.delete('/kafka/controller'), ErrorCode.noAuth)
  await stranger.close()
  const client = await superClient(ensemble.member(1))
  const epoch = async (): Promise<string> => {
    const { data } = ok(await client.getData('/kafka/controller_epoch'))
    return Buffer.from(data ?? []).toString()
  }
  const before = await epoch()
  ok(await client.delete('/kafka/controller'))
  await until('a new controller', async () => (await epoch()) !== before)
  await client.close()
}

async function restartAll(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader()
  for (const member of [...ensemble.members.filter(other => other !== leader), leader]) {
    await member.server.terminate()
    await member.server.launch()
    await ensemble.awaitServing()
  }
}

async function use(ensemble: Ensemble, brokers: readonly Program[], user: Dialogue): Promise<void> {
  const ask = async (line: string) => user.ask(line, new RegExp(`^done ${line}$`, 'm'), SILENCE_MS)
  await user.hear(/^ready$/m, SILENCE_MS)
  await ask('create before')
  const leader = await ensemble.leader()
  await leader.server.kill()
  await ask('create during')
  await ask('retain during 3600000')
  await leader.server.launch()
  await ensemble.awaitServing()
  await ask('allow alice before')
  await restartAll(ensemble)
  for (const { name, log } of brokers) assert.deepEqual(log.match(COMPLAINT), null, name)
  await moveController(ensemble)
  await ask('delete before')
  await ask('create after')
  const [, received, sent] = await user.ask('finish', /^received (\d+) of (\d+)$/m, SILENCE_MS)
  assert.equal(received, sent)
}

void test('Kafka: our leader is killed, and all members are restarted', async () => {
  await withEnsemble([OURS, OURS, OURS], OPTIONS, async ensemble => {
    const connect = ensemble.members.map(member => member.server.connectString).join(',')
    const ports = await freePorts(2)
    const brokers = ports.map((_, i) => new Program(`kafka-${i + 1}`))
    let failed = true
    let user: Dialogue | undefined
    try {
      await Promise.all(
        brokers.map(async (broker, i) =>
          startBroker(broker, { id: i + 1, port: ports[i]!, connect }),
        ),
      )
      const addresses = ports.map(port => `127.0.0.1:${port}`).join(',')
      const source = join(import.meta.dirname, 'KafkaUser.java')
      user = new Dialogue('java', [...JVM, '-cp', await kafkaClassPath(), source, addresses], {})
      await use(ensemble, brokers, user)
      failed = false
    } finally {
      await user?.end()
      for (const broker of brokers) await broker.stop(failed)
    }
  })
})

void test("Kafka: a broker registers with the manual's TLS settings", async t => {
  const [port = 0, secureClientPort = 0] = await freePorts(2)
  const stores = pemStores('ssl.', 'server', AUTHORITY.issue({ name: 'server', ...LOCALHOST }))
  const cfg = { ...OPTIONS.cfg, ...stores, secureClientPort }
  const server = await startServer('ours', { ...OPTIONS, cfg })
  const broker = new Program('kafka-tls')
  t.after(() => Promise.all([broker.stop(false), server.stop()]))
  const { key, certificate } = AUTHORITY.issue({ name: 'kafka', ...LOCALHOST })
  const [, settings = ''] = commandBlocks('start/applications.md', 'Kafka', 'properties')
  const adapted = settings
    .replace(/zk\.default\S*:2281/, `localhost:${secureClientPort}`)
    .replace('/tls/tls-combined.pem', tlsFile('tls-combined.pem', key, certificate))
    .replace('/tls/ca.crt', tlsFile('ca.crt', AUTHORITY.certificate))
  await startBroker(broker, { id: 1, port, connect: `localhost:${secureClientPort}` }, adapted)
  await using zk = await connectTo(server.connectString)
  assert.deepEqual((await zk.getChildren('/kafka/brokers/ids')).children, ['1'])
})
