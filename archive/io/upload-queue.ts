/**
 * A queue of writes to the store. They run one at a time, and each is retried until it succeeds.
 */

import { Backoff } from '../../lib/base/backoff.ts'
import type { Log } from '../../lib/base/ports.ts'
import { ArchiveError } from '../errors.ts'
import { pause } from './pauses.ts'

export class UploadQueue {
  #bytes = 0
  #failure: string | undefined = undefined
  readonly #log: Log
  readonly #signal: AbortSignal
  readonly #fault: AbortController = new AbortController()
  #count = 0
  #last: Promise<void> = Promise.resolve()

  /** Nothing more is written once `signal` aborts. */
  constructor(log: Log, signal: AbortSignal) {
    this.#log = log
    this.#signal = signal
  }

  /** The memory that the queued writes occupy. */
  get bytes(): number {
    return this.#bytes
  }

  /** Why the oldest write is failing, or undefined if it isn't. */
  get failure(): string | undefined {
    return this.#failure
  }

  /**
   * A signal that is aborted when a write fails with an error that doesn't come from the store,
   * such as a failed assertion. A retry wouldn't help. Nothing more is written after that, because
   * later writes depend on the failed one.
   */
  get fault(): AbortSignal {
    return this.#fault.signal
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** Resolves when all writes that are queued now have finished. */
  drained(): Promise<void> {
    return this.#last
  }

  add(bytes: number, write: () => Promise<void>): void {
    this.#bytes += bytes
    this.#count++
    this.#last = this.#last.then(async () => {
      await this.#repeat(write)
      this.#bytes -= bytes
      this.#count--
    })
  }

  async #repeat(write: () => Promise<void>): Promise<void> {
    const signal = this.#signal
    const backoff = new Backoff(200, 3000)
    while (!signal.aborted && !this.fault.aborted) {
      try {
        await write()
        if (this.#failure !== undefined) this.#log.info('the store works again')
        this.#failure = undefined
        return
      } catch (error) {
        if (!(error instanceof ArchiveError)) return this.#fault.abort(error)
        const failure = error.message
        if (failure !== this.#failure) this.#log.error('the store fails', { error: failure })
        this.#failure = failure
      }
      await pause(backoff.nextMs(), signal)
    }
  }
}
