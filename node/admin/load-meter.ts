/**
 * Measures how busy a member is, and how much of its load comes from reads, writes and single
 * clients. The operator scales observers by these figures.
 */
import { formatCount } from '../../lib/base/amounts.ts'
import { hostAndPort } from '../../lib/base/java-format.ts'
import { counterOf, epochOf, type Zxid } from '../../lib/wire/ids.ts'
import type { Connection } from '../pipeline/connections/connection.ts'
import { ownsEphemerals } from '../pipeline/connections/shed.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { LoadView } from './view.ts'

/** The interval between samples. The figures cover the last two intervals. */
export const LOAD_SAMPLE_MS = 5000

/** CPU times, as totals since the process started. */
export interface CpuTimes {
  readonly processMs: number
  /** CPU time of the one thread that serves requests. */
  readonly threadMs: number
  /** How long the thread that serves requests was ready to run, but had to wait for a core. */
  readonly threadWaitMs: number
  /** Infinite if the process has no CPU limit. */
  readonly limitCores: number
}

/**
 * Used to estimate how much of the CPU time goes to writes, because timing each request would slow
 * it down. A write is assumed to cost as much as this many reads, but at most `WRITE_CPU_MAX_MS`.
 * Without that cap, a few writes would be blamed for the cost of very large reads.
 */
const READS_PER_WRITE = 5
const WRITE_CPU_MAX_MS = 1

/**
 * The CPU pressure that the member reports is the highest value in this many recent samples. These
 * samples cover a longer period than the reported latency percentiles. So if CPU pressure has
 * caused a high latency, the pressure is reported for at least as long as that latency.
 */
const PRESSURE_SAMPLES: number = 90_000 / LOAD_SAMPLE_MS

/** The requests per second from which one machine floods a member, if it sends most of them. */
const FLOOD_PER_SECOND = 2000
/** From this utilization on, requests queue up. */
const OVERLOAD = 0.9

/** The requests from one IP address since the last sample. */
interface Sender {
  requests: number
  busiest: Connection
  ofBusiest: number
}

interface Sample extends CpuTimes {
  readonly atMs: number
  readonly zxid: Zxid
  readonly reads: number
}

export class LoadMeter {
  readonly #pipeline: Pipeline
  readonly #requestsBefore = new WeakMap<Connection, number>()
  #samples: readonly Sample[] = []
  #figures = {
    utilization: 0,
    writeUtilization: 0,
    readsPerSecond: 0,
    busiestClientShare: 0,
    ownerShare: 0,
  }
  #pressures: readonly number[] = []
  /** The machine that has sent most of the requests since the last sample, if there is one. */
  #dominant: { readonly client: WeakRef<Connection>; readonly perSecond: number } | undefined

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline
  }

  view(): LoadView {
    let ephemeralOwners = 0
    for (const connection of this.#pipeline.connections) {
      if (ownsEphemerals(this.#pipeline, connection)) ephemeralOwners++
    }
    return { ...this.#figures, ephemeralOwners, cpuPressure: Math.max(0, ...this.#pressures) }
  }

  /** Describes a flood of requests or a lack of CPU, if the last sample shows one. */
  get problem(): string | undefined {
    const { utilization } = this.#figures
    const { client, perSecond = 0 } = this.#dominant ?? {}
    const connection = client?.deref()
    const isOverloaded = utilization >= OVERLOAD
    const busy = `${Math.round(100 * utilization)} % of its CPU is in use`
    if (connection === undefined) return isOverloaded ? busy : undefined
    // A client that has left, such as `zk export`, causes no load any more.
    if (!this.#pipeline.connections.has(connection)) return undefined
    if (!isOverloaded && perSecond < FLOOD_PER_SECOND) return undefined
    const { address, port } = connection.remote
    const flood = `${address} sends ${formatCount(Math.round(perSecond))} requests a second, most of them from ${hostAndPort(address, port)}`
    // The utilization lags behind a flood that has just begun, and is 0 until the second sample.
    return isOverloaded ? `${flood}, and ${busy}` : flood
  }

  /** Takes a sample. Call it every LOAD_SAMPLE_MS. */
  sample(cpu: CpuTimes, atMs: number): void {
    const { database, metrics, stats } = this.#pipeline
    const reads = stats.packetsSent - metrics.updatelatency.count
    const now = { ...cpu, atMs, zxid: database.lastZxid, reads }
    const shares = this.#requestShares(atMs - (this.#samples.at(-1)?.atMs ?? atMs - LOAD_SAMPLE_MS))
    const [first] = this.#samples
    this.#samples = [...this.#samples.slice(-1), now]
    if (first === undefined || atMs <= first.atMs) return
    this.#figures = { ...figuresBetween(first, now), ...shares }
    const wantedMs = now.threadMs + now.threadWaitMs - first.threadMs - first.threadWaitMs
    const pressure = Math.min(1, wantedMs / (atMs - first.atMs))
    this.#pressures = [...this.#pressures, pressure].slice(-PRESSURE_SAMPLES)
  }

  #requestShares(elapsedMs: number): Pick<LoadView, 'busiestClientShare' | 'ownerShare'> {
    let [most, ofOwners, total] = [0, 0, 0]
    const senders = new Map<string, Sender>()
    for (const connection of this.#pipeline.connections) {
      const { received } = connection.stats
      // The difference can be negative, because the command `crst` resets the counter.
      const requests = Math.max(0, received - (this.#requestsBefore.get(connection) ?? 0))
      this.#requestsBefore.set(connection, received)
      most = Math.max(most, requests)
      total += requests
      if (requests > 0 && ownsEphemerals(this.#pipeline, connection)) ofOwners += requests
      if (requests > 0) countSender(senders, connection, requests)
    }
    const first = [...senders.values()].find(({ requests }) => requests > total / 2)
    this.#dominant = first && {
      client: new WeakRef(first.busiest),
      perSecond: (1000 * first.requests) / Math.max(1, elapsedMs),
    }
    return {
      busiestClientShare: most / Math.max(1, total),
      ownerShare: ofOwners / Math.max(1, total),
    }
  }
}

function countSender(senders: Map<string, Sender>, client: Connection, requests: number): void {
  const { address } = client.remote
  const sender = senders.get(address) ?? { requests: 0, busiest: client, ofBusiest: 0 }
  sender.requests += requests
  if (requests > sender.ofBusiest) Object.assign(sender, { busiest: client, ofBusiest: requests })
  senders.set(address, sender)
}

function figuresBetween(
  first: Sample,
  last: Sample,
): Pick<LoadView, 'utilization' | 'writeUtilization' | 'readsPerSecond'> {
  const grown = (key: Exclude<keyof Sample, 'zxid'>): number => Math.max(0, last[key] - first[key])
  const [elapsedMs, cpuMs, reads] = [grown('atMs'), grown('processMs'), grown('reads')]
  // Compute how busy the serving thread is. Don't count the time in which it waited for a core as
  // idle time. On an overloaded machine, a thread can be fully busy although it gets only a
  // fraction of a core.
  const ofThread = grown('threadMs') / Math.max(1, elapsedMs - grown('threadWaitMs'))
  const utilization = Math.min(1, Math.max(ofThread, cpuMs / elapsedMs / last.limitCores))
  const isSameEpoch = epochOf(first.zxid) === epochOf(last.zxid)
  const writes = Math.max(0, counterOf(last.zxid) - (isSameEpoch ? counterOf(first.zxid) : 0))
  const writeShare = Math.min(
    (writes * READS_PER_WRITE) / Math.max(1, writes * READS_PER_WRITE + reads),
    (writes * WRITE_CPU_MAX_MS) / Math.max(1, cpuMs),
  )
  return {
    utilization,
    writeUtilization: utilization * writeShare,
    readsPerSecond: (reads * 1000) / elapsedMs,
  }
}
