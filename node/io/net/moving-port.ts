/**
 * A listening port that moves when its configured address changes. Connected clients stay
 * connected.
 */
import type { Log } from '../../../lib/base/ports.ts'
import {
  findMember,
  type HostPort,
  isSameHostPort,
  type Membership,
} from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'

/** Accepts connections at one address. */
export interface AddressListener {
  readonly port: number
  stopAccepting(): void
  /** Resolves when the last connection has closed. */
  drained(): Promise<void>
}

export interface MovingPortOptions {
  /** Name of the port in log messages. */
  readonly name: string
  /** Rejects when the address cannot be bound. */
  readonly open: (address: HostPort) => Promise<AddressListener>
  readonly retryMs: number
  readonly log: Log
}

export class MovingPort {
  readonly #options: MovingPortOptions
  /** Earlier addresses, which may still have connections. */
  readonly #former: AddressListener[] = []
  #current: AddressListener | undefined
  /**
   * The address at which `#current` listens. During a move it differs from `#address`, until the
   * new address has been bound.
   */
  #bound: HostPort | undefined
  #address: HostPort | undefined
  /**
   * The number of times that the address has changed. A pending attempt to bind uses this number to
   * notice that its address is outdated.
   */
  #moves = 0
  #isStopped = false

  /**
   * `current` is a port that already listens at `address`. Without it, nothing is bound until
   * `moveTo` is called.
   */
  constructor(options: MovingPortOptions, current?: AddressListener, address?: HostPort) {
    this.#options = options
    this.#current = current
    this.#bound = address
    this.#address = address
  }

  /** The bound port, or 0 while there is none. */
  get port(): number {
    return this.#current?.port ?? 0
  }

  /** The address where it listens, or will listen once it can bind. */
  get address(): HostPort | undefined {
    return this.#address
  }

  /**
   * Moves the port to `address`, and retries until that address is bound. The old address keeps
   * accepting connections until then, unless both addresses have the same port number.
   */
  moveTo(address: HostPort): void {
    const former = this.#address
    if (this.#isStopped) return
    if (isSameHostPort(former, address)) return
    if (former !== undefined) {
      const { name, log } = this.#options
      log.info('a port moves', { name, host: address.host, port: address.port })
    }
    this.#address = address
    const move = ++this.#moves
    if (isSameHostPort(this.#bound, address)) return
    // Release the port first if its number stays the same. A port can't be bound on a wildcard
    // address and on a specific address at once.
    if (address.port === this.#bound?.port) this.#leave()
    this.#bind(move, address, true)
  }

  stopAccepting(): void {
    this.#isStopped = true
    this.#leave()
  }

  async drained(): Promise<void> {
    for (const listener of this.#former) await listener.drained()
  }

  #leave(): void {
    if (this.#current === undefined) return
    this.#current.stopAccepting()
    this.#former.push(this.#current)
    this.#current = undefined
    this.#bound = undefined
  }

  #bind(move: number, address: HostPort, isFirst: boolean): void {
    const { name, open, retryMs, log } = this.#options
    const isVoid = (): boolean => this.#isStopped || move !== this.#moves
    open(address).then(
      listener => {
        if (isVoid()) {
          listener.stopAccepting()
          return
        }
        this.#leave()
        this.#current = listener
        this.#bound = address
      },
      (error: unknown) => {
        if (isVoid()) return
        const { host, port } = address
        // The network for this address may be down for a long time, so log only the first failure.
        if (isFirst) log.error('a port cannot be bound', { name, host, port, error: String(error) })
        setTimeout(() => {
          if (!isVoid()) this.#bind(move, address, false)
        }, retryMs).unref()
      },
    )
  }
}

/**
 * Moves the client port to the address in the member's own `server.N` line, when a new
 * configuration comes into force (quorum.md "Activating a configuration").
 */
export function followOwnServerLine(port: MovingPort, membership: Membership, me: PeerId): void {
  const wanted = findMember(membership, me)?.clientAddress
  if (wanted !== undefined) port.moveTo(wanted)
}
