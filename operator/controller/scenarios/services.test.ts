/** What clients connect to: Services of single members, and the ConfigMap for discovery. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const SEED = 7

async function settled(spec: JsonObject = {}): Promise<TestWorld> {
  const world = new TestWorld(SEED, spec)
  ok(await world.settle(), `not settled: ${world.log.join('\n')}`)
  return world
}

function external(world: TestWorld): string[] {
  return world.kube
    .all('Service')
    .map(service => service.metadata.name)
    .filter(name => name.endsWith('-external'))
    .sort()
}

test('every member has a Service of its own while the spec asks for it', async () => {
  const memberServices = { type: 'NodePort', firstNodePort: 31000 }
  const world = await settled({ memberServices, observers: { replicas: 1, memberServices } })
  const names = ['zk-0-external', 'zk-1-external', 'zk-2-external', 'zk-observers-0-external']
  deepEqual(external(world), names)
  const service = world.kube.find('Service', 'zk-2-external')
  const [port] = listAt(service, 'spec', 'ports')
  equal(objectAt({ port }, 'port')['nodePort'], 31002)
  equal(textAt(service, 'spec', 'selector', 'statefulset.kubernetes.io/pod-name'), 'zk-2')
  world.edit({ voters: 5 })
  ok(await world.settle())
  ok(external(world).includes('zk-4-external'))
  world.edit({ voters: 3, observers: { replicas: 0 } })
  ok(await world.settle())
  deepEqual(external(world), names.slice(0, 3))
  world.edit({ memberServices: null })
  ok(await world.settle())
  deepEqual(external(world), [])
})

test('observers keep their Services when their ZkCluster or their StatefulSet is replaced', async () => {
  const world = await settled()
  const metadata = { name: 'readers', namespace: 'apps' }
  const spec = { cluster: 'zk', replicas: 2, memberServices: {} }
  const { apiVersion } = world.cluster
  world.kube.create({ apiVersion, kind: 'ZkObservers', metadata, spec })
  ok(await world.settle())
  const services = (): (string | undefined)[] =>
    [0, 1].map(id => world.kube.find('Service', `readers-observers-${id}-external`)?.metadata.uid)
  const before = services()
  ok(before.every(uid => uid !== undefined))
  world.kube.delete(world.cluster)
  for (let rounds = 0; rounds < 20; rounds++) {
    world.tick()
    await world.reconcile()
  }
  world.replace({})
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  deepEqual(services(), before)
  const set = world.kube.find('StatefulSet', 'readers-observers')
  ok(set !== undefined)
  world.kube.release(set)
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  deepEqual(services(), before)
})

test('external addresses of members come from the load balancer or from the spec', async () => {
  const world = await settled({ memberServices: {} })
  equal(world.cluster.status?.['externalEndpoint'], undefined)
  for (const ordinal of [0, 1, 2]) {
    const service = world.kube.find('Service', `zk-${ordinal}-external`)
    ok(service !== undefined)
    const ingress = ordinal === 2 ? { ip: 'fd00::2' } : { hostname: `lb-${ordinal}.example.com` }
    world.kube.update(service, () => (service.status = { loadBalancer: { ingress: [ingress] } }))
  }
  ok(await world.settle())
  const endpoint = 'lb-0.example.com:2181,lb-1.example.com:2181,[fd00::2]:2181'
  equal(world.cluster.status?.['externalEndpoint'], endpoint)
  world.edit({ memberServices: { host: '$(POD).zk.example.com' } })
  ok(await world.settle())
  const [first] = listAt(world.cluster, 'status', 'members')
  equal(textAt(first, 'externalAddress'), 'zk-0.zk.example.com:2181')
})

test('the ConfigMap for clients names the ensemble', async () => {
  const world = await settled()
  const data = objectAt(world.kube.find('ConfigMap', 'zk-discovery'), 'data')
  equal(data['ZOOKEEPER_HOSTS'], 'zk.apps.svc.cluster.local:2181')
  equal(textAt(data, 'ZOOKEEPER_SERVERS')?.split(',').length, 3)
})

test('kubectl rollout restart restarts every member once, and growing volumes restart none again', async () => {
  const world = await settled()
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  const annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-25T16:00:00Z' }
  world.kube.editSpec(set, { template: { metadata: { annotations } } })
  const old = uids(world)
  ok(await world.settle())
  deepEqual(
    uids(world).filter(uid => old.includes(uid)),
    [],
  )
  const restarted = uids(world)
  world.edit({ storage: { data: { size: '9Gi' } } })
  ok(await world.settle())
  deepEqual(uids(world), restarted)
  equal(world.condition('Ready')['status'], 'True')
  deepEqual(world.ensemble.violations, [])
})

function uids(world: TestWorld): string[] {
  return world.kube.all('Pod').map(pod => pod.metadata.uid)
}

test('the TLS address of clients is published once a member serves it', async () => {
  const world = await settled()
  const endpoint = (): unknown => world.cluster.status?.['secureClientEndpoint']
  const speaks = (): boolean =>
    world.kube
      .all('Pod')
      .some(pod => pod.metadata.annotations?.['zkcluster.dev/client-tls'] !== undefined)
  world.issue('clients')
  world.edit({ tls: { clients: { secretName: 'clients' } } })
  while (!speaks()) {
    equal(endpoint(), undefined)
    world.tick()
    await world.reconcile()
  }
  ok(await world.settle())
  equal(endpoint(), 'zk.apps.svc.cluster.local:2281')
  equal(world.cluster.status?.['clientEndpoint'], 'zk.apps.svc.cluster.local:2181')
  world.edit({ tls: { clients: { secretName: 'clients', plaintext: false } } })
  ok(await world.settle())
  equal(world.cluster.status?.['clientEndpoint'], 'zk.apps.svc.cluster.local:2281')
  world.edit({ tls: null })
  ok(await world.settle())
  equal(endpoint(), undefined)
})

test('the dashboard has a Service while the spec asks for one', async () => {
  const world = await settled({ dashboard: { secretName: 'page' } })
  const service = world.kube.find('Service', 'zk-dashboard')
  // People look at it when no member is ready.
  equal(objectAt(service, 'spec')['publishNotReadyAddresses'], true)
  world.edit({ dashboard: null })
  ok(await world.settle())
  equal(world.kube.find('Service', 'zk-dashboard'), undefined)
})

// kubectl port-forward picks any pod that a Service selects, even one without the Service's port.
test('only the headless Service selects the archiver', async () => {
  const { kube } = await settled({
    tls: { members: {} },
    backup: { destination: { url: 's3://backups/zk' } },
    dashboard: { secretName: 'page' },
    extraServices: [{ name: 'extra' }],
    observers: { autoscaling: { minReplicas: 0, maxReplicas: 1 } },
  })
  const services = ['zk', 'zk-headless', 'zk-dashboard', 'zk-observers', 'extra']
  const selecting = (workload: unknown): readonly string[] => {
    const labels = objectAt(workload, 'spec', 'template', 'metadata', 'labels')
    return services.filter(name => {
      const selector = objectAt(kube.find('Service', name), 'spec', 'selector')
      return Object.entries(selector).every(([key, value]) => labels[key] === value)
    })
  }
  deepEqual(selecting(kube.find('Deployment', 'zk-archiver')), ['zk-headless'])
  deepEqual(selecting(kube.find('StatefulSet', 'zk')), services)
})
