/**
 * A work queue of the clusters to reconcile, identified by name. Each name is queued at most once,
 * and only one worker handles it at a time. If a name is added while a worker is handling it, the
 * name is queued again afterwards. A failed reconciliation is retried with a back-off.
 *
 * Clusters wait in three lanes, which take turns. So neither a hundred periodic checks nor a
 * hundred new or broken clusters delay the reaction to an edit, or to a new failure.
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
   * The maximum number of concurrent reconciliations while the API server is busy. Additional ones
   * would then only slow each other down, and each would act on older data.
   */
  readonly workersMax: number
  /**
   * Whether many requests are waiting for the API server. If not, the workers are waiting for
   * members that don't answer, which is no reason to hold up other clusters.
   */
  readonly isApiBusy: () => boolean
  /** `expectsWork` is true for an urgent cluster, and after a pass that has failed or has more. */
  readonly work: (name: string, expectsWork: boolean) => Promise<ReconcileResult>
}

export interface ReconcileResult {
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
  /** True if the next step can follow at once. An urgent cluster then stays urgent. */
  readonly hasMore?: boolean
}

export class WorkQueue {
  readonly #options: QueueOptions
  /** The names of the clusters that are due for reconciliation now, in order. */
  readonly #due = new Set<string>()
  /**
   * The clusters that are due for reconciliation now, although their last reconciliation left
   * nothing to do.
   */
  readonly #settled = new Set<string>()
  /** The clusters that are due now and are in `#urgent`. */
  readonly #prompt = new Set<string>()
  /** The lanes, starting with the one that has waited longest for its turn. */
  #lanes = [this.#prompt, this.#due, this.#settled]
  /** The clusters that a user has edited, or that were settled until their latest event. */
  readonly #urgent = new Set<string>()
  readonly #last = new Map<string, ReconcileResult>()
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
    return this.#prompt.size + this.#due.size + this.#settled.size
  }

  /** Queues the cluster with this name. It is reconciled as soon as the rate limit allows. */
  add(name: string, isEdit: boolean = false): void {
    if (this.#isStopped) return
    if (isEdit || this.#last.get(name)?.isSettled === true) this.#urgent.add(name)
    if (this.#busy.has(name)) {
      this.#again.add(name)
      return
    }
    this.#forgetLater(name)
    this.#settled.delete(name)
    if (this.#urgent.has(name)) {
      this.#due.delete(name)
      this.#prompt.add(name)
    } else this.#due.add(name)
    this.#schedule()
  }

  /** Queues the cluster with this name after a delay, unless it is already due earlier. */
  addAfter(name: string, ms: number, isSettled: boolean = false): void {
    if (this.#isStopped || this.#due.has(name) || this.#prompt.has(name)) return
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
    for (const lane of this.#lanes) lane.clear()
    this.#again.clear()
  }

  #forgetLater(name: string): void {
    this.#later.get(name)?.alarm.cancel()
    this.#later.delete(name)
  }

  #schedule(): void {
    if (this.#pump !== undefined || this.depth === 0) return
    const { clock, timers } = this.#options
    const waitMs = Math.max(0, this.#nextSlotMs - clock.monotonicMs())
    this.#pump = timers.after(waitMs, () => {
      this.#pump = undefined
      this.#begin()
      this.#schedule()
    })
  }

  #begin(): void {
    const { clock, ratePerSecond, workersMax, isApiBusy, work } = this.#options
    const lane = this.#lanes.find(each => each.size > 0)
    const [name] = lane ?? []
    if (lane === undefined || name === undefined) return
    this.#nextSlotMs = clock.monotonicMs() + 1000 / ratePerSecond
    if (this.#busy.size >= workersMax && isApiBusy()) return
    this.#lanes = [...this.#lanes.filter(each => each !== lane), lane]
    for (const each of this.#lanes) each.delete(name)
    const isUrgent = this.#urgent.delete(name)
    const last = this.#last.get(name)
    const done = work(name, isUrgent || last?.hasMore === true || last?.failed === true).then(
      result => this.#end(name, result, isUrgent),
      () => this.#end(name, { againMs: undefined, failed: true }, isUrgent),
    )
    this.#busy.set(name, done)
  }

  #end(name: string, result: ReconcileResult, wasUrgent: boolean): void {
    const { againMs, failed, isSettled, hasMore } = result
    this.#busy.delete(name)
    if (againMs === undefined && !failed) this.#last.delete(name)
    else this.#last.set(name, result)
    if (wasUrgent && hasMore === true && !failed) this.#urgent.add(name)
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
