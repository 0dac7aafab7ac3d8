/** Voters whose volumes tie them to a zone or a node, when that place fails or is full. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { objectAt, textAt } from '../../api/read.ts'
import { Label, voterSelector, ZONE_LABEL } from '../../desired/labels.ts'
import { Administrator, HABITS } from '../testing/administrator.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'
import { Traffic } from '../testing/traffic.ts'

const cpus = (cpu: number) => ({ resources: { requests: { cpu: String(cpu) } } })
const BACKUP = { destination: { url: 's3://backups/zk' } }
const AUTOSCALING = { minReplicas: 0, maxReplicas: 3, connectionsPerMember: 10 }
const PRIORITIES = {
  placement: { priorityClassName: 'voters' },
  backup: { ...BACKUP, priorityClassName: '' },
}

/** Each of three zones has one node, with room for a voter, an observer and the archiver. */
async function threeZones(spec: JsonObject = {}, scope: 'zone' | 'node' = 'zone') {
  const all = { ...cpus(1), backup: BACKUP, observers: { ...cpus(1), autoscaling: AUTOSCALING } }
  const update = { progressDeadlineSeconds: 40, minReadySeconds: 0 }
  const traffic = await Traffic.begin({ ...all, update, ...spec }, 300, SEED, ({ nodes }) => {
    for (const zone of ['a', 'b', 'c']) nodes.addInZone(zone, 2.2)
    nodes.volumeScope = scope
    nodes.priorities.set('voters', 1000)
  })
  const { ensemble } = traffic.world
  const { figures } = ensemble
  // The model's clients don't reconnect when their member stops, but the demand has to last.
  ensemble.figures = member => ({ ...figures(member), connections: 100 })
  await traffic.run(40)
  deepEqual(voterAndObserverOn(traffic.world, 'node-3')[0], 'zk-2')
  return traffic
}

function voterAndObserverOn({ nodes }: TestWorld, node: string) {
  const names = nodes.podsOn(node).map(pod => pod.metadata.name)
  return names.filter(name => !name.includes('archiver')).sort()
}

/** The uids of the pods in the zones a and b. */
function healthyPods({ nodes }: TestWorld) {
  return ['node-1', 'node-2'].flatMap(node => nodes.podsOn(node).map(pod => pod.metadata.uid))
}

function stoppedByOperator({ kube }: TestWorld) {
  const events = kube.events.filter(each => each.type === 'Warning' && each.reason === 'MakingRoom')
  return events.map(event => event.message.split(' ')[1])
}

const isReady = (world: TestWorld) => world.condition('Ready')['status'] === 'True'
const message = (world: TestWorld, type: string) => textAt(world.condition(type), 'message') ?? ''

test('a lost zone stops no pod in the healthy zones, and the status names the zone', async () => {
  const traffic = await threeZones()
  const { world } = traffic
  const before = healthyPods(world)
  world.nodes.loseZone('c')
  await traffic.run(80)
  match(JSON.stringify(world.kube.find('Pod', 'zk-2')?.status), /2 Insufficient cpu/)
  deepEqual(
    healthyPods(world).filter(uid => before.includes(uid)),
    before,
  )
  deepEqual(stoppedByOperator(world), [])
  equal(world.condition('Degraded')['status'], 'True')
  match(
    message(world, 'Degraded'),
    /zk-2 .*PVC data-zk-2 is in the zone c, which has no ready node/,
  )
  world.nodes.recover()
  ok(await world.settle(), world.plan.step.message)
  assertHealthy(world)
})

test('observers of a lost zone move to a new node while their voter is still terminating', async () => {
  const traffic = await threeZones({ observers: { ...cpus(1), replicas: 3 } })
  const { world } = traffic
  world.stranded = new Set(['zk-2'])
  world.nodes.loseZone('c')
  await traffic.run(80)
  world.nodes.addInZone('a', 2)
  await traffic.run(30)
  deepEqual(voterAndObserverOn(world, 'node-4'), ['zk-observers-2'])
})

test('an operator that may not read volumes stops no pod on a guess', async () => {
  const traffic = await threeZones()
  const { world } = traffic
  const get = world.kube.get.bind(world.kube)
  world.kube.get = key =>
    key.kind === KINDS.volume.kind ? Promise.reject(new KubeError('Forbidden', 'no')) : get(key)
  world.nodes.loseZone('c')
  await traffic.run(40)
  deepEqual(stoppedByOperator(world), [])
  match(message(world, 'Ready'), /Insufficient cpu/)
})

test("when a voter's zone is full, the operator stops nothing, and its advice works", async () => {
  const traffic = await threeZones()
  const { world } = traffic
  // Another team's pod takes the voter's place.
  const voter = world.kube.find('Pod', 'zk-1')!
  world.ensemble.stop(voter.metadata.uid)
  world.kube.delete(voter)
  const spec = { nodeName: 'node-2', containers: [cpus(1)] }
  const metadata = { name: 'other', namespace: 'team', labels: { [Label.backupOf]: 'nothing' } }
  world.kube.create({ ...KINDS.pod, metadata, spec })
  await traffic.run(100)
  deepEqual(stoppedByOperator(world), [])
  await new Administrator(world).workUntil(() => isReady(world))
  deepEqual(voterAndObserverOn(world, 'node-2'), ['other', 'zk-1'])
})

test('voters with a higher priority get their room from the scheduler alone', async () => {
  const traffic = await threeZones(PRIORITIES)
  const { world } = traffic
  world.edit(cpus(2.2))
  ok(await world.settle(), world.plan.step.message)
  assertHealthy(world)
  deepEqual(stoppedByOperator(world), [])
  ok(world.nodes.preempted.some(name => name.includes('archiver')))
})

test('the operator stops no pod for a voter that outranks it and still fits nowhere', async () => {
  const traffic = await threeZones(PRIORITIES)
  const { world } = traffic
  world.edit(cpus(50))
  await traffic.run(40)
  match(message(world, 'Ready'), /Insufficient cpu/)
  deepEqual([stoppedByOperator(world), world.nodes.preempted], [[], []])
})

test('the operator waits while the scheduler is preempting a pod for the voter', async () => {
  const traffic = await threeZones({ placement: PRIORITIES.placement })
  const { world } = traffic
  // The archiver has the voters' priority, and the observers take long to stop.
  world.stranded = new Set([0, 1, 2].map(ordinal => `zk-observers-${ordinal}`))
  world.edit(cpus(2))
  const archiverNode = () => textAt(world.kube.all('Pod').find(isArchiver), 'spec', 'nodeName')
  for (let voter = 0; voter < 3; voter++) world.deletePod(`zk-${voter}`)
  await traffic.run(80)
  ok(world.nodes.preempted.length > 0 && archiverNode() !== undefined)
  deepEqual(stoppedByOperator(world), [])
})

function isArchiver({ metadata }: { readonly metadata: { readonly name: string } }) {
  return metadata.name.includes('archiver')
}

test('a replaced node with a local volume: the command in the status repairs the voter', async () => {
  const traffic = await threeZones({}, 'node')
  const { world } = traffic
  world.nodes.remove('node-3')
  world.nodes.addInZone('c', 2.2)
  await traffic.run(20)
  match(message(world, 'Ready'), /PVC data-zk-2 is on the node node-3, which no longer exists/)
  match(
    message(world, 'Ready'),
    /kubectl -n apps delete pvc data-zk-2 --wait=false && kubectl -n apps delete pod zk-2$/,
  )
  const administrator = new Administrator(world, 'repeating')
  await administrator.workUntil(() => isReady(world))
  const { uid } = world.kube.find('PersistentVolumeClaim', 'data-zk-2')!.metadata
  await administrator.workFor(60)
  equal(world.kube.find('PersistentVolumeClaim', 'data-zk-2')?.metadata.uid, uid)
  assertHealthy(world)
})

test('the command for a lost zone deletes no volume if the quorum has been lost since', async () => {
  const traffic = await threeZones()
  const { world } = traffic
  const administrator = new Administrator(world)
  world.nodes.loseZone('c')
  await traffic.run(20)
  const [command = ''] = administrator.advice
  match(command, /delete pvc data-zk-2/)
  world.loseDisk(1)
  await traffic.run(20)
  equal(administrator.run(command), false)
})

const STRICT = {
  maxSkew: 1,
  minDomains: 3,
  topologyKey: ZONE_LABEL,
  whenUnsatisfiable: 'DoNotSchedule',
  labelSelector: { matchLabels: voterSelector('zk') },
}

for (const habit of HABITS) {
  test(`with DoNotSchedule, a ${habit} administrator relaxes the rule first`, async () => {
    const traffic = await threeZones({ placement: { topologySpreadConstraints: [STRICT] } })
    const { world } = traffic
    world.nodes.loseZone('c')
    await traffic.run(30)
    match(message(world, 'Ready'), /first change DoNotSchedule to ScheduleAnyway/)
    doesNotMatch(message(world, 'Ready'), /delete pvc|minDomains/)
    const administrator = new Administrator(world, habit)
    await administrator.workUntil(() => isReady(world))
    match(administrator.done.join('\n'), /ScheduleAnyway.*\n.*delete pvc data-zk-2/)
    deepEqual(stoppedByOperator(world), [])
  })
}

test('with DoNotSchedule, nothing is stopped for a voter whose volume was deleted first', async () => {
  const traffic = await threeZones({ placement: { topologySpreadConstraints: [STRICT] } })
  const { world } = traffic
  const before = healthyPods(world)
  world.nodes.loseZone('c')
  await traffic.run(20)
  world.loseDisk(2)
  await traffic.run(400)
  deepEqual(
    healthyPods(world).filter(uid => before.includes(uid)),
    before,
  )
  match(message(world, 'Degraded'), /change DoNotSchedule to ScheduleAnyway/)
  doesNotMatch(message(world, 'Degraded'), /delete pod/)
})

test("the manual's PriorityClass can be pasted, and then the scheduler makes room", async () => {
  const { world } = await threeZones()
  const blocks = (language: string) =>
    commandBlocks('kubernetes/production.md', 'Give the voters priority', language)
  const administrator = new Administrator(world)
  for (const command of blocks('sh')) ok(administrator.run(command))
  for (const spec of [objectAt(parse(blocks('yaml').join('')), 'spec'), cpus(2.2)]) {
    world.edit(spec)
    ok(await world.settle(), world.plan.step.message)
  }
  assertHealthy(world)
  ok(world.nodes.preempted.length > 0)
})

test('without a leader, the status never suggests deleting a stranded volume', async () => {
  const traffic = await threeZones()
  const { world } = traffic
  for (const zone of ['b', 'c']) world.nodes.loseZone(zone)
  await traffic.run(20)
  match(message(world, 'QuorumAvailable'), /zone b.*don't delete the PVC.*zone c/)
  doesNotMatch(JSON.stringify(world.cluster.status), /delete pvc/)
})

test('a drained node is not mistaken for a lost one', async () => {
  const traffic = await threeZones({}, 'node')
  traffic.world.nodes.drain('node-3')
  await traffic.run(30)
  match(message(traffic.world, 'Ready'), /were unschedulable/)
  deepEqual(stoppedByOperator(traffic.world), [])
})
