/**
 * The standard output, if it is a file or a pipe. `process.stdout` keeps everything in memory that
 * a pipe's reader hasn't taken yet, so `zk log | less` would hold the whole log. This class holds
 * little, and makes a command that prints more wait for the reader.
 */
import { writeSync } from 'node:fs'

/** Short texts are collected up to this length, because each write is a system call. */
const COLLECTED_LENGTH: number = 32 << 10
/** Printing blocks the process while the reader is more than this far behind. */
export const BACKLOG_MAX_BYTES: number = 1 << 20
const PAUSE_FIRST_MS = 0.1
const PAUSE_MAX_MS = 50
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4))

export class StandardOutput {
  readonly fd: number
  readonly #onError: (error: NodeJS.ErrnoException) => void
  #collected = ''
  /** The bytes that didn't fit into the pipe, oldest first. */
  readonly #backlog: Uint8Array[] = []
  #backlogBytes = 0
  #sending: Promise<void> | undefined = undefined

  /** `onError` is called if a write fails. The output that was waiting is then dropped. */
  constructor(fd: number, onError: (error: NodeJS.ErrnoException) => void) {
    this.fd = fd
    this.#onError = onError
  }

  /**
   * Accepts output of any length, but first blocks until the reader has nearly caught up. A blocked
   * process sends no pings, so a command that needs its session awaits `drained` between writes.
   */
  write(text: string | Uint8Array): void {
    let pauseMs = PAUSE_FIRST_MS
    while (this.#backlogBytes > BACKLOG_MAX_BYTES) {
      pauseMs = this.flush() ? PAUSE_FIRST_MS : Math.min(2 * pauseMs, PAUSE_MAX_MS)
      if (this.#backlogBytes > BACKLOG_MAX_BYTES) Atomics.wait(NEVER_NOTIFIED, 0, 0, pauseMs)
    }
    if (typeof text === 'string') this.#collected += text
    if (typeof text !== 'string') this.#enqueue(text)
    else if (this.#collected.length >= COLLECTED_LENGTH) this.flush()
    this.#sending ??= this.#sendSoon()
  }

  /** Waits without blocking until the next `write` won't have to block. */
  async drained(): Promise<void> {
    if (this.#backlogBytes > BACKLOG_MAX_BYTES) await this.#sending
  }

  /** Writes as much as the file or pipe takes at once. Returns whether it took anything. */
  flush(): boolean {
    this.#enqueue()
    const before = this.#backlogBytes
    try {
      for (let bytes = this.#backlog[0]; bytes !== undefined; bytes = this.#backlog[0]) {
        const count = writeSync(this.fd, bytes)
        this.#backlogBytes -= count
        if (count === bytes.length) this.#backlog.shift()
        else this.#backlog[0] = bytes.subarray(count)
      }
    } catch (thrown) {
      const error = thrown as NodeJS.ErrnoException
      if (error.code !== 'EAGAIN') {
        this.#backlog.length = 0
        this.#backlogBytes = 0
        this.#onError(error)
      }
    }
    return this.#backlogBytes < before
  }

  /** Moves the collected text to the backlog, followed by `bytes`. */
  #enqueue(bytes?: Uint8Array): void {
    for (const part of [Buffer.from(this.#collected), bytes]) {
      if (part === undefined || part.length === 0) continue
      this.#backlog.push(part)
      this.#backlogBytes += part.length
    }
    this.#collected = ''
  }

  /** Node.js can't report that a descriptor has become writable, so this method polls. */
  async #sendSoon(): Promise<void> {
    await new Promise(resolve => setImmediate(resolve))
    for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      if (this.flush()) pauseMs = 1
      if (this.#backlogBytes === 0) break
      await new Promise(resolve => setTimeout(resolve, pauseMs))
    }
    this.#sending = undefined
  }
}
