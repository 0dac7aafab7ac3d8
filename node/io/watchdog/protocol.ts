/** What the main thread, the watchdog's thread and `zk report` know of each other. */
import type { LogLevel } from '../../../lib/base/ports.ts'

/** The main thread reports progress at this interval, and the watchdog looks just as often. */
export const HEARTBEAT_MS = 250

export const THREAD_STUCK_EVENT = 'the main thread is stuck'
export const THREAD_SPINNING_EVENT = 'the stuck main thread is computing, and is also short of CPU'
export const THREAD_RESUMED_EVENT = 'the main thread runs again'
export const THREAD_STACK_EVENT = 'stack of the main thread'

/**
 * While a member is stuck, its watchdog answers on an abstract Unix socket. The socket's name is
 * this prefix and the process id.
 */
export const WATCHDOG_SOCKET_PREFIX = 'zkcluster-stuck-'

export interface WatchdogData {
  readonly timeoutMs: number
  readonly beats: SharedArrayBuffer
  readonly recentLog: SharedArrayBuffer
  readonly isTerminal: boolean
  readonly isJournal: boolean
}

/** What the watchdog may tell `zk report`. Without a description, it opens no socket. */
export interface MemberDescription {
  /** The member's id and addresses, as JSON. */
  readonly identity: string
  /** Set if the log is only for those who have this secret. */
  readonly logSecret: string | undefined
}

/** Tells the watchdog to log the stack now, or describes the member. */
export type MessageToWatchdog = 'stack' | MemberDescription

/** A line that the watchdog has logged, for the main thread's `RecentLog`. */
export type MessageFromWatchdog = readonly [LogLevel, string]

/** A monotonic time that is the same on all threads. */
export function sharedNowMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n)
}

/** A period in which the main thread made no progress. */
export interface MainThreadStall {
  readonly fromMs: number
  /** Undefined while the thread is still stuck. */
  readonly untilMs: number | undefined
}

const [LAST_BEAT, STALL_FROM, STALL_UNTIL, LAST_LOOK, PAUSE_FROM, PAUSE_UNTIL] = [0, 1, 2, 3, 4, 5]

/** The main thread's signs of progress, in shared memory. */
export class MainThreadHeartbeats {
  readonly memory: SharedArrayBuffer
  readonly #times: BigInt64Array
  readonly #timeoutMs: number

  constructor(timeoutMs: number, memory: SharedArrayBuffer = new SharedArrayBuffer(6 * 8)) {
    this.memory = memory
    this.#times = new BigInt64Array(memory)
    this.#timeoutMs = timeoutMs
  }

  get lastMs(): number {
    return this.#get(LAST_BEAT)
  }

  /**
   * Called by the main thread. It records a stall itself, because the watchdog can't see one during
   * which the whole process was paused.
   */
  beat(nowMs: number): void {
    const { lastMs } = this
    if (lastMs > 0 && nowMs - lastMs >= this.#timeoutMs) {
      Atomics.store(this.#times, STALL_UNTIL, BigInt(nowMs))
      Atomics.store(this.#times, STALL_FROM, BigInt(lastMs))
    }
    Atomics.store(this.#times, LAST_BEAT, BigInt(nowMs))
  }

  /** Called by the watchdog. If it is late too, the whole process was paused. */
  look(nowMs: number): void {
    const lastMs = this.#get(LAST_LOOK)
    if (lastMs > 0 && nowMs - lastMs >= 2 * HEARTBEAT_MS) {
      Atomics.store(this.#times, PAUSE_FROM, BigInt(lastMs))
      Atomics.store(this.#times, PAUSE_UNTIL, BigInt(nowMs))
    }
    Atomics.store(this.#times, LAST_LOOK, BigInt(nowMs))
  }

  /** How much of the time since `sinceMs` belongs to the latest pause of the whole process. */
  pausedMs(sinceMs: number, nowMs: number): number {
    const lastMs = this.#get(LAST_LOOK)
    // After a pause, the main thread may run again before the watchdog does.
    const isUnseen = lastMs > 0 && nowMs - lastMs >= 2 * HEARTBEAT_MS
    const [fromMs, untilMs] = isUnseen
      ? [lastMs, nowMs]
      : [this.#get(PAUSE_FROM), this.#get(PAUSE_UNTIL)]
    return Math.max(0, untilMs - Math.max(fromMs, sinceMs))
  }

  /** The first known stall that began after `afterMs`. */
  stallAfter(afterMs: number, nowMs: number): MainThreadStall | undefined {
    const { lastMs } = this
    const fromMs = this.#get(STALL_FROM)
    if (fromMs > afterMs) return { fromMs, untilMs: this.#get(STALL_UNTIL) }
    const isStuck = lastMs > afterMs && nowMs - lastMs >= this.#timeoutMs
    return isStuck ? { fromMs: lastMs, untilMs: undefined } : undefined
  }

  #get(index: number): number {
    return Number(Atomics.load(this.#times, index))
  }
}
