/**
 * Resolves the names of members. Once a name has been resolved, its addresses are remembered.
 * Members must be able to reach each other even when DNS is down, which can happen when machines
 * fail.
 */
import type { Timers } from '../../lib/base/ports.ts'
import type { ConnectFailure, HostLookup } from './ports.ts'

/**
 * How long to wait for DNS before the cached addresses are used, if there are any. The name server
 * may be unreachable, for example if one of a member's networks has failed. The wait must be short,
 * because an attempt to connect to a member with several addresses is limited to one second in
 * total.
 */
const LOOKUP_WAIT_MS = 300

type Done = Parameters<HostLookup>[1]

interface PendingLookup {
  readonly waiting: Done[]
  /** Callers that wait for DNS itself, however long it takes. */
  readonly patient: (() => void)[]
  /**
   * The cached addresses that callers get instead of waiting for the lookup. This field is set when
   * the lookup has taken too long.
   */
  substitute: readonly string[] | undefined
}

export class NameCache {
  readonly #lookup: HostLookup
  readonly #timers: Pick<Timers, 'after'>
  readonly #known = new Map<string, readonly string[]>()
  /**
   * The running lookups. There is at most one for each name. Node.js runs only two lookups at once,
   * so repeated lookups for dead machines would block those for other names.
   */
  readonly #pending = new Map<string, PendingLookup>()

  constructor(lookup: HostLookup, timers: Pick<Timers, 'after'>) {
    this.#lookup = lookup
    this.#timers = timers
  }

  /**
   * Resolves a name. It fails only if no lookup of this name has ever succeeded. IPv4 addresses
   * come first, as in Java. A member resolves its own name in the same order, so the first address
   * is the one that it listens on.
   */
  readonly resolve: HostLookup = (name, done) => {
    const pending = this.#pending.get(name)
    if (pending === undefined) this.#ask(name, done)
    else if (pending.substitute === undefined) pending.waiting.push(done)
    else done(pending.substitute)
  }

  /** Calls `done` when DNS has answered or failed. It shares a lookup that is already running. */
  afterLookup(name: string, done: () => void): void {
    if (!this.#pending.has(name)) this.#ask(name, () => {})
    const pending = this.#pending.get(name)
    if (pending === undefined) done()
    else pending.patient.push(done)
  }

  /** The names that led to this address when they were last resolved. */
  namesAt(ip: string): readonly string[] {
    return [...this.#known].filter(([, ips]) => ips.includes(ip)).map(([name]) => name)
  }

  #ask(name: string, first: Done): void {
    const pending: PendingLookup = { waiting: [first], patient: [], substitute: undefined }
    const before = this.#known.get(name)
    const answer = (found: readonly string[] | ConnectFailure): void => {
      for (const done of pending.waiting.splice(0)) done(found)
    }
    const limit =
      before &&
      this.#timers.after(LOOKUP_WAIT_MS, () => {
        pending.substitute = before
        answer(before)
      })
    this.#pending.set(name, pending)
    this.#lookup(name, found => {
      limit?.cancel()
      this.#pending.delete(name)
      if (!('message' in found)) this.#known.set(name, ipv4First(found))
      answer(this.#known.get(name) ?? found)
      for (const done of pending.patient) done()
    })
  }
}

function ipv4First(ips: readonly string[]): readonly string[] {
  return ips.toSorted((a, b) => Number(a.includes(':')) - Number(b.includes(':')))
}
