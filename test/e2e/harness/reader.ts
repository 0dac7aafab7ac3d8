/**
 * A client that reads the znodes of the writers in the same process, and so knows which values are
 * valid. A value must not be older than the one before, whichever member answers. After a sync it
 * must not be older than the last acknowledged write.
 */
import type { ZkClient } from '../../../client/client.ts'
import { ZkError } from '../../../client/errors.ts'
import { pause } from '../../interop/harness/wait.ts'
import { type ClientEvents, work } from './application.ts'

/** A znode of one writer. Its value is a counter. */
export interface Written {
  readonly path: string
  /** The last acknowledged value. 0: none yet, and the znode may not exist. */
  readonly acknowledged: number
  /** The largest value that was ever sent. */
  readonly sent: number
}

interface ReaderOptions {
  readonly address: string
  /** Requests sent at once. */
  readonly batch: number
  readonly pauseMs: number
}

/** Receives the results and errors of a reader. */
interface ReaderEvents extends ClientEvents {
  readonly read: (count: number, gapMs: number) => void
}

/** One in this many batches begins with a sync. */
const SYNC_EVERY = 16

export class Reader {
  readonly #of: Written
  readonly #options: ReaderOptions
  readonly #events: ReaderEvents
  #seen = 0
  #batches = 0
  #lastMs: number = performance.now()

  constructor(of: Written, options: ReaderOptions, events: ReaderEvents) {
    this.#of = of
    this.#options = options
    this.#events = events
  }

  async run(): Promise<never> {
    return work(this.#options.address, this.#events, async client => {
      await this.#readBatch(client)
      await pause(this.#options.pauseMs)
    })
  }

  async #readBatch(client: ZkClient): Promise<void> {
    const { path, acknowledged } = this.#of
    let floor = this.#seen
    if (this.#batches++ % SYNC_EVERY === 0) {
      await client.sync(path)
      floor = Math.max(floor, acknowledged)
    }
    const reads = Array.from({ length: this.#options.batch }, async () => valueOf(client, path))
    for (const value of await Promise.all(reads)) this.#judge(value, floor)
    const nowMs = performance.now()
    this.#events.read(reads.length, nowMs - this.#lastMs)
    this.#lastMs = nowMs
  }

  #judge(value: number, floor: number): void {
    const { path, sent } = this.#of
    const least = Math.max(floor, this.#seen)
    if (value < least) this.#events.complain(`${path}: read ${value} after ${least}`)
    if (value > sent) this.#events.complain(`${path}: read ${value}, which no client wrote`)
    this.#seen = Math.max(this.#seen, value)
  }
}

/** 0 if the znode does not exist yet. */
async function valueOf(client: ZkClient, path: string): Promise<number> {
  try {
    return Number((await client.getData(path)).text || '0')
  } catch (error) {
    if (error instanceof ZkError && error.code === 'noNode') return 0
    throw error
  }
}
