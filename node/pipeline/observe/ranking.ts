/**
 * Counts the load by client and by path, for `/commands/top`. It counts only for a few seconds
 * after a query. At other times `counts` is undefined, and a request costs just one comparison.
 */
import { hostAndPort } from '../../../lib/base/java-format.ts'
import { largestItems } from '../../../lib/base/largest.ts'
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import { hex, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import {
  type ClientRates,
  LOAD_FIGURES,
  LOAD_MEASURING_MS,
  type MemberLoadRanking,
  RANKED_CLIENTS_MAX,
  UNKNOWN_USER,
  type UserRates,
} from '../../../lib/wire/status/top.ts'
import { PathTallies } from './path-tallies.ts'
import { pathsInRequest } from './request-paths.ts'
import { LoadTally } from './tally.ts'

/** The fields of a client connection that `LoadRanker` uses. */
interface Client {
  readonly remote: { readonly address: string; readonly port: number }
  readonly sessionId: SessionId
  readonly isOpen: boolean
}

/**
 * The maximum number of connections whose load is counted separately. The load of any further
 * connection is counted under its IP address. Addresses beyond `ADDRESSES_MAX` share one row.
 */
export const RANKED_CONNECTIONS_MAX = 4096
const ADDRESSES_MAX = 1024
const OTHER_ADDRESSES = 'other addresses'
/** The shortest period that is measured. A query that comes sooner gets the previous answer. */
const MEASURED_MIN_MS = 900
/**
 * The offset of the path in a notification, after the frame length, reply header, type and state.
 */
const EVENT_PATH_AT = 28
/** The size of a request's frame length, xid and type. */
const REQUEST_HEAD_BYTES = 12

const NOTHING: MemberLoadRanking = { seconds: 0, clients: [], users: [], paths: [] }

/** Returns the names under which a client has logged in, or '' if it hasn't. */
type UserOf = (client: Client) => string

/** The connections of one user from one IP address that aren't counted separately. */
interface Group {
  readonly address: string
  readonly user: string
}

export class LoadRanker {
  /**
   * The load that has been counted since `ask()` last computed the rates. Undefined if nobody has
   * called `ask()` recently, because nothing is counted then.
   */
  counts: LoadCounts | undefined = undefined
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'after'>
  readonly #userOf: UserOf
  #last: MemberLoadRanking = NOTHING
  #askedAtMs = 0

  constructor(
    { clock, timers }: { readonly clock: Clock; readonly timers: Pick<Timers, 'after'> },
    userOf: UserOf = () => '',
  ) {
    this.#userOf = userOf
    this.#clock = clock
    this.#timers = timers
  }

  /**
   * Returns the request rates of the latest measuring period, which lasts from one call to the
   * next. The first call only starts the counting, and returns no rows.
   */
  ask(): MemberLoadRanking {
    const nowMs = this.#clock.monotonicMs()
    const { counts } = this
    this.#askedAtMs = nowMs
    if (counts === undefined) this.#endIfUnasked()
    else if (nowMs - counts.beganMs < MEASURED_MIN_MS) return this.#last
    else this.#last = counts.top((nowMs - counts.beganMs) / 1000)
    this.counts = new LoadCounts(nowMs, this.#userOf)
    return this.#last
  }

  #endIfUnasked(): void {
    const leftMs = this.#askedAtMs + LOAD_MEASURING_MS - this.#clock.monotonicMs()
    if (leftMs > 0) {
      this.#timers.after(Math.ceil(leftMs), () => this.#endIfUnasked())
      return
    }
    this.counts = undefined
    this.#last = NOTHING
  }
}

/** The load that is counted during one measuring period, by client and by path. */
export class LoadCounts {
  readonly beganMs: number
  readonly paths: PathTallies = new PathTallies()
  readonly #connections = new Map<Client, LoadTally>()
  readonly #addresses = new Map<string, [Group, LoadTally]>()
  readonly #userOf: UserOf

  constructor(beganMs: number, userOf: UserOf = () => '') {
    this.#userOf = userOf
    this.beganMs = beganMs
  }

  /**
   * Counts a request whose body is bytes[start, end). Each operation in a multi is counted under
   * its own path.
   */
  request(
    client: Client,
    type: number,
    isWrite: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
    replyBytes: number,
  ): void {
    if (type === OpCode.ping) return
    const writes = Number(isWrite)
    const own = this.#of(client)
    own.requests++
    own.writes += writes
    own.bytes += REQUEST_HEAD_BYTES + end - start + replyBytes
    const mentions = pathsInRequest(type, bytes, start, end)
    const isRestoring = type === OpCode.setWatches || type === OpCode.setWatches2
    for (const { start, length, sizeBytes, setsWatch } of mentions) {
      const tally = this.paths.of(bytes, start, length)
      if (!isRestoring) tally.requests++
      tally.writes += writes
      tally.bytes += sizeBytes + (REQUEST_HEAD_BYTES + replyBytes) / mentions.length
      if (!setsWatch) continue
      tally.watches++
      own.watches++
    }
  }

  /** Counts a watch notification. `frame` must start with the length field. */
  event(client: Client, frame: Uint8Array, length: number): void {
    this.eventsOfPath(frame, length, 1)
    this.eventsOfClient(client, 1, length)
  }

  /** Counts a notification for `count` clients under its path only. */
  eventsOfPath(frame: Uint8Array, length: number, count: number): void {
    const path = this.paths.of(frame, EVENT_PATH_AT + 4, intAt(frame, EVENT_PATH_AT))
    path.events += count
    path.bytes += count * length
  }

  eventsOfClient(client: Client, count: number, bytes: number): void {
    const own = this.#of(client)
    own.events += count
    own.bytes += bytes
  }

  /** Returns the ranking of the period. Call this only once. */
  top(seconds: number): MemberLoadRanking {
    const tallies: [Client | Group, LoadTally][] = []
    for (const [client, tally] of this.#connections) {
      // Count the load of a closed connection under its IP address. A client may open thousands of
      // short connections. Each of them is too small to appear in the ranking, but their total can
      // appear.
      if (client.isOpen) tallies.push([client, tally])
      else this.#ofAddress(client, RANKED_CONNECTIONS_MAX).add(tally)
    }
    tallies.push(...this.#addresses.values())
    const first = LOAD_FIGURES.flatMap(name =>
      largestItems(tallies, RANKED_CLIENTS_MAX, ([, each]) => each[name]),
    )
    const clients = [...new Set(first)].map(([client, tally]): ClientRates => {
      const rates = tally.per(seconds)
      const name = this.#nameOf(client)
      const user = name !== '' && { user: name }
      if ('address' in client) return { address: client.address, session: null, ...user, ...rates }
      const { remote, sessionId } = client
      return {
        address: hostAndPort(remote.address, remote.port),
        session: hex(sessionId),
        ...user,
        ...rates,
      }
    })
    const [users, paths] = [this.#users(tallies, seconds), this.paths.rows(seconds)]
    return { seconds: Math.round(seconds * 1000) / 1000, clients, users, paths }
  }

  /** Adds up the load of each user. Many small clients of one application only show up here. */
  #users(tallies: readonly [Client | Group, LoadTally][], seconds: number): UserRates[] {
    const sums = new Map<string, LoadTally>()
    for (const [client, tally] of tallies) {
      const name = this.#nameOf(client)
      if (!sums.has(name)) sums.set(name, new LoadTally())
      sums.get(name)?.add(tally)
    }
    const all = [...sums]
    const first = LOAD_FIGURES.flatMap(name =>
      largestItems(all, RANKED_CLIENTS_MAX, ([, each]) => each[name]),
    )
    return [...new Set(first)].map(([user, sum]) => ({ user: user || null, ...sum.per(seconds) }))
  }

  #nameOf(client: Client | Group): string {
    return 'address' in client ? client.user : this.#userOf(client)
  }

  #of(client: Client): LoadTally {
    let tally = this.#connections.get(client)
    if (tally !== undefined) return tally
    if (this.#connections.size >= RANKED_CONNECTIONS_MAX) return this.#ofAddress(client, 0)
    this.#connections.set(client, (tally = new LoadTally()))
    return tally
  }

  /**
   * Returns the counters for the client's IP address and user. Only `ADDRESSES_MAX` of these get
   * their own counters, and all others share one set. `more` raises that limit for this call.
   */
  #ofAddress(client: Client, more: number): LoadTally {
    const addresses = this.#addresses
    const [{ address }, user] = [client.remote, this.#userOf(client)]
    const own = user === '' ? address : `${address} ${user}`
    const fits = addresses.size < ADDRESSES_MAX + more || addresses.has(own)
    const key = fits ? own : OTHER_ADDRESSES
    let entry = addresses.get(key)
    if (entry === undefined) {
      const group = fits ? { address, user } : { address: OTHER_ADDRESSES, user: UNKNOWN_USER }
      addresses.set(key, (entry = [group, new LoadTally()]))
    }
    return entry[1]
  }
}
