/**
 * A work queue of the clusters to reconcile, identified by name. Each name is queued at most once,
 * and only one worker handles it at a time. If a name is added while a worker is handling it, the
 * name is queued again afterwards. A failed reconciliation is retried with a back-off.
 *
 * A cluster is "settled" if its last reconciliation left nothing to do. While other clusters are
 * waiting, settled clusters get at most half of the reconciliations, so that they don't delay real
 * work.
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
  /** The maximum number of reconciliations per second, for all clusters together. */
  readonly ratePerSecond: number
  /**
   * The maximum number of concurrent reconciliations. If the API server is slow, additional
   * reconciliations would only slow each other down, and each would act on older data.
   */
  readonly workersMax: number
  readonly work: (name: string) => Promise<Result>
}

export interface Result {
  /**
   * The delay until the next reconciliation, unless an event comes first. If undefined, the cluster
   * is reconciled only at its next event. After a failure, the back-off applies instead.
   */
  readonly againMs: number | undefined
  readonly failed: boolean
  /**
   * True if the cluster needs no more work. The cluster then has a lower priority in the queue
   * until its next event.
   */
  readonly isSettled?: boolean
}

export class Queue {
  readonly #options: QueueOptions
  /** The names of the clusters that are due for reconciliation now, in order. */
  readonly #due = new Set<string>()
  /**
   * The clusters that are due for reconciliation now, although their last reconciliation left
   * nothing to do.
   */
  readonly #settled = new Set<string>()
  #isTurnOfSettled = false
  readonly #later = new Map<string, { readonly atMs: number; readonly alarm: Alarm }>()
  /**
   * The names of the clusters that are being reconciled. Each has a promise that resolves when its
   * reconciliation ends.
   */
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

  /** Queues the cluster with this name. It is reconciled as soon as the rate limit allows. */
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

  /** Queues the cluster with this name after a delay, unless it is already due earlier. */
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

  /**
   * Stops the queue, so that no further reconciliations start. Those in progress run to their end.
   */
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
   * Returns the delay before a retry, which doubles with every consecutive failure. Up to 50 % is
   * added at random, so that the clusters aren't all retried at once.
   */
  #backOff(name: string): number {
    const { backOffMs: firstMs, backOffMaxMs: maxMs, random } = this.#options
    const failures = (this.#failures.get(name) ?? 0) + 1
    this.#failures.set(name, failures)
    const ms = backoffMs(firstMs, maxMs, failures - 1)
    return ms + random.int(Math.max(1, Math.floor(ms / 2)))
  }
}
