/**
 * Keeps the rounds of the event loop short while clients keep the member busy
 * (docs/internals/pipeline.md "Sharing the thread").
 *
 * libuv accepts one connection per port and round, and every step of a handshake needs a further
 * round. If each round served all clients, a busy member would accept a few connections a second.
 * So clients are served in slices, and between two slices the member accepts waiting connections.
 *
 * Work that finds no time left waits in order. Only light requests may overtake, so that a burst of
 * one application does not hold up the others.
 */
import type { Clock } from '../../../lib/base/ports.ts'
import { Ring } from '../../../lib/base/ring.ts'

/** Long enough that the cost of a round, and of its write to the log, hardly matters. */
export const SLICE_MS = 5
/** While others wait, work that can be interrupted stops after this time. */
const TURN_MS = 0.5
/**
 * While connections wait, connected clients keep a quarter of the time. They are only slowed down,
 * whereas a client in the backlog may lose its session, and a probe behind it may time out.
 */
const SLICE_PER_BREAK: number = 1 / 3
/** A slice makes up for a long break, but new connections wait no longer than this for it. */
const SLICE_MAX_MS = 500
/** The break between two slices ends when no connection waits, or at one of these limits. */
const BREAK_MAX_CPU_MS = 15
export const BREAK_MAX_MS = 250
/** If its first round was long, a break lasts longer, or few connections would be accepted. */
const BREAK_PER_FIRST_ROUND: number = 1 / 4
/** Light work may use this much of a break, so that a reconnect storm doesn't hold it up. */
const LIGHT_PER_BREAK_MS = 1

interface Clocks extends Pick<Clock, 'monotonicMs'> {
  /**
   * The CPU time of the process. A container with a small CPU limit stands still most of the time,
   * and a break that counted this time would end after a few connections.
   */
  readonly cpuMs: () => number
}

interface Rounds {
  /** Calls back at the end of this round. */
  readonly soon: (callback: () => void) => void
  /** Called at the end of a round: calls back after further I/O events. */
  readonly afterNextPoll: (callback: () => void) => void
}

interface Waiting {
  /** Its place in the order of arrival. */
  readonly place: number
  readonly work: () => void
}

export class ClientWork {
  /** The memory of the requests that wait, which `SocketInput` counts and limits. */
  waitingBytes = 0
  readonly #clock: Clocks
  readonly #rounds: Rounds
  readonly #light = new Ring<Waiting>()
  readonly #heavy = new Ring<Waiting>()
  /** TLS handshakes that have not begun. Like connections in the backlog, each takes a round. */
  readonly #handshakes = new Ring<() => void>()
  #hasShakenHands = false
  #nextPlace = 0
  #turnEndMs = 0
  /** Unless idle, `#endRound` is scheduled. */
  #state: 'idle' | 'slice' | 'break' = 'idle'
  #sliceEndMs = 0
  #breakBeganCpuMs = 0
  #breakEndCpuMs = 0
  #breakEndMs = 0
  #breakRounds = 0
  #lightLeftMs = 0
  #hasAccepted = false

  constructor(clock: Clocks, rounds: Rounds) {
    this.#clock = clock
    this.#rounds = rounds
  }

  /** A port has accepted a connection, so more may be waiting in its backlog. */
  accepted(): void {
    this.#hasAccepted = true
  }

  /** Begins one TLS handshake per round, because hundreds may arrive together. */
  handshake(begin: () => void): void {
    this.#wake()
    if (this.#hasShakenHands || this.#handshakes.length > 0) this.#handshakes.push(begin)
    else {
      this.#hasShakenHands = true
      begin()
    }
  }

  /** Whether work may be done at once. If not, pass it to `defer`. */
  mayRun(): boolean {
    return this.#wake() || (!this.#hasWaiting() && this.#hasTimeLeft())
  }

  /** As `mayRun`, for the next step of work that has begun. */
  mayContinue(): boolean {
    return this.mayRun() || this.#clock.monotonicMs() < this.#turnEndMs
  }

  /** Call this only after `mayRun` or `mayContinue` has returned false. */
  defer(work: () => void, isLight: boolean = false): void {
    const queue = isLight ? this.#light : this.#heavy
    queue.push({ place: this.#nextPlace++, work })
  }

  /** Does the work after all work that is already waiting. */
  run(work: () => void): void {
    if (this.mayRun()) work()
    else this.defer(work)
  }

  #hasWaiting(): boolean {
    return this.#light.length + this.#heavy.length > 0
  }

  /** Begins a slice if the member was idle, and returns whether it was. */
  #wake(): boolean {
    if (this.#state !== 'idle') return false
    this.#beginSlice(SLICE_MS)
    this.#rounds.soon(this.#endRound)
    return true
  }

  /**
   * Light work overtakes during half of the time, so heavy work cannot starve. Heavy work never
   * overtakes: the check for expired sessions relies on that.
   */
  #serveWaiting(): void {
    let nowMs = this.#clock.monotonicMs()
    const endMs = this.#sliceEndMs
    const overtakingEndMs = (nowMs + endMs) / 2
    for (; this.#hasWaiting() && nowMs < endMs; nowMs = this.#clock.monotonicMs()) {
      const light = this.#light.peek()
      const heavyPlace = this.#heavy.peek()?.place ?? Number.POSITIVE_INFINITY
      const isLight = light !== undefined && (nowMs < overtakingEndMs || light.place < heavyPlace)
      const queue = isLight ? this.#light : this.#heavy
      this.#turnEndMs = nowMs + TURN_MS
      queue.shift()!.work()
    }
    this.#turnEndMs = 0
  }

  #serveLightInBreak(): void {
    while (this.#light.length > 0 && this.#lightLeftMs > 0) {
      const beganMs = this.#clock.monotonicMs()
      this.#light.shift()!.work()
      this.#lightLeftMs -= this.#clock.monotonicMs() - beganMs
    }
  }

  #beginSlice(lengthMs: number): void {
    this.#state = 'slice'
    this.#sliceEndMs = this.#clock.monotonicMs() + lengthMs
  }

  #hasTimeLeft(): boolean {
    return this.#state === 'slice' && this.#clock.monotonicMs() < this.#sliceEndMs
  }

  /** While every round accepts a connection, slices and breaks last for several rounds. */
  readonly #endRound = (): void => {
    const hasAccepted = this.#hasAccepted || this.#handshakes.length > 0
    if (!this.#hasShakenHands) this.#handshakes.shift()?.()
    this.#hasShakenHands = false
    this.#hasAccepted = false
    if (!hasAccepted && !this.#hasWaiting()) {
      this.#state = 'idle'
      return
    }
    if (this.#state === 'break') this.#endBreakIfDue(hasAccepted)
    if (this.#state === 'slice') this.#serveWaiting()
    if (this.#state === 'slice' && !this.#hasTimeLeft()) {
      this.#state = 'break'
      this.#breakBeganCpuMs = this.#clock.cpuMs()
      this.#breakRounds = 0
      this.#lightLeftMs = LIGHT_PER_BREAK_MS
    }
    if (this.#state === 'break') this.#serveLightInBreak()
    this.#rounds.afterNextPoll(this.#endRound)
  }

  #endBreakIfDue(hasAccepted: boolean): void {
    const nowMs = this.#clock.monotonicMs()
    const cpuMs = this.#clock.cpuMs()
    // The first round handles all that has arrived during the slice, and could use up the break.
    if (this.#breakRounds++ === 0) {
      this.#breakEndMs = nowMs + BREAK_MAX_MS
      const firstRoundMs = cpuMs - this.#breakBeganCpuMs
      this.#breakEndCpuMs = cpuMs + Math.max(BREAK_MAX_CPU_MS, firstRoundMs * BREAK_PER_FIRST_ROUND)
    }
    if (hasAccepted && cpuMs < this.#breakEndCpuMs && nowMs < this.#breakEndMs) return
    const earnedMs = (cpuMs - this.#breakBeganCpuMs) * SLICE_PER_BREAK
    this.#beginSlice(Math.max(SLICE_MS, Math.min(earnedMs, SLICE_MAX_MS)))
  }
}
