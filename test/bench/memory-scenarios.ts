/** What clients can pile up in a standalone server: its memory, and how long it stalls. */
import { setTimeout as pause } from 'node:timers/promises'
import { Client, noFaults } from './load/client.ts'
import { IN_FLIGHT, sendMany } from './load/dataset.ts'
import {
  CLOSE,
  createFrame,
  createNumberedFrame,
  deleteNumberedFrame,
  getFrame,
  NOTHING,
  setFrame,
  watchNumberedFrame,
} from './load/frames.ts'
import { Probe } from './load/probe.ts'
import { openClients } from './load/sessions.ts'
import type { BenchOptions } from './options.ts'
import { processTimes } from './proc.ts'
import type { Figures, Scenario } from './scenarios.ts'
import { BenchServer, type Kind } from './servers.ts'

const GROWING_VALUES = 500
/** One in this many znodes survives the deletions. */
const KEPT_EVERY = 1000
const ONE_SHOT_ROUNDS = 20_000
/** Time for a server to return memory or to clean up after a client. */
const SETTLE_MS = 5000
const SILENT = { answered: (): void => undefined }
const EPHEMERAL = 1

export const MEMORY_SCENARIOS: readonly Scenario[] = [
  { name: 'churn', run: withServer(churn) },
  { name: 'watches', run: withServer(watches) },
  { name: 'ephemerals', run: withServer(ephemerals) },
  { name: 'reconnect', run: withServer(reconnect) },
]

function withServer(measure: (server: BenchServer, options: BenchOptions) => Promise<Figures>) {
  return async (kind: Kind, options: BenchOptions): Promise<Figures> => {
    const server = await BenchServer.make(kind, options.work)
    await server.start()
    const figures = await measure(server, options)
    await server.remove()
    return figures
  }
}

/** Values grow between small znodes. Then many znodes come, and nearly all of both go. */
async function churn(server: BenchServer, { datasetNodes }: BenchOptions): Promise<Figures> {
  const client = await Client.open(server.port, 0, SILENT)
  for (const path of ['/small', '/many']) client.add(createFrame(path, NOTHING), 0)
  const paths = Array.from({ length: GROWING_VALUES }, (_, i) => `/large${i}`)
  for (const path of paths) client.add(createFrame(path, NOTHING), 0)
  const small = createNumberedFrame('/small', new Uint8Array(10))
  for (let length = 20_000, count = 0; length <= 125_000; length += 15_000) {
    for (const [i, path] of paths.entries()) {
      client.add(setFrame(path, new Uint8Array(length)), 0)
      if (i % 5 === 0) client.add(small, 0, count++)
      if (i % 10 === 0) await client.drain()
    }
  }
  await sendMany(client, createNumberedFrame('/many', new Uint8Array(100)), datasetNodes)
  const fullMb = residentMb(server)
  const probe = await Probe.start(server)
  for (const path of paths) client.add(setFrame(path, NOTHING), 0)
  await client.drain()
  await sendMany(client, deleteNumberedFrame('/many'), datasetNodes, i => i % KEPT_EVERY !== 0)
  const { pingMs } = await probe.stop()
  await client.close()
  await pause(SETTLE_MS)
  const afterMb = residentMb(server)
  await server.stop()
  await server.start()
  await pause(SETTLE_MS)
  return {
    'memory before the deletions, MB': fullMb,
    'memory after the deletions, MB': afterMb,
    'that memory relative to a fresh start, %': (afterMb / residentMb(server)) * 100,
    'longest ping meanwhile, ms': pingMs,
  }
}

/** Watches on distinct paths, and one busy one-shot watch beside them. */
async function watches(server: BenchServer, { datasetNodes }: BenchOptions): Promise<Figures> {
  const client = await Client.open(server.port, 0, SILENT)
  client.send(createFrame('/busy', NOTHING), 0)
  const roundUs = async (): Promise<number> => {
    const [watch, change] = [getFrame('/busy', true), setFrame('/busy', NOTHING)]
    const beforeUs = processTimes(server.pid).cpuUs
    for (let i = 0; i < ONE_SHOT_ROUNDS; i++) {
      for (const frame of [watch, change]) client.add(frame, 0)
      if (client.inFlight >= IN_FLIGHT) await client.drain()
    }
    await client.drain()
    return (processTimes(server.pid).cpuUs - beforeUs) / ONE_SHOT_ROUNDS
  }
  await roundUs()
  const [aloneUs, beforeMb] = [await roundUs(), residentMb(server)]
  const probe = await Probe.start(server)
  await sendMany(client, watchNumberedFrame('/service/instances'), datasetNodes)
  const bytes = ((residentMb(server) - beforeMb) * 2 ** 20) / datasetNodes
  const besideUs = await roundUs()
  await client.close()
  await pause(SETTLE_MS)
  return {
    'memory per watch, bytes': bytes,
    'CPU of a one-shot watch alone, us': aloneUs,
    'CPU of a one-shot watch beside them, us': besideUs,
    'longest ping while they come and go, ms': (await probe.stop()).pingMs,
  }
}

/** One session with very many ephemeral znodes ends. */
async function ephemerals(server: BenchServer, { datasetNodes }: BenchOptions): Promise<Figures> {
  const client = await Client.open(server.port, 0, { ...SILENT, lost: () => undefined })
  client.send(createFrame('/e', NOTHING), 0)
  await sendMany(client, createNumberedFrame('/e', NOTHING, EPHEMERAL), datasetNodes)
  const probe = await Probe.start(server)
  const startedMs = performance.now()
  client.send(CLOSE, 0)
  await client.drain()
  const tookMs = performance.now() - startedMs
  return {
    'the session ends, s': tookMs / 1000,
    'longest ping meanwhile, ms': (await probe.stop()).pingMs,
  }
}

/** All clients lose their connections, and return at the same moment. */
async function reconnect(server: BenchServer, { idleSessions }: BenchOptions): Promise<Figures> {
  const count = idleSessions * 2
  const before = await openClients(count, [server.port], SILENT, noFaults())
  const probe = await Probe.start(server)
  const startedMs = performance.now()
  const after: Client[] = []
  let next = 0
  // More attempts at a time would only overflow the kernel's queue of connections.
  const lanes = Array.from({ length: 40 }, async () => {
    for (let client = before[next++]; client !== undefined; client = before[next++]) {
      client.destroy()
      const request = { timeoutMs: 30_000, session: client.session, limitMs: 60_000 }
      after.push(await Client.open(server.port, 0, SILENT, noFaults(), request))
    }
  })
  await Promise.all(lanes)
  const tookMs = performance.now() - startedMs
  const { pingMs } = await probe.stop()
  for (const client of after) client.destroy()
  return { [`${count} sessions return, s`]: tookMs / 1000, 'longest ping meanwhile, ms': pingMs }
}

function residentMb({ pid }: BenchServer): number {
  return processTimes(pid).rssBytes / 2 ** 20
}
