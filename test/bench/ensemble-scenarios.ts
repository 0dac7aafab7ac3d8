/** Measurements of ensembles besides steady loads: members that fail, restart and return. */

import { setTimeout as pause } from 'node:timers/promises'
import { BenchEnsemble } from './ensemble.ts'
import { type LoadResult } from './load/measure.ts'
import { applyLoad, runLoad } from './load/run-load.ts'
import { workloadNamed } from './load/workloads.ts'
import { Writers } from './load/writers.ts'
import type { BenchOptions } from './options.ts'
import { sleepsOf, timesOf } from './proc.ts'
import { rejoin } from './rejoin.ts'
import type { Figures, Scenario } from './scenarios.ts'
import { KINDS, type Kind } from './servers.ts'
import { median } from './statistics.ts'

const WRITERS = { sessions: 12, depth: 2, rate: 400 } as const
/** Time between the start of the writes and the first fault. */
const CALM_MS = 3000
/** Measuring continues for this time after the kill. Writes resume much earlier. */
const AFTERMATH_MS = 6000
const SETTLE_MS = 1000

export const ENSEMBLE_SCENARIOS: readonly Scenario[] = [
  { name: 'failover', runBoth: failOver },
  { name: 'rolling', run: rolling },
  { name: 'wakeups', run: wakeUps },
  { name: 'observers', run: observers },
  { name: 'rejoin', run: rejoin },
]

/** Starts an ensemble, and warms up the compilers and caches of all members. */
async function startWarm(kind: Kind, options: BenchOptions): Promise<BenchEnsemble> {
  const ensemble = await BenchEnsemble.make(kind, options.work, options.members, options.observers)
  await ensemble.start()
  await applyLoad('set-d16', ensemble, '/warm-up', options.primeMs)
  return ensemble
}

interface Kills {
  readonly ensemble: BenchEnsemble
  readonly gapsMs: number[]
  readonly lost: number[]
  expired: number
}

/** kill -9 of the leader while clients write through all members. The servers take turns. */
async function failOver(options: BenchOptions): Promise<Readonly<Record<Kind, Figures>>> {
  const kills = {
    apache: await startKills('apache', options),
    ours: await startKills('ours', options),
  }
  for (let trial = 0; trial < options.trials; trial++) {
    for (const kind of KINDS) await killLeader(kills[kind], `/fail-over-${trial}`)
  }
  for (const kind of KINDS) await kills[kind].ensemble.remove()
  return { apache: figuresOf(kills.apache), ours: figuresOf(kills.ours) }
}

async function startKills(kind: Kind, options: BenchOptions): Promise<Kills> {
  const ensemble = await startWarm(kind, options)
  return { ensemble, gapsMs: [], lost: [], expired: 0 }
}

async function killLeader(kills: Kills, root: string): Promise<void> {
  const { ensemble } = kills
  const writers = await Writers.start({ ...WRITERS, ports: ensemble.ports, root })
  await pause(CALM_MS)
  const leader = await ensemble.leader()
  const killedMs = performance.now()
  await leader.kill()
  await pause(AFTERMATH_MS)
  kills.gapsMs.push(writers.longestGapMs(killedMs))
  kills.lost.push(writers.lost)
  await writers.stop()
  kills.expired += writers.expiredSessions
  await ensemble.start([leader])
  await ensemble.awaitInSync(leader)
}

function figuresOf({ gapsMs, lost, expired }: Kills): Figures {
  return {
    'longest time without a write, ms': median(gapsMs),
    'worst of all trials, ms': Math.max(...gapsMs),
    'lost requests per kill': median(lost),
    'expired sessions': expired,
  }
}

/** Restarts every member in turn, the leader last, while clients write through all of them. */
async function rolling(kind: Kind, options: BenchOptions): Promise<Figures> {
  const ensemble = await startWarm(kind, options)
  const writers = await Writers.start({ ...WRITERS, ports: ensemble.ports, root: '/rolling' })
  await pause(CALM_MS)
  const startedMs = performance.now()
  const leader = await ensemble.leader()
  const others = ensemble.members.filter(member => member !== leader)
  const stopMs: number[] = []
  const backMs: number[] = []
  for (const member of [...others, leader]) {
    const stoppedMs = performance.now()
    await member.stop()
    stopMs.push(performance.now() - stoppedMs)
    const startMs = performance.now()
    await ensemble.start([member])
    await ensemble.awaitInSync(member)
    backMs.push(performance.now() - startMs)
    await pause(SETTLE_MS)
  }
  const gapMs = writers.longestGapMs(startedMs)
  await writers.stop()
  await ensemble.remove()
  return {
    'lost requests': writers.lost,
    'longest time without a write, ms': gapMs,
    'expired sessions': writers.expiredSessions,
    'a member stops, ms': median(stopMs),
    'the leader stops, ms': stopMs.at(-1) ?? Number.NaN,
    'a member starts until in sync, ms': median(backMs),
  }
}

/** Thread wake-ups and disk syncs per write. */
async function wakeUps(kind: Kind, options: BenchOptions): Promise<Figures> {
  const ensemble = await startWarm(kind, options)
  const figures: Record<string, number> = {}
  for (const name of ['set-1x1', 'set-at-500', 'set-d16']) {
    const before = await counts(ensemble)
    await applyLoad(name, ensemble, `/wake-${name}`, options.timeMs)
    const after = await counts(ensemble)
    const writes = after.zxid - before.zxid
    figures[`${name}, wake-ups per write, all threads`] = (after.sleeps - before.sleeps) / writes
    if (kind === 'ours') {
      figures[`${name}, wake-ups per write, event loops`] =
        (after.loopSleeps - before.loopSleeps) / writes
    }
    figures[`${name}, syncs per write and member`] =
      (after.syncs - before.syncs) / writes / ensemble.members.length
  }
  await ensemble.remove()
  return figures
}

interface Counts {
  readonly sleeps: number
  readonly loopSleeps: number
  readonly syncs: number
  readonly zxid: number
}

async function counts(ensemble: BenchEnsemble): Promise<Counts> {
  let syncs = 0
  for (const member of ensemble.members) syncs += await member.count('fsynctime')
  const sleeps = ensemble.pids.map(sleepsOf)
  return {
    sleeps: sleeps.reduce((sum, { all }) => sum + all, 0),
    loopSleeps: sleeps.reduce((sum, { mainThread }) => sum + mainThread, 0),
    syncs,
    zxid: (await (await ensemble.leader()).srvr())?.zxid ?? Number.NaN,
  }
}

/** The same writes through the voters, with and without observers, in turns. */
async function observers(kind: Kind, options: BenchOptions): Promise<Figures> {
  const count = options.observers
  if (count === 0) return {}
  const ensemble = await startWarm(kind, options)
  const runs: Record<'with' | 'without', LoadResult[]> = { with: [], without: [] }
  const ports = ensemble.voters.map(({ port }) => port)
  const pids = ensemble.voters.map(({ pid }) => pid)
  const measureOnce = async (which: 'with' | 'without', round: number): Promise<void> => {
    const { warmupMs, timeMs } = options
    const root = `/observed-${round}-${which}`
    const load = { ports, pids, root, warmupMs, timeMs }
    runs[which].push(await runLoad(workloadNamed('set-d16'), load))
  }
  let memoryMb = Number.NaN
  for (let round = 0; round < options.rounds; round++) {
    // Each round starts with the setup that ended the last one, so that a slow change over time
    // affects both setups alike.
    if (round % 2 === 0) {
      await measureOnce('with', round)
      memoryMb = timesOf(ensemble.observers.map(({ pid }) => pid)).rssBytes / 2 ** 20
      for (const observer of ensemble.observers) await observer.stop()
      await measureOnce('without', round)
    } else {
      await measureOnce('without', round)
      await ensemble.start(ensemble.observers)
      for (const observer of ensemble.observers) await ensemble.awaitInSync(observer)
      await measureOnce('with', round)
    }
  }
  await ensemble.remove()
  const middle = (which: 'with' | 'without', field: 'cpuUs' | 'operationsPerSecond'): number =>
    median(runs[which].map(run => run[field]))
  const slower = middle('without', 'operationsPerSecond') / middle('with', 'operationsPerSecond')
  const cpuRatio = middle('with', 'cpuUs') / middle('without', 'cpuUs')
  return {
    'CPU of the voters per write and observer, %': ((cpuRatio - 1) / count) * 100,
    'throughput of writes per observer, on shared cores, %': ((slower - 1) / count) * 100,
    'memory of an observer, MB': memoryMb / count,
  }
}
