/**
 * Counts file descriptors. Without a free file descriptor, the next transaction log could not be
 * opened, and the member would have to stop. So connections to any port must leave some free.
 */
import type { Socket } from 'node:net'
import { maxDescriptors } from '../process/system-info.ts'

/**
 * For each kind of connection, the number of file descriptors that must stay free after one is
 * accepted. The process itself needs between 30 and 40. As descriptors run out, client connections
 * are refused first, so that probes and monitoring can still connect over HTTP. HTTP connections
 * are refused next, so that other members can still connect.
 */
export const DESCRIPTORS_KEPT_FREE = { clients: 96, http: 80, members: 64 } as const

export class FileDescriptorBudget {
  readonly max: number | undefined
  #taken = 0

  /** `max` is undefined if there is no limit, or if it is unknown. */
  constructor(max: number | undefined) {
    this.max = max
  }

  /**
   * Counts the descriptor of a new connection as used until the connection closes. If the
   * connection would leave fewer than `left` descriptors free, it is closed instead and the result
   * is false.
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
export const FILE_DESCRIPTOR_BUDGET: FileDescriptorBudget = new FileDescriptorBudget(
  maxDescriptors(),
)
