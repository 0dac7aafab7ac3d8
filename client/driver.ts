/** Connects the state machine of a session to a clock, timers and a transport. */

import { backoffMs } from '../lib/base/backoff.ts'
import type { Alarm, Clock, Timers } from '../lib/base/ports.ts'
import type { Call, PendingCall } from './calls.ts'
import type { ZkError } from './errors.ts'
import { ClientEventEmitter } from './events.ts'
import type { AuthInfo, LoginPorts } from './login.ts'
import { raceWithAbort, type Signal } from './retry.ts'
import { Session, type SessionOptions, type SessionOutputs, type SessionState } from './session.ts'
import type { Watch } from './watch.ts'
import { Watches } from './watches.ts'

/** The events of a connection. */
export interface LinkEvents {
  opened(): void
  /** Delivers received bytes. The transport may reuse the array after the call. */
  received(bytes: Uint8Array): void
  /** Reports that the connection has ended or could not be opened. */
  lost(reason: string): void
}

/** Connections to servers, one at a time. The transport chooses the server. */
export interface Transport {
  /** `host:port` of the current server, for messages. */
  readonly server: string | undefined
  dial(link: LinkEvents): void
  /** Ends the connection, or the attempt to open one. */
  hangUp(): void
  send(bytes: Uint8Array): void
}

/** A message on the tracing channel `zkcluster:request`. Node.js adds `result` or `error`. */
export interface RequestMessage {
  readonly operation: string
  /** The path as the caller gave it, relative to the chroot. */
  readonly path: string | undefined
  /** `host:port` of the server at the time of the call. */
  readonly server: string | undefined
}

/** A message on the diagnostics channel `zkcluster:state`. */
export interface StateMessage {
  readonly state: SessionState
  readonly error: ZkError | undefined
  readonly server: string | undefined
  readonly sessionId: bigint | undefined
}

/** Publishes the client's requests and state changes to tracing and metrics tools. */
export interface Diagnostics {
  isTracing(): boolean
  trace<T>(message: RequestMessage, request: () => Promise<T>): Promise<T>
  changed(message: StateMessage): void
}

export interface ClientPorts extends LoginPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<Timers, 'after' | 'soon'>
  readonly transport: Transport
  readonly diagnostics?: Diagnostics
}

const BACK_OFF_FIRST_MS = 100
const BACK_OFF_MAX_MS = 2000

export class SessionDriver implements SessionOutputs {
  readonly session: Session
  readonly watches: Watches = new Watches()
  /** Open watches. They end with the session. */
  readonly openWatches: Set<Watch> = new Set()
  readonly events: ClientEventEmitter = new ClientEventEmitter()
  readonly diagnostics: Diagnostics | undefined
  readonly #ports: ClientPorts
  #link: LinkEvents | undefined = undefined
  #alarm: Alarm | undefined = undefined
  #alarmAtMs = Number.POSITIVE_INFINITY
  #isFlushPlanned = false
  #isClosing = false

  constructor(options: SessionOptions, ports: ClientPorts) {
    this.#ports = ports
    this.diagnostics = ports.diagnostics
    this.session = new Session(options, ports, this.watches, this)
  }

  get server(): string | undefined {
    return this.#ports.transport.server
  }

  /**
   * True if the session may have expired, because the leader may not have heard from the client in
   * time.
   */
  get isInDoubt(): boolean {
    return this.#nowMs() >= this.session.certainUntilMs
  }

  uuid(): string {
    const word = (): string => this.#ports.random.int(0x10000).toString(16).padStart(4, '0')
    const [a, b, c, d, e, f] = Array.from({ length: 6 }, word)
    return `${a}${b}-${c}-4${word().slice(1)}-a${word().slice(1)}-${d}${e}${f}`
  }

  /**
   * Waits before a retry. A change of state ends the wait early, because another server may accept
   * the request.
   */
  async backOff(failures: number, signal: Signal | undefined): Promise<void> {
    if (this.session.isOver) return
    const { timers, random } = this.#ports
    const halfMs = backoffMs(BACK_OFF_FIRST_MS, BACK_OFF_MAX_MS, failures - 1) / 2
    let wake = (): void => {}
    const due = new Promise<void>(resolve => {
      wake = () => resolve()
    })
    const alarm = timers.after(halfMs + random.int(halfMs), wake)
    const off = this.events.add('state', wake)
    try {
      await raceWithAbort(due, signal)
    } finally {
      alarm.cancel()
      off()
    }
  }

  start(): void {
    this.session.start(this.#nowMs())
    this.#arm()
  }

  /** Queues a request. All requests of one turn of the event loop are sent together. */
  ask(call: Call): PendingCall | undefined {
    const pending = this.session.submit(call, this.#nowMs())
    if (!this.#isFlushPlanned && pending !== undefined) {
      this.#isFlushPlanned = true
      this.#ports.timers.soon(this.#flush)
    }
    return pending
  }

  readonly #flush = (): void => {
    this.#isFlushPlanned = false
    this.session.flush(this.#nowMs())
  }

  /**
   * Starts guarding the session (see `ZkClient.guardSession`). Returns a function that ends the
   * guard.
   */
  guard(): () => void {
    this.session.guard(this.#nowMs())
    this.#arm()
    let isOn = true
    return () => {
      if (isOn) this.session.unguard()
      isOn = false
      this.#arm()
    }
  }

  addAuth(info: AuthInfo, done: (error?: ZkError) => void): void {
    this.session.addAuth(info, this.#nowMs(), done)
    this.#arm()
  }

  /** Moves to another server without losing a request. */
  move(): void {
    this.session.move(this.#nowMs())
    this.#arm()
  }

  close(): void {
    if (this.#isClosing) return
    this.#isClosing = true
    // Holders must know before the request is sent, because the server frees their locks as soon as
    // it arrives.
    this.events.tell('closing', this.session.state)
    this.session.close(this.#nowMs())
    this.#arm()
  }

  abandon(): void {
    this.session.abandon()
    this.#arm()
  }

  // ------------------------------------------------------------------------------ SessionOutputs

  dial(): void {
    const isCurrent = (): boolean => this.#link === link
    const link: LinkEvents = {
      opened: () => {
        if (isCurrent()) this.session.opened(this.#nowMs())
        this.#arm()
      },
      received: bytes => {
        if (isCurrent()) this.session.received(bytes, this.#nowMs())
        this.#arm()
      },
      lost: reason => {
        if (!isCurrent()) return
        this.#link = undefined
        this.session.lost(reason, this.#nowMs())
        this.#arm()
      },
    }
    this.#link = link
    this.#ports.transport.dial(link)
  }

  hangUp(): void {
    this.#link = undefined
    this.#ports.transport.hangUp()
  }

  askForTicket(): void {
    const link = this.#link
    this.#ports.tickets?.open(opening => {
      if (this.#link === link) this.session.ticketCame(opening, this.#nowMs())
      this.#arm()
    })
  }

  send(bytes: Uint8Array): void {
    this.#ports.transport.send(bytes)
  }

  changed(state: SessionState, error: ZkError | undefined): void {
    const isOver = this.session.isOver
    if (isOver) {
      this.#alarm?.cancel()
      for (const watch of this.openWatches) watch.end(error)
    }
    const sessionId = this.session.credentials?.id
    this.diagnostics?.changed({ state, error, server: this.server, sessionId })
    this.events.tell('state', state, error)
    this.events.tell(state, state, error)
    if (isOver && error !== undefined) this.events.tellError(error)
  }

  doubted(): void {
    this.events.tell('doubt', this.session.state)
  }

  confirmed(): void {
    this.events.tell('certain', this.session.state)
  }

  // ---------------------------------------------------------------------------------------- time

  #nowMs(): number {
    return this.#ports.clock.monotonicMs()
  }

  /**
   * Makes sure that the driver's single timer fires no later than `session.wakeAtMs`. A timer that
   * is already set for an earlier time is kept.
   */
  #arm(): void {
    const { wakeAtMs } = this.session
    if (wakeAtMs >= this.#alarmAtMs) return
    this.#alarm?.cancel()
    this.#alarmAtMs = wakeAtMs
    const { timers } = this.#ports
    this.#alarm = timers.after(Math.max(0, wakeAtMs - this.#nowMs()), () => {
      this.#alarmAtMs = Number.POSITIVE_INFINITY
      // Wait one more turn of the event loop. If the process was suspended, the data that arrived
      // in the meantime is then handled before any timeout.
      timers.after(0, () => {
        this.session.tick(this.#nowMs())
        this.#arm()
      })
    })
  }
}
