/** What the status says while clients can't work. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { encodeBase64 } from '../../../lib/wire/base64.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { textAt } from '../../api/read.ts'
import { Platform } from '../testing/platform.ts'
import { SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const stateOf = (world: TestWorld, type: string) =>
  ['status', 'reason'].map(key => textAt(world.condition(type), key)).join(' ')

async function run(world: TestWorld, seconds: number): Promise<void> {
  for (let i = 0; i < seconds / 5; i++) {
    world.tick(5000)
    await world.reconcile()
  }
}

test('two voters on lost nodes are an outage, which is not the fault of the third', async () => {
  const platform = await Platform.start()
  const { world } = platform
  const lost = ['zk-1', 'zk-2']
  const nodes = lost.map(pod => platform.nodeOf(pod))
  world.stranded = new Set(lost)
  for (const node of nodes) {
    const conditions = [{ type: 'Ready', status: 'Unknown' }]
    world.kube.setStatus(world.kube.find('Node', node)!, { conditions })
  }
  for (const pod of lost) world.deletePod(pod)
  for (const seconds of [15, 700]) {
    await platform.run(seconds)
    deepEqual(
      [platform.state('Ready'), platform.state('Degraded')],
      ['False NoQuorum', 'True NoQuorum'],
    )
    match(platform.summary, /^the ensemble is down, because zk-1 and zk-2 are not running/)
    match(platform.message('Degraded'), new RegExp(`delete node ${nodes.join(' ')}`))
    doesNotMatch(platform.summary, /zk-0/)
  }
  world.nodes.recover()
  world.stranded = new Set()
  await platform.untilWell()
})

test('pods that cannot start are an outage within a minute, but a slow start is none', async () => {
  const world = new TestWorld(SEED)
  const starts: [string, () => void][] = [
    ['the creation', () => {}],
    ['a start after a stop', () => world.edit({ stopped: false })],
    ['a start on kept PVCs', () => world.remake({})],
  ]
  for (const [what, start] of starts) {
    world.lameStage = 'required'
    start()
    await run(world, 120)
    equal(world.condition('Degraded')['status'], 'False', what)
    world.lameStage = undefined
    ok(await world.settle(), what)
    if (what !== 'the creation') continue
    world.edit({ stopped: true })
    await run(world, 120)
    equal(stateOf(world, 'Degraded'), 'False Stopped')
  }
  world.lameStage = 'required'
  for (const pod of ['zk-0', 'zk-1']) world.deletePod(pod)
  await run(world, 20)
  equal(world.condition('Degraded')['status'], 'False')
  await run(world, 35)
  equal(stateOf(world, 'Degraded'), 'True NoQuorum')
})

for (const [plaintext, ready] of [
  [false, 'False CertificateExpired'],
  [true, 'True Settled'],
] as const) {
  test(`an expired certificate for clients is reported (plaintext: ${plaintext})`, async () => {
    const world = await settled()
    const issue = (): void => {
      world.issue('server')
      const text = `cert 1 1 0 ${world.kube.nowMs + 3_600_000}\n`
      const data = { 'tls.crt': encodeBase64(utf8Bytes(text)) }
      Object.assign(world.kube.find('Secret', 'server')!['data'] as object, data)
    }
    issue()
    world.edit({ tls: { clients: { secretName: 'server', plaintext } } })
    ok(await world.settle())
    equal(stateOf(world, 'Degraded'), 'False AllWell')
    world.tick(3_600_000)
    await run(world, 10)
    deepEqual(
      [stateOf(world, 'Ready'), stateOf(world, 'Degraded')],
      [ready, 'True CertificateExpired'],
    )
    match(textAt(world.condition('Degraded'), 'message') ?? '', /Secret server expired/)
    issue()
    await run(world, 10)
    equal(stateOf(world, 'Degraded'), 'False AllWell')
  })
}
