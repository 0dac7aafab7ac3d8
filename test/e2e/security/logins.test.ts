/** A running ensemble gets `spec.auth` while clients write. The operator manages all namespaces. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { until } from '../../interop/harness/wait.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { removeEnsemble } from '../harness/members.ts'
import {
  assertUnnoticed,
  createOlderEnsemble,
  installOperator,
  member,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'

const metadata = { name: 'orders', namespace: 'default' }

async function awaitReason(object: string, reason: string): Promise<void> {
  const is = `--for=jsonpath={.status.conditions[0].reason}=${reason}`
  await kubectl('wait', is, object, '--timeout=90s').catch(async (cause: unknown) => {
    throw new Error(await kubectl('get', 'zk,zku,zkn'), { cause })
  })
}

void describe('log-ins for a running ensemble', () => {
  before(async () => {
    await installOperator()
    // Without host names, which members would begin to verify outside FIPS mode.
    const authority = new Authority('members')
    const { key, certificate } = authority.issue({ name: 'member' })
    const stringData = { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': authority.certificate }
    const kind = { apiVersion: 'v1', kind: 'Secret' }
    await apply({ ...kind, metadata: { ...metadata, name: 'nameless' }, stringData })
    const tls = { members: { secretName: 'nameless' } }
    await createOlderEnsemble({ tls, update: { minReadySeconds: 1 } })
    await ready(3)
  })

  after(async () => {
    await kubectl('delete', 'zkuser/orders', 'zknode/orders', 'secret/nameless')
    await removeEnsemble()
  })

  void test('without spec.auth, a ZkNode gets its znode, and the status says what is missing', async () => {
    const apiVersion = 'zkcluster.dev/v1alpha1'
    const node = { path: '/orders', acl: [{ scheme: 'world', id: 'anyone' }], quota: { znodes: 1 } }
    await apply({ apiVersion, kind: 'ZkUser', metadata, spec: { cluster: NAME } })
    await apply({ apiVersion, kind: 'ZkNode', metadata, spec: { cluster: NAME, ...node } })
    await awaitReason('zkuser/orders', 'AuthDisabled')
    await awaitReason('zknode/orders', 'QuotaNotEnforced')
    const chroot = 'jsonpath={.data.ZOOKEEPER_CHROOT}'
    assert.equal(await kubectl('get', 'configmap/orders', '-o', chroot), '/orders')
  })

  void test('clients do not notice that users and passwords between members begin', async () => {
    const report = await underLoad('load', async () => {
      await patch({ auth: { members: {} } })
      const stages = 'jsonpath={.items[*].metadata.annotations.zkcluster\\.dev/auth}'
      const isOn = async (): Promise<boolean> =>
        (await kubectl('get', 'pods', '-l', VOTERS, '-o', stages)) === 'required required required'
      await until('all members require a password', isOn, 4 * READY_MS, 2000)
      await ready(3)
    })
    assertUnnoticed(report)
    await awaitReason('zkuser/orders', 'Accepted')
    await awaitReason('zknode/orders', 'Applied')
  })

  void test('the root is closed to anonymous clients, and opened again', async () => {
    await using zk = await connect(`${(await member(0)).status.podIP}:2181`)
    await assert.rejects(zk.create('/orders/one'), { code: 'quotaExceeded' })
    await patch({ auth: { closeRoot: true } })
    await ready(3)
    for (const path of ['/new', '/zookeeper/quota/new']) {
      await assert.rejects(zk.create(path), { code: 'noAuth' })
    }
    await assert.rejects(zk.getChildren('/'), { code: 'noAuth' })
    await zk.getData('/orders')
    await patch({ auth: { closeRoot: false } })
    await ready(3)
    await zk.create('/new')
  })
})
