/**
 * One end of a TCP connection, as the kernel keeps it. Messages keep their order and take time.
 * Simplification: buffers are unlimited.
 */
import type { World } from '../event-scheduler.ts'
import type { Block, Flow, Port } from './rules.ts'

/** What the network does to packets at present. */
export interface Wires {
  readonly world: World
  blockOf(flow: Flow): Block | undefined
  /** Draws whether a packet is lost. */
  loses(flow: Flow): boolean
  /** Draws the time that a packet takes. */
  delayMs(flow: Flow): number
  /** Puts a message into the queue of its sender's uplink, and returns how long it waits there. */
  queueMs(flow: Flow, message: unknown): number
  /** The sockets that are open. */
  readonly sockets: Set<TcpSocket>
  /** Each function continues a connection whose data waits in a cut. */
  readonly waitingInCuts: (() => void)[]
}

/** Linux's limits for the pause before a retransmission. */
const RETRANSMIT_MIN_MS = 200
const RETRANSMIT_MAX_MS = 120_000
/** The message that closes the connection. */
const FIN = Symbol('FIN')

export class TcpSocket {
  /** The direction in which this end sends. */
  readonly flow: Flow
  /** The port that was called. */
  readonly port: Port
  /** The process that has the socket. */
  readonly owner: object
  onMessage: (message: unknown) => void = () => undefined
  /** Called unless the owner has closed the socket itself. */
  onClose: () => void = () => undefined
  readonly #wires: Wires
  #peer: TcpSocket = this
  #isOpen = true
  /** What this end has sent and the other has not received. */
  #inFlight: { readonly message: unknown; readonly atMs: number }[] = []
  #isSending = false
  #retransmissions = 0
  /** Since when acknowledgements for this end have been dropped. */
  #unacknowledgedSinceMs: number | undefined = undefined

  static pair(
    wires: Wires,
    flow: Flow,
    port: Port,
    caller: object,
    listener: object,
  ): [TcpSocket, TcpSocket] {
    const calling = new TcpSocket(wires, flow, port, caller)
    const called = new TcpSocket(wires, reverse(flow), port, listener)
    calling.#peer = called
    called.#peer = calling
    return [calling, called]
  }

  private constructor(wires: Wires, flow: Flow, port: Port, owner: object) {
    this.#wires = wires
    this.flow = flow
    this.port = port
    this.owner = owner
    wires.sockets.add(this)
  }

  send(message: unknown): void {
    if (this.#isOpen) this.#queue(message)
  }

  /** Closes the connection after everything that was sent. Nothing more arrives at this end. */
  close(): void {
    if (!this.#isOpen) return
    this.#shut()
    this.#queue(FIN)
  }

  /** This end is gone with its unsent data. The other end learns that only if it sends. */
  reset(): void {
    this.#inFlight = []
    if (!this.#isOpen) return
    this.#shut()
    this.onClose()
  }

  /** Probes an idle connection, and resets it if the probes go unanswered for `idleMs` more. */
  keepAlive(idleMs: number, hasFailedBefore = false): void {
    this.#wires.world.after(idleMs, () => {
      if (!this.#isOpen) return
      const isIdle = this.#inFlight.length === 0
      const isBlocked = this.#isBlocked() || this.#peer.#isBlocked()
      const isGone = !this.#peer.#isOpen && this.#peer.#inFlight.length === 0
      if (isIdle && (isBlocked ? hasFailedBefore : isGone)) this.reset()
      else this.keepAlive(idleMs, isIdle && isBlocked)
    })
  }

  #isBlocked(): boolean {
    const block = this.#wires.blockOf(this.flow)
    return block !== undefined && block !== 'acceptAndClose'
  }

  #shut(): void {
    this.#isOpen = false
    this.#wires.sockets.delete(this)
  }

  #queue(message: unknown): void {
    const wires = this.#wires
    const atMs = wires.world.nowMs + wires.queueMs(this.flow, message) + transitMs(wires, this.flow)
    this.#inFlight.push({ message, atMs })
    this.#sendNext()
  }

  #sendNext(): void {
    const first = this.#inFlight[0]
    if (first === undefined || this.#isSending) return
    this.#isSending = true
    this.#wires.world.after(first.atMs - this.#wires.world.nowMs, this.#arrive)
  }

  readonly #arrive = (): void => {
    const { waitingInCuts, world } = this.#wires
    const block = this.#inFlight.length === 0 ? undefined : this.#wires.blockOf(this.flow)
    if (block === 'cut') waitingInCuts.push(this.#arrive)
    else if (block === 'drop' || this.#lacksAcknowledgements()) {
      world.after(pauseMs(this.#wires, this.flow, this.#retransmissions++), this.#arrive)
    } else {
      this.#isSending = false
      this.#retransmissions = 0
      if (block === 'reject') this.reset()
      const next = this.#inFlight.shift()
      if (next !== undefined) this.#peer.#receive(next.message)
      this.#sendNext()
    }
  }

  /** Without acknowledgements, TCP sends new data only until its first retransmission. */
  #lacksAcknowledgements(): boolean {
    if (this.#inFlight.length === 0 || this.#wires.blockOf(this.#peer.flow) !== 'drop') {
      this.#unacknowledgedSinceMs = undefined
      return false
    }
    const { nowMs } = this.#wires.world
    this.#unacknowledgedSinceMs ??= nowMs
    return nowMs - this.#unacknowledgedSinceMs > pauseMs(this.#wires, this.flow, 0)
  }

  #receive(message: unknown): void {
    if (message === FIN) this.reset()
    else if (this.#isOpen) this.onMessage(message)
    // The kernel answers data for a socket that no longer exists.
    else if (this.#peer.#isOpen && this.#inFlight.length === 0) this.#queue(FIN)
  }
}

/** Draws the time that a message takes, including its retransmissions. */
export function transitMs(wires: Wires, flow: Flow): number {
  let ms = wires.delayMs(flow)
  for (let lost = 0; lost < 10 && wires.loses(flow); lost++) ms += pauseMs(wires, flow, lost)
  return ms
}

function pauseMs(wires: Wires, flow: Flow, retransmissions: number): number {
  const firstMs = RETRANSMIT_MIN_MS + 2 * wires.delayMs(flow)
  return Math.min(firstMs * 2 ** retransmissions, RETRANSMIT_MAX_MS)
}

export function reverse({ from, to, address }: Flow): Flow {
  return { from: to, to: from, port: undefined, address }
}
