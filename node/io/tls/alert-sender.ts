/** Sends alerts after a handshake that OpenSSL has accepted. */
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { type AlertNumber, alertRecord, plainAlertRecord, serverSecretIn } from './alert.ts'

/** How long a client may take to read the alert and close its side. */
const CLOSE_WAIT_MS = 1000

export class AlertSender {
  readonly #secrets = new WeakMap<TLSSocket, Buffer>()
  /** Bytes sent by the end of the handshake. */
  readonly #sentBytes = new WeakMap<TLSSocket, number>()

  /** `line` has the format of key logs. */
  learn(line: Buffer, socket: TLSSocket): void {
    const secret = serverSecretIn(line)
    if (secret !== undefined) this.#secrets.set(socket, secret)
  }

  /** Must be called before any other data is sent. */
  handshakeEnded(socket: TLSSocket): void {
    const sentBytes = sentBelow(socket)
    if (sentBytes !== undefined) this.#sentBytes.set(socket, sentBytes)
  }

  /** The client is accepted, so its secret need not stay in memory. */
  forget(socket: TLSSocket): void {
    this.#secrets.delete(socket)
  }

  /** Closes the connection, with an alert if the state of the connection is known. */
  close(socket: TLSSocket, alert: AlertNumber): void {
    if (this.#isBeforeEncryption(socket)) closeWith(socket, plainAlertRecord(alert))
    // OpenSSL sends session tickets at the end of its turn.
    else setImmediate(() => closeWith(socket, this.#encrypted(socket, alert)))
  }

  /**
   * A full handshake of TLS 1.2 ends with the server's ChangeCipherSpec (RFC 5246, 7.3). Node.js
   * reports the end before it sends that message, so the client still expects plaintext.
   */
  #isBeforeEncryption(socket: TLSSocket): boolean {
    const isFull = socket.getProtocol() === 'TLSv1.2' && !socket.isSessionReused()
    return isFull && !this.#hasSentMore(socket)
  }

  #encrypted(socket: TLSSocket, alert: AlertNumber): Buffer | undefined {
    const secret = this.#secrets.get(socket)
    if (secret === undefined || socket.destroyed || !this.#sentBytes.has(socket)) return undefined
    // OpenSSL sends two tickets, one for a resumed session, or none. Each is a separate record.
    const tickets = socket.isSessionReused() ? 1 : 2
    const sequence = this.#hasSentMore(socket) ? tickets : 0
    return alertRecord(alert, secret, socket.getCipher().standardName, sequence)
  }

  #hasSentMore(socket: TLSSocket): boolean {
    return sentBelow(socket) !== this.#sentBytes.get(socket)
  }
}

function closeWith(socket: TLSSocket, record: Buffer | undefined): void {
  const below = belowOf(socket)
  if (record === undefined || below === undefined || socket.destroyed) {
    socket.destroy()
    return
  }
  below.write(record)
  const limit = setTimeout(() => socket.destroy(), CLOSE_WAIT_MS)
  // Unread data would make the kernel reset the connection before the client has read the alert.
  socket
    .on('error', () => socket.destroy())
    .once('close', () => clearTimeout(limit))
    .resume()
}

interface Below extends Socket {
  readonly _handle?: { readonly bytesWritten: number } | null
}

/** The connection below a TLS socket. Node.js has no public name for it. */
export function belowOf(socket: TLSSocket): Below | undefined {
  const { _parent: below } = socket as TLSSocket & { readonly _parent?: Below | null }
  return below ?? undefined
}

function sentBelow(socket: TLSSocket): number | undefined {
  const { _handle: handle } = belowOf(socket) ?? {}
  return handle?.bytesWritten
}
