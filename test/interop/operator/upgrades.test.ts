/** What the limit on upgrades expects of a real API server. */
import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { findAccount } from '../../../lib/kubernetes/io/account.ts'
import { applyAll } from '../../../operator/act/apply.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import { objectKeyOf } from '../../../operator/api/manifest.ts'
import { objectAt } from '../../../operator/api/read.ts'
import { buildDesiredState } from '../../../operator/desired/desired.ts'
import type { DesiredInput } from '../../../operator/desired/settings.ts'
import { testCluster, testInput } from '../../../operator/desired/testing/input.ts'
import { KubeClient, TIMEOUTS } from '../../../operator/io/kube-client.ts'
import { systemClock } from '../../../operator/io/system-ports.ts'
import { StoredQueue } from '../../../operator/upgrades/stored-queue.ts'
import { ApiServer } from './api-server.ts'

void describe('upgrades in turns', () => {
  const server = new ApiServer()
  let kube: KubeClient

  before(async () => {
    await server.start()
    await server.kubectl('create namespace apps')
    await server.kubectl('apply --server-side -f manifests/crd/zkclusters.yaml')
    await server.retry('wait --for=condition=Established crd --all')
    // The Kubernetes library finds the kubeconfig only in the environment of the process.
    process.env['KUBECONFIG'] = server.kubeconfig
    const account = await findAccount(process.env, Date.now)
    const own = await server.kubectl('config view -o=jsonpath={.clusters[0].cluster.server}')
    equal(account.server.origin, own.trim())
    kube = new KubeClient(account, TIMEOUTS)
  })
  after(() => server.stop())

  void test('a kept pod template stays exactly the same, and leaves no trace later', async () => {
    const stored = async (input: DesiredInput, replicas: number) => {
      const set = buildDesiredState(input).voterSet(replicas)
      const generations = new Map([['zk', (await kube.get(objectKeyOf(set)))?.metadata.generation]])
      await applyAll(kube, { objects: [set], generations })
      return objectAt(await kube.get(objectKeyOf(set)), 'spec', 'template')
    }
    const next = testInput(testCluster())
    const wanted = await stored(next, 3)
    const pod = { serviceAccountName: 'old', env: [{ name: 'OLD', value: '1' }] }
    const old = await stored(testInput(testCluster({ pod })), 3)
    const facts = { ...next.facts, keptTemplates: new Map([['zk', old]]) }
    deepEqual(await stored({ ...next, facts }, 4), old)
    deepEqual(await stored(next, 4), wanted)
  })

  void test('two operators give out one turn, which a third one finds', async () => {
    const lease = { namespace: 'default', name: 'upgrades', labels: {} }
    const ask = async (name: string): Promise<boolean> => {
      const cluster = { ...KINDS.cluster, metadata: { namespace: 'apps', name }, spec: {} }
      await kube.apply(cluster)
      const { metadata } = (await kube.get(objectKeyOf(cluster)))!
      const queue = new StoredQueue({ kube, clock: systemClock, limit: 1, lease, namespaces: [''] })
      const wanted = { image: 'new', hadBackups: false }
      return (await queue.request(metadata, { wanted, renew: turn => turn })).hasTurn
    }
    const turns = await Promise.all([ask('a'), ask('b')])
    equal(turns.filter(Boolean).length, 1)
    deepEqual([await ask('a'), await ask('b')], turns)
  })

  void test('the CRD stores the status of a waiting ensemble', async () => {
    const cluster = { ...KINDS.cluster, metadata: { namespace: 'apps', name: 'waiting' } }
    const upgrade = { state: 'Waiting', image: 'new', keptImage: 'old', keptTemplates: ['x'] }
    await kube.apply({ ...cluster, spec: {} })
    await kube.applyStatus({ ...cluster, status: { upgrade } })
    partialDeepStrictEqual(await kube.get(objectKeyOf(cluster)), { status: { upgrade } })
  })
})
