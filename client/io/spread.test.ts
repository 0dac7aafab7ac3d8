/** How 300 clients distribute over the members of an ensemble, also after a member returns. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type Ensemble,
  OUR_OBSERVER,
  OURS,
  withEnsemble,
} from '../../test/interop/ensemble/ensemble.ts'
import { until } from '../../test/interop/harness/wait.ts'
import { BackgroundWriter, whileWriting } from '../../test/interop/harness/writer.ts'
import { type ConnectOptions, connect, type ZkClient } from './index.ts'

const CLIENTS = 300
/**
 * Each client moves at one of its regular checks. On a busy machine, the last of 300 clients in one
 * process may need many of them.
 */
const MOVES_MS = 120_000

/** Bounds for 300 random choices: five standard deviations from an even share. */
const AS_CHANCE_HAS_IT = { 4: [37, 113], 3: [59, 141], 2: [106, 194] } as const

async function withClients(
  ensemble: Ensemble,
  options: ConnectOptions,
  work: (clients: readonly ZkClient[]) => Promise<void>,
): Promise<void> {
  const members = ensemble.members.filter(({ plan }) => plan.joins !== true)
  const addresses = members.map(({ port }) => `127.0.0.1:${port}`).join()
  const clients = await Promise.all(
    Array.from({ length: CLIENTS }, async () => connect(addresses, options)),
  )
  try {
    await work(clients)
  } finally {
    await Promise.all(clients.map(async client => client.close()))
  }
}

/** Number of clients of each member, in the order of their ids. */
function counts(ensemble: Ensemble, clients: readonly ZkClient[]): number[] {
  return ensemble.members.map(({ port }) => {
    return clients.filter(({ server, state }) => {
      return state === 'connected' && server === `127.0.0.1:${port}`
    }).length
  })
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b)
}

function isWithin(count: number, [low, high]: readonly [number, number]): boolean {
  return low <= count && count <= high
}

void test('300 clients spread as their strategy says, and again when a member returns', async () => {
  const cfg = { maxClientCnxns: 0, reconfigEnabled: true, skipACL: 'yes' }
  const joining = { ...OUR_OBSERVER, joins: true }
  await withEnsemble([OURS, OURS, OUR_OBSERVER, joining], { cfg }, async ensemble => {
    await withClients(ensemble, { strategy: 'round-robin' }, async clients => {
      assert.deepEqual(counts(ensemble, clients), [100, 100, 100, 0])
    })
    await withClients(ensemble, { strategy: 'first-reachable' }, async clients => {
      assert.deepEqual(counts(ensemble, clients), [300, 0, 0, 0])
    })
    // A client doesn't wait long for a server's mode. If the observer answers late, as it may when
    // 300 clients ask at once, the client begins with a voter, and moves at a later check.
    await withClients(
      ensemble,
      { strategy: 'observers-first', rebalanceMs: 2000 },
      async clients => {
        const isDone = (): boolean => counts(ensemble, clients).join() === '0,0,300,0'
        await until('all use the observer', isDone, MOVES_MS)
      },
    )
    await withClients(ensemble, { rebalanceMs: 1000, followConfig: true }, async clients => {
      await loseAndReturn(ensemble, clients)
      await grow(ensemble, clients)
    })
  })
})

async function loseAndReturn(ensemble: Ensemble, clients: readonly ZkClient[]): Promise<void> {
  const before = counts(ensemble, clients)
  const first = before.slice(0, 3)
  assert.ok(
    first.every(count => isWithin(count, AS_CHANCE_HAS_IT[3])),
    before.join(),
  )
  const killed = ensemble.member(3)
  await killed.server.kill()
  const areConnected = (): boolean => sumOf(counts(ensemble, clients).slice(0, 2)) === CLIENTS
  await until('all clients are connected again', areConnected, MOVES_MS)
  const without = counts(ensemble, clients).slice(0, 2)
  assert.ok(
    without.every(count => isWithin(count, AS_CHANCE_HAS_IT[2])),
    without.join(),
  )
  await killed.server.start()
  // A move loses no request.
  const writers = clients.slice(0, 30).map(zk => new BackgroundWriter(() => zk.setData('/', 'x')))
  const isAsBefore = (): boolean => counts(ensemble, clients).join() === before.join()
  await whileWriting(writers, () => until('they are where they were', isAsBefore, MOVES_MS))
}

/** An observer joins: clients that follow the configuration find it. */
async function grow(ensemble: Ensemble, clients: readonly ZkClient[]): Promise<void> {
  const before = counts(ensemble, clients)
  const joining = ensemble.member(4)
  await joining.server.launch()
  await ensemble.awaitServing()
  await clients[0]?.reconfig({ joining: [joining.line] })
  const isEven = (): boolean => {
    const now = counts(ensemble, clients)
    return sumOf(now) === CLIENTS && now.every(count => isWithin(count, AS_CHANCE_HAS_IT[4]))
  }
  await until('every member has its share', isEven, MOVES_MS)
  const after = counts(ensemble, clients).slice(0, 3)
  assert.ok(
    after.every((count, i) => count <= before[i]!),
    'no client moved without need',
  )
}
