/** Other tools in the same Kubernetes, and slow nodes. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../../api/kinds.ts'
import { objectAt, textAt } from '../../api/read.ts'
import { Annotation } from '../../desired/labels.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'

test('no pod is deleted while Velero restores its volume', { tags: ['slow'] }, async () => {
  const world = await settled({ observers: { replicas: 1 } })
  world.copy('original', ['ConfigMap', 'Secret', 'Service', 'StatefulSet', 'Pod'])
  const pods = world.kube.all('Pod').sort((a, b) => a.metadata.name.localeCompare(b.metadata.name))
  const name = 'restore-wait'
  const status = (state: object) => ({ phase: 'Pending', initContainerStatuses: [{ name, state }] })
  for (const pod of pods) {
    pod.spec = { ...pod.spec, initContainers: [{ name }] }
    pod.status = status({ running: {} })
  }
  for (const pod of pods) {
    equal(await world.settle(30), false)
    equal(pod.metadata.deletionTimestamp, undefined, pod.metadata.name)
    equal(world.condition('Ready')['reason'], 'VolumeRestoring')
    world.kube.setStatus(pod, status({ terminated: { exitCode: 0 } }))
  }
  ok(await world.settle())
  assertHealthy(world)
})

test('the cluster autoscaler may evict observers, whose template does not change', async () => {
  const { kube } = await settled({ voters: 1, observers: { replicas: 1 } })
  const volumes = (pod: string): string | undefined =>
    kube.find('Pod', pod)?.metadata.annotations?.[Annotation.disposableVolumes]
  deepEqual(['zk-0', 'zk-observers-0'].map(volumes), [undefined, 'data,log'])
  ok(!JSON.stringify(kube.all('StatefulSet')).includes(Annotation.disposableVolumes))
})

test('a leader that answers too late is unknown, not absent', async t => {
  const world = await settled()
  const { ensemble } = world
  const { address, pod } = ensemble.leader!
  const describe = ensemble.describe.bind(ensemble)
  t.mock.method(ensemble, 'describe', async (host: string) =>
    host === address ? undefined : await describe(host),
  )
  equal(await world.settle(40), false)
  equal(world.condition('QuorumAvailable')['status'], 'Unknown')
  match(textAt(world.cluster, 'status', 'summary') ?? '', new RegExp(`${pod} did not answer`))
  ok(!JSON.stringify(world.cluster.status).includes('no leader'))
})

test('a Service of another tool is taken over only with the label, and then kept', async () => {
  const world = await settled({ voters: 1 })
  const { kube } = world
  const [theirs, ours] = [{ app: 'old' }, { 'zkcluster.dev/cluster': 'zk' }]
  const create = (name: string, clusterIP: string) => {
    const metadata = { name, namespace: 'apps' }
    return kube.create({ ...KINDS.service, metadata, spec: { selector: theirs, clusterIP } })
  }
  const selectors = async (): Promise<readonly object[]> => {
    await world.settle(5)
    return ['old', 'old-hs'].map(name => objectAt(kube.find('Service', name), 'spec', 'selector'))
  }
  const [service, headless] = [create('old', '10.0.0.1'), create('old-hs', 'None')]
  world.edit({ extraServices: [{ name: 'old' }, { name: 'old-hs' }, { name: 'zk' }] })
  deepEqual(await selectors(), [theirs, theirs])
  equal(world.condition('Ready')['reason'], 'NameTaken')
  const members = { ...ours, 'zkcluster.dev/serves': 'cluster' }
  for (const each of [service, headless]) each.metadata.labels = ours
  deepEqual(await selectors(), [members, theirs])
  kube.editSpec(service, { selector: theirs })
  deepEqual(await selectors(), [members, theirs])
  kube.delete(service)
  deepEqual(await selectors(), [members, theirs])
  world.edit({ extraServices: null })
  deepEqual(await selectors(), [{}, theirs])
  assertHealthy(world)
})

test("a tool that deletes the operator's Secret causes one warning", async () => {
  const world = await settled({ voters: 1 })
  world.revoke('zk-operator')
  await world.settle(3)
  equal(world.kube.events.filter(({ reason }) => reason === 'PasswordReplaced').length, 1)
})
