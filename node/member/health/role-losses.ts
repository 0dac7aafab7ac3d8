/** Counts how often a member that served has lost its role unexpectedly. */
import type { Clock } from '../../../lib/base/ports.ts'
import { type RoleLoss, SETBACKS_KEPT_MS, SETBACKS_MAX } from '../../../lib/wire/status/setbacks.ts'
import type { Role } from '../../zab/effects.ts'

export class RoleLosses {
  /** The number of losses since the member started. */
  total = 0
  /** Called when the member begins to lead, even before it serves, and when it stops leading. */
  onLeading: (isLeading: boolean) => void = () => {}
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #hasObserverMasters: boolean
  #role: Role = 'looking'
  #isServing = false
  #epoch: number | undefined = undefined
  #losses: readonly (Omit<RoleLoss, 'agoMs'> & { readonly atMs: number })[] = []

  constructor(clock: Pick<Clock, 'monotonicMs'>, hasObserverMasters: boolean) {
    this.#clock = clock
    this.#hasObserverMasters = hasObserverMasters
  }

  served(): void {
    this.#isServing = true
  }

  /** Notes the epoch in which the member now serves. The same epoch means the same leader. */
  joined(epoch: number): void {
    this.#losses = this.#losses.map(loss => {
      const { cause, ...own } = loss
      if (cause !== 'unknown') return loss
      return epoch === this.#epoch ? own : { ...own, cause: 'leader' }
    })
    this.#epoch = epoch
  }

  became(role: Role, reason: string, isHandOver: boolean): void {
    const wasLeader = this.#role === 'leading'
    // An observer master doesn't announce its restart, so its observers can't tell it from a crash.
    const mayBePlanned = isHandOver || (this.#role === 'observing' && this.#hasObserverMasters)
    if (this.#isServing && !mayBePlanned) {
      const loss = { wasLeader, reason, atMs: this.#clock.monotonicMs() }
      const isOpen = !wasLeader && this.#epoch !== undefined
      const latest = isOpen ? ({ ...loss, cause: 'unknown' } as const) : loss
      this.#losses = [latest, ...this.#losses].slice(0, SETBACKS_MAX)
      this.total++
    }
    this.#isServing = false
    this.#role = role
    if (wasLeader !== (role === 'leading')) this.onLeading(!wasLeader)
  }

  /** The latest loss comes first. */
  recent(): readonly RoleLoss[] {
    const nowMs = this.#clock.monotonicMs()
    return this.#losses
      .map(({ atMs, ...loss }) => ({ ...loss, agoMs: Math.round(nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < SETBACKS_KEPT_MS)
  }
}
