/** The currently known servers, and which of them a client prefers. */
import type { HostPort } from '../../lib/wire/config-string.ts'
import { type Chooser, type Server, STRATEGIES, type Strategy } from '../strategy.ts'
import { HostNameResolver } from './host-names.ts'
import { waitAtMost } from './ports.ts'
import { probeServer, type TlsOptions } from './sockets.ts'

/**
 * The shortest time that `ask` waits for the remaining servers after the first one has answered.
 * The wait is four times as long as that first answer took, if that is longer.
 */
const WAIT_MIN_MS = 250

export class ServerChoice {
  readonly strategy: Strategy
  /** Returns the TLS options of the next connection. Throws if they are not available. */
  readonly tls: () => TlsOptions | undefined
  readonly #chooser: Chooser
  readonly #names = new HostNameResolver()
  readonly #given: readonly HostPort[]
  #found: readonly HostPort[] = []
  #isFound = false

  constructor(
    given: readonly HostPort[],
    strategy: Strategy,
    chooser: Chooser,
    tls: () => TlsOptions | undefined,
  ) {
    this.#given = given
    this.strategy = strategy
    this.#chooser = chooser
    this.tls = tls
  }

  /** Sets the servers that the ensemble's configuration names. */
  found(servers: readonly HostPort[]): void {
    this.#found = servers
    this.#isFound = true
  }

  /**
   * Records that no server could be reached. After each such failure, the client switches between
   * two server lists: the one in its connect string and the one in the ensemble's configuration. It
   * can't rely on the configuration alone, because the host names there may be valid only inside
   * the ensemble's network.
   */
  allFailed(): void {
    this.#isFound = !this.#isFound && this.#found.length > 0
  }

  /** Returns all servers in order of preference. Throws if no name has an address. */
  async inOrder(): Promise<readonly Server[]> {
    const found = await this.#names.find(this.#isFound ? this.#found : this.#given)
    if (found.length === 0) {
      throw new Error(this.#names.failures.join(', ') || 'host names are still being looked up')
    }
    const servers = this.strategy.isAsking === true ? await this.ask(found) : found
    return this.strategy.choose(servers, this.#chooser)
  }

  /**
   * Probes the servers, and returns them with their mode and latency. A server that answers too
   * slowly is returned without those values.
   */
  async ask(servers: readonly Server[]): Promise<readonly Server[]> {
    const tls = this.tls()
    const startedMs = performance.now()
    const answers = new Map<Server, Server>()
    // Probe the servers in a random order. The server that is probed first tends to show the lowest
    // latency, so with a fixed order, all clients would prefer the same server.
    const asked = STRATEGIES.random.choose(servers, this.#chooser).map(async server => {
      const { isServing, mode } = await probeServer(server, tls)
      if (!isServing) throw new Error(`${server.name} does not serve`)
      answers.set(server, { ...server, mode, latencyMs: performance.now() - startedMs })
    })
    const all = Promise.allSettled(asked)
    // Wait for the first server that reports that it is serving. If none does, `Promise.any`
    // rejects, which we ignore.
    await Promise.any(asked).catch(() => {})
    await waitAtMost(Math.max(WAIT_MIN_MS, 4 * (performance.now() - startedMs)), all)
    return servers.map(server => answers.get(server) ?? server)
  }
}
