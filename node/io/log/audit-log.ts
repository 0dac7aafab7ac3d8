/** The audit log. It goes to a rolling file in Apache's format, or to the member's log. */

import { appendFile, rename, stat } from 'node:fs/promises'
import { type AuditEvent, type AuditRecorder, formatAuditEvent } from '../../../lib/base/audit.ts'
import type { LineLog } from '../../../lib/base/line-log.ts'
import type { Clock, Log } from '../../../lib/base/ports.ts'

/** Accepts lines in order. `close` resolves once all of them are written. */
interface AuditSink {
  write(line: string): void
  close(): Promise<void>
}

/**
 * The logger name. Each line starts with the time, the level and this name, as in Apache's logging
 * configuration.
 */
const LOGGER = 'audit.Slf4jAuditLogger'

export class AuditLog implements AuditRecorder {
  readonly isEnabled: boolean = true
  readonly #clock: Clock
  readonly #sink: AuditSink
  readonly #user: string

  /**
   * `user` is the user that runs the process. It is logged for events that no client has caused.
   */
  constructor(clock: Clock, sink: AuditSink, user: string) {
    this.#clock = clock
    this.#sink = sink
    this.#user = user
  }

  record(event: AuditEvent): void {
    const level = event.result === 'failure' ? 'ERROR' : 'INFO'
    const time = new Date(this.#clock.wallMs()).toISOString()
    const stamp = `${time.slice(0, 10)} ${time.slice(11, 19)},${time.slice(20, 23)}`
    const text = formatAuditEvent({ user: this.#user, ...event })
    this.#sink.write(`${stamp} ${level} ${LOGGER}: ${text}\n`)
  }
}

/** Writes events to the member's log, with the same keys as Apache. */
export class LoggedAudit implements AuditRecorder {
  readonly isEnabled: boolean = true
  readonly #log: LineLog
  readonly #user: string

  constructor(log: LineLog, user: string) {
    this.#log = log
    this.#user = user
  }

  record({ znodeType, ...event }: AuditEvent): void {
    const level = event.result === 'failure' ? 'error' : 'info'
    this.#log.always(level, 'audit', { user: this.#user, ...event, znode_type: znodeType })
  }
}

/**
 * The maximum total size of the audit lines that are waiting to be written. If a slow disk causes
 * more to pile up, further lines are dropped. The server log reports how many were dropped.
 */
export const PENDING_BYTES_MAX: number = 16 * 1024 * 1024

const REPORT_PERIOD_MS = 60_000

interface AuditFileOptions {
  readonly path: string
  /** The file is renamed to `<path>.1` before it would exceed this size. */
  readonly sizeBytesMax: number
  /** How many rolled files are kept. */
  readonly backupCount: number
  readonly log: Log
}

/**
 * Appends lines to the audit file, with one write in progress at a time. Each write contains all
 * lines that have arrived since the previous write began.
 */
export class AuditFile implements AuditSink {
  readonly #options: AuditFileOptions
  #pending: string[] = []
  #pendingBytes = 0
  #droppedCount = 0
  /** Bytes lost since the last report. */
  #lostBytes = 0
  #lossLoggedMs = Number.NEGATIVE_INFINITY
  #sizeBytes: number | undefined
  #running: Promise<void> | undefined

  constructor(options: AuditFileOptions) {
    this.#options = options
  }

  write(line: string): void {
    const sizeBytes = Buffer.byteLength(line)
    if (this.#pendingBytes + sizeBytes > PENDING_BYTES_MAX) {
      this.#droppedCount++
      return
    }
    this.#pending.push(line)
    this.#pendingBytes += sizeBytes
    this.#running ??= this.#drain()
  }

  async close(): Promise<void> {
    await this.#running
  }

  async #drain(): Promise<void> {
    // Collects all lines of this turn of the event loop.
    await Promise.resolve()
    while (this.#pending.length > 0) {
      const text = this.#pending.join('')
      const sizeBytes = this.#pendingBytes
      this.#pending = []
      this.#pendingBytes = 0
      await this.#append(text, sizeBytes).catch((error: unknown) => this.#lose(sizeBytes, error))
      this.#reportDropped()
    }
    this.#running = undefined
  }

  async #append(text: string, sizeBytes: number): Promise<void> {
    const { path, sizeBytesMax } = this.#options
    this.#sizeBytes ??= await sizeOf(path)
    if (this.#sizeBytes > 0 && this.#sizeBytes + sizeBytes > sizeBytesMax) await this.#roll()
    await appendFile(path, text)
    this.#sizeBytes += sizeBytes
  }

  async #roll(): Promise<void> {
    const { path, backupCount } = this.#options
    for (let n = backupCount - 1; n >= 1; n--) {
      await rename(`${path}.${n}`, `${path}.${n + 1}`).catch(ignoreMissing)
    }
    // An administrator or logrotate may have moved the file away.
    if (backupCount > 0) await rename(path, `${path}.1`).catch(ignoreMissing)
    this.#sizeBytes = 0
  }

  /**
   * Counts the bytes that couldn't be written, and reports them only at intervals, because a full
   * disk loses thousands of lines every second.
   */
  #lose(sizeBytes: number, error: unknown): void {
    this.#lostBytes += sizeBytes
    const nowMs = performance.now()
    if (nowMs - this.#lossLoggedMs < REPORT_PERIOD_MS) return
    const { log, path } = this.#options
    log.error('audit log cannot be written', { path, lost: this.#lostBytes, cause: String(error) })
    this.#lossLoggedMs = nowMs
    this.#lostBytes = 0
  }

  #reportDropped(): void {
    if (this.#droppedCount === 0) return
    this.#options.log.error('audit events dropped', { count: this.#droppedCount })
    this.#droppedCount = 0
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ENOENT') throw error
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch(ignoreMissing)
  return found === undefined ? 0 : found.size
}
