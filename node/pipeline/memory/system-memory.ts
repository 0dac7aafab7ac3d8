/** The buffers that the kernel holds for one socket. */
export interface SocketQueues {
  readonly sendBytes: number
  readonly receiveBytes: number
}

/** What the operating system says about the memory of this process. */
export interface SystemMemory {
  /**
   * Returns the lowest of the memory limits that apply to this process. The limit may change while
   * the member runs.
   */
  limitBytes(): number
  /** The limit of the JavaScript heap. Node.js sets it at startup, and it doesn't change. */
  readonly heapLimitBytes: number
  /**
   * Returns the memory that the process uses, without its socket buffers. `safeBytes` is the usage
   * that the caller wants to stay below. If the usage is close to `safeBytes`, this method may run
   * a garbage collection before it returns the result.
   */
  usedBytes(safeBytes: number): number
  /**
   * Returns the size of the kernel's buffers for all sockets, or 0 if those buffers don't count
   * towards the memory limit.
   */
  socketBytes(): number
  /**
   * Returns the sizes of the kernel's socket buffers, keyed by the peer's `address:port`. The
   * buffers are included even if they don't count towards the memory limit. A call takes
   * milliseconds.
   */
  socketBytesByPeer(): ReadonlyMap<string, SocketQueues>
}

/**
 * Returns a SystemMemory with constant values. It is for a member that shares its process with
 * other code, as in tests.
 */
export function fixedMemory(limitBytes: number): SystemMemory {
  return {
    limitBytes: () => limitBytes,
    heapLimitBytes: limitBytes,
    usedBytes: () => 0,
    socketBytes: () => 0,
    socketBytesByPeer: () => new Map(),
  }
}
