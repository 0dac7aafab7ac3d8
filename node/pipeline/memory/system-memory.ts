/** The buffers that the kernel holds for one socket. */
export interface SocketQueues {
  readonly sendBytes: number
  readonly receiveBytes: number
}

/** What the operating system says about the memory of this process. */
export interface SystemMemory {
  /** The smallest limit that applies. It may change while the member runs. */
  limitBytes(): number
  /** The limit of the JavaScript heap, which Node.js has fixed at its start. */
  readonly heapLimitBytes: number
  /**
   * What the process uses without its sockets. Near `safeBytes`, garbage is collected before
   * measuring.
   */
  usedBytes(safeBytes: number): number
  /** Buffers of all sockets in the kernel, if they count towards the limit. */
  socketBytes(): number
  /**
   * The kernel's buffers for each peer's `address:port`, even if they don't count towards the
   * limit. This takes milliseconds.
   */
  socketBytesByPeer(): ReadonlyMap<string, SocketQueues>
}

/** Fixed figures, for a member that doesn't have a process of its own. */
export function fixedMemory(limitBytes: number): SystemMemory {
  return {
    limitBytes: () => limitBytes,
    heapLimitBytes: limitBytes,
    usedBytes: () => 0,
    socketBytes: () => 0,
    socketBytesByPeer: () => new Map(),
  }
}
