/** The compose.yaml of the repository, unchanged, and the manual's commands for it. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { commandBlocks } from '../../tools/test-helpers/manual.ts'
import { eventually, Project } from './project.ts'

const TLS = 'servers/tls.md'
const MONITORING = 'operate/monitoring.md'

void test('compose.yaml', async t => {
  // run.sh has built the images for this name.
  const project = new Project(t, 'zkcluster-test')
  for (const name of ['compose.yaml', 'manifests/monitoring/rules.yaml']) {
    project.save(name, readFileSync(name, 'utf8'))
  }
  await project.up()
  await t.test('gives three members that keep their data', () => checkMembers(project))
  await t.test('has a dashboard whose links work', checkDashboard)
  await t.test('is backed up and restored as the manual describes', () => checkBackup(project))
  await t.test('replaces a lost disk as the manual describes', () => checkLostDisk(project))
  await t.test('serves TLS as the manual describes', () => checkTls(project))
  await t.test('is monitored as the manual describes', () => checkMonitoring(project))
})

async function checkMembers(project: Project) {
  await project.zk('zoo1', 'create /greeting hello')
  assert.deepEqual(
    (await project.zk('zoo1', 'status')).match(/(?<=^\d.*)\b(leader|follower)\b/gm)?.sort(),
    ['follower', 'follower', 'leader'],
  )
  assert.match(await project.exec('zoo1', 'cat', '/conf/zoo.cfg'), /^autopurge.purgeInterval=1$/m)
  await project.exec('zoo1', 'zkCleanup.sh', '-n', '3')
  await project.down()
  await project.up()
  assert.equal(await project.zk('zoo3', 'get /greeting'), 'hello')
}

async function checkDashboard() {
  const links = new Set<string>()
  const live = new WebSocket('ws://localhost:8081/live')
  live.addEventListener('message', ({ data }) => {
    for (const link of String(data).match(/(?<="admin":")[^"]+/g) ?? []) links.add(link)
  })
  await eventually('the dashboard links to every member', async () => links.size >= 3)
  live.close()
  assert.deepEqual(
    [...links].sort(),
    [1, 2, 3].map(id => `http://localhost:808${id}`),
  )
  for (const link of links) {
    const page = await fetch(`${link}/dashboard/`)
    assert.match(await page.text(), /<script/)
    // The page moves to another member when its own goes down, which the policy must allow.
    assert.match(page.headers.get('content-security-policy') ?? '', /localhost/)
  }
}

async function checkBackup(project: Project) {
  const [backUp = '', restore = ''] = commandBlocks('servers/compose.md', 'Back up and restore')
  await project.zk('zoo1', 'create /state good')
  await project.shell(backUp)
  await project.zk('zoo1', 'set /state mistake')
  await assert.rejects(project.shell(backUp.replace('/datalog', '/missing')))
  await project.shell(restore)
  await project.assertCured('zoo3')
  assert.equal(await project.zk('zoo3', 'get /state'), 'good')
}

async function checkLostDisk(project: Project) {
  const [replace = ''] = commandBlocks('troubleshooting/lost-disk.md', 'With Compose')
  await project.zk('zoo1', 'create /kept value')
  await project.exec('zoo2', 'touch', '/data/old-volume', '/datalog/old-volume')
  await project.shell(replace.replaceAll('zkcluster_', 'zkcluster-test_'))
  assert.doesNotMatch(await project.exec('zoo2', 'ls', '/data', '/datalog'), /old-volume/)
  await project.assertCured('zoo2')
  assert.equal(await project.zk('zoo2', 'get /kept'), 'value')
}

async function checkTls(project: Project) {
  const [certificate = ''] = commandBlocks(TLS, 'With Compose')
  const [override = ''] = commandBlocks(TLS, 'With Compose', 'yaml')
  const [settings = ''] = commandBlocks(TLS, 'With Compose', 'properties')
  const [, , whoami = ''] = commandBlocks(TLS, 'For clients')
  const original = readFileSync('compose.yaml', 'utf8')
  const indented = settings.replace(/^(?=.)/gm, '    ')
  await project.shell(certificate)
  project.save('compose.yaml', original.replace(/(?<=ZOO_CFG_EXTRA: >-\n)/, indented))
  await project.save('compose.override.yaml', override).up()
  project.save('compose.yaml', original)
  const adapted = whoami.replace('alice', 'dev').replace('zk1', 'localhost')
  const script = `cd tls\n${adapted.replace(/^zk/m, '"$@"')}`
  assert.match(await project.shell(script, process.execPath, resolve('cli/io/zk.ts')), /CN=dev/)
}

async function prometheus<T>(path: string): Promise<T> {
  const response = await fetch(`http://localhost:9090/api/v1/${path}`)
  return ((await response.json()) as { data: T }).data
}

async function resultOf(query: string) {
  const path = `query?query=${encodeURIComponent(query)}`
  return (await prometheus<{ result: { value: [number, string] }[] }>(path)).result[0]?.value[1]
}

async function checkMonitoring(project: Project) {
  const [config = ''] = commandBlocks(MONITORING, 'On servers', 'yaml')
  const [override = ''] = commandBlocks(MONITORING, 'With Compose', 'yaml')
  const [query = ''] = commandBlocks(MONITORING, 'Check that it works', 'promql')
  project.save('prometheus.yml', config.replace(/zk(\d:7000)/g, 'zoo$1'))
  await project.save('compose.override.yaml', override).up()
  await eventually('Prometheus counts three members', async () => (await resultOf(query)) === '3')
  const { groups } = await prometheus<{ groups: { name: string }[] }>('rules')
  assert.deepEqual(groups.map(({ name }) => name).sort(), ['zkcluster-operator', 'zookeeper'])
  // With its default settings, Grafana computes rates over one minute, which needs two samples.
  const rates = 'count(rate(fsynctime_count[1m]))'
  await eventually('every member has a rate', async () => (await resultOf(rates)) === '3')
}
