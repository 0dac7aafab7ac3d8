/**
 * The requests that must wait because too much is already in flight (see
 * `PipelineLimits.mustWait`). A connection has at most one such request.
 */
import type { Connection } from '../connections/connection.ts'
import { HEAVY_WRITE_BYTES, LONG_WRITE_BYTES, UNWEIGHED_BYTES } from './lanes.ts'

export type ThrottledRequest = {
  /** The estimated memory use of a write (`writeWeight`), or 0 for any other request. */
  readonly weight: number
  readonly receivedAtMs: number
} & (
  | { readonly bytes: Uint8Array }
  /** A request for a new session, whose timeout is already negotiated. */
  | { readonly timeoutMs: number }
)

/**
 * The highest weight in each line. The same limits apply to all requests of a line, so if its first
 * request has to wait, the others needn't be looked at.
 */
const LINE_WEIGHTS = [
  UNWEIGHED_BYTES,
  LONG_WRITE_BYTES,
  HEAVY_WRITE_BYTES,
  Number.POSITIVE_INFINITY,
]

interface Entry {
  readonly connection: Connection
  readonly request: ThrottledRequest
  /** The position in the order of arrival, across all lines. */
  readonly place: number
}

export class ThrottledRequests {
  readonly #entries = new Map<Connection, Entry>()
  readonly #lines = LINE_WEIGHTS.map(() => new Set<Entry>())
  #nextPlace = 0

  get size(): number {
    return this.#entries.size
  }

  has(connection: Connection): boolean {
    return this.#entries.has(connection)
  }

  get(connection: Connection): ThrottledRequest | undefined {
    return this.#entries.get(connection)?.request
  }

  add(connection: Connection, request: ThrottledRequest): void {
    const entry = { connection, request, place: this.#nextPlace++ }
    this.#entries.set(connection, entry)
    this.#lines[LINE_WEIGHTS.findIndex(weight => request.weight <= weight)]!.add(entry)
  }

  delete(connection: Connection): void {
    for (const line of this.#lines) line.delete(this.#entries.get(connection)!)
    this.#entries.delete(connection)
  }

  /** Returns the oldest request that is first in its line, and for which `mayRun` is true. */
  next(mayRun: (entry: Entry) => boolean): Entry | undefined {
    let oldest: Entry | undefined
    for (const [first] of this.#lines) {
      if (first === undefined || !mayRun(first)) continue
      if (oldest === undefined || first.place < oldest.place) oldest = first
    }
    return oldest
  }
}
