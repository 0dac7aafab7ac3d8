/** Delivers events to a loop, one after the other. */
import type { WatchEvent, Watcher } from './watches.ts'

interface Waiting {
  readonly resolve: (result: IteratorResult<WatchEvent, undefined>) => void
  readonly reject: (error: unknown) => void
}

const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined }

/**
 * A persistent watch, whose events you read with `for await`. Events are queued until the loop
 * reads them. The loop ends after `close`, after `break`, and when the client is closed. If the
 * session expires, the loop throws.
 */
export class Watch implements AsyncIterable<WatchEvent> {
  readonly #onClose: (watch: Watch) => Promise<void>
  readonly #events: WatchEvent[] = []
  readonly #waiting: Waiting[] = []
  #end: { readonly error: unknown } | undefined = undefined
  #isClosed = false

  constructor(onClose: (watch: Watch) => Promise<void>) {
    this.#onClose = onClose
  }

  get isOver(): boolean {
    return this.#end !== undefined
  }

  /** Queues an event. */
  readonly notify: Watcher = event => {
    const waiting = this.#waiting.shift()
    if (waiting === undefined) this.#events.push(event)
    else waiting.resolve({ done: false, value: event })
  }

  /**
   * Stops delivering events. If you pass an `error`, the loop throws it when it waits for the next
   * event.
   */
  end(error?: unknown): void {
    if (this.#end !== undefined) return
    this.#end = { error }
    for (const waiting of this.#waiting.splice(0)) {
      if (error === undefined) waiting.resolve(DONE)
      else waiting.reject(error)
    }
  }

  /** Ends the watch on the client and on the server. */
  async close(): Promise<void> {
    this.end()
    if (this.#isClosed) return
    this.#isClosed = true
    await this.#onClose(this)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    const event = this.#events.shift()
    if (event !== undefined) return { done: false, value: event }
    if (this.#end !== undefined) {
      if (this.#end.error === undefined) return DONE
      const { error } = this.#end
      // The error is thrown only once.
      this.#end = { error: undefined }
      throw error
    }
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }))
  }

  async return(): Promise<IteratorResult<WatchEvent, undefined>> {
    // Close the watch in the background, so that leaving a `for await` loop doesn't have to wait
    // for the server.
    void this.close()
    return DONE
  }

  [Symbol.asyncIterator](): this {
    return this
  }
}
