/**
 * Two ensembles of the previous release, one with TLS and one with logins, are upgraded and rolled
 * back under client writes.
 *
 * Add-ons: previous.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { packageVersion } from '../../../tools/release/version.ts'
import { until } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, kubectl, pods, read } from '../harness/kube.ts'
import { STEP_MS, tlsStages, valuesOf } from '../harness/members.ts'
import { removeOperator } from '../harness/no-operator.ts'
import { follow, installPreviousOperator, PREVIOUS } from '../harness/previous-release.ts'
import {
  assertUnnoticed,
  createEnsemble,
  startLoad,
  stopAllLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

const SPECS = {
  'with-tls': { tls: { members: {} } },
  'with-logins': { auth: { members: {} } },
}
const NAMES = Object.keys(SPECS)
const ROLLING_MS = 10 * STEP_MS

async function awaitVersion(name: string, version: string): Promise<void> {
  const versions = '-o=jsonpath={.status.members[*].version}'
  const hasVersion = async (): Promise<boolean> =>
    (await kubectl('get', 'zk', name, versions)).split(`-zkcluster-${version}`).length === 4
  await until(`the voters of ${name} run ${version}`, hasVersion, ROLLING_MS, 2000)
  await awaitSettled(name, 3, ROLLING_MS)
}

async function passwordOfUser(): Promise<string> {
  const { data } = await read<{ data: { password: string } }>('secret', 'shop')
  return Buffer.from(data.password, 'base64').toString()
}

async function assertSecured(password: string): Promise<void> {
  assert.deepEqual(await tlsStages('with-tls'), Array(3).fill('required'))
  for (const { metadata, status } of await pods('zkcluster.dev/cluster=with-logins')) {
    assert.equal(metadata.annotations?.['zkcluster.dev/auth'], 'required')
    await using user = await connect(`${status.podIP}:2181`, { sasl: { user: 'shop', password } })
    await user.setData('/shop', metadata.name)
    await using stranger = await connect(`${status.podIP}:2181`)
    await assert.rejects(stranger.getData('/shop'), { code: 'noAuth' })
  }
}

async function moveTo(version: string, step: string, change: () => Promise<unknown>) {
  const password = await passwordOfUser()
  for (const cluster of NAMES) await startLoad(`${step}-${cluster}`, { cluster })
  await change()
  for (const name of NAMES) await awaitVersion(name, version)
  for (const name of NAMES) {
    const report = await stopLoad(`${step}-${name}`)
    assertUnnoticed(report)
    const stored = await valuesOf(`${step}-${name}`, name)
    assert.ok(stored >= report.writes, 'no acknowledged write is lost')
  }
  await assertSecured(password)
}

void describe('secured ensembles of the previous release', () => {
  before(async () => {
    await removeOperator()
    await installPreviousOperator()
    const usual = { storage: { whenDeleted: 'Delete' }, update: { minReadySeconds: 1 } }
    for (const [name, spec] of Object.entries(SPECS)) {
      await createEnsemble({ ...usual, ...spec }, name)
      await awaitVersion(name, PREVIOUS)
    }
    const shop = {
      apiVersion: 'zkcluster.dev/v1alpha1',
      metadata: { name: 'shop', namespace: 'default' },
    }
    const cluster = 'with-logins'
    await apply({ ...shop, kind: 'ZkUser', spec: { cluster } })
    const node = { cluster, path: '/shop', acl: [{ user: 'shop' }] }
    await apply({ ...shop, kind: 'ZkNode', spec: node })
    await kubectl('wait', '--for=condition=Ready', 'zkuser/shop', 'zknode/shop', '--timeout=3m')
    await assertSecured(await passwordOfUser())
  })

  after(async () => {
    await stopAllLoad()
    await kubectl('delete', 'zkuser/shop', 'zknode/shop', '--ignore-not-found')
    await kubectl('delete', 'zk', ...NAMES, '--ignore-not-found')
    await removeOperator()
  })

  void test('stay secured in an upgrade, which clients do not notice', async () => {
    await moveTo(packageVersion(), 'upgrade', () => follow('2. Upgrade the operator'))
  })

  void test('stay secured in a rollback, which clients do not notice', async () => {
    await moveTo(PREVIOUS, 'rollback', async () => {
      await follow('Roll back')
      for (const name of NAMES) await follow('Roll back', 1, name)
    })
  })
})
