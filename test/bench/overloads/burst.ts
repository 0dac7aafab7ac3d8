/**
 * A client of the leader sends a burst of writes, and thousands of clients of another member watch
 * them. The writer doesn't wait for that member, so nothing slows the burst down.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { AddWatchMode, EventType } from '../../../lib/wire/opcodes.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { writeNotification } from '../../../node/tree/watches/watches.ts'
import { limitCpu } from '../../interop/harness/cpu-limit.ts'
import { create, value } from '../apps/requests.ts'
import { Session } from '../apps/session.ts'
import { Stage } from '../apps/workload-context.ts'
import { type Contender, labelOf } from '../contenders.ts'
import { addWatchFrame, setFrame } from '../load/frames.ts'
import type { BenchOptions } from '../options.ts'
import { jvmCompilerUs, processTimes } from '../proc.ts'
import { describeMachine, digits, thisMachine } from '../report.ts'
import type { BenchServer } from '../servers.ts'
import { tableOf } from '../table.ts'
import { bareSendingUs } from './bare-sender.ts'
import { connectLightClients } from './light-clients.ts'
import { onFreshEnsemble, type WatchedMember } from './watched-member.ts'

const WATCHERS = 2000
const WRITES = 5000
const WARM_UP_WRITES = 20
const ROOT = '/burst'
const PATH = `${ROOT}/orders/shard-1`
const POLL_MS = 20
/** A limit of CPU time needs root. */
const CORES = process.getuid?.() === 0 ? [1, 0.25] : [undefined]

interface Burst {
  readonly name: string
  readonly watched: WatchedMember
}

export const BURSTS: readonly Burst[] = [
  { name: 'burst-follower', watched: 'follower' },
  { name: 'burst-observer', watched: 'observer' },
]

const COLUMNS = {
  waitMaxMs: 'Longest wait of a bystander, ms',
  lost: 'Clients lost',
  deliveredPercent: 'Events delivered, %',
  tookMs: 'Slowest burst, ms',
  eventNs: 'CPU per event, ns',
} as const
type Figures = Readonly<Record<keyof typeof COLUMNS, number>>

export async function benchBursts(
  bursts: readonly Burst[],
  contenders: readonly Contender[],
  options: BenchOptions,
  command: string,
): Promise<void> {
  const machine = thisMachine()
  const lines: string[][] = []
  for (const { watched } of bursts) {
    for (const cores of CORES) {
      for (const contender of contenders) {
        const figures = await onFreshEnsemble(contender, watched, {}, options, (leader, member) =>
          measure(leader, member, cores, options),
        )
        const cells = Object.keys(COLUMNS).map(field => {
          const figure = figures[field as keyof Figures]
          return field === 'lost' ? String(figure) : digits(figure)
        })
        lines.push([watched, String(cores ?? 'no limit'), labelOf(contender.name), ...cells])
        process.stderr.write(`${lines.at(-1)!.join(' | ')}\n`)
      }
    }
  }
  const event = new Writer()
  writeNotification(event, EventType.nodeDataChanged, PATH, 0n)
  const bareUs = await bareSendingUs(WATCHERS, WRITES * event.length, options.rounds)
  const page = [
    '# A burst of writes with thousands of watchers, on zkcluster and Apache ZooKeeper',
    tableOf(['Watchers on', 'Cores', 'Server', ...Object.values(COLUMNS)], lines),
    `A bare Node.js server that only writes the same bytes needs ${digits((bareUs * 1000) / (WATCHERS * WRITES))} ns per event.`,
    `See the [method](../README.md#overloads). The results come from \`${command}\`: ${describeMachine(machine)}`,
  ].join('\n\n')
  process.stdout.write(`\n${page}\n`)
  if (!options.isAlone) writeFileSync(join(options.out, 'bursts.md'), `${page}\n`)
}

/** Sends up to `rounds` bursts, each when the last one is delivered, and stops after `timeMs`. */
async function measure(
  leader: BenchServer,
  { pid, port }: BenchServer,
  cores: number | undefined,
  { rounds, timeMs }: BenchOptions,
): Promise<Figures> {
  const stage = await Stage.open(ROOT, [{ port }])
  await stage.write([create(`${ROOT}/orders`), create(PATH)])
  const watchers = await stage.sessions(WATCHERS)
  const watch = addWatchFrame(ROOT, AddWatchMode.persistentRecursive)
  await Promise.all(watchers.map(watcher => watcher.call(watch)))
  const writer = await Session.open({ port: leader.port })
  const write = setFrame(PATH, value(100))
  const delivered = (): number => watchers.reduce((sum, each) => sum + each.notifications, 0)
  let written = 0
  const burst = async (count: number, endMs: number): Promise<void> => {
    written += count
    // A writer that loses its connection shows as events that aren't delivered.
    writer.callMany(write, count).catch(() => {})
    const isWaiting = (each: Session): boolean => each.notifications < written && !each.isLost
    while (watchers.some(isWaiting) && performance.now() < endMs) await pause(POLL_MS)
  }
  await burst(WARM_UP_WRITES, Number.POSITIVE_INFINITY)
  written = 0
  for (const watcher of watchers) watcher.resetFigures()

  const askLightly = await connectLightClients(port, 'hold locks')
  const removeLimit = cores === undefined ? undefined : limitCpu(pid, cores)
  const cpuUs = (): number => processTimes(pid).cpuUs - jvmCompilerUs(pid)
  const beforeUs = cpuUs()
  const endMs = performance.now() + timeMs
  let tookMs = 0
  const bursts = async (): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      const beganMs = performance.now()
      // Don't begin a burst that has no chance to end in time.
      if (beganMs + 1.5 * tookMs > endMs || watchers.some(({ isLost }) => isLost)) return
      await burst(WRITES, endMs)
      tookMs = Math.max(tookMs, performance.now() - beganMs)
    }
  }
  const { waits, lost } = await askLightly(bursts()).finally(removeLimit)
  const figures = {
    waitMaxMs: waits.at(-1)!,
    lost: lost + watchers.filter(({ isLost }) => isLost).length,
    deliveredPercent: (100 * delivered()) / (written * WATCHERS),
    tookMs,
    eventNs: ((cpuUs() - beforeUs) * 1000) / delivered(),
  }
  for (const session of [writer, ...stage.all]) session.drop()
  return figures
}
