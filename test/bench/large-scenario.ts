/** A standalone server with ten times the znodes of `dataset`, and half as many watches. */
import { execFileSync } from 'node:child_process'
import { appendFileSync, copyFileSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { systemTimers } from '../../node/io/clock.ts'
import { FileDisk } from '../../node/io/disk/file-disk.ts'
import { zlibCompression } from '../../node/io/disk/gzip.ts'
import type { SnapshotFile } from '../../node/storage/file-names.ts'
import { startSnapshot } from '../../node/storage/snapshots/snapshot.ts'
import { createTxn, newDatabase } from '../../node/storage/testing/fixtures.ts'
import { Client } from './load/client.ts'
import { NODE_BYTES, PARENTS, sendMany } from './load/dataset.ts'
import { watchNumberedFrame } from './load/frames.ts'
import { Probe, type Stalls } from './load/probe.ts'
import { applyLoad } from './load/run-load.ts'
import { processTimes } from './proc.ts'
import type { Figures, Scenario } from './scenarios.ts'
import { BenchServer, type Kind } from './servers.ts'

/** Apache's default heap holds 2 million of these znodes. */
const HEAP_MB = 10_000
const LOAD_MS = 3000
const ROUNDS_MAX = 200
/** Time for a server to remove the watches of a client. */
const SETTLE_MS = 20_000

export const LARGE_SCENARIO: Scenario = {
  name: 'large',
  isLong: true,
  runBoth: async ({ work, datasetNodes }) => {
    const count = datasetNodes * 10
    const snapshot = await writeSnapshot(join(work, 'large'), count)
    const apache = await measure('apache', work, snapshot, count)
    const ours = await measure('ours', work, snapshot, count)
    rmSync(snapshot.path)
    return { apache, ours }
  },
}

/** Both servers start from this file. Through a client, Apache would need a quarter of an hour. */
async function writeSnapshot(dir: string, count: number): Promise<SnapshotFile> {
  const database = newDatabase()
  const data = new Uint8Array(NODE_BYTES).fill(0x78)
  let counter = 0
  const create = (path: string): number => database.apply(createTxn(++counter, path, data))
  create('/d')
  for (let i = 0; i < PARENTS; i++) create(`/d/${i}`)
  for (let i = 0; i < count; i++) create(`/d/${i % PARENTS}/n${String(i).padStart(10, '0')}`)
  mkdirSync(dir, { recursive: true })
  const ports = { disk: new FileDisk(), compression: zlibCompression, timers: systemTimers }
  const file = await startSnapshot({ ...ports, dir, database, method: 'plain' }).done
  database.tree.discard()
  return file
}

async function measure(
  kind: Kind,
  work: string,
  { name, path }: SnapshotFile,
  count: number,
): Promise<Figures> {
  const server = await BenchServer.make(kind, work)
  server.heapMb = HEAP_MB
  // Otherwise our server takes no snapshot before its log is as long as one.
  appendFileSync(join(server.folder, 'zoo.cfg'), 'snapshot.logSizeFactor=0\n')
  mkdirSync(join(server.dataDir, 'version-2'))
  copyFileSync(path, join(server.dataDir, 'version-2', name))
  execFileSync('sync')
  const startMs = await server.start()
  const started = processTimes(server.pid)
  const snapshot = await duringSnapshot(server)
  const watches = await withWatches(server, count / 2)
  await server.kill()
  await server.remove()
  const workMs = Math.max(snapshot.workMs, watches.workMs)
  return {
    [`start with ${count} znodes, s`]: startMs / 1000,
    'start CPU, s': started.cpuUs / 1e6,
    'memory, MB': started.rssBytes / 2 ** 20,
    'longest ping with a snapshot under load, ms': snapshot.pingMs,
    [`longest ping while ${count / 2} watches come and go, ms`]: watches.pingMs,
    ...(kind === 'ours' ? { 'longest work of its event loop, ms': workMs } : {}),
  }
}

/** Writes until the server has completed a snapshot. */
async function duringSnapshot(server: BenchServer): Promise<Stalls> {
  const before = await server.count('snapshottime')
  const probe = await Probe.start(server)
  const target = { ports: [server.port], pids: [server.pid] }
  for (let round = 0; !((await server.count('snapshottime')) > before); round++) {
    if (round === ROUNDS_MAX) throw new Error(`${server.kind} takes no snapshot`)
    await applyLoad('set-d16', target, `/load${round}`, LOAD_MS)
  }
  return probe.stop()
}

async function withWatches(server: BenchServer, count: number): Promise<Stalls> {
  const client = await Client.open(server.port, 0, { answered: () => undefined })
  const probe = await Probe.start(server)
  await sendMany(client, watchNumberedFrame('/service/instances'), count)
  await client.close()
  await pause(SETTLE_MS)
  return probe.stop()
}
