/** Starts the watchdog's thread, and shows it that the main thread makes progress. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Worker } from 'node:worker_threads'
import type { Log } from '../../../lib/base/ports.ts'
import { writesToJournal } from '../log/log-output.ts'
import type { RecentLog } from '../log/recent-log.ts'
import {
  HEARTBEAT_MS,
  MainThreadHeartbeats,
  type MemberDescription,
  type MessageFromWatchdog,
  type MessageToWatchdog,
  sharedNowMs,
  type WatchdogData,
} from './protocol.ts'

/** Starting a thread takes CPU time, which a starting member needs to get back to its clients. */
const START_AFTER_MS = 2000

export class Watchdog {
  readonly #timeoutMs: number
  readonly #recentLog: RecentLog
  readonly #log: Log
  #worker: Worker | undefined = undefined
  #beats: MainThreadHeartbeats | undefined = undefined
  #description: MemberDescription | undefined = undefined

  /** With a `timeoutMs` of 0, the watchdog is off, and its methods do nothing. */
  constructor(timeoutMs: number, recentLog: RecentLog, log: Log) {
    this.#timeoutMs = timeoutMs && Math.max(timeoutMs, 4 * HEARTBEAT_MS)
    this.#recentLog = recentLog
    this.#log = log
  }

  start(isUrgent: boolean): void {
    if (isUrgent) this.#startThread()
    else setTimeout(() => this.#startThread(), START_AFTER_MS).unref()
  }

  logStack(): void {
    this.#startThread()
    this.#post('stack')
  }

  /** For how long the whole process was paused within the last `withinMs`, as far as is known. */
  pausedMs(withinMs: number): number {
    const nowMs = sharedNowMs()
    return this.#beats?.pausedMs(nowMs - withinMs, nowMs) ?? 0
  }

  /** Allows `zk report` to ask the watchdog while the member is stuck. */
  describe(description: MemberDescription): void {
    this.#description = description
    this.#post(description)
  }

  #post(message: MessageToWatchdog): void {
    this.#worker?.postMessage(message)
  }

  #startThread(): void {
    if (this.#worker !== undefined || this.#timeoutMs === 0) return
    const beats = new MainThreadHeartbeats(this.#timeoutMs)
    const workerData: WatchdogData = {
      timeoutMs: this.#timeoutMs,
      beats: beats.memory,
      recentLog: this.#recentLog.memory,
      isTerminal: process.stdout.isTTY,
      isJournal: writesToJournal(),
    }
    const onError = (error: unknown): void =>
      this.#log.warn('the watchdog has failed, the member runs without it', {
        error: String(error),
      })
    try {
      this.#worker = new (process.getBuiltinModule('node:worker_threads').Worker)(threadPath(), {
        workerData,
        // Don't load the main thread's loaders and preloaded modules a second time.
        execArgv: [],
        env: {},
        resourceLimits: { maxYoungGenerationSizeMb: 1 },
      })
    } catch (error) {
      onError(error)
      return
    }
    this.#beats = beats
    this.#worker.on('error', onError).on('exit', () => (this.#beats = undefined))
    this.#worker.on('message', ([level, line]: MessageFromWatchdog) =>
      this.#recentLog.add(level, line),
    )
    this.#worker.unref()
    if (this.#description !== undefined) this.describe(this.#description)
    beats.beat(sharedNowMs())
    setInterval(() => beats.beat(sharedNowMs()), HEARTBEAT_MS).unref()
  }
}

/** The thread's source, or its bundle in a folder beside that of the member's bundle. */
function threadPath(): string {
  const source = join(import.meta.dirname, 'watchdog-thread.ts')
  return existsSync(source) ? source : join(import.meta.dirname, '../watchdog/watchdog-thread.js')
}
