import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import { NEVER, wholeMs } from './lease-times.ts'
import type { LostLease } from './lost-leases.ts'

interface Led {
  readonly epoch: number
  readonly granted: readonly LostLease[]
  readonly earlierEndMs: number
}

/**
 * What a member remembers about leases from one role to the next. The member reports this to each
 * new leader, which works out when the earlier leases end (`EarlierLeases`). None of it is stored
 * on disk.
 */
export class LeaseMemory {
  /**
   * The time by which the leases of members without a `server.N` entry will have ended. The next
   * leader must be told, because its configuration doesn't list those members.
   */
  #othersEndMs: number
  /**
   * The time by which the leases of members without a `server.N` entry will have ended. It is based
   * only on what this member has seen itself. Its leader may not know of those leases yet.
   */
  #unlistedEndMs = NEVER
  /**
   * The epoch and lease length of this member's last leader. Undefined if that leader said nothing
   * about its leases.
   */
  #informed: { readonly epoch: number; readonly leaseMs: number } | undefined = undefined
  #led: Led | undefined = undefined

  /**
   * This member may have granted leases before it restarted. `othersEndMs` is the time by which
   * those will have ended.
   */
  constructor(othersEndMs: number) {
    this.#othersEndMs = othersEndMs
  }

  get unlistedEndMs(): number {
    return this.#unlistedEndMs
  }

  /** Records that a member without a `server.N` entry may hold a lease until `endMs`. */
  unlistedUntil(endMs: number): void {
    this.#unlistedEndMs = Math.max(this.#unlistedEndMs, endMs)
  }

  /**
   * Stores what the leader has said about leases. This replaces what earlier leaders said, because
   * an established leader also accounts for the leases that its predecessors granted.
   */
  inform(epoch: number, leaseMs: number, othersEndMs: number): void {
    this.#informed = { epoch, leaseMs }
    this.#othersEndMs = othersEndMs
  }

  /**
   * Records that this member joins a leader. `leaseMs` is that leader's longest lease, if it
   * reports one.
   */
  follow(leaseMs: number | undefined): void {
    if (leaseMs !== this.#informed?.leaseMs) this.#informed = undefined
  }

  /** Records the outstanding leases when this member's leadership ends. */
  led(led: Led): void {
    this.#led = led
  }

  notes(nowMs: number): PingNotes {
    const othersMs = wholeMs(this.#othersEndMs - nowMs)
    const informed = this.#informed
    return {
      'unlisted-lease': Math.max(othersMs, wholeMs(this.#unlistedEndMs - nowMs)),
      ...(informed && {
        'known-epoch': informed.epoch,
        'known-lease': Math.max(wholeMs(informed.leaseMs), othersMs),
      }),
      ...(this.#led && notesOfLeader(this.#led, nowMs)),
    }
  }
}

function notesOfLeader({ epoch, granted, earlierEndMs }: Led, nowMs: number): PingNotes {
  const unnamed = granted.filter(({ holders }) => holders === undefined)
  return {
    'led-epoch': epoch,
    holder: granted.flatMap(({ holders }) => [...(holders ?? [])]),
    'holder-lease': wholeMs(Math.max(...granted.map(({ endMs }) => endMs)) - nowMs),
    'unnamed-lease': wholeMs(Math.max(earlierEndMs, ...unnamed.map(({ endMs }) => endMs)) - nowMs),
  }
}
