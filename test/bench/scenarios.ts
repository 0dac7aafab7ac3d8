/** Measurements of a standalone server besides steady loads: starts, many znodes, idle sessions. */

import { setTimeout as pause } from 'node:timers/promises'
import type { ScenarioName } from './goals.ts'
import { Client, noFaults } from './load/client.ts'
import { IN_FLIGHT, makeDataset } from './load/dataset.ts'
import { childrenFrame, createFrame, createNumberedFrame, NOTHING, PING } from './load/frames.ts'
import type { LoadOptions } from './load/measure.ts'
import { Probe } from './load/probe.ts'
import { applyLoad } from './load/run-load.ts'
import { closeClients, openClients } from './load/sessions.ts'
import type { BenchOptions } from './options.ts'
import { processTimes } from './proc.ts'
import { BenchServer, type Kind } from './servers.ts'
import { median } from './statistics.ts'

/** Figures by name. The last word of a name is the unit. */
export type Figures = Readonly<Record<string, number>>

export type Scenario = {
  readonly name: ScenarioName
  /** It takes so long that it runs only if `--only` names it. */
  readonly isLong?: boolean
} & (
  | { readonly run: (kind: Kind, options: BenchOptions) => Promise<Figures> }
  /** Both kinds of servers run during the whole scenario and take turns. */
  | { readonly runBoth: (options: BenchOptions) => Promise<Readonly<Record<Kind, Figures>>> }
)

const COLD_STARTS = 3
const CHILDREN = 100_000
const TICKS_OF_PINGS_MS = 10_000
const LOAD_MS = 3000

export const SCENARIOS: readonly Scenario[] = [
  { name: 'coldstart', run: coldStart },
  { name: 'dataset', run: dataset },
  { name: 'idle', run: idle },
  { name: 'fsync', run: fsync },
]

/** Time from the start of an empty member to its first answer. */
async function coldStart(kind: Kind, { work }: BenchOptions): Promise<Figures> {
  const times: number[] = []
  let last = { cpuUs: 0, rssBytes: 0 }
  for (let i = 0; i < COLD_STARTS; i++) {
    const server = await BenchServer.make(kind, work)
    times.push(await server.start())
    last = processTimes(server.pid)
    await server.remove()
  }
  return {
    'first answer, ms': median(times),
    'CPU, ms': last.cpuUs / 1000,
    'memory, MB': megabytes(last.rssBytes),
  }
}

/**
 * Many znodes: the time to create and to reload them, their memory, and how long the server does
 * not respond meanwhile.
 */
async function dataset(kind: Kind, options: BenchOptions): Promise<Figures> {
  const server = await BenchServer.make(kind, options.work)
  await server.start()
  const emptyRss = processTimes(server.pid).rssBytes
  const builtMs = await makeDataset(server.port, options.datasetNodes)
  const built = processTimes(server.pid).rssBytes
  await server.stop()
  const restartMs = await server.start()
  await pause(1000)
  const restarted = processTimes(server.pid)
  const stalls = await underLoad(server)
  const childrenMs = await readChildren(server)
  await server.remove()
  return {
    'build, s': builtMs / 1000,
    'memory built, MB': megabytes(built),
    'restart, s': restartMs / 1000,
    'restart CPU, s': restarted.cpuUs / 1e6,
    'memory restarted, MB': megabytes(restarted.rssBytes),
    'memory per znode, bytes': (restarted.rssBytes - emptyRss) / options.datasetNodes,
    'longest ping with a snapshot under load, ms': stalls,
    [`getChildren of ${CHILDREN}, ms`]: childrenMs.ownMs,
    'longest ping meanwhile, ms': childrenMs.pingMs,
  }
}

/** Writes long enough for a snapshot. Returns the longest response time of a ping meanwhile. */
async function underLoad(server: BenchServer): Promise<number> {
  const probe = await Probe.start(server)
  // Both servers start a snapshot after a random number of writes, at most 100,000.
  for (let round = 0, writes = 0; writes < 110_000 && round < 20; round++) {
    const result = await applyLoad('set-d16', alone(server), `/load${round}`, LOAD_MS)
    writes += (result.operationsPerSecond * LOAD_MS) / 1000
  }
  await pause(LOAD_MS)
  return (await probe.stop()).pingMs
}

interface ChildrenTimes {
  readonly ownMs: number
  readonly pingMs: number
}

async function readChildren(server: BenchServer): Promise<ChildrenTimes> {
  let ownMs = 0
  const answered = (_: Client, sentMs: number, nowMs: number): void => {
    ownMs = nowMs - sentMs
  }
  const client = await Client.open(server.port, 0, { answered })
  client.send(createFrame('/kids', NOTHING), 0)
  const create = createNumberedFrame('/kids', NOTHING)
  for (let i = 0; i < CHILDREN; i++) {
    client.add(create, 0, i)
    if (client.inFlight >= IN_FLIGHT) await client.drain()
  }
  await client.drain()
  const probe = await Probe.start(server)
  const times: number[] = []
  for (let i = 0; i < 5; i++) {
    client.send(childrenFrame('/kids'), performance.now())
    await client.drain()
    times.push(ownMs)
    await pause(20)
  }
  const { pingMs } = await probe.stop()
  await client.close()
  return { ownMs: median(times), pingMs }
}

/** Sessions that only ping every ten seconds: their memory and CPU time. */
async function idle(kind: Kind, options: BenchOptions): Promise<Figures> {
  const count = options.idleSessions
  const server = await BenchServer.make(kind, options.work)
  await server.start()
  // Warms up the compilers first, because their memory does not belong to the sessions.
  await applyLoad('storm', alone(server), '/storm', LOAD_MS)
  const before = processTimes(server.pid)
  const clients = await openClients(count, [server.port], { answered: () => undefined }, noFaults())
  await pause(1000)
  const opened = processTimes(server.pid)
  const windowMs = options.isQuick ? TICKS_OF_PINGS_MS / 2 : TICKS_OF_PINGS_MS * 2
  const pings = (count * windowMs) / TICKS_OF_PINGS_MS
  let sent = 0
  for (const startedMs = performance.now(); sent < pings; ) {
    const due = ((performance.now() - startedMs) / windowMs) * pings
    for (; sent < due && sent < pings; sent++) clients[sent % count]!.send(PING, 0)
    await pause(1)
  }
  const after = processTimes(server.pid)
  await closeClients(clients)
  await server.remove()
  return {
    'memory per session, KB': (opened.rssBytes - before.rssBytes) / count / 1024,
    'CPU per ping, us': (after.cpuUs - opened.cpuUs) / sent,
  }
}

/** Syncs of the log per 1,000 writes, according to the server itself. */
async function fsync(kind: Kind, options: BenchOptions): Promise<Figures> {
  const server = await BenchServer.make(kind, options.work)
  await server.start()
  const figures: Record<string, number> = {}
  for (const name of ['set-1x1', 'set-d1', 'set-d16']) {
    const before = await counters(server)
    await applyLoad(name, alone(server), `/${name}`, options.timeMs)
    const after = await counters(server)
    figures[`${name}, syncs per 1,000 writes`] =
      ((after.syncs - before.syncs) / (after.zxid - before.zxid)) * 1000
  }
  await server.remove()
  return figures
}

async function counters(server: BenchServer): Promise<{ syncs: number; zxid: number }> {
  return { syncs: await server.count('fsynctime'), zxid: (await server.srvr())?.zxid ?? Number.NaN }
}

function alone({ port, pid }: BenchServer): Pick<LoadOptions, 'ports' | 'pids'> {
  return { ports: [port], pids: [pid] }
}

function megabytes(bytes: number): number {
  return bytes / 2 ** 20
}
