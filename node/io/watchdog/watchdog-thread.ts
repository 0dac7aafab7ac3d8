/** The watchdog's thread. It logs where the main thread is stuck, and never interferes with it. */

import { write } from 'node:fs'
import type { Server } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { LineLog } from '../../../lib/base/line-log.ts'
import { RecentLog, sortLinesByTime } from '../log/recent-log.ts'
import { memoryUsage } from '../process/memory-usage.ts'
import { mainStack } from './main-stack.ts'
import {
  HEARTBEAT_MS,
  MainThreadHeartbeats,
  type MainThreadStall,
  type MemberDescription,
  type MessageFromWatchdog,
  type MessageToWatchdog,
  sharedNowMs,
  THREAD_RESUMED_EVENT,
  THREAD_SPINNING_EVENT,
  THREAD_STACK_EVENT,
  THREAD_STUCK_EVENT,
  WATCHDOG_SOCKET_PREFIX,
  type WatchdogData,
} from './protocol.ts'
import { sealLog } from './sealed-log.ts'
import { activityDuringStall, ownThreadTimes, signalDetector, threadWait } from './thread-state.ts'

/** How long a line waits for the stack. A thread that runs JavaScript gives it at once. */
const STACK_MS = 1000
const OWN_LINES_MAX = 20
const ANSWER_MS = 5000
const STDOUT = 1
const IDLE = '(between two tasks)'

/** A stall that has been logged, and is still going on. */
interface Episode {
  readonly fromMs: number
  readonly hasSignal: () => boolean
  /** Resolves when the first line about the stall has been logged. */
  readonly logged: Promise<void>
  readonly server: Server | undefined
  seemsStarved: boolean
}

const data = workerData as WatchdogData
const beats = new MainThreadHeartbeats(data.timeoutMs, data.beats)
/** The lines that the main thread may not have added to the recent log yet. */
const ownLines: string[] = []
let written = Promise.resolve()
const log = new LineLog({
  ...data,
  level: 'info',
  facts: {},
  wallMs: () => Date.now(),
  // `process.stdout` would send the line through the main thread. Don't write synchronously either,
  // because the log may be on the disk that hangs.
  write: line => {
    written = written.then(() => new Promise(done => write(STDOUT, line, () => done())))
  },
  keep: (level, line) => {
    if (ownLines.push(line.trimEnd()) > OWN_LINES_MAX) ownLines.splice(1, 1)
    parentPort?.postMessage([level, line] satisfies MessageFromWatchdog, [])
  },
})

let description: MemberDescription | undefined
let episode: Episode | undefined
let reportedFromMs = 0
let checkedAtMs = sharedNowMs()
/** The main thread's times when it last made progress, and this thread's delays since then. */
let base = { times: ownThreadTimes(), pausedMs: 0 }
/** A stack that was asked for, but hasn't arrived in time. */
let lateStack: Promise<readonly string[]> | undefined

parentPort?.on('message', (message: MessageToWatchdog) => {
  if (message === 'stack') void logStack()
  else description = message
})
setInterval(check, HEARTBEAT_MS)

function check(): void {
  const nowMs = sharedNowMs()
  base.pausedMs += Math.max(0, nowMs - checkedAtMs - HEARTBEAT_MS)
  checkedAtMs = nowMs
  beats.look(nowMs)
  if (episode !== undefined) {
    if (beats.lastMs > episode.fromMs) endEpisode(episode)
    else if (episode.hasSignal()) void logStack()
    else if (episode.seemsStarved) reconsider(episode)
    return
  }
  const stall = beats.stallAfter(reportedFromMs, nowMs)
  if (stall !== undefined) beginEpisode(stall)
  if (nowMs - beats.lastMs < 2 * HEARTBEAT_MS) base = { times: ownThreadTimes(), pausedMs: 0 }
}

/** What the main thread has done since the stall began. */
function factsOf({
  fromMs,
  untilMs,
}: MainThreadStall): Record<string, number | string | undefined> {
  const forMs = (untilMs ?? sharedNowMs()) - fromMs
  const { runMs, queuedMs } = ownThreadTimes()
  const spent = { runMs: runMs - base.times.runMs, queuedMs: queuedMs - base.times.queuedMs }
  const wait = threadWait(process.pid)
  const activity = activityDuringStall(forMs, spent, wait, base.pausedMs)
  const isWaiting = untilMs === undefined && activity !== 'not scheduled'
  return {
    activity,
    forMs,
    cpuMs: Math.round(spent.runMs),
    waitedForCpuMs: Math.round(spent.queuedMs),
    file: isWaiting ? wait.file : undefined,
    kernelFunction: isWaiting ? wait.kernelFunction : undefined,
    rssBytes: memoryUsage().rss,
  }
}

function beginEpisode(stall: MainThreadStall): void {
  const { fromMs, untilMs } = stall
  reportedFromMs = fromMs
  const facts = factsOf(stall)
  ownLines.length = 0
  const logged = stackOrNone().then(stack => log.warn(THREAD_STUCK_EVENT, { ...facts, stack }))
  const server = untilMs === undefined ? answerReports(stall) : undefined
  episode = {
    fromMs,
    hasSignal: signalDetector(),
    logged,
    server,
    seemsStarved: facts['activity'] === 'not scheduled',
  }
}

/** On a busy machine, a spinning thread takes a while to run long enough to be recognised. */
function reconsider(current: Episode): void {
  const facts = factsOf({ fromMs: current.fromMs, untilMs: undefined })
  if (facts['activity'] !== 'computing') return
  current.seemsStarved = false
  void stackOrNone().then(stack => log.warn(THREAD_SPINNING_EVENT, { ...facts, stack }))
}

function endEpisode({ fromMs, logged, server }: Episode): void {
  const cpuMs = Math.round(ownThreadTimes().runMs - base.times.runMs)
  episode = undefined
  base = { times: ownThreadTimes(), pausedMs: 0 }
  server?.close()
  const afterMs = (beats.stallAfter(fromMs - 1, 0)?.untilMs ?? beats.lastMs) - fromMs
  // A stack that had to wait for a system call arrives now, and shows where that call was made.
  void logged.then(async () =>
    log.warn(THREAD_RESUMED_EVENT, { afterMs, cpuMs, stack: await takeLateStack() }),
  )
}

async function logStack(): Promise<void> {
  const { state, file, kernelFunction } = threadWait(process.pid)
  const stack = await stackOrNone()
  log.warn(THREAD_STACK_EVENT, stack === undefined ? { state, file, kernelFunction } : { stack })
}

/** The main thread's stack, or undefined if the thread doesn't give it in time. */
async function stackOrNone(): Promise<readonly string[] | undefined> {
  if (lateStack !== undefined && episode !== undefined) return undefined
  const asked = mainStack().then(
    frames => (frames.length === 0 ? [IDLE] : frames),
    (error: unknown) => [`(not available: ${String(error)})`],
  )
  const stack = await Promise.race([asked, pause(STACK_MS, undefined)])
  lateStack = stack === undefined ? asked : undefined
  return stack
}

async function takeLateStack(): Promise<readonly string[] | undefined> {
  const late = lateStack
  lateStack = undefined
  return await late
}

/**
 * Lets `zk report` on this machine read what the AdminServer would tell it, if that weren't stuck
 * too. Nothing is read from the caller.
 */
function answerReports(stall: MainThreadStall): Server | undefined {
  if (description === undefined || process.platform !== 'linux') return undefined
  const { identity, logSecret } = description
  const server = process.getBuiltinModule('node:net').createServer(socket => {
    socket.on('error', () => undefined).setTimeout(ANSWER_MS, () => socket.destroy())
    void Promise.all([episode?.logged, stackOrNone()]).then(([, stack]) => {
      const lines = sortLinesByTime([
        ...new Set([...new RecentLog(data.recentLog).lines(), ...ownLines]),
      ])
      const shown = logSecret === undefined ? { lines } : { sealedLog: sealLog(lines, logSecret) }
      const rest = JSON.stringify({ stall: factsOf(stall), stack, ...shown })
      socket.end(`{"identity":${identity},${rest.slice(1)}`, () => socket.destroy())
    })
  })
  server.maxConnections = 2
  return server.on('error', () => undefined).listen(`\0${WATCHDOG_SOCKET_PREFIX}${process.pid}`)
}
