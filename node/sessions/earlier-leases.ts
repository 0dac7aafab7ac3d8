import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import { FOR_EVER, NEVER } from './lease-times.ts'

interface Start {
  readonly epoch: number
  readonly nowMs: number
  /** The members of the configuration, including the leader. */
  readonly listed: Iterable<PeerId>
  readonly isQuorum: (has: (id: PeerId) => boolean) => boolean
  /** The length of this leader's leases. */
  readonly leaseMs: number
  /**
   * The longest time that a lease from an earlier leader is assumed to last. zkcluster 0.2 grants
   * leases of this length.
   */
  readonly longestMs: number
}

/**
 * What a member has reported about leases from earlier epochs (`LeaseMemory`). The times are
 * converted to the leader's clock.
 */
interface Statement {
  readonly unlistedEndMs: number
  /**
   * What the member's last leader told it about leases. Undefined if the member has restarted, or
   * if its last leader told it nothing.
   */
  readonly informed: { readonly epoch: number; readonly endMs: number } | undefined
}

/**
 * The leases from earlier leaders that may still be valid. `holders` are the members that may have
 * one. Their leases are over when all of them have joined this leader, or at `holdersEndMs` at the
 * latest. Members that this leader doesn't know may have leases until `othersEndMs`.
 */
interface Outstanding {
  readonly holders: readonly PeerId[]
  readonly holdersEndMs: number
  readonly othersEndMs: number
}

/**
 * Tells a new leader when the leases that earlier leaders granted have ended. A lease is a member's
 * time-limited permission to answer its clients. A member gives up its old lease before it joins
 * the new leader. So the leader can stop waiting when all members that may hold a lease have
 * joined. This class estimates the end in three ways, and uses the earliest result:
 *
 * 1. If the previous leader has joined, it names the members that hold its leases. Wait for those
 *    members. This applies whenever a leader has handed over its leadership.
 * 2. Assume that every member of the configuration holds a lease, and wait for all of them.
 *    Observers without a `server.N` entry may hold leases too, and the members that join report for
 *    how long.
 * 3. Wait for one lease length after the new leader began. No earlier leader has had a quorum since
 *    that moment, so no lease can last longer.
 */
export class EarlierLeases {
  readonly #start: Start
  readonly #listed: readonly PeerId[]
  readonly #joinedAtMs = new Map<PeerId, number>()
  readonly #statements = new Map<PeerId, Statement>()
  #named: Outstanding | undefined = undefined
  #endMs: number

  constructor(start: Start) {
    this.#start = start
    this.#listed = [...start.listed]
    this.#endMs = start.nowMs + start.longestMs
  }

  get endMs(): number {
    return this.#endMs
  }

  /**
   * Stops waiting for earlier leases to end. It is called when the leader has inherited no sessions
   * from earlier epochs, in which case those leases don't matter.
   */
  dismiss(): void {
    this.#endMs = NEVER
  }

  /**
   * Records that a member has joined. `notes` is what it said about leases when it introduced
   * itself. Only its first introduction in this epoch counts.
   */
  joined(member: PeerId, notes: PingNotes, nowMs: number): void {
    if (nowMs >= this.#endMs || this.#joinedAtMs.has(member)) return
    const endOf = (ms = 0): number => (ms === 0 ? NEVER : nowMs + ms)
    const epoch = notes['known-epoch']
    this.#joinedAtMs.set(member, nowMs)
    this.#statements.set(member, {
      unlistedEndMs: endOf(notes['unlisted-lease']),
      informed: epoch === undefined ? undefined : { epoch, endMs: endOf(notes['known-lease']) },
    })
    // Trust the member's list of lease holders only if the member led the immediately preceding
    // epoch. If there was an epoch in between, its leader may have granted other leases.
    if (notes['led-epoch'] === this.#start.epoch - 1) {
      this.#named = {
        holders: notes.holder ?? [],
        holdersEndMs: endOf(notes['holder-lease']),
        othersEndMs: endOf(notes['unnamed-lease']),
      }
    }
    const namedEndMs = this.#named === undefined ? FOR_EVER : this.#endOf(this.#named)
    // Never set the end of the earlier leases to a time in the past. The joining member, which may
    // be this leader itself, may have served clients under its old lease until this moment.
    this.#endMs = Math.max(nowMs, Math.min(this.#endMs, namedEndMs, this.#endByStatements()))
  }

  #endByStatements(): number {
    const { epoch, isQuorum, leaseMs, nowMs } = this.#start
    const all = [...this.#statements.values()]
    const known = all.flatMap(({ informed }) => informed ?? [])
    // A member is called informed if its last leader told it about leases. The reports of
    // uninformed members are only guesses. Ignore those reports if the uninformed voters can't form
    // a quorum by themselves, because every earlier quorum then included an informed voter.
    const isCovered = !isQuorum(id => this.#statements.get(id)?.informed === undefined)
    const counted = all.filter(({ informed }) => !isCovered || informed !== undefined)
    const othersEndMs = Math.max(...counted.map(({ unlistedEndMs }) => unlistedEndMs))
    const joinedMs = this.#endOf({ holders: this.#listed, holdersEndMs: FOR_EVER, othersEndMs })
    if (!isCovered && !known.some(each => each.epoch === epoch - 1)) return joinedMs
    return Math.min(joinedMs, Math.max(nowMs + leaseMs, ...known.map(({ endMs }) => endMs)))
  }

  #endOf({ holders, holdersEndMs, othersEndMs }: Outstanding): number {
    const joinedMs = Math.max(...holders.map(id => this.#joinedAtMs.get(id) ?? FOR_EVER))
    return Math.max(Math.min(joinedMs, holdersEndMs), othersEndMs)
  }
}
