/**
 * Keeps the requests of a bulk operation flowing. The next batch is sent as soon as there is room
 * for it, so a slow link costs one round trip per window and not one per batch.
 */
import { hasErrorCode, type Signal } from '../retry.ts'

/** The size of a batch of requests, or of their answers if those are larger. */
export interface BatchSize {
  /** The number of znodes that the batch reads or changes. */
  readonly count: number
  readonly bytes: number
}

export const WINDOW: BatchSize = { count: 1000, bytes: 2_000_000 }

interface Flight<R> extends BatchSize {
  readonly result: Promise<R>
  isSettled: boolean
}

/** The batches that are in flight, oldest first. */
export class RequestWindow<R> {
  readonly #flights: Flight<R>[] = []
  #count = 0
  #bytes = 0

  get isEmpty(): boolean {
    return this.#flights.length === 0
  }

  /**
   * Whether `next` may be sent now. A result that has arrived must be taken first, so that no batch
   * follows a failure that is already known. An empty window accepts a batch of any size.
   */
  accepts(next: BatchSize): boolean {
    const [oldest] = this.#flights
    if (oldest === undefined) return true
    const fits =
      this.#count + next.count <= WINDOW.count && this.#bytes + next.bytes <= WINDOW.bytes
    return fits && !oldest.isSettled
  }

  add({ count, bytes }: BatchSize, result: Promise<R>): void {
    const flight = { count, bytes, result, isSettled: false }
    const settle = (): void => void (flight.isSettled = true)
    result.then(settle, settle)
    this.#flights.push(flight)
    this.#count += count
    this.#bytes += bytes
  }

  /** Removes the oldest batch, and waits for its result. The window must not be empty. */
  take(): Promise<R> {
    const { count, bytes, result } = this.#flights.shift()!
    this.#count -= count
    this.#bytes -= bytes
    return result
  }

  /** Waits until all batches have succeeded or failed. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#flights.map(({ result }) => result))
  }
}

/**
 * Calls `send` for as many batches as fit into the window, and yields the results in the order of
 * the batches. If it ends early, it first waits for the batches in flight.
 */
export async function* pipelined<Batch extends BatchSize, R>(
  batches: AsyncIterable<Batch> | Iterable<Batch>,
  send: (batch: Batch) => Promise<R>,
): AsyncGenerator<R> {
  const window = new RequestWindow<R>()
  try {
    for await (const batch of batches) {
      while (!window.accepts(batch)) yield await window.take()
      window.add(batch, send(batch))
    }
    while (!window.isEmpty) yield await window.take()
  } finally {
    await window.settled()
  }
}

export interface OrderedWrite extends BatchSize {
  /** Sends the requests, each with this signal. */
  readonly send: (signal: Signal) => Promise<unknown>
  /**
   * Finishes the write after `send` has failed, or rejects. Meanwhile no other write is in flight,
   * and all earlier ones are finished.
   */
  readonly recover: (error: unknown) => Promise<void>
}

/** A window for writes that depend on each other, and so must be retried in their first order. */
export class OrderedWrites {
  /** The result of a write that has failed is the function that recovers it. */
  readonly #window = new RequestWindow<(() => Promise<void>) | undefined>()
  #connection = new ConnectionSignal()
  #hasFailure = false

  /** Waits for room in the window, and sends the write. Rejects if an earlier write has failed. */
  async add(write: OrderedWrite): Promise<void> {
    while (!this.#hasFailure && !this.#window.accepts(write)) await this.#finishOldest()
    if (this.#hasFailure) await this.finish()
    const connection = this.#connection
    const failed = (error: unknown) => {
      this.#hasFailure = true
      if (hasErrorCode(error, 'connectionLoss')) connection.abort(error)
      return () => write.recover(error)
    }
    this.#window.add(write, write.send(connection).then(NO_FAILURE, failed))
  }

  /** Waits until all writes have been applied. */
  async finish(): Promise<void> {
    while (!this.#window.isEmpty) await this.#finishOldest()
    this.#hasFailure = false
    this.#connection = new ConnectionSignal()
  }

  /** Waits for the writes in flight, and repeats none of them. */
  async settled(): Promise<void> {
    await this.#window.settled()
  }

  async #finishOldest(): Promise<void> {
    const recover = await this.#window.take()
    if (recover === undefined) return
    await this.#window.settled()
    await recover()
  }
}

const NO_FAILURE = (): undefined => undefined

/**
 * Withdraws the writes that the client hadn't sent yet when it lost its connection. It would send
 * them on the next one, ahead of the retries of earlier writes.
 */
class ConnectionSignal implements Signal {
  aborted = false
  reason: unknown = undefined
  readonly #listeners = new Set<() => void>()

  addEventListener(_: 'abort', listener: () => void): void {
    this.#listeners.add(listener)
  }

  removeEventListener(_: 'abort', listener: () => void): void {
    this.#listeners.delete(listener)
  }

  abort(reason: unknown): void {
    if (this.aborted) return
    this.aborted = true
    this.reason = reason
    for (const listener of this.#listeners) listener()
  }
}
