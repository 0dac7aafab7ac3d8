/** Only /data is a named volume, so `compose down` and `up` give each server an empty /datalog. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { commandBlocks } from '../../tools/test-helpers/manual.ts'
import { eventually, OFFICIAL, Project, three } from './project.ts'

const ZOO_SERVERS = [1, 2, 3].map(id => `server.${id}=zoo${id}:2888:3888;2181`).join(' ')

async function logVolumeOf(project: Project, service: string) {
  const [container] = await project.inspect(service)
  const name = container?.Mounts.find(({ Destination }) => Destination === '/datalog')?.Name
  return { external: true, name }
}

void test('an ensemble repairs one lost log, and waits for a decision if all are lost', async t => {
  const project = new Project(t)
  const define = (logs: Record<string, object> = {}) =>
    project.define(
      three(id => ({
        image: OFFICIAL,
        environment: { ZOO_MY_ID: id, ZOO_SERVERS, JVMFLAGS: '-Dreadonlymode.enabled=true' },
        volumes: [`zoo${id}:/data`, ...(`log${id}` in logs ? [`log${id}:/datalog`] : [])],
      })),
      { ...three(() => ({})), ...logs },
    )
  const loseAllLogs = async () => {
    await project.down()
    await define().compose('up', '--detach')
    for (const service of ['zoo1', 'zoo2', 'zoo3']) {
      await project.awaitLog(service, /data is lost.*reattach the old volumes.*zk recover/)
      await assert.rejects(project.exec(service, '/docker-healthcheck.sh'), {
        stdout: /not serving/,
      })
      assert.doesNotMatch(await project.logOf(service), /serving read-only/)
    }
  }
  await define().up()
  await project.zk('zoo1', 'create /first one')
  await project.down('zoo1')
  await project.up()
  assert.equal(await project.zk('zoo1', 'get /first'), 'one')
  assert.doesNotMatch(await project.logOf('zoo1'), /data is lost/)

  await project.zk('zoo1', 'create /second two')
  const logs: Record<string, object> = {}
  for (const id of [1, 2, 3]) logs[`log${id}`] = await logVolumeOf(project, `zoo${id}`)
  await loseAllLogs()
  await project.down()
  await define(logs).up()
  await project.assertCured('zoo2')
  assert.equal(await project.zk('zoo2', 'get /second'), 'two')

  await project.zk('zoo1', 'create /third')
  await loseAllLogs()
  await project.zk('zoo2', 'recover /conf/zoo.cfg --member 2 --yes')
  await eventually('zoo3 serves', async () => /zookeeper/.test(await project.zk('zoo3', 'ls /')))
  await project.assertCured('zoo3')
  assert.doesNotMatch(await project.zk('zoo3', 'ls /'), /third/)
})

void test('a standalone server stops until its log is back or the loss is accepted', async t => {
  const project = new Project(t)
  const define = (log?: object) =>
    project.define(
      { zoo: { image: OFFICIAL, volumes: ['data:/data', ...(log ? ['log:/datalog'] : [])] } },
      { data: {}, ...(log && { log }) },
    )
  await define().up()
  await project.zk('zoo', 'create /first one')
  const log = await logVolumeOf(project, 'zoo')
  await project.compose('kill')
  await project.down()
  for (const attempt of ['first start', 'restart']) {
    await project.compose('up', '--detach')
    assert.equal(await project.exitCodeOf('zoo'), 1, attempt)
  }
  assert.match(await project.logOf('zoo'), /transaction log is missing.*Reattach.*recover/)
  await project.down()
  await define(log).up()
  await project.assertCured('zoo')
  assert.equal(await project.zk('zoo', 'get /first'), 'one')

  // The restarts have saved /first in a snapshot.
  await project.zk('zoo', 'create /only-in-the-log')
  await project.down()
  await define().compose('up', '--detach')
  const [, accept = ''] = commandBlocks('troubleshooting/startup.md', 'Accept the loss')
  await define({}).shell(accept.replace('zoo1', 'zoo'))
  assert.doesNotMatch(await project.zk('zoo', 'ls /'), /only-in-the-log/)
  await project.zk('zoo', 'create /second two')
  await project.down()
  await project.up()
  assert.equal(await project.zk('zoo', 'get /second'), 'two')
})

void test('a snapshot that is restored on purpose needs no log', async t => {
  const project = new Project(t)
  await project.define({ zoo: { image: OFFICIAL, volumes: ['data:/data'] } }, { data: {} }).up()
  await project.zk('zoo', 'create /kept')
  await project.zk('zoo', 'restore /data /data/backup --logs /datalog')
  await project.zk('zoo', 'create /mistake')
  await project.down()
  const restore =
    'cd /data; rm -r version-2; mkdir version-2; cp backup/version-2/snapshot.* version-2'
  await project.compose('run', '--rm', '-T', 'zoo', 'sh', '-ec', restore)
  await project.up()
  assert.deepEqual((await project.zk('zoo', 'ls /')).match(/\w+/g), ['kept', 'zookeeper'])
  await project.assertCured('zoo')
})
