/**
 * Interfaces to the outside world. Pure code takes them as arguments. `node/io` has the real
 * implementations, and the simulator has its own.
 */

/**
 * The source of time. Use the wall clock for timestamps that clients see (ctime, mtime), and the
 * monotonic clock for everything else.
 */
export interface Clock {
  /** Milliseconds since 1970. The value may jump in either direction. */
  wallMs(): number
  /** Milliseconds since an arbitrary start, with fractions. The value never goes back. */
  monotonicMs(): number
}

/** Random numbers. */
export interface Random {
  /** Returns an integer with 0 <= n < below. `below` must be at most 2^31. */
  int(below: number): number
}

/** A pending timer. Cancelling it twice is harmless. */
export interface Alarm {
  cancel(): void
}

/** Schedules callbacks. They run on the same thread, and never synchronously. */
export interface Timers {
  after(ms: number, callback: () => void): Alarm
  every(ms: number, callback: () => void): Alarm
  /**
   * Calls back after pending I/O events, for long work that is done in slices. If one callback
   * schedules another, both may run in the same round of the event loop.
   */
  soon(callback: () => void): void
  /**
   * Like `soon`, but if one callback schedules another, I/O events are handled between the two. An
   * implementation may omit this method if its `after(0)` already behaves that way without adding a
   * delay.
   */
  nextRound?(callback: () => void): void
}

/**
 * The parts of the event loop that `FairQueue` needs in order to divide the loop's time among
 * clients.
 */
export interface EventLoop
  extends Pick<Clock, 'monotonicMs'>,
    Required<Pick<Timers, 'soon' | 'nextRound'>> {
  /**
   * The CPU time that the process has used. Under a small CPU limit, it advances much more slowly
   * than real time, because the process is throttled most of the time.
   */
  cpuMs(): number
  /**
   * Returns a counter that increases whenever a port accepts a connection. If it has changed during
   * a round of the event loop, more connections may be waiting to be accepted.
   */
  acceptedCount(): number
}

/** Every digest that both Java and Node.js have. */
export type DigestAlgorithm =
  | 'MD5'
  | 'SHA1'
  | 'SHA224'
  | 'SHA256'
  | 'SHA384'
  | 'SHA512'
  | 'SHA512/224'
  | 'SHA512/256'
  | 'SHA3-224'
  | 'SHA3-256'
  | 'SHA3-384'
  | 'SHA3-512'

/** Cryptographic hashes of small values (credentials). */
export interface Hash {
  digest(algorithm: DigestAlgorithm, bytes: Uint8Array): Uint8Array
}

/**
 * Continues an unsigned CRC-32 over `bytes`. `before` is the CRC of the preceding bytes, or 0 at
 * the start.
 */
export type Crc32 = (bytes: Uint8Array, before: number) => number

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

export type LogValue = string | number | boolean | bigint | null | undefined | readonly LogValue[]

/**
 * A structured logger. Each line has a constant event name, and all values that vary go into
 * `facts`. A key has the same meaning in every line, so that you can search the logs by key.
 */
export interface Log {
  trace(event: string, facts?: Readonly<Record<string, LogValue>>): void
  debug(event: string, facts?: Readonly<Record<string, LogValue>>): void
  info(event: string, facts?: Readonly<Record<string, LogValue>>): void
  warn(event: string, facts?: Readonly<Record<string, LogValue>>): void
  error(event: string, facts?: Readonly<Record<string, LogValue>>): void
}
