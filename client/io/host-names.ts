/** Resolves host names again for each connection, because pods and machines move. */
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import { type HostPort, printHostPort } from '../../lib/wire/config-string.ts'
import type { Server } from '../strategy.ts'
import { waitAtMost } from './ports.ts'

/**
 * How long a connection waits for DNS. An answer that arrives later is kept for the next
 * connection.
 */
const LOOKUP_WAIT_MS = 1000

export type LookUp = (host: string) => Promise<readonly { readonly address: string }[]>

export class HostNameResolver {
  readonly #lookUp: LookUp
  /** The last known addresses of each host. */
  readonly #known = new Map<string, readonly string[]>()
  readonly #asking = new Map<string, Promise<void>>()
  readonly #failures = new Map<string, string>()

  constructor(lookUp: LookUp = async host => lookup(host, { all: true })) {
    this.#lookUp = lookUp
  }

  /** All addresses of all hosts, in the order of the hosts. */
  async find(servers: readonly HostPort[]): Promise<readonly Server[]> {
    const hosts = [...new Set(servers.map(({ host }) => host))].filter(host => isIP(host) === 0)
    await waitAtMost(LOOKUP_WAIT_MS, Promise.all(hosts.map(async host => this.#ask(host))))
    return servers.flatMap(({ host, port }) => {
      const addresses = isIP(host) === 0 ? (this.#known.get(host) ?? []) : [host]
      return addresses.map(address => {
        const name = printHostPort({ host: addresses.length > 1 ? address : host, port })
        return { host, port, address, name, mode: undefined, latencyMs: undefined }
      })
    })
  }

  /** The error messages for the host names whose DNS lookup has failed. */
  get failures(): readonly string[] {
    return [...this.#failures.values()]
  }

  async #ask(host: string): Promise<void> {
    const running = this.#asking.get(host)
    if (running !== undefined) return running
    const answer = this.#learn(host)
    this.#asking.set(host, answer)
    await answer
    this.#asking.delete(host)
  }

  async #learn(host: string): Promise<void> {
    try {
      const found = await this.#lookUp(host)
      this.#known.set(
        host,
        found.map(({ address }) => address),
      )
      this.#failures.delete(host)
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException
      this.#failures.set(host, message)
      // If the name no longer exists, forget its address, which may belong to another machine by
      // now. After any other DNS error, the last known address is still the best choice.
      if (code === 'ENOTFOUND') this.#known.delete(host)
    }
  }
}
