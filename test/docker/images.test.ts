/** The images under Compose files for other images, and in restricted containers. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { BITNAMI, docker, NODE, OFFICIAL, Project, three } from './project.ts'

void test('the image runs the major version of Node.js that the tests run', async () => {
  const version = await docker(
    'run',
    '--rm',
    '--entrypoint=node',
    NODE,
    '-p',
    'process.versions.node',
  )
  assert.equal(version.split('.')[0], readFileSync('.node-version', 'utf8').split('.')[0])
})

void test("Confluent's variables are refused, and the printed ones, in the form of 3.4, work", async t => {
  const project = new Project(t)
  const confluent = (id: number) => ({
    ZOOKEEPER_SERVER_ID: id,
    ZOOKEEPER_CLIENT_PORT: `${id}2181`,
    ZOOKEEPER_SERVERS: 'zoo1:2888:3888;zoo2:2888:3888;zoo3:2888:3888',
  })
  project.define(three(id => ({ image: OFFICIAL, environment: confluent(id) })))
  await project.compose('up', '--detach')
  const printed: unknown[] = []
  for (const id of [1, 2, 3]) {
    assert.equal(await project.exitCodeOf(`zoo${id}`), 2)
    printed[id] = parse((await project.logOf(`zoo${id}`)).replace(/^Refusing.*/, ''))
  }
  assert.deepEqual(printed[2], {
    ZOO_MY_ID: '2',
    ZOO_PORT: '22181',
    ZOO_SERVERS: 'server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888',
  })
  await project.down()
  await project.define(three(id => ({ image: OFFICIAL, environment: printed[id] }))).up()
  await project.zk('zoo1', '-server zoo1:12181 create /shared yes')
  assert.equal(await project.zk('zoo1', '-server zoo3:32181 get /shared'), 'yes')
})

for (const image of [OFFICIAL, BITNAMI]) {
  void test(`${image} logs the lines that Testcontainers waits for`, async t => {
    const project = new Project(t).define({ zoo: { image } })
    await project.compose('up', '--detach')
    await project.awaitLog('zoo', /binding to port (0\.0\.0\.0)?\/0\.0\.0\.0:2181/)
    assert.match(
      await project.exec('zoo', 'sh', '-c', 'echo srvr | nc localhost 2181'),
      /standalone/,
    )
    await project.awaitLog('zoo', /Started AdminServer on address/)
    await project.awaitLog('zoo', /PrepRequestProcessor \(sid:0\) started/)
  })
}

void test('the images start as any user, and with a read-only file system', async t => {
  const user = '1234:1234'
  const readOnly = { read_only: true, tmpfs: ['/conf'] }
  const services = {
    user: { image: NODE, user },
    'official-user': { image: OFFICIAL, user },
    'bitnami-user': { image: BITNAMI, user },
    'read-only': { image: NODE, ...readOnly },
    'official-read-only': { image: OFFICIAL, ...readOnly },
  }
  const project = new Project(t).define(services)
  await project.up()
  for (const service of Object.keys(services)) {
    assert.match(await project.exec(service, 'sh', '-c', 'zk create /a 2>&1'), /\/a/)
  }
})

void test('the health check passes with a tenth of a core, and starts no Node.js', async t => {
  const services = {
    admin: { image: NODE, cpus: 0.1, read_only: true },
    client: {
      image: OFFICIAL,
      cpus: 0.1,
      environment: { ZOO_ADMINSERVER_ENABLED: 'false', ZOO_PORT: 2000 },
    },
  }
  const project = new Project(t).define(services)
  await project.up()
  const check = (service: string, ...variables: string[]) =>
    project.exec(service, 'env', ...variables, '/docker-healthcheck.sh')
  const brokenNode = 'NODE_OPTIONS=--no-such-option'
  for (const service of Object.keys(services)) await check(service, brokenNode)
  // Without the member's announcement, Node.js has to find the port.
  await assert.rejects(check('client', 'ZK_HEALTH_DIR=/none', brokenNode))
  await check('client', 'ZK_HEALTH_DIR=/none')
})

void test('core.autocrlf=true does not change the scripts of the images', () => {
  for (const path of ['tools/docker-entrypoint.sh', 'tools/stand-ins/official-entrypoint.sh']) {
    const args = ['-c', 'core.autocrlf=true', 'cat-file', '--filters', `HEAD:${path}`]
    assert.match(execFileSync('git', args, { encoding: 'utf8' }), /^#!\/bin\/sh\n/)
  }
})
