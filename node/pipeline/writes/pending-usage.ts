/**
 * What proposed transactions will add to the usage of each quota. Without this, a multi or a burst
 * of writes would be compared with the usage before it, and could go far beyond a hard limit.
 */
import { RingQueue } from '../../../lib/base/ring.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import type { Size } from '../../tree/quota.ts'

interface Charge extends Readonly<Size> {
  readonly zxid: Zxid
  /** The path of the subtree that has the quota. */
  readonly subject: string
}

const NOTHING: Readonly<Size> = { count: 0, bytes: 0 }

export class PendingUsage {
  readonly #totals = new Map<string, Readonly<Size>>()
  /** The charges of the transaction that is being prepared. */
  readonly #current: Charge[] = []
  readonly #proposed = new RingQueue<Charge>()

  /** The result is negative if the transactions will free more than they add. */
  of(subject: string): Readonly<Size> {
    return this.#totals.get(subject) ?? NOTHING
  }

  charge(charge: Charge): void {
    this.#current.push(charge)
    this.#add(charge, 1)
  }

  keep(): void {
    while (this.#current.length > 0) this.#proposed.push(this.#current.pop()!)
  }

  undo(): void {
    while (this.#current.length > 0) this.#add(this.#current.pop()!, -1)
  }

  /** Drops the charges up to `zxid`, which the quotas' statistics contain now. */
  applied(zxid: Zxid): void {
    for (let next = this.#proposed.peek(); next !== undefined; next = this.#proposed.peek()) {
      if (next.zxid > zxid) break
      this.#proposed.shift()
      this.#add(next, -1)
    }
  }

  #add({ subject, count, bytes }: Charge, sign: 1 | -1): void {
    const before = this.of(subject)
    const total = { count: before.count + sign * count, bytes: before.bytes + sign * bytes }
    if (total.count === 0 && total.bytes === 0) this.#totals.delete(subject)
    else this.#totals.set(subject, total)
  }
}
