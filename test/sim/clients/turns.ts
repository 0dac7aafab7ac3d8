/** Checks the bound that docs/internals/pipeline.md states for the wait in the fair queue. */
import type { Connection } from '../../../node/pipeline/connections/connection.ts'
import { TIME_SLICE_MS } from '../../../node/pipeline/scheduling/fair-queue.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'

/** The most that a client of `heavy.ts` can do after its turn has ended, in small requests. */
const OVERRUN_REQUESTS = 50

interface Wait {
  readonly place: number
  readonly dueMs: number
}

export class TurnMonitor {
  /** The most connections that have waited together. */
  longestQueue = 0
  readonly #machine: Machine
  readonly #turnMs: number
  readonly #waits = new WeakMap<Connection, Wait>()
  #seenMs = 0

  constructor(machine: Machine, requestMs: number) {
    this.#machine = machine
    this.#turnMs = TIME_SLICE_MS / 2 + OVERRUN_REQUESTS * requestMs
  }

  check(nowMs: number): void {
    const pipeline = this.#machine.server?.pipeline
    if (pipeline === undefined || nowMs < this.#seenMs + TIME_SLICE_MS) return
    this.#seenMs = nowMs
    const { length } = pipeline.queue
    this.longestQueue = Math.max(this.longestQueue, length)
    for (const connection of pipeline.connections) {
      if (!connection.isQueued) continue
      const { place } = connection.usage
      const wait = this.#waits.get(connection)
      if (wait?.place !== place) {
        this.#waits.set(connection, {
          place,
          dueMs: nowMs + 2 * length * this.#turnMs + TIME_SLICE_MS,
        })
      } else if (nowMs > wait.dueMs) {
        const facts = `session ${connection.sessionId} at member ${this.#machine.id}`
        throw new Violation('a ready connection waits at most two turns for each other one', facts)
      }
    }
  }
}
