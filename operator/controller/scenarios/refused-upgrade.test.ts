/** A setting with which the previous release starts, but which this one refuses. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, textAt } from '../../api/read.ts'
import { observedIn } from '../../plan/testing/observed.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import { TestWorld, WORLD_SETTINGS } from '../testing/simulated-cluster.ts'

const [OLD, NEW] = ['node:1.0.0', 'node:1.1.0']
const flags = (value: string) => ({ pod: { env: [{ name: 'JVMFLAGS', value }] } })

const podsOf = ({ kube }: TestWorld) =>
  kube.all('Pod').map(pod => textAt(listAt(pod, 'spec', 'containers')[0], 'image'))

async function upgraded(spec: object): Promise<TestWorld> {
  // The operator doesn't judge the settings of a pinned image.
  const world = new TestWorld(SEED, { ...spec, image: OLD })
  world.lenientImage = OLD
  ok(await world.settle(), world.plan.step.message)
  world.operator = { settings: { ...WORLD_SETTINGS, image: NEW } }
  world.edit({ image: null })
  return world
}

for (const [what, wrong, corrected] of [
  ['zoo.cfg', { config: { 'audit.enabled': 'true' } }, { config: { 'audit.enabled': null } }],
  ['a flag', flags('-Dzookeeper.audit.enabled=true'), flags('-Dzookeeper.audit.enable=false')],
] as const) {
  test(`a typo in ${what} keeps the old image until it is corrected`, async () => {
    const world = await upgraded(wrong)
    equal(await world.settle(30), false)
    deepEqual(podsOf(world), [OLD, OLD, OLD])
    equal(world.condition('Degraded')['reason'], 'UpgradeRefused')
    match(textAt(world.condition('Degraded'), 'message') ?? '', /audit\.enabled/)
    world.edit(corrected)
    ok(await world.settle(), world.plan.step.message)
    deepEqual(podsOf(world), [NEW, NEW, NEW])
    doesNotMatch((await observedIn(world)).zooCfg ?? '', /audit\.enabled/)
    equal(world.log.filter(line => line.includes('restartPod')).length, 3)
    assertHealthy(world)
  })
}

test('flags that name a file, which the operator cannot read, hold nothing', async () => {
  const world = await upgraded(flags('-Djava.security.auth.login.config=/own/jaas.conf'))
  ok(await world.settle(), world.plan.step.message)
  deepEqual(podsOf(world), [NEW, NEW, NEW])
})
