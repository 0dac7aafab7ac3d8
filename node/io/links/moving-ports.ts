/**
 * The ports at which other members reach this one. Each port moves to a new address when the
 * configuration changes.
 */
import { type HostPort, isSameHostPort } from '../../../lib/wire/config-string.ts'
import { type AddressListener, MovingPort, type MovingPortOptions } from '../net/moving-port.ts'

export class MovingPorts {
  readonly #options: MovingPortOptions
  #ports: readonly MovingPort[]
  #isStopped = false

  /**
   * `opened` lists the ports that are already bound. No other port is bound until `follow` is
   * called.
   */
  constructor(options: MovingPortOptions, opened: readonly [HostPort, AddressListener][] = []) {
    this.#options = options
    this.#ports = opened.map(([address, current]) => new MovingPort(options, current, address))
  }

  /**
   * Opens the ports, and rejects if none can be bound. One bound port is enough to start. Binding
   * the others is retried indefinitely.
   */
  static async open(
    options: MovingPortOptions,
    addresses: readonly HostPort[],
  ): Promise<MovingPorts> {
    const wanted = distinct(addresses)
    const tried = await Promise.allSettled(wanted.map(options.open))
    const opened: [HostPort, AddressListener][] = []
    const failures: unknown[] = []
    for (const [i, each] of tried.entries()) {
      if (each.status === 'fulfilled') opened.push([wanted[i]!, each.value])
      else failures.push(each.reason)
    }
    if (opened.length === 0) throw failures[0]
    const ports = new MovingPorts(options, opened)
    ports.follow(addresses)
    return ports
  }

  /** From now on, listens at exactly these addresses. */
  follow(addresses: readonly HostPort[]): void {
    if (this.#isStopped) return
    const added = distinct(addresses).filter(
      address => !this.#ports.some(port => isSameHostPort(port.address, address)),
    )
    const kept: MovingPort[] = []
    for (const port of this.#ports) {
      const isWanted = addresses.some(address => isSameHostPort(port.address, address))
      const next = isWanted ? undefined : added.shift()
      if (next !== undefined) port.moveTo(next)
      if (isWanted || next !== undefined) kept.push(port)
      else port.stopAccepting()
    }
    for (const address of added) {
      const port = new MovingPort(this.#options)
      port.moveTo(address)
      kept.push(port)
    }
    this.#ports = kept
  }

  stopAccepting(): void {
    this.#isStopped = true
    for (const port of this.#ports) port.stopAccepting()
  }
}

function distinct(addresses: readonly HostPort[]): HostPort[] {
  return addresses.filter(
    (address, i) => addresses.findIndex(a => isSameHostPort(a, address)) === i,
  )
}
