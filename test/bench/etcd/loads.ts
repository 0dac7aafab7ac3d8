/** The loads of the comparison with etcd, and the call of the Go program that generates them. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { LoadOptions, LoadResult } from '../load/measure.ts'
import { workloadNamed } from '../load/workloads.ts'
import { processTimes, timesOf } from '../proc.ts'
import { endOnExit } from '../servers.ts'

export type System = 'zkcluster' | 'Apache' | 'etcd'

export interface GoLoad {
  readonly name: string
  readonly title: string
  /** The name in load/workloads.ts, if it differs. */
  readonly workload?: string
  /** Reads are linearizable in etcd, and follow a `sync` in ZooKeeper. Otherwise they are local. */
  readonly asksLeader?: boolean
}

/** The light load runs first and last, because all three systems keep memory after a full load. */
export const GO_LOADS: readonly GoLoad[] = [
  { name: 'set-at-500', title: '500 writes per second, on new servers' },
  { name: 'set-d16', title: 'Pipelined writes from 16 clients' },
  { name: 'set-1x1', title: 'Writes from one client, one at a time' },
  { name: 'get-500s', title: 'Local reads from 500 clients' },
  {
    name: 'synced-500s',
    title: 'Up-to-date reads from 500 clients',
    workload: 'get-500s',
    asksLeader: true,
  },
  { name: 'mixed-50', title: 'Pipelined writes and local reads from 16 clients' },
  {
    name: 'set-at-500-again',
    title: '500 writes per second, after the other loads',
    workload: 'set-at-500',
  },
]

export type GoResult = Omit<LoadResult, 'maxUs' | 'generatorCpuUs' | 'faults'>

type Printed = Readonly<Record<'operations' | 'windowUs' | 'p50Us' | 'p99Us', number>>

/** Both client libraries wait for an unreachable server without a limit. */
const SET_UP_LIMIT_MS = 120_000

export async function runGoLoad(
  generator: string,
  system: System,
  load: GoLoad,
  options: LoadOptions,
): Promise<GoResult> {
  const workload = workloadNamed(load.workload ?? load.name)
  const { kind } = workload
  const readPercent = kind === 'get' ? 100 : kind === 'set' ? 0 : workload.readPercent
  const plan = { ...workload, ...load, ...options, readPercent, isEtcd: system === 'etcd' }
  const child = spawn(generator, [JSON.stringify(plan)], {
    stdio: ['pipe', 'pipe', 'inherit'],
    timeout: Math.ceil(SET_UP_LIMIT_MS + options.warmupMs + options.timeMs),
  })
  endOnExit(child)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const nextLine = async (): Promise<string> => {
    const line = await lines.next()
    if (line.done === true) throw new Error(`${load.name} failed or timed out on ${system}`)
    return line.value
  }
  const timesAtNextLine = async () => {
    await nextLine()
    return { servers: timesOf(options.pids), generator: processTimes(child.pid!) }
  }
  const before = await timesAtNextLine()
  const after = await timesAtNextLine()
  child.stdin.end()
  const { operations, windowUs, p50Us, p99Us } = JSON.parse(await nextLine()) as Printed
  // The output ends when all sessions are closed, so closing them cannot disturb the next load.
  await lines.next()
  return {
    name: load.name,
    operationsPerSecond: (operations * 1e6) / windowUs,
    cpuUs: (after.servers.cpuUs - before.servers.cpuUs) / operations,
    p50Us,
    p99Us,
    rssBytes: after.servers.rssBytes,
    generatorLoad: (after.generator.cpuUs - before.generator.cpuUs) / windowUs,
  }
}
