/** Connections over TCP and TLS, one at a time, to the servers that the strategy chooses. */
import type { Socket } from 'node:net'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import type { LinkEvents, Transport } from '../driver.ts'
import type { Server } from '../strategy.ts'
import type { ServerChoice } from './server-choice.ts'
import { openSocket } from './sockets.ts'

export class SocketTransport implements Transport {
  readonly #choice: ServerChoice
  /**
   * The servers that are still to be tried. The list is filled again after a successful connection,
   * and when all servers have been tried.
   */
  #left: readonly Server[] = []
  /**
   * The server that was dialed last. When its connection is lost, the other servers are tried
   * first.
   */
  #current: Server | undefined = undefined
  #wanted: Server | undefined = undefined
  /** True if no server has accepted the client since the servers' host names were last resolved. */
  #isRefused = false
  #link: LinkEvents | undefined = undefined
  #socket: Socket | undefined = undefined
  /**
   * The reason for each server's last failure. Failures that concern all servers have the key ''.
   */
  readonly #failures = new Map<string, string>()

  constructor(choice: ServerChoice) {
    this.#choice = choice
  }

  get server(): string | undefined {
    return this.#current?.name
  }

  /** The host name of the current server, as the user or the configuration gave it. */
  get host(): string | undefined {
    return this.#current?.host
  }

  /**
   * Whether the client is connected to this server. Compares addresses, because a server may have
   * several names.
   */
  isAt({ address, port }: Server): boolean {
    return this.#current?.address === address && this.#current.port === port
  }

  get failures(): readonly string[] {
    return [...this.#failures.values()]
  }

  /** Makes the next connection go to this server, if it can be reached. */
  prefer(server: Server): void {
    this.#wanted = server
  }

  dial(link: LinkEvents): void {
    this.#link = link
    void this.#dial(link)
  }

  hangUp(): void {
    this.#link = undefined
    this.#socket?.destroy()
    this.#socket = undefined
  }

  send(bytes: Uint8Array): void {
    this.#socket?.write(bytes)
  }

  async #dial(link: LinkEvents): Promise<void> {
    try {
      const server = await this.#next()
      if (this.#link === link) this.#open(link, server)
    } catch (error) {
      // No address was found, or the TLS options are invalid.
      this.#failed(link, '', errorMessageOf(error))
    }
  }

  async #next(): Promise<Server> {
    const wanted = this.#wanted
    this.#wanted = undefined
    if (wanted !== undefined) return wanted
    if (this.#left.length === 0) {
      if (this.#isRefused) this.#choice.allFailed()
      this.#isRefused = true
      const servers = await this.#choice.inOrder()
      const isLast = ({ name }: Server): boolean => name === this.#current?.name
      this.#left = [...servers.filter(server => !isLast(server)), ...servers.filter(isLast)]
      this.#failures.delete('')
    }
    const [next, ...left] = this.#left
    this.#left = left
    if (next === undefined) throw new Error('the strategy names no server')
    return next
  }

  #open(link: LinkEvents, server: Server): void {
    this.#current = server
    // Record "no answer" as this server's failure in advance, in case the session stops waiting
    // before the server answers. Don't overwrite an earlier failure, which is more informative.
    if (!this.#failures.has(server.name)) {
      this.#failures.set(server.name, `${server.name}: no answer in time`)
    }
    this.#socket = openSocket(server, this.#choice.tls(), {
      opened: () => {
        if (this.#link === link) link.opened()
      },
      received: bytes => {
        if (this.#link !== link) return
        if (this.#isRefused) this.#taken()
        link.received(bytes)
      },
      closed: reason => this.#failed(link, server.name, reason),
    })
  }

  /**
   * Records that the server has accepted the client. If this connection is lost later, the host
   * names of all servers are resolved again.
   */
  #taken(): void {
    this.#left = []
    this.#isRefused = false
    this.#failures.clear()
  }

  #failed(link: LinkEvents, name: string, reason: string): void {
    if (this.#link !== link) return
    this.#failures.set(name, reason)
    this.#link = undefined
    this.#socket = undefined
    link.lost(reason)
  }
}
