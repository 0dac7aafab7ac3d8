/** Runs one load on one server or ensemble and returns the results. */
import type { Client, ClientEvents } from './client.ts'
import { runCycles } from './cycles.ts'
import { type LoadOptions, type LoadResult, measure, Window } from './measure.ts'
import { makeRequests } from './requests.ts'
import { closeClients, openClients, prepare } from './sessions.ts'
import { runWatches } from './watching.ts'
import { type Workload, workloadNamed } from './workloads.ts'

export async function runLoad(workload: Workload, options: LoadOptions): Promise<LoadResult> {
  switch (workload.kind) {
    case 'ephemeral':
    case 'storm':
      return runCycles(workload, options)
    case 'watch':
    case 'watchflood':
      return runWatches(workload, options)
    default:
      return runRequests(workload, options)
  }
}

/** Runs a load without a warm-up, for its effects on the servers. */
export async function applyLoad(
  name: string,
  { ports, pids }: Pick<LoadOptions, 'ports' | 'pids'>,
  root: string,
  timeMs: number,
): Promise<LoadResult> {
  return runLoad(workloadNamed(name), { ports, pids, root, warmupMs: 0, timeMs })
}

const PRIME_WITH = ['get-d16', 'set-d16', 'mixed-50']

/** Warms up the compilers of the servers. */
export async function prime(
  servers: Pick<LoadOptions, 'ports' | 'pids'>,
  timeMs: number,
): Promise<void> {
  for (const name of PRIME_WITH) {
    await applyLoad(name, servers, `/prime-${name}`, timeMs / PRIME_WITH.length)
  }
}

async function runRequests(workload: Workload, options: LoadOptions): Promise<LoadResult> {
  const window = new Window()
  const requests = makeRequests(workload, options.root)
  let isStopped = false
  const events: ClientEvents = {
    answered: (client, sentMs, nowMs) => {
      window.observe(sentMs, nowMs)
      if (workload.rate === 0 && !isStopped) requests.next(client, nowMs)
    },
  }
  const clients = await openClients(workload.sessions, options.ports, events, window.faults)
  await prepare(clients, requests.setUp, options.ports)
  const stopRate = workload.rate > 0 ? startRate(workload.rate, clients, requests.next) : undefined
  if (stopRate === undefined) {
    for (const client of clients) {
      const nowMs = performance.now()
      for (let i = 0; i < workload.depth; i++) requests.next(client, nowMs)
      client.flush()
    }
  }
  const result = await measure(workload, options, window, () => {
    isStopped = true
    stopRate?.()
  })
  await closeClients(clients)
  return result
}

/**
 * Sends requests at a fixed rate, session by session. Latencies are measured from the time at which
 * each request was due.
 */
function startRate(
  rate: number,
  clients: readonly Client[],
  next: (client: Client, nowMs: number) => void,
): () => void {
  const intervalMs = 1000 / rate
  let dueMs = performance.now()
  let turn = 0
  const timer = setInterval(() => {
    for (const nowMs = performance.now(); dueMs <= nowMs; dueMs += intervalMs) {
      const client = clients[turn++ % clients.length]!
      next(client, dueMs)
      client.flush()
    }
  }, 1)
  return () => clearInterval(timer)
}
