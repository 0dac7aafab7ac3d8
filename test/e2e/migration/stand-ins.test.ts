/**
 * Only the image of a StatefulSet changes, from Apache to zkcluster and back, while clients write
 * (docs/migrate/image.md).
 *
 * Add-ons: stand-ins.
 */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { until } from '../../interop/harness/wait.ts'
import { objectsOf, type Release } from '../harness/foreign-charts.ts'
import { apply, awaitSettled, command, kubectl } from '../harness/kube.ts'
import { zkIn } from '../harness/members.ts'
import { assertUnnoticed, installOperator, underLoad } from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const ROLL_MS = 360_000

/** Resolves when every pod serves, with the server that the release names. */
async function deploy(release: Release): Promise<void> {
  const { name, replicas, server } = release
  await apply(objectsOf(release))
  await kubectl('rollout', 'status', `statefulset/${name}`, `--timeout=${ROLL_MS}ms`)
  for (let i = 0; i < replicas; i++) {
    const serves = async (): Promise<boolean> => {
      const ask = ['sh', '-c', 'printf srvr | nc -w 5 localhost 2181']
      const answer = await kubectl('exec', `${name}-${i}`, '--', ...ask).catch(() => '')
      const mode = replicas === 1 ? /^Mode: standalone/m : /^Mode: (leader|follower)/m
      return mode.test(answer) && answer.includes('zkcluster') === (server === 'zkcluster')
    }
    await until(`${server} serves in ${name}-${i}`, serves, ROLL_MS, 2000)
  }
}

async function install(t: TestContext, release: Release): Promise<void> {
  t.after(() =>
    kubectl('delete', 'statefulset,service,pvc', '-l', `app=${release.name}`, '--wait=false'),
  )
  await deploy(release)
}

/** The clients check their writes and their ephemeral znodes after each new connection. */
async function deployUnderWrites(release: Release): Promise<void> {
  const { name, server, replicas } = release
  const env = { LOAD_WRITERS: 2, LOAD_WRITE_PAUSE_MS: 100, LOAD_EPHEMERALS: 1 }
  const options = { servers: `${name}.default.svc.cluster.local:2181`, env }
  assertUnnoticed(
    await underLoad(`load-${name}-${server}-${replicas}`, () => deploy(release), options),
  )
}

for (const chart of ['bitnami', 'pinot'] as const) {
  test(`${chart}: the image changes under writes, and changes back`, async t => {
    const release: Release = { chart, name: chart, server: 'apache', replicas: 3 }
    await install(t, release)
    await deployUnderWrites({ ...release, server: 'zkcluster' })
    await deployUnderWrites(release)
  })
}

test('one replica grows to three, which all have its data', async t => {
  const release: Release = { chart: 'bitnami', name: 'grown', server: 'zkcluster', replicas: 1 }
  await install(t, release)
  await zkIn('default', 'grown-0', 'create', '/kept', 'alone')
  await deploy({ ...release, replicas: 3 })
  for (const i of [0, 1, 2])
    assert.match(await zkIn('default', `grown-${i}`, 'get', '/kept'), /alone/)
})

test("a ZkCluster adopts the claims of Pinot's chart", async t => {
  const name = 'pinot-zookeeper'
  await installOperator()
  await install(t, { chart: 'pinot', name, server: 'apache', replicas: 1 })
  const create = ['/usr/local/bin/node', '/app/bin/zk', 'create', '/kept', 'by-apache']
  await kubectl('exec', `${name}-0`, '--', ...create)
  await kubectl('label', 'pvc', '-l', `app=${name}`, 'release=pinot', 'component=zookeeper')
  t.after(() => command('helm', 'uninstall', 'zookeeper'))
  await follow('migrate/volumes.md', "From Pinot's chart")
  await kubectl('delete', 'statefulset,service', '-l', `app=${name}`)
  await awaitSettled(name, 1, ROLL_MS)
  assert.match(await zkIn('default', `${name}-0`, 'get', '/kept'), /by-apache/)
})
