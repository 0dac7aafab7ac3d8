/**
 * Results that our client reports stay true when servers die, connections break and sessions end.
 */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { withEnsemble } from '../ensemble/ensemble.ts'
import { type Server, serverKinds, startServer } from '../harness/server.ts'
import { HistoryClients } from './history-clients.ts'
import { Proxy } from './proxy.ts'

const CLIENTS = 4

/** Injects each kind of fault in turn. `next` returns a server to kill, `start` waits for it. */
async function play(
  ports: readonly number[],
  next: () => Promise<{ readonly server: Server; readonly start: () => Promise<unknown> }>,
  syncIsLinearizable: boolean,
): Promise<void> {
  const proxies = await Promise.all(ports.map(async port => Proxy.start(port)))
  const addresses = proxies.map(({ port }) => `127.0.0.1:${port}`).join()
  const clients = await HistoryClients.open(addresses, CLIENTS, new TestRandom(SEED))
  const faults = async (): Promise<void> => {
    await clients.progress()
    for (const proxy of proxies) proxy.cut()
    await clients.progress()
    await clients.expire(addresses)
    await clients.progress()
    const { server, start } = await next()
    await server.kill()
    if (ports.length > 1) await clients.progress()
    await start()
    await clients.progress()
  }
  try {
    assert.deepEqual(await clients.run(faults, syncIsLinearizable), [], `seed ${SEED}`)
  } finally {
    await clients.close()
    for (const proxy of proxies) proxy.stop()
  }
}

for (const kind of serverKinds()) {
  // Apache's followers answer a sync without asking a quorum (ZOOKEEPER-1675).
  const syncIsLinearizable = kind === 'ours'

  void test(`${kind}: the history of our clients, one member`, async () => {
    const server = await startServer(kind, { keepConfig: true })
    try {
      const start = async (): Promise<void> => server.start()
      await play([server.port], async () => ({ server, start }), syncIsLinearizable)
    } finally {
      await server.stop()
    }
  })

  void test(`${kind}: the history of our clients, three members`, async () => {
    await withEnsemble([{ kind }, { kind }, { kind }], {}, async ensemble => {
      const next = async () => {
        const { server } = await ensemble.leader()
        const start = async (): Promise<unknown> => {
          await server.start()
          return ensemble.awaitServing()
        }
        return { server, start }
      }
      const ports = ensemble.members.map(({ port }) => port)
      await play(ports, next, syncIsLinearizable)
    })
  })
}
