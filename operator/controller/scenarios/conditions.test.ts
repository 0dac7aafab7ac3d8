/** Conditions say what is true, also in states that last only seconds or that a user has chosen. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { ZONE_LABEL } from '../../desired/labels.ts'
import { settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

function said(world: TestWorld, type: string): string {
  return ['status', 'reason', 'message'].map(key => textAt(world.condition(type), key)).join(' ')
}

/** `places`: `node/zone` of each voter. */
async function placed(places: readonly string[], placement: JsonObject = {}): Promise<string> {
  const world = await settled({ voters: places.length, placement })
  for (const [ordinal, place] of places.entries()) {
    const [name = '', zone] = place.split('/')
    const labels = zone === undefined ? {} : { [ZONE_LABEL]: zone }
    world.kube.create({ apiVersion: 'v1', kind: 'Node', metadata: { name, namespace: '', labels } })
    const pod = world.kube.find('Pod', `zk-${ordinal}`)
    if (pod !== undefined) pod.spec = { ...pod.spec, nodeName: name }
  }
  await world.reconcile()
  return said(world, 'FaultTolerant')
}

test('FaultTolerant names the node or zone whose loss stops the ensemble', async () => {
  match(await placed(['a', 'b', 'a']), /^False SharedNode .* zk-0 and zk-2 run on node a, whose/)
  match(await placed(['a/x', 'b/y', 'c/y']), /^False SharedZone .* zk-1 and zk-2 run in zone y,/)
  match(await placed(['a', 'b', 'c']), /^True MarginLeft .* the loss of 1$/)
  match(await placed(['a/x', 'a/x', 'b/y', 'b/y', 'c/z']), /^True MarginLeft .* the loss of 2$/)
  const oneZone = await placed(['a/x', 'b/x', 'c/x'], { separateZones: false })
  match(oneZone, /^True MarginLeft .* run in zone x/)
})

test('a paused cluster without pods does not report synchronised members', async () => {
  const fresh = new TestWorld(1, { paused: true })
  await fresh.reconcile()
  match(said(fresh, 'Degraded'), /^False MemberMissing 0 of 3 voters have a pod/)
  equal(said(fresh, 'ConfigurationApplied'), 'Unknown NoMembers no member has a pod')
  const world = await settled()
  world.edit({ paused: true })
  const set = world.kube.find('StatefulSet', 'zk')
  if (set !== undefined) world.kube.editSpec(set, { replicas: 0 })
  await world.settle(20)
  match(said(world, 'Degraded'), /^True MemberMissing 0 of 3 voters have a pod, and spec.paused/)
})

test('a member that fails at its start is reported at its first failure', async () => {
  const degraded = async (exitCode: number, ranMs: number): Promise<string> => {
    const world = await settled()
    const { nowMs } = world.kube
    const times = { startedAt: formatTime(nowMs - ranMs), finishedAt: formatTime(nowMs) }
    const state = { terminated: { reason: 'Error', exitCode, message: 'bad option', ...times } }
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: formatTime(nowMs) }]
    const containerStatuses = [{ name: 'zookeeper', state, restartCount: 0 }]
    const pod = world.kube.find('Pod', 'zk-1')
    if (pod !== undefined) world.kube.setStatus(pod, { conditions, containerStatuses })
    await world.reconcile()
    return said(world, 'Degraded')
  }
  match(await degraded(9, 1000), /^True MemberNotReady zk-1 .*exit code 9: bad option$/)
  match(await degraded(1, 3_600_000), /^False MemberStarting zk-1 may take .*exit code 1/)
  match(await degraded(255, 1000), /^False MemberStarting/)
})

test('a planned hand-over is no lost quorum, unless it leaves the ensemble without a leader', async () => {
  const world = await settled()
  world.edit({ config: { snapCount: '5000' } })
  while (world.plan.step.step !== 'passLead') await world.settle(1)
  world.ensemble.isCut = true
  await world.settle(1)
  match(said(world, 'QuorumAvailable'), /^Unknown HandingOver/)
  match(said(world, 'ScaleAllowed'), /the leader is handing over/)
  await world.settle(11)
  match(said(world, 'QuorumAvailable'), /^False Electing/)
  match(said(world, 'ScaleAllowed'), /there is no leader/)

  const unplanned = await settled()
  unplanned.ensemble.isCut = true
  await unplanned.settle(1)
  match(said(unplanned, 'QuorumAvailable'), /^False Electing/)
})
