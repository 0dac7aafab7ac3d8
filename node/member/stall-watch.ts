/**
 * Detects a write to the transaction log that hangs. A hung disk reports no error, and the member
 * still answers pings, so the problem would go unnoticed as long as the other voters can commit
 * without this member.
 */
import type { Log } from '../../lib/base/ports.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import type { LogWriter } from '../storage/log-writer.ts'

const WARN_AGAIN_MS = 30_000

export interface StallWatchOptions {
  readonly log: Log
  /** The directory of the transaction log. */
  readonly dir: string
  readonly writer: () =>
    | Pick<LogWriter, 'writingForMs' | 'durableZxid' | 'pendingBytes'>
    | undefined
  /** The newest committed transaction. */
  readonly committed: () => Zxid
  /** A longer write counts as stalled. */
  readonly thresholdMs: number
  /** The part of a write's duration that pauses of the process may explain. */
  readonly excusedMs?: () => number
}

export class StallWatch {
  readonly #options: StallWatchOptions
  /** Where the log ended at the last check. */
  #durableZxid: Zxid | undefined = undefined
  /** The age of the current write at its last warning, or undefined if it hasn't caused one. */
  #warnedAtMs: number | undefined = undefined
  /**
   * For how long the ensemble has been committing transactions that this member's current write
   * hasn't stored yet. The value stays low if the other voters' disks are just as slow, in which
   * case another leader would be no better.
   */
  overtakenMs = 0

  constructor(options: StallWatchOptions) {
    this.#options = options
  }

  /** How long the current write has been running, or 0 if there is none. */
  get writingForMs(): number {
    return this.#options.writer()?.writingForMs ?? 0
  }

  get isStalled(): boolean {
    const { excusedMs, thresholdMs } = this.#options
    return this.writingForMs > thresholdMs && this.writingForMs > thresholdMs + (excusedMs?.() ?? 0)
  }

  /**
   * Call this every `intervalMs`. `overtakenMs` is measured by counting calls, so a pause of the
   * process doesn't add to it.
   */
  check(intervalMs: number): void {
    const { log, dir, writer, committed } = this.#options
    const { writingForMs } = this
    const durableZxid = writer()?.durableZxid
    if (durableZxid === undefined || durableZxid !== this.#durableZxid || writingForMs === 0) {
      this.#warnedAtMs = undefined
      this.overtakenMs = 0
    } else if (committed() > durableZxid) this.overtakenMs += intervalMs
    this.#durableZxid = durableZxid
    if (!this.isStalled) return
    if (this.#warnedAtMs !== undefined && writingForMs - this.#warnedAtMs < WARN_AGAIN_MS) return
    this.#warnedAtMs = writingForMs
    log.warn('a write of the transaction log does not end', {
      dir,
      stalledMs: Math.round(writingForMs),
    })
  }
}
