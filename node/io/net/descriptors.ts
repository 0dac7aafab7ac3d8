/**
 * Counts file descriptors. Without a free file descriptor, the next transaction log could not be
 * opened, and the member would have to stop. So connections to any port must leave some free.
 */
import type { Socket } from 'node:net'
import { maxDescriptors } from '../process/system-info.ts'

/**
 * Descriptors that each kind of connection must leave free. The process itself uses 30 to 40.
 * Client connections are refused first, so that probes and monitoring can still connect over HTTP.
 * HTTP connections are refused next, so that other members can still connect.
 */
export const LEFT_BY = { clients: 96, http: 80, members: 64 } as const

export class Descriptors {
  readonly max: number | undefined
  #taken = 0

  /** `max` is undefined if there is no limit, or if it is unknown. */
  constructor(max: number | undefined) {
    this.max = max
  }

  /**
   * Counts a new connection until it closes. If the limit is reached, closes the connection and
   * returns false.
   */
  take(socket: Socket, left: number): boolean {
    if (this.max === undefined) return true
    if (this.#taken >= Math.max(1, this.max - left)) {
      socket.destroy()
      return false
    }
    this.#taken++
    socket.once('close', () => this.#taken--)
    return true
  }
}

/** The descriptors of this process. */
export const DESCRIPTORS: Descriptors = new Descriptors(maxDescriptors())
