/** The sockets and the resolver of one process, for the production code in `node/links`. */
import type { Timers } from '../../../lib/base/ports.ts'
import { NameCache } from '../../../node/links/name-cache.ts'
import type { ElectionConnection, HostLookup, Transport } from '../../../node/links/ports.ts'
import { TcpSocket } from '../net/tcp.ts'
import { type Endpoint, ipOf, type SimNet } from '../sim-net.ts'
import type { Process } from './process.ts'

/** Stands for the messages of TLS and SASL, in both directions. */
const HANDSHAKE = 'handshake'
const nothing = (): void => undefined

export class ProcessSockets {
  readonly resolve: HostLookup
  readonly timers: Timers
  /** Opens connections with the handshakes of the environment. */
  readonly transport: Transport<ProcessSocket>
  /** Opens connections without a handshake. */
  readonly probe: Transport<ProcessSocket>
  readonly #owner: Endpoint
  readonly #process: Process
  readonly #net: SimNet

  constructor(owner: Endpoint, process: Process, net: SimNet) {
    this.#owner = owner
    this.#process = process
    this.#net = net
    const lookup: HostLookup = (name, done) =>
      net.lookup(owner.id, name, found => process.enter(() => done(found)))
    this.timers = process.timers
    this.resolve = new NameCache(lookup, this.timers).resolve
    this.transport = this.#transportWith(net.environment.handshakeRoundTrips)
    this.probe = this.#transportWith(0)
  }

  /** Answers the handshakes on an incoming connection. */
  accept(tcp: TcpSocket, onReady: (socket: ProcessSocket) => void): void {
    const socket = new ProcessSocket(tcp, this.#process)
    let left = this.#net.environment.handshakeRoundTrips
    if (left === 0) {
      this.#process.enter(() => onReady(socket))
      return
    }
    socket.receive(() => {
      socket.send(HANDSHAKE)
      if (--left > 0) return
      socket.stopReading()
      onReady(socket)
    })
  }

  #transportWith(roundTrips: number): Transport<ProcessSocket> {
    return (target, events) => {
      let socket: ProcessSocket | undefined
      let isOver = false
      let left = roundTrips
      const shakeHands = (opened: ProcessSocket): void => {
        if (left-- > 0) return opened.send(HANDSHAKE)
        isOver = true
        opened.stopReading()
        events.onReady(opened)
      }
      const begin = (opened: ProcessSocket): void => {
        events.onAccepted()
        opened.onClose(() => {
          if (!isOver) events.onFailed({ message: 'closed during the handshake' })
        })
        opened.receive(() => shakeHands(opened))
        shakeHands(opened)
      }
      const abandon = this.#net.connect(this.#owner, target, outcome => {
        const result =
          outcome instanceof TcpSocket
            ? (socket = new ProcessSocket(outcome, this.#process))
            : outcome
        this.#process.enter(() => {
          if (isOver) return
          if (result instanceof ProcessSocket) begin(result)
          else events.onFailed(result)
        })
      })
      return () => {
        isOver = true
        abandon()
        socket?.destroy()
      }
    }
  }
}

/** A socket whose events wait while its process is paused. */
export class ProcessSocket implements ElectionConnection {
  readonly remoteAddress: string
  readonly isFull = false
  readonly #tcp: TcpSocket
  readonly #process: Process
  readonly #closeListeners: (() => void)[] = []
  readonly #unread: unknown[] = []
  #reader: ((message: unknown) => void) | undefined = undefined
  #isClosed = false

  constructor(tcp: TcpSocket, process: Process) {
    this.remoteAddress = ipOf(tcp.flow.to, tcp.flow.address)
    this.#tcp = tcp
    this.#process = process
    tcp.onMessage = message =>
      process.enter(() => {
        this.#unread.push(message)
        this.#passOn()
      })
    tcp.onClose = () => process.enter(() => this.#reportClose())
  }

  send(message: unknown): void {
    this.#tcp.send(message)
  }

  receive(reader: (message: unknown) => void): void {
    this.#reader = reader
    if (this.#unread.length > 0) this.#process.after(0, () => this.#passOn())
  }

  write(bytes: Uint8Array): void {
    this.send(bytes)
  }

  read(onData: (chunk: Uint8Array) => void): void {
    this.receive(message => onData(message as Uint8Array))
  }

  stopReading(rest?: Uint8Array): void {
    this.#reader = undefined
    if (rest !== undefined && rest.length > 0) this.#unread.unshift(rest)
  }

  /** The round trips of SASL are part of the handshake here. */
  authenticateTo(_host: string, onReady: () => void): void {
    onReady()
  }

  authenticateCaller(onReady: () => void): void {
    onReady()
  }

  keepAlive(idleMs: number): void {
    this.#tcp.keepAlive(idleMs)
  }

  readonly onDrain: ElectionConnection['onDrain'] = nothing

  onClose(listener: () => void): void {
    this.#closeListeners.push(listener)
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#tcp.close()
    this.#process.after(0, () => this.#reportClose())
  }

  #passOn(): void {
    while (!this.#isClosed && this.#reader !== undefined && this.#unread.length > 0) {
      this.#reader(this.#unread.shift())
    }
  }

  #reportClose(): void {
    this.#isClosed = true
    for (const listener of this.#closeListeners.splice(0)) listener()
  }
}
