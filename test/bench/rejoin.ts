/** Measures members that return after an absence: with missed writes, or with an empty disk. */

import { copyFileSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { BenchEnsemble } from './ensemble.ts'
import { makeDataset } from './load/dataset.ts'
import { Probe, type Stalls } from './load/probe.ts'
import { applyLoad } from './load/run-load.ts'
import type { BenchOptions } from './options.ts'
import { timesOf } from './proc.ts'
import type { Figures } from './scenarios.ts'
import { BenchServer, type Kind } from './servers.ts'

const VERSION_FOLDER = 'version-2'
const LOAD_MS = 1000
const SNAPSHOT_LIMIT_MS = 60_000
/** Smaller data sets are replayed from the log. */
const REPLAYED_MOST = 150_000
const POLL_MS = 50

/** Both kinds of servers load files that zkcluster has written, so that they have the same data. */
export async function rejoin(kind: Kind, options: BenchOptions): Promise<Figures> {
  const seed = await seedFiles(options)
  const ensemble = await BenchEnsemble.make(kind, options.work, options.members)
  for (const { dataDir } of ensemble.members) {
    mkdirSync(join(dataDir, VERSION_FOLDER), { recursive: true })
    for (const file of seed) copyFileSync(file, join(dataDir, VERSION_FOLDER, basename(file)))
  }
  await ensemble.start()
  const missed = await missWrites(ensemble, options.missedWrites)
  const emptied = await loseDisk(ensemble)
  await ensemble.remove()
  return {
    [`${options.missedWrites} missed writes until in sync, ms`]: missed.inSyncMs,
    [`${options.missedWrites} missed writes, CPU of all, ms`]: missed.cpuMs,
    'longest ping of the leader meanwhile, ms': missed.pingMs,
    ...ownWork(kind, 'longest work of its event loop before an answer, ms', missed),
    [`empty disk, ${options.datasetNodes} znodes until in sync, ms`]: emptied.inSyncMs,
    [`empty disk, ${options.datasetNodes} znodes, CPU of all, ms`]: emptied.cpuMs,
    'longest ping of the leader while it sends them, ms': emptied.pingMs,
    ...ownWork(kind, 'longest work of its event loop while it sends them, ms', emptied),
  }
}

function ownWork(kind: Kind, name: string, { workMs }: Stalls): Figures {
  return kind === 'ours' ? { [name]: workMs } : {}
}

/** Created once and used for both kinds. */
const seeds = new Map<string, Promise<readonly string[]>>()

/** The files of the data set: a snapshot, and the logs since the snapshot began. */
async function seedFiles({ work, datasetNodes }: BenchOptions): Promise<readonly string[]> {
  const folder = join(work, `seed-${datasetNodes}`)
  const known = seeds.get(folder) ?? makeSeed(folder, datasetNodes)
  seeds.set(folder, known)
  return known
}

async function makeSeed(folder: string, datasetNodes: number): Promise<readonly string[]> {
  const server = await BenchServer.make('ours', folder)
  await server.start()
  await makeDataset(server.port, datasetNodes)
  await server.stop()
  const data = join(server.dataDir, VERSION_FOLDER)
  const newest = (): number => Math.max(...zxidsOf(readdirSync(data), 'snapshot'))
  if (datasetNodes >= REPLAYED_MOST) {
    // A member that starts with many transactions after its last snapshot writes a new one at once.
    // That avoids a full replay later.
    const before = newest()
    await server.start()
    const endMs = performance.now() + SNAPSHOT_LIMIT_MS
    while (newest() === before && performance.now() < endMs) await pause(POLL_MS)
    await server.stop()
  }
  const snapshot = newest()
  const files = readdirSync(data)
  const logs = zxidsOf(files, 'log').toSorted((first, second) => first - second)
  const firstLog = logs.findLast(zxid => zxid <= snapshot + 1) ?? 0
  return [
    join(data, `snapshot.${snapshot.toString(16)}`),
    ...logs.filter(zxid => zxid >= firstLog).map(zxid => join(data, `log.${zxid.toString(16)}`)),
  ]
}

function zxidsOf(files: readonly string[], kind: 'snapshot' | 'log'): readonly number[] {
  return files
    .map(file => new RegExp(`^${kind}\\.([0-9a-f]+)$`).exec(file)?.[1])
    .filter(text => text !== undefined)
    .map(text => Number.parseInt(text, 16))
}

interface Rejoined extends Stalls {
  readonly inSyncMs: number
  readonly cpuMs: number
}

async function missWrites(ensemble: BenchEnsemble, count: number): Promise<Rejoined> {
  const leader = await ensemble.leader()
  const away = ensemble.voters.find(member => member !== leader)!
  await away.stop()
  const before = (await leader.srvr())?.zxid ?? 0
  const ports = ensemble.members.filter(member => member !== away).map(({ port }) => port)
  for (let round = 0; ((await leader.srvr())?.zxid ?? 0) - before < count; round++) {
    await applyLoad('set-d16', { ports, pids: ensemble.pids }, `/missed-${round}`, LOAD_MS)
  }
  return comeBack(ensemble, leader, away)
}

async function loseDisk(ensemble: BenchEnsemble): Promise<Rejoined> {
  const leader = await ensemble.leader()
  const away = ensemble.voters.find(member => member !== leader)!
  await away.stop()
  rmSync(join(away.dataDir, VERSION_FOLDER), { recursive: true })
  return comeBack(ensemble, leader, away)
}

async function comeBack(
  ensemble: BenchEnsemble,
  leader: BenchServer,
  away: BenchServer,
): Promise<Rejoined> {
  const probe = await Probe.start(leader)
  const before = timesOf(ensemble.pids).cpuUs
  const startedMs = performance.now()
  await away.launch()
  await ensemble.awaitInSync(away)
  const inSyncMs = performance.now() - startedMs
  const cpuMs = (timesOf(ensemble.pids).cpuUs - before) / 1000
  return { inSyncMs, cpuMs, ...(await probe.stop()) }
}
