/**
 * Detects a write to the transaction log that hangs. A hung disk reports no error, and the member
 * still answers pings, so the problem would go unnoticed as long as the other voters can commit
 * without this member.
 */
import type { Log } from '../../../lib/base/ports.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import type { LogWriter } from '../../storage/log/log-writer.ts'

const WARN_AGAIN_MS = 30_000

export interface DiskStallMonitorOptions {
  readonly log: Log
  /** The directory of the transaction log. */
  readonly dir: string
  readonly writer: () =>
    | Pick<LogWriter, 'writingForMs' | 'durableZxid' | 'pendingBytes'>
    | undefined
  /** The newest committed transaction. */
  readonly committed: () => Zxid
  /** A write that takes longer than this counts as stalled. */
  readonly thresholdMs: number
  /**
   * Returns how much of a write's duration may be due to pauses of the process rather than to the
   * disk. That time doesn't count towards `thresholdMs`.
   */
  readonly excusedMs?: () => number
}

export class DiskStallMonitor {
  readonly #options: DiskStallMonitorOptions
  /** Where the log ended at the last check. */
  #durableZxid: Zxid | undefined = undefined
  /**
   * How long the current write had been running at the last warning about it. Undefined if there
   * has been no such warning.
   */
  #warnedAtMs: number | undefined = undefined
  /**
   * How long this member's log write has been stuck while the other voters have committed newer
   * transactions. A leader uses this value to decide whether to hand over. If the other voters'
   * disks are just as slow, they commit nothing and the value stays low. A hand-over wouldn't help
   * in that case.
   */
  overtakenMs = 0

  constructor(options: DiskStallMonitorOptions) {
    this.#options = options
  }

  /** How long the current write has been running, or 0 if there is none. */
  get writingForMs(): number {
    return this.#options.writer()?.writingForMs ?? 0
  }

  /** Like `writingForMs`, without the time that pauses of the whole process can explain. */
  get stalledForMs(): number {
    return Math.max(0, this.writingForMs - (this.#options.excusedMs?.() ?? 0))
  }

  get isStalled(): boolean {
    const { thresholdMs } = this.#options
    return this.writingForMs > thresholdMs && this.stalledForMs > thresholdMs
  }

  /**
   * Logs a warning if the current write has stalled, and updates `overtakenMs`. Call this every
   * `intervalMs`. Each call counts as exactly `intervalMs`, regardless of the clock, so that a
   * pause of the whole process doesn't increase `overtakenMs`.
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
