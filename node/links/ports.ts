/**
 * The interfaces to the operating system that connections between members need. `node/io/links`
 * implements them.
 */
import type { HostPort } from '../../lib/wire/config-string.ts'
import type { HandshakeFailure } from '../../lib/wire/status/failure-kinds.ts'

/** Why a lookup or a connection has failed. `code` is the system's, such as ECONNREFUSED. */
export interface ConnectFailure {
  readonly message: string
  readonly code?: string | undefined
}

/** Finds the IP addresses of a host name. A failure is never reported synchronously. */
export type HostLookup = (
  name: string,
  done: (found: readonly string[] | ConnectFailure) => void,
) => void

/**
 * One IP address of a member. `host` is the name under which the configuration lists it, which TLS
 * and Kerberos need.
 */
export interface DialTarget extends HostPort {
  readonly ip: string
}

/** Callbacks for the steps of opening one connection. They are always called asynchronously. */
export interface ConnectEvents<Socket> {
  /** The TCP connection exists. Handshakes, such as that of TLS, follow. */
  onAccepted(): void
  onReady(socket: Socket): void
  onFailed(failure: ConnectFailure): void
}

/**
 * Opens a connection. The returned function abandons the attempt, after which no more events are
 * reported.
 */
export type Transport<Socket> = (target: DialTarget, events: ConnectEvents<Socket>) => () => void

/** An open connection on the election port. An error closes it. */
export interface ElectionConnection {
  readonly remoteAddress: string
  /** True if the send buffer is full. It stays full until the listener of `onDrain` is called. */
  readonly isFull: boolean
  /** Set if the connection has closed because the other side answered `authenticateTo` badly. */
  readonly loginFailure?: HandshakeFailure | undefined
  write(bytes: Uint8Array): void
  /**
   * Sets the callback for received data. Data that arrives while there is no callback is buffered.
   */
  read(onData: (chunk: Uint8Array) => void): void
  /**
   * Removes the callback that `read` has set. `rest` is data that the caller hasn't consumed, and
   * is passed to the next callback first.
   */
  stopReading(rest: Uint8Array): void
  /**
   * Authenticates with SASL as the side that connected to `host`. If that fails, the connection
   * closes and `onReady` isn't called.
   */
  authenticateTo(host: string, onReady: () => void): void
  /**
   * Authenticates the other side with SASL, as the side that accepted the connection. If that
   * fails, the connection closes and `onReady` isn't called.
   */
  authenticateCaller(onReady: () => void): void
  /** Makes the system close the connection if the other machine has disappeared. */
  keepAlive(idleMs: number): void
  onDrain(listener: () => void): void
  /** Adds a listener for the close. It is never called synchronously from `end` or `destroy`. */
  onClose(listener: () => void): void
  /**
   * Ends the connection gracefully: it sends what was written, and closes when the other side has
   * closed too.
   */
  end(): void
  destroy(): void
}
