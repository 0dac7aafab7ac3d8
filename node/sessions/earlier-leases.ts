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
   * The longest time that a lease from an earlier leader is assumed to last. Apache's members
   * serve this long without hearing from their leader.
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
   * What the member knows from its last leader: that leader's epoch, and the time by which all
   * leases from that epoch or earlier ones end. Undefined if the member has restarted, or if that
   * leader sent no such information.
   */
  readonly informed: { readonly epoch: number; readonly endMs: number } | undefined
}

/**
 * The leases from earlier leaders that may still be valid. `holders` are the members that may have
 * such a lease. Their leases are over when all of these members have joined this leader, or at
 * `holdersEndMs` at the latest. Members that aren't in `holders` may have leases until
 * `othersEndMs`.
 */
interface Outstanding {
  readonly holders: readonly PeerId[]
  readonly holdersEndMs: number
  readonly othersEndMs: number
}

/**
 * Tells a new leader when all leases that earlier leaders granted are over. A lease is a member's
 * time-limited permission to answer its clients. A member gives up its old lease before it joins
 * the new leader. So the leader can stop waiting when all members that may hold a lease have
 * joined. There are three ways to be sure, and the one that finishes first counts:
 *
 * 1. If the previous leader has joined, it names the members that hold its leases. Wait for those
 *    members. This applies whenever a leader has handed over its leadership.
 * 2. Wait until every member of the configuration has joined, and every member that an earlier
 *    leader had in its zoo.cfg. Observers without a `server.N` entry may hold leases too. The
 *    joining members report how long those leases may last, so also wait that long.
 * 3. Wait for the length of one lease, counted from the new leader's start. No earlier leader has
 *    had a quorum since then, so no earlier lease can last longer.
 */
export class EarlierLeases {
  readonly #start: Start
  /** The members that this leader lists, or that an earlier leader has listed. */
  readonly #listed: Set<PeerId>
  readonly #joinedAtMs = new Map<PeerId, number>()
  readonly #statements = new Map<PeerId, Statement>()
  #named: Outstanding | undefined = undefined
  #endMs: number

  constructor(start: Start) {
    this.#start = start
    this.#listed = new Set(start.listed)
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
    for (const id of notes['known-member'] ?? []) this.#listed.add(id)
    this.#statements.set(member, {
      unlistedEndMs: endOf(notes['unlisted-lease']),
      informed: epoch === undefined ? undefined : { epoch, endMs: endOf(notes['known-lease']) },
    })
    // A former leader reports which members hold its leases. That list is complete only if it led
    // the immediately preceding epoch. If there was an epoch in between, that epoch's leader may
    // have granted other leases.
    if (notes['led-epoch'] === this.#start.epoch - 1) {
      this.#named = {
        holders: notes.holder ?? [],
        holdersEndMs: endOf(notes['holder-lease']),
        othersEndMs: endOf(notes['unnamed-lease']),
      }
    }
    const namedEndMs = this.#named === undefined ? FOR_EVER : this.#endOf(this.#named)
    // The earlier leases can't have ended before `nowMs`. The member that is joining now may have
    // served clients under its old lease until this moment. That member may be this leader itself.
    this.#endMs = Math.max(nowMs, Math.min(this.#endMs, namedEndMs, this.#endByStatements()))
  }

  #endByStatements(): number {
    const { epoch, isQuorum, leaseMs, nowMs } = this.#start
    const all = [...this.#statements.values()]
    const known = all.flatMap(({ informed }) => informed ?? [])
    // A member is informed if its last leader told it about leases. An uninformed member can only
    // guess how long leases last. Ignore those guesses if the uninformed voters are too few for a
    // quorum. In that case, every earlier quorum included at least one informed voter.
    const isCovered = !isQuorum(id => this.#statements.get(id)?.informed === undefined)
    const counted = all.filter(({ informed }) => !isCovered || informed !== undefined)
    const othersEndMs = Math.max(...counted.map(({ unlistedEndMs }) => unlistedEndMs))
    const joinedMs = this.#endOf({
      holders: [...this.#listed],
      holdersEndMs: FOR_EVER,
      othersEndMs,
    })
    if (!isCovered && !known.some(each => each.epoch === epoch - 1)) return joinedMs
    return Math.min(joinedMs, Math.max(nowMs + leaseMs, ...known.map(({ endMs }) => endMs)))
  }

  #endOf({ holders, holdersEndMs, othersEndMs }: Outstanding): number {
    const joinedMs = Math.max(...holders.map(id => this.#joinedAtMs.get(id) ?? FOR_EVER))
    return Math.max(Math.min(joinedMs, holdersEndMs), othersEndMs)
  }
}
