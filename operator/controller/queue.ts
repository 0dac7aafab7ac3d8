/**
 * A work queue of cluster names. Each name is queued at most once, and failed names back off. Only
 * one worker handles a name at a time; a name added meanwhile is queued again afterwards. While
 * clusters with work to do are waiting, settled clusters get at most every second reconciliation,
 * so that they do not hold up that work.
 */

import { backoffMs } from '../../lib/base/backoff.ts'
import type { Alarm, Clock, Random, Timers } from '../../lib/base/ports.ts'

interface QueueOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly random: Random
  /** The first wait after a failure; it doubles up to `backOffMaxMs`. */
  readonly backOffMs: number
  readonly backOffMaxMs: number
  /** Reconciliations per second, over all names. */
  readonly ratePerSecond: number
  /**
   * The maximum number of concurrent reconciliations. If the API server is slow, more of them would
   * only slow each other down and act on older data.
   */
  readonly workersMax: number
  readonly work: (name: string) => Promise<Result>
}

export interface Result {
  /**
   * When to reconcile again if no event comes. If undefined, the name waits for an event. After a
   * failure, the back-off applies instead.
   */
  readonly againMs: number | undefined
  readonly failed: boolean
  /** True if nothing is left to do. The name then has a lower priority until an event comes. */
  readonly isSettled?: boolean
}

export class Queue {
  readonly #options: QueueOptions
  /** Names that are due now, in order. */
  readonly #due = new Set<string>()
  /** The names that are due, but were settled at their last reconciliation. */
  readonly #settled = new Set<string>()
  #isTurnOfSettled = false
  readonly #later = new Map<string, { readonly atMs: number; readonly alarm: Alarm }>()
  /** The names that are being reconciled, each with a promise that resolves when its work ends. */
  readonly #busy = new Map<string, Promise<void>>()
  readonly #again = new Set<string>()
  readonly #failures = new Map<string, number>()
  #nextSlotMs = 0
  #pump: Alarm | undefined
  #isStopped = false

  constructor(options: QueueOptions) {
    this.#options = options
  }

  get depth(): number {
    return this.#due.size + this.#settled.size
  }

  /** Queues a name. It runs as soon as the rate allows. */
  add(name: string): void {
    if (this.#isStopped) return
    if (this.#busy.has(name)) {
      this.#again.add(name)
      return
    }
    this.#forgetLater(name)
    this.#settled.delete(name)
    this.#due.add(name)
    this.#schedule()
  }

  /** Queues a name after a delay, unless it is already due earlier. */
  addAfter(name: string, ms: number, isSettled: boolean = false): void {
    if (this.#isStopped || this.#due.has(name)) return
    const { clock, timers } = this.#options
    const atMs = clock.monotonicMs() + ms
    const known = this.#later.get(name)
    if (known !== undefined && known.atMs <= atMs) return
    known?.alarm.cancel()
    const alarm = timers.after(ms, () => {
      this.#later.delete(name)
      if (!isSettled) return this.add(name)
      this.#settled.add(name)
      this.#schedule()
    })
    this.#later.set(name, { atMs, alarm })
  }

  /** Resolves when no work is in progress. */
  async idle(): Promise<void> {
    while (this.#busy.size > 0) await Promise.all(this.#busy.values())
  }

  /** Accepts no more names. Work in progress continues to its end. */
  stop(): void {
    this.#isStopped = true
    this.#pump?.cancel()
    for (const { alarm } of this.#later.values()) alarm.cancel()
    this.#later.clear()
    this.#due.clear()
    this.#settled.clear()
    this.#again.clear()
  }

  #forgetLater(name: string): void {
    this.#later.get(name)?.alarm.cancel()
    this.#later.delete(name)
  }

  #schedule(): void {
    if (this.#pump !== undefined || this.depth === 0) return
    const { clock, timers, workersMax } = this.#options
    if (this.#busy.size >= workersMax) return
    const waitMs = Math.max(0, this.#nextSlotMs - clock.monotonicMs())
    this.#pump = timers.after(waitMs, () => {
      this.#pump = undefined
      this.#begin()
      this.#schedule()
    })
  }

  #begin(): void {
    const [due] = this.#due
    const [settled] = this.#settled
    const name = this.#isTurnOfSettled ? (settled ?? due) : (due ?? settled)
    if (name === undefined) return
    this.#isTurnOfSettled = name === due
    const { clock, ratePerSecond, work } = this.#options
    this.#nextSlotMs = clock.monotonicMs() + 1000 / ratePerSecond
    this.#due.delete(name)
    this.#settled.delete(name)
    const done = work(name).then(
      result => this.#end(name, result),
      () => this.#end(name, { againMs: undefined, failed: true }),
    )
    this.#busy.set(name, done)
  }

  #end(name: string, { againMs, failed, isSettled }: Result): void {
    this.#busy.delete(name)
    const isWanted = this.#again.delete(name)
    if (failed) {
      this.addAfter(name, this.#backOff(name))
    } else {
      this.#failures.delete(name)
      if (isWanted) this.add(name)
      else if (againMs !== undefined) this.addAfter(name, againMs, isSettled)
    }
    this.#schedule()
  }

  /**
   * Returns the back-off, which doubles with every consecutive failure. Up to 50 % is added at
   * random, so that the names don't all retry at once.
   */
  #backOff(name: string): number {
    const { backOffMs: firstMs, backOffMaxMs: maxMs, random } = this.#options
    const failures = (this.#failures.get(name) ?? 0) + 1
    this.#failures.set(name, failures)
    const ms = backoffMs(firstMs, maxMs, failures - 1)
    return ms + random.int(Math.max(1, Math.floor(ms / 2)))
  }
}
