/** A reader takes the data of an ensemble that has never had an Apache member to Apache. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { connect, digestAcl, type ZkClient } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { apachePeer } from '../peers/apache.ts'
import { type Replacements, Shell } from './shell.ts'

const PAGE = 'migrate/back-to-apache.md'
const IDS = [1, 2, 3]
const PORTS = [2181, 2888, 3888, 7000, 8080]
const LOGIN = { auth: [{ scheme: 'digest', auth: 'ann:secret' }], sessionTimeoutMs: 40_000 }

const free = await freePorts(PORTS.length * IDS.length)
const portOf = (id: number, port: number): number =>
  free[(id - 1) * PORTS.length + PORTS.indexOf(port)]!
const at = (id: number, port: number): string => `127.0.0.1:${portOf(id, port)}`
const SERVERS = IDS.map(id => at(id, 2181)).join(',')
const SERVER_LINES: Replacements = Object.fromEntries(
  IDS.map(id => [`zk${id}:2888:3888;2181`, `${at(id, 2888)}:${portOf(id, 3888)};${at(id, 2181)}`]),
)

const inBackground = (id: number, command: string): string =>
  `(${command}) >> log-${id} 2>&1 & pids[${id}]=$!`
const stop = (id: number): string => `kill \${pids[${id}]}; wait \${pids[${id}]} || true`

async function contentOf(zk: ZkClient, path: string): Promise<object> {
  await zk.sync()
  return { text: (await zk.getData(path)).text, ...(await zk.getAcl(path)) }
}

void test('the commands of the manual lead back to Apache', async t => {
  const { classPath } = await apachePeer()
  await using shell = new Shell(SERVER_LINES, { ZK_SERVER: SERVERS })
  /** Types commands on the machine of a member. */
  const on = (id: number, commands: string | undefined, more: Replacements = {}): Promise<string> =>
    shell.run(commands, {
      ...Object.fromEntries(PORTS.map(port => [`=${port}`, `=${portOf(id, port)}`])),
      'id=1': `id=${id}`,
      '/etc/': `${shell.folder}/zk${id}/`,
      '/var/lib/zkcluster': `${shell.folder}/zk${id}/data`,
      ' -o zkcluster': '',
      '/usr/bin/java': 'java -XX:TieredStopAtLevel=1',
      '/opt/apache-zookeeper/conf:/opt/apache-zookeeper/lib/*': classPath,
      ...more,
    })
  /** Takes the place of systemd, by running the unit's command with the unit's variables. */
  const startApache = (id: number): string => {
    const file = `${shell.folder}/zk${id}/systemd/system/apache-zookeeper.service`
    const unit = readFileSync(file, 'utf8').replaceAll('\\\n', '')
    const [, variables, command] = /^EnvironmentFile=(.*)\nExecStart=(.*)/m.exec(unit) ?? []
    return inBackground(id, `. ${variables}; exec ${command}`)
  }
  const startOurs = (id: number): string =>
    inBackground(
      id,
      `set -a; . zk${id}/default/zkcluster; exec zkcluster zk${id}/zkcluster/zoo.cfg`,
    )
  const assertAllRunApache = async (): Promise<void> => {
    const status = await shell.run('zk status --wait 60')
    assert.equal(status.match(/ Apache 3\.9\./g)?.length, IDS.length, status)
  }

  const [generate, configure] = commandBlocks('servers/systemd.md', '2. Configure each member')
  await shell.run(`mkdir passwords; echo password > passwords/super-password; ${generate}`)
  const [enableReconfig] = commandBlocks('servers/reconfig.md', 'Enable reconfig')
  const [createService, switchOver] = commandBlocks(PAGE, 'On servers')
  for (const id of IDS) {
    await on(
      id,
      `mkdir -p /etc/{zkcluster,default,systemd/system} /var/lib/zkcluster
      ${configure}${enableReconfig}
      sed -i 's/FLAGS="/&-Djute.maxbuffer=4194304 /' /etc/default/zkcluster
      ${createService}
      ${startOurs(id)}`,
    )
  }
  await shell.run('zk status --wait 60')
  await on(1, commandBlocks(PAGE, 'Before you begin')[0], {
    'systemctl restart zkcluster': `${stop(1)}; ${startOurs(1)}`,
    doctor: `doctor --admin-port ${IDS.map(id => portOf(id, 8080)).join(',')}`,
  })
  await shell.run('zk status --wait 60')
  await using zk = await connect(SERVERS, LOGIN)
  await zk.create('/orders', 'kept', { acl: [digestAcl('ann', 'secret')] })
  await zk.create('/lock', 'held', { mode: 'ephemeral' })
  const [orders, lock] = [await contentOf(zk, '/orders'), await contentOf(zk, '/lock')]
  // The commands before curl reach the pod, and test/e2e/lifecycle/manual.test.ts runs them.
  const [download = ''] = commandBlocks('kubernetes/backup-restore.md', 'A snapshot file')
  await shell.run(`zk -server ${at(1, 2181)} sync /; ${download.slice(download.indexOf('curl'))}`, {
    $digest: 'super:password',
    'localhost:8080': at(1, 8080),
  })

  await t.test('servers switch one at a time, and keep writes, sessions and flags', async () => {
    const leader = Number(/^(\d) .* leader /m.exec(await shell.run('zk status'))?.[1])
    for (const id of [...IDS.filter(each => each !== leader), leader]) {
      await shell.run(`zk create /before-${id}`)
      await on(id, switchOver, {
        'systemctl disable --now zkcluster': stop(id),
        'systemctl enable --now apache-zookeeper': startApache(id),
      })
    }
    await assertAllRunApache()
    assert.deepEqual([await contentOf(zk, '/orders'), await contentOf(zk, '/lock')], [orders, lock])
    for (const id of IDS) await zk.delete(`/before-${id}`)
    assert.match(
      await shell.run(
        `curl -s -H 'Authorization: digest super:password' ${at(1, 8080)}/commands/system_properties`,
      ),
      /4194304/,
    )
  })
  await zk.close()

  await t.test('a new ensemble starts from a downloaded snapshot', async () => {
    await shell.run(commandBlocks(PAGE, 'From a ZkCluster')[0])
    for (const id of IDS) await on(id, `${stop(id)}; rm -r /var/lib/zkcluster/* /etc/zkcluster/*`)
    for (const id of IDS) {
      await on(id, `${configure}cp -r restored/version-2 /var/lib/zkcluster/`)
      await shell.run(startApache(id))
    }
    await assertAllRunApache()
    for (const id of IDS) {
      await using client = await connect(at(id, 2181), LOGIN)
      assert.deepEqual(await contentOf(client, '/orders'), orders)
      assert.equal(await client.exists('/lock'), undefined)
      await client.create(`/after-${id}`)
    }
  })
})
