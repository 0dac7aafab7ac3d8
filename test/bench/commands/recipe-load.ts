/**
 * Uses one recipe of a built client: `recipe-load.ts MODULE RECIPE SERVER PATH COUNT`.
 * CuratorLoad.java does the same work with Curator.
 */
import { pathToFileURL } from 'node:url'
import type * as Library from '../../../client/io/index.ts'

const [module = '', recipe = '', server = '', path = '', given = ''] = process.argv.slice(2)
const count = Number(given)
const library = (await import(pathToFileURL(module).href)) as typeof Library
const zk = await library.connect(server, { sessionTimeoutMs: 40_000 })

async function repeat(step: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < count; i++) await step()
}

const holding = (lock: Library.Acquirable): Promise<void> => repeat(() => lock.run(async () => {}))

const LOADS: Readonly<Record<string, () => Promise<unknown>>> = {
  Cache: async () => (await library.Cache.open(zk, path)).close(),
  Lock: () => holding(new library.Lock(zk, path)),
  ReadWriteLock: () => holding(new library.ReadWriteLock(zk, path).read),
  Semaphore: () => holding(new library.Semaphore(zk, path, 3)),
  Counter: () => {
    const counter = new library.Counter(zk, path)
    return repeat(() => counter.add())
  },
  Election: () => {
    const election = new library.Election(zk, path)
    return repeat(async () => (await election.win('me')).release())
  },
  Barrier: () => {
    const barrier = new library.Barrier(zk, path)
    return repeat(async () => {
      await barrier.set()
      await barrier.lift()
      await barrier.wait()
    })
  },
  DoubleBarrier: () =>
    repeat(async () => {
      const barrier = new library.DoubleBarrier(zk, path, 1)
      await barrier.enter()
      await barrier.leave()
    }),
  Queue: async () => {
    const queue = new library.Queue(zk, path)
    await Promise.all(Array.from({ length: count }, () => queue.offer('job')))
    await repeat(() => queue.take())
  },
  Ephemeral: () => repeat(async () => (await library.Ephemeral.open(zk, path, 'me')).close()),
  Group: () => {
    const group = new library.Group(zk, path)
    return repeat(async () => {
      const membership = await group.join('me')
      await group.members()
      await membership.leave()
    })
  },
}

await LOADS[recipe]!()
await zk.close()
