import { invariant } from '../../../lib/base/invariant.ts'
import type { Metrics } from '../../../lib/base/metrics.ts'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { OnRefusal } from '../../../lib/wire/status/refusals.ts'
import type { Config } from '../../config/config.ts'
import type { Connection, Listener } from '../connections/connection.ts'
import type { MemoryBudget } from '../memory/budget.ts'

/**
 * The estimated memory use of one TLS handshake. All handshakes together may use half of the memory
 * that is allowed for clients.
 */
const HANDSHAKE_BYTES: number = 64 << 10

/** Clients retry every few seconds, so an older refusal only counts if the limit is reached. */
const REFUSING_MS = 10_000

const MEMORY_IS_SHORT = 'memory is short'

type Limits = Pick<
  Config['limits'],
  'maxClientConnections' | 'maxConnections' | 'outstandingHandshakes'
>

/** Counts connections per listener and client address. */
export class ConnectionLimits {
  readonly #limits: Limits
  readonly #memory: MemoryBudget
  readonly #metrics: Metrics
  readonly #warnings: WarningLimiter
  readonly #clock: Clock
  readonly #total = new Map<Listener, number>()
  readonly #byAddress = new Map<Listener, Map<string, number>>()
  #refused: { readonly reason: string; readonly atMs: number } | undefined = undefined

  /** TLS handshakes in progress. */
  handshakes = 0
  onRefusal: OnRefusal = () => {}

  constructor(
    limits: Limits,
    memory: MemoryBudget,
    metrics: Metrics,
    { clock, log }: { readonly clock: Clock; readonly log: Log },
  ) {
    this.#limits = limits
    this.#memory = memory
    this.#metrics = metrics
    this.#clock = clock
    this.#warnings = new WarningLimiter(log, clock)
  }

  /** Whether a client may connect. A refusal is counted and logged. */
  admits(listener: Listener, address: string): boolean {
    const reason = this.refusal(listener, address)
    if (reason === undefined) return true
    this.#metrics.connection_rejected.value++
    if (reason === MEMORY_IS_SHORT) this.onRefusal('memory', address, reason)
    else this.noteRefusal(reason, address)
    this.#warnings.warn('connection rejected', { client: address, reason })
    return false
  }

  /** Remembers a refusal for `problem`. */
  noteRefusal(reason: string, address: string = ''): void {
    this.onRefusal('connectionLimit', address, reason)
    this.#refused = { reason, atMs: this.#clock.monotonicMs() }
  }

  /** Returns the reason to refuse a connection, or undefined if it is admitted. */
  refusal(listener: Listener, address: string): string | undefined {
    const reached = this.#reachedLimit(listener, address)
    return reached ?? (this.#memory.admitsConnection(address) ? undefined : MEMORY_IS_SHORT)
  }

  /** Names a limit that keeps clients from connecting now. */
  get problem(): string | undefined {
    for (const [listener, addresses] of this.#byAddress) {
      for (const address of addresses.keys()) {
        const reached = this.#reachedLimit(listener, address)
        if (reached !== undefined) return reached
      }
    }
    const { reason, atMs = 0 } = this.#refused ?? {}
    return this.#clock.monotonicMs() - atMs < REFUSING_MS ? reason : undefined
  }

  #reachedLimit(listener: Listener, address: string): string | undefined {
    const { maxClientConnections, maxConnections } = this.#limits
    const total = this.#total.get(listener) ?? 0
    if (maxConnections > 0 && total >= maxConnections) {
      return `maxCnxns=${maxConnections} reached`
    }
    const own = this.#ofAddress(listener, address)
    const isReached = maxClientConnections > 0 && own >= maxClientConnections
    return isReached ? `maxClientCnxns=${maxClientConnections} reached by ${address}` : undefined
  }

  get isBusyShakingHands(): boolean {
    const { outstandingHandshakes } = this.#limits
    if (this.handshakes * HANDSHAKE_BYTES > this.#memory.clientsMaxBytes / 2) return true
    return outstandingHandshakes > 0 && this.handshakes >= outstandingHandshakes
  }

  entered({ listener, remote }: Connection): void {
    this.#total.set(listener, (this.#total.get(listener) ?? 0) + 1)
    this.enteredFrom(listener, remote.address)
  }

  left({ listener, remote }: Connection): void {
    const total = this.#total.get(listener) ?? 0
    invariant(total > 0, 'no connection leaves its port twice')
    this.#total.set(listener, total - 1)
    this.leftFrom(listener, remote.address)
  }

  enteredFrom(listener: Listener, address: string): void {
    let addresses = this.#byAddress.get(listener)
    if (addresses === undefined) this.#byAddress.set(listener, (addresses = new Map()))
    addresses.set(address, (addresses.get(address) ?? 0) + 1)
  }

  leftFrom(listener: Listener, address: string): void {
    const own = this.#ofAddress(listener, address)
    invariant(own > 0, 'no connection leaves its address twice')
    if (own > 1) this.#byAddress.get(listener)?.set(address, own - 1)
    else this.#byAddress.get(listener)?.delete(address)
  }

  #ofAddress(listener: Listener, address: string): number {
    return this.#byAddress.get(listener)?.get(address) ?? 0
  }
}
