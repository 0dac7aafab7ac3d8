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
  /** The length of the leases that version 0.2 grants. */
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
 * The earlier leases that may still be valid. They end when all `holders` have joined this leader,
 * or at `holdersEndMs` at the latest. In either case the leader must also wait until `othersEndMs`,
 * for leases whose holders it doesn't know.
 */
interface Outstanding {
  readonly holders: readonly PeerId[]
  readonly holdersEndMs: number
  readonly othersEndMs: number
}

/**
 * Tells a new leader when the leases of earlier leaders have ended. A member gives up its old lease
 * before it joins, so the leader can stop waiting once all members that may hold a lease have
 * joined. It estimates the end in three ways, and uses the earliest result:
 *
 * 1. The previous leader has joined, and names the members that hold its leases. That is the case
 *    after every hand-over.
 * 2. Otherwise, every member of the configuration counts as a holder. The members that join report
 *    how long observers without a `server.N` entry may still hold leases.
 * 3. No earlier leader had a quorum after this one began, so all earlier leases have ended when the
 *    length of one lease has passed since then.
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
   * Stops waiting for earlier leases to end. Called when the leader has inherited no session from
   * earlier epochs, so that those leases can't matter.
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
    // Trust the list of holders only if the member led the previous epoch. If there was an epoch in
    // between, its leader may have granted other leases.
    if (notes['led-epoch'] === this.#start.epoch - 1) {
      this.#named = {
        holders: notes.holder ?? [],
        holdersEndMs: endOf(notes['holder-lease']),
        othersEndMs: endOf(notes['unnamed-lease']),
      }
    }
    const namedEndMs = this.#named === undefined ? FOR_EVER : this.#endOf(this.#named)
    // Never move the end to before now. The joining member, which may be this leader itself, may
    // have been serving clients under its old lease until this moment.
    this.#endMs = Math.max(nowMs, Math.min(this.#endMs, namedEndMs, this.#endByStatements()))
  }

  #endByStatements(): number {
    const { epoch, isQuorum, leaseMs, nowMs } = this.#start
    const all = [...this.#statements.values()]
    const known = all.flatMap(({ informed }) => informed ?? [])
    // A member is informed if its last leader told it about leases. If the uninformed voters are
    // too few for a quorum, every earlier quorum included an informed voter. In that case, ignore
    // the uninformed members, which can only guess.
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
