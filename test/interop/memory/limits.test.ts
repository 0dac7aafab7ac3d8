/**
 * One member under the limits of control groups. Needs root. `npm run test:cgroup2` runs this file
 * in a virtual machine with version 2, which also counts the buffers of sockets.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { Client, ok, op } from '../harness/client.ts'
import { type Server, startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { MemoryGroups, WITH_GROUPS } from './control-groups.ts'
import { figures, isTreeFull, SLOW_MS } from './figures.ts'
import { type Act, GreedyClients } from './greedy-clients.ts'
import { GREEDS, LARGE, LONGEST, TOP } from './greedy-requests.ts'

const TIMEOUT_MS = 1_800_000
const CONNECTIONS = 240

void describe('a member whose parent group has 256 MiB', WITH_GROUPS, () => {
  const groups = new MemoryGroups([256], 'parent')
  const greedy = new GreedyClients(TIMEOUT_MS)
  let server: Server
  let bystander: Client
  const figure = async (key: string) => (await figures(server.port))(key)
  const play = async (act: Omit<Act, 'ports' | 'mostMs'>): Promise<void> => {
    await greedy.play({ ...act, ports: [server.port], mostMs: 10 * SLOW_MS })
    assert.ok(await act.isDone?.())
    ok(await bystander.exists(TOP, true))
    greedy.leave()
  }

  before(async () => {
    await groups.prepare()
    const cfg = { maxClientCnxns: 0, maxSessionTimeout: TIMEOUT_MS }
    server = await startServer('ours', { cfg, prefix: groups.prefixOf(1) })
    bystander = await Client.connect(server.port, { timeOut: TIMEOUT_MS })
    ok(await bystander.multi([op.create(TOP), op.create(LARGE, { data: new Uint8Array(LONGEST) })]))
  })

  after(async () => {
    greedy.leave()
    bystander.destroy()
    await server.stop()
    groups.stop()
  })

  void test('ends a session whose long paths fill the tree', async () => {
    const owner = await Client.connect(server.port, { timeOut: TIMEOUT_MS })
    for (let i = 0; i < 1000; i++) {
      ok(await owner.create(`/${i}`.padEnd(100_000, 'x'), { flags: CreateMode.ephemeral }))
    }
    // On a slow machine, the answer comes later than this client waits.
    await owner.close().catch(() => owner.destroy())
    const areGone = async () => (await figure('ephemerals_count')) === 0
    await until('its znodes are gone', areGone, SLOW_MS, 100)
  })

  void test('lists a tree that is full of long names', async () => {
    assert.equal(await figure('memory_limit_bytes'), 256 << 20)
    const greed = { next: (name: string) => op.create(`${TOP}/${name}-`.padEnd(30_000, 'x')) }
    await play({ greed, manner: 'reads', connections: 1, isDone: () => isTreeFull(server.port) })
    assert.ok(ok(await bystander.getChildren(TOP)).length > 3700)
  })

  for (const [name, manner] of [
    ['reads', 'does not read'],
    ['children', 'does not read'],
    ['rewrites', 'stalls'],
  ] as const) {
    void test(`disconnects clients that ask for too much: ${name}, ${manner}`, async () => {
      const sessions = await figure('global_sessions')
      const isDone = async (): Promise<boolean> =>
        (await figure('global_sessions')) >= sessions + CONNECTIONS / 16 &&
        (await figure('num_alive_connections')) < CONNECTIONS / 2
      await play({
        greed: GREEDS[name]!(new TestRandom(1)),
        manner,
        connections: CONNECTIONS,
        isDone,
      })
    })
  }

  void test('takes more data when the limit is raised in place', async () => {
    groups.setLimit(1, 512)
    await until('the tree is not full', async () => !(await isTreeFull(server.port)), SLOW_MS, 100)
    ok(await bystander.create('/more', { data: new Uint8Array(LONGEST) }))
    assert.equal(await figure('memory_limit_bytes'), 512 << 20)
  })
})
