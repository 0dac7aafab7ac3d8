/** Runs the election connections (`node/links/election-links.ts`) on real sockets. */
import type { Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import type { Log } from '../../../lib/base/ports.ts'
import type { HostPort, Membership } from '../../../lib/wire/config-string.ts'
import type { HandshakeFailure } from '../../../lib/wire/status/failure-kinds.ts'
import { ElectionLinks, type ElectionSettings } from '../../links/election-links.ts'
import type { ElectionConnection, Transport } from '../../links/ports.ts'
import type { NetworkEvents } from '../../member/ports.ts'
import { systemClock } from '../clock.ts'
import type { AddressListener } from '../net/moving-port.ts'
import type { LinkAuth } from './link-auth.ts'
import { listenAddresses, listenForLinks } from './link-listener.ts'
import { MovingPorts } from './moving-ports.ts'
import { type AddressOptions, SYSTEM_DIALER, socketTransport } from './transport.ts'

interface ElectionPortOptions extends AddressOptions, ElectionSettings {
  readonly auth: LinkAuth
  readonly listenOnAllIps: boolean
  /** The number of attempts to bind the port, or 0 for no limit. */
  readonly portBindRetries: number
  readonly keepAlive: boolean
}

const BIND_RETRY_MS = 1000

export class ElectionPort extends ElectionLinks {
  readonly #options: ElectionPortOptions
  #ports: MovingPorts | undefined = undefined
  #isStopped = false

  constructor(options: ElectionPortOptions, membership: Membership) {
    const transport = electionTransport(options)
    super({ ...options, ...SYSTEM_DIALER, clock: systemClock, transport }, membership)
    this.#options = options
  }

  /** Opens the port. Rejects if it can't be bound within the configured number of attempts. */
  async start(events: NetworkEvents, lastSeen: () => Membership): Promise<void> {
    this.reportTo(events, lastSeen)
    const { portBindRetries, log } = this.#options
    for (let tried = 1; ; tried++) {
      try {
        await this.#bind()
        return
      } catch (error) {
        log.warn('the election port cannot be bound', { error: String(error), tried })
        if (portBindRetries > 0 && tried >= portBindRetries) throw error
        await pause(BIND_RETRY_MS)
      }
    }
  }

  override stop(): void {
    this.#isStopped = true
    this.#ports?.stopAccepting()
    super.stop()
  }

  override reconfigure(membership: Membership): void {
    super.reconfigure(membership)
    // New connections use the new addresses. Existing ones stay.
    this.#ports?.follow(listenAddresses(this.ownAddresses, this.#options.listenOnAllIps))
  }

  async #bind(): Promise<void> {
    const { auth, keepAlive, log, listenOnAllIps, security } = this.#options
    const receive = security.receiver(socket => {
      this.accept(new SocketConnection(socket.setKeepAlive(keepAlive), auth, log))
    })
    const open = (at: HostPort): Promise<AddressListener> => listenForLinks(at, receive, log)
    this.#ports = await MovingPorts.open(
      { name: 'election', open, retryMs: BIND_RETRY_MS, log },
      listenAddresses(this.ownAddresses, listenOnAllIps),
    )
    if (this.#isStopped) this.#ports.stopAccepting()
  }
}

function electionTransport(options: ElectionPortOptions): Transport<ElectionConnection> {
  const { auth, keepAlive, log, security } = options
  const open = socketTransport(security, keepAlive)
  return (target, events) =>
    open(target, {
      ...events,
      onReady: socket => events.onReady(new SocketConnection(socket, auth, log)),
    })
}

class SocketConnection implements ElectionConnection {
  readonly remoteAddress: string
  loginFailure: HandshakeFailure | undefined = undefined
  readonly #socket: Socket
  readonly #auth: LinkAuth
  #onData: ((chunk: Uint8Array) => void) | undefined = undefined

  constructor(socket: Socket, auth: LinkAuth, log: Log) {
    this.remoteAddress = socket.remoteAddress ?? ''
    this.#socket = socket
    this.#auth = auth
    socket.on('error', ({ message }) => {
      log.debug('election connection failed', { address: this.remoteAddress, error: message })
      socket.destroy()
    })
  }

  get isFull(): boolean {
    return this.#socket.writableNeedDrain
  }

  write(bytes: Uint8Array): void {
    this.#socket.write(bytes)
  }

  read(onData: (chunk: Uint8Array) => void): void {
    this.#onData = onData
    this.#socket.on('data', onData)
  }

  stopReading(rest: Uint8Array): void {
    if (this.#onData !== undefined) this.#socket.off('data', this.#onData)
    if (rest.length > 0) this.#socket.unshift(rest)
  }

  authenticateTo(host: string, onReady: () => void): void {
    const socket = this.#socket
    // The system and OpenSSL give their errors a code, and a failed login has none. A proxy for a
    // member that is down closes the connection without an answer, which says nothing about SASL.
    const onError = ({ code, message }: NodeJS.ErrnoException): void => {
      if (code === undefined && socket.bytesRead > 0) {
        this.loginFailure = { kind: 'sasl', text: message }
      }
    }
    this.#auth.opened(socket.once('error', onError), host, () => {
      socket.off('error', onError)
      onReady()
    })
  }

  authenticateCaller(onReady: () => void): void {
    this.#auth.accepted(this.#socket, onReady)
  }

  keepAlive(idleMs: number): void {
    this.#socket.setKeepAlive(true, idleMs)
  }

  onDrain(listener: () => void): void {
    this.#socket.on('drain', listener)
  }

  onClose(listener: () => void): void {
    this.#socket.once('close', listener)
  }

  /**
   * Ends the connection. It also resumes reading, because a socket notices that the other side has
   * closed only while it is being read.
   */
  end(): void {
    this.#socket.resume().end()
  }

  destroy(): void {
    this.#socket.destroy()
  }
}
