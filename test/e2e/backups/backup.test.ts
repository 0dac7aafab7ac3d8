/**
 * Continuous backups in SeaweedFS, which runs beside the control plane: clients write while leader,
 * archiver and store are killed. Then the namespace is deleted, and the same manifest is applied.
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { after, before, describe, test } from 'node:test'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { BUCKET, KEYS, type S3Server } from '../../interop/backups/s3-server.ts'
import { API, clustersIn, has, isArchiving, startStore } from '../harness/backups.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { tlsStages, zkIn } from '../harness/members.ts'
import { assertUnnoticed, installOperator, startLoad, stopLoad } from '../harness/scenario-setup.ts'

const NAMESPACE = 'backed-up'
const HERE = ['-n', NAMESPACE]
const { awaitStatus, create, takeCopy } = clustersIn(NAMESPACE)

const inMember = (pod: string, ...words: readonly string[]): Promise<string> =>
  zkIn(NAMESPACE, pod, ...words)
const inArchiver = (...words: readonly string[]): Promise<string> =>
  kubectl(...HERE, 'exec', 'deploy/zk-archiver', '--', 'node', '/app/bin/zk', ...words)

const secret = (name: string, stringData: object): Promise<void> =>
  apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: NAMESPACE },
    stringData,
  })

/** The digests that a member has recorded, at every 128th zxid. */
async function digestsOf(pod: string): Promise<readonly { zxid: string; digest: string }[]> {
  // The NetworkPolicy keeps the API server's proxy from this port.
  const script =
    "fetch('http://127.0.0.1:8080/commands/hash').then(r => r.text()).then(console.log)"
  const text = await kubectl(...HERE, 'exec', pod, '-c', 'zookeeper', '--', 'node', '-e', script)
  const hex = (digits: string = ''): string =>
    `0x${BigInt.asUintN(64, BigInt(digits)).toString(16)}`
  return [...text.matchAll(/"zxid"\s*:\s*(\d+),\s*"digest"\s*:\s*(-?\d+)/g)].map(
    ([, zxid, digest]) => ({
      zxid: hex(zxid),
      digest: hex(digest),
    }),
  )
}

void describe('continuous backups', () => {
  let s3: S3Server
  let destination: object
  let digests: Awaited<ReturnType<typeof digestsOf>> = []
  let idleTime = ''

  /** All that a GitOps tool would apply. */
  async function applyAll(): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } })
    await secret('keys', KEYS)
    const tls = { members: {} }
    const update = { minReadySeconds: 1 }
    await create('zk', { tls, update, backup: { destination, intervalSeconds: 1 }, restore: {} })
  }

  before(async () => {
    s3 = await startStore()
    destination = { url: `s3://${BUCKET}/zk`, endpoint: s3.endpoint, secretName: 'keys' }
    await installOperator()
  })

  after(async () => {
    await kubectl('delete', 'namespace', NAMESPACE, '--wait=false', '--ignore-not-found')
    await s3.stop()
  })

  void test('the API server takes the example, and refuses a schedule with seconds', async () => {
    await kubectl('apply', '--dry-run=server', '-f', 'manifests/examples/continuous-backup.yaml')
    const spec = { backup: { destination, schedule: '0 0 0 * * *' } }
    const wrong = apply({ apiVersion: API, kind: 'ZkCluster', metadata: { name: 'wrong' }, spec })
    await assert.rejects(wrong, /expected five fields of cron/)
  })

  void test('begin with an empty archive', async () => {
    await applyAll()
    assert.equal((await awaitStatus('zk', isArchiving)).restore?.zxid, '0x0')
  })

  void test('continue while leader, archiver and store are killed', async () => {
    const { leader = '', backup } = await awaitStatus('zk', isArchiving)
    await startLoad('writers', { cluster: 'zk', clusterNamespace: NAMESPACE })
    await kubectl(...HERE, 'delete', 'pod', '-l', 'zkcluster.dev/role=archiver', '--now')
    await takeCopy('first')
    await s3.kill()
    await awaitStatus('zk', status => has(status, 'BackupHealthy', 'StoreFails'))
    await kubectl(...HERE, 'delete', 'pod', leader)
    await s3.start()
    const status = await awaitStatus('zk', isArchiving)
    assertUnnoticed(await stopLoad('writers'))
    assert.equal(status.backup?.timeline, backup?.timeline, 'there was no gap')
    digests = await digestsOf(leader === 'zk-0' ? 'zk-1' : 'zk-0')
    assert.ok(digests.length > 0)
  })

  void test('bring a deleted subtree back', async () => {
    await inMember('zk-0', 'create', '-p', '/app/config', 'precious')
    await inMember('zk-0', 'deleteall', '/app')
    await takeCopy('second')
    assert.match(await inArchiver('blame', '/app'), /delete \/app\/config/)
    assert.match(await inArchiver('undo', '/app'), /2 created/)
    assert.equal((await inMember('zk-1', 'get', '/app/config')).trim(), 'precious')
    idleTime = new Date().toISOString()
    await takeCopy('third')
  })

  void test('survive their namespace, and the same manifest brings the data back', async () => {
    const { backup } = await awaitStatus('zk', isArchiving)
    await kubectl('delete', 'namespace', NAMESPACE, '--timeout=180s')
    await applyAll()
    await awaitStatus('zk', status => status.initialized === true)
    assert.equal((await inMember('zk-0', 'get', '/app/config')).trim(), 'precious')
    const status = await awaitStatus('zk', isArchiving)
    assert.deepEqual(await tlsStages('zk', NAMESPACE), Array(3).fill('required'))
    assert.equal(status.restore?.timeline, backup?.timeline)
    assert.notEqual(status.backup?.timeline, backup?.timeline)
    assert.match(await inArchiver('backups', '--verify'), /Every chain gives the right digests/)
    await kubectl(...HERE, 'delete', 'zk', 'zk')
  })

  void test('refuse a moment outside the window, and give the digest of any other', async () => {
    const restore = { source: destination, at: '2020-01-01T00:00:00Z' }
    await create('past', { voters: 1, restore })
    const refused = await awaitStatus('past', status => has(status, 'Degraded', 'RestoreFailed'))
    assert.match(JSON.stringify(refused.conditions), /outside the window: the archive holds 20/)
    assert.equal(await kubectl(...HERE, 'get', 'service', 'past', '--ignore-not-found'), '')

    const { zxid, digest } = digests[randomInt(digests.length)]!
    await create('past', { voters: 1, restore: { ...restore, at: zxid } })
    const status = await awaitStatus('past', each => has(each, 'Ready', 'Settled'))
    assert.deepEqual([status.restore?.zxid, status.restore?.digest], [zxid, digest])
  })

  void test('give an idle moment, also with a log volume and a custom CA, and go to a claim', async () => {
    const authority = new Authority('members')
    const hosts = [`*.idle-headless.${NAMESPACE}.svc.cluster.local`]
    const { key, certificate } = authority.issue({ name: 'member', hosts })
    await secret('members', {
      'tls.key': key,
      'tls.crt': certificate,
      'ca.crt': authority.certificate,
    })
    const tls = { members: { secretName: 'members' } }
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    const metadata = { name: 'archive', namespace: NAMESPACE }
    await apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim })
    const backup = { destination: { claimName: 'archive', path: 'idle' } }
    const restore = { source: destination, at: idleTime }
    await create('idle', { voters: 1, storage: { log: {} }, tls, restore, backup })
    await awaitStatus('idle', isArchiving)
    assert.equal((await inMember('idle-0', 'get', '/app/config')).trim(), 'precious')
    assert.ok(((await takeCopy('in-claim', 'idle')).znodes ?? 0) > 4)
  })
})
