/**
 * Greedy clients against three members with 256 MiB each, beside Curator and kazoo. Needs root.
 * ZKCLUSTER_SEED chooses the acts, and GREEDY_ACTS their number.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { type Ensemble, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { ok, op } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { builtMember } from './built-member.ts'
import { Bystanders } from './bystanders.ts'
import { anonymousMib, MemoryGroups, WITH_GROUPS } from './control-groups.ts'
import { figures, isTreeFull, SLOW_MS } from './figures.ts'
import { type Act, GreedyClients, MANNERS } from './greedy-clients.ts'
import { FILLING, GREEDS, LARGE, LONGEST, TOP } from './greedy-requests.ts'

const ACTS = Number(process.env['GREEDY_ACTS'] ?? 20)
const ACT_MS = 1500
const CFG = {
  tickTime: 2000,
  initLimit: 10,
  syncLimit: 5,
  maxClientCnxns: 0,
  maxSessionTimeout: SLOW_MS,
  forceSync: 'yes',
}

/** Every kind of greed occurs once before any occurs again. */
function* actsOf(random: TestRandom, ports: readonly number[]): Generator<[string, Act], never> {
  for (;;) {
    for (const left = Object.entries(GREEDS); left.length > 0; ) {
      const [name, greedOf] = left.splice(random.int(left.length), 1)[0]!
      const manner = random.pick([...MANNERS, 'reads', 'does not read'] as const)
      const connections = random.pick(/read/.test(manner) ? [1, 6, 60, 300] : [300])
      const chosen = random.oneIn(3) ? ports : [random.pick(ports)]
      const greed = greedOf(new TestRandom(random.int(2 ** 30)))
      const act = { greed, manner, connections, ports: chosen, mostMs: ACT_MS }
      yield [`${name} (${connections} connections, ${manner})`, act]
    }
  }
}

async function deleteGreedyZnodes(ensemble: Ensemble): Promise<void> {
  const client = await ensemble.member(1).connect({ timeOut: SLOW_MS })
  const names = ok(await client.getChildren(TOP))
  while (names.length > 0) {
    const batch = []
    for (let bytes = 0; names.length > 0 && bytes < 100_000; bytes += batch.at(-1)!.length + 30) {
      batch.push(names.pop()!)
    }
    ok(await client.multi(batch.map(name => op.delete(`${TOP}/${name}`))))
  }
  ok(await client.delete(TOP))
  ok(await client.create('/afterwards', { data: new Uint8Array(LONGEST) }))
  await client.close()
}

void test(`greedy clients harm no member and no bystander, seed ${SEED}`, WITH_GROUPS, async t => {
  process.env['ZKCLUSTER_ENTRY'] ??= await builtMember()
  const random = new TestRandom(SEED)
  const [greedy, bystanders] = [new GreedyClients(6000), new Bystanders()]
  t.after(() => [greedy.leave(), bystanders.stop()])
  const options = { route: new MemoryGroups([256, 256, 256]), cfg: CFG }
  await withEnsemble([OURS, OURS, OURS], options, async ensemble => {
    const { members } = ensemble
    const ports = members.map(({ port }) => port)
    let peaks = members.map(() => 0)
    const sampling = setInterval(() => {
      peaks = members.map(({ server }, i) => Math.max(peaks[i]!, anonymousMib(server.pid)))
    }, 50)
    t.after(() => clearInterval(sampling))
    const play = async (...acts: [string, Act][]): Promise<void> => {
      const startedMs = performance.now()
      try {
        await Promise.all(acts.map(([, act]) => greedy.play(act)))
        await bystanders.awaitRounds(1)
      } finally {
        const took = `${Math.round((performance.now() - startedMs) / 1000)} s`
        const sizes = `${peaks.map(Math.round).join(', ')} MiB`
        t.diagnostic(`${acts.map(([name]) => name).join(' and ')}: ${took}, ${sizes}`)
        peaks.fill(0)
        for (const { id, server } of members) assert.ok(server.isRunning, `member ${id} has ended`)
      }
      greedy.leave()
    }
    const client = await ensemble.member(1).connect({ timeOut: SLOW_MS })
    ok(await client.multi([op.create(TOP), op.create(LARGE, { data: new Uint8Array(LONGEST) })]))
    await client.close()
    await bystanders.start(members.map(({ server }) => server.connectString))

    const acts = actsOf(random, ports)
    const playPairs = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i += 2) await play(acts.next().value, acts.next().value)
    }
    await playPairs(ACTS / 5)
    const [name, greedOf] = random.pick(Object.entries(FILLING))
    const isDone = () => isTreeFull(ports[0]!)
    const filling = { greed: greedOf(random), ports, connections: 3, mostMs: 3 * SLOW_MS, isDone }
    await play([`${name} until the tree is full`, { ...filling, manner: 'reads' }])
    await playPairs((ACTS * 4) / 5)

    const { port } = await ensemble.leader()
    const haveExpired = async () => (await figures(port))('global_sessions') <= 2 * ports.length
    await until('the greedy sessions expire', haveExpired, SLOW_MS, 200)
    await deleteGreedyZnodes(ensemble)
    await bystanders.awaitRounds(2)
    for (const member of members) {
      assert.match(member.logged(/memory is short.*the tree needs/) ?? '', /% for \/greedy\)/)
      const isFree = async () => (await figures(member.port))('memory_clients_bytes') < 2 ** 20
      await until('clients hold little again', isFree, SLOW_MS, 200)
    }
  })
})
