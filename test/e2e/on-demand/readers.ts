/**
 * `readers.ts ADDRESS COUNT`: clients that read, each with one request in flight. A line of input
 * sets the reads per second of all clients together, and the end of the input ends the program.
 */
import { createInterface } from 'node:readline'
import { pause } from '../../interop/harness/wait.ts'
import { type ClientEvents, work } from '../harness/application.ts'

/** One line of output each second. All figures are totals. */
export interface ReadersReport {
  atMs: number
  connected: number
  reads: number
  latencyMs: number
  disconnects: number
  expired: number
  errors: string[]
}

const [address = '', count] = [process.argv[2], Number(process.argv[3])]
const report: ReadersReport = {
  atMs: 0,
  connected: 0,
  reads: 0,
  latencyMs: 0,
  disconnects: 0,
  expired: 0,
  errors: [],
}
const events: ClientEvents = {
  complain: what => void (report.errors = [...report.errors.slice(-9), what]),
  expired: () => report.expired++,
  disconnected: () => report.disconnects++,
  lost: () => {},
}
let intervalMs = 4000

createInterface(process.stdin)
  .on('line', line => (intervalMs = (1000 * count) / Number(line)))
  .on('close', () => process.exit(0))
setInterval(() => {
  report.atMs = performance.now()
  process.stdout.write(`${JSON.stringify(report)}\n`)
}, 1000)

for (let i = 0; i < count; i++) {
  let isFirst = true
  void work(address, events, async client => {
    const startMs = performance.now()
    await client.getData('/zookeeper/config')
    const tookMs = performance.now() - startMs
    if (isFirst) report.connected++
    isFirst = false
    report.reads++
    report.latencyMs += tookMs
    if (tookMs < intervalMs) await pause(intervalMs - tookMs)
  })
  await pause(intervalMs / count)
}
