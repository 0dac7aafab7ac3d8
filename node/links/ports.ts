/** What connections between members need from the system. `node/io/links` has the real ones. */
import type { HostPort } from '../../lib/wire/config-string.ts'

/** Why a lookup or a connection has failed. `code` is the system's, such as ECONNREFUSED. */
export interface Failure {
  readonly message: string
  readonly code?: string | undefined
}

/** Finds the IP addresses of a host name. A failure is never reported synchronously. */
export type Lookup = (name: string, done: (found: readonly string[] | Failure) => void) => void

/** One IP address of a member. TLS and Kerberos also need the `host` that it was listed as. */
export interface Target extends HostPort {
  readonly ip: string
}

/** The steps of opening one connection. None is reported synchronously. */
export interface ConnectEvents<Socket> {
  /** The TCP connection exists. Handshakes, such as that of TLS, follow. */
  onAccepted(): void
  onReady(socket: Socket): void
  onFailed(failure: Failure): void
}

/** Opens a connection. The returned function abandons it, and no event follows then. */
export type Transport<Socket> = (target: Target, events: ConnectEvents<Socket>) => () => void

/** An open connection on the election port. An error closes it. */
export interface Connection {
  readonly remoteAddress: string
  /** True if the system accepts no more data until it calls the listener of `onDrain`. */
  readonly isFull: boolean
  write(bytes: Uint8Array): void
  /** Sets the reader. Received data waits until there is one. */
  read(onData: (chunk: Uint8Array) => void): void
  /** Removes the reader. The next reader gets `rest` first. */
  stopReading(rest: Uint8Array): void
  /** Runs SASL as the caller of `host`. If that fails, the connection closes instead. */
  authenticateTo(host: string, onReady: () => void): void
  /** Runs SASL as the member that was called. If that fails, the connection closes instead. */
  authenticateCaller(onReady: () => void): void
  /** Makes the system close the connection if the other machine has disappeared. */
  keepAlive(idleMs: number): void
  onDrain(listener: () => void): void
  /** Adds a listener for the close. It is never called synchronously from `end` or `destroy`. */
  onClose(listener: () => void): void
  /** Closes the connection after what was written, once the other side has closed it too. */
  end(): void
  destroy(): void
}
