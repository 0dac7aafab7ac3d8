/**
 * Keeps the rounds of the event loop short while clients keep the member busy
 * (docs/internals/member.md "Accepting connections under load").
 *
 * libuv accepts one connection per port and round, and every step of a handshake needs a further
 * round. If each round served all clients, a busy member would accept a few connections a second.
 * So clients are served in slices, and between two slices the member accepts waiting connections.
 */
import type { Clock } from '../../../lib/base/ports.ts'
import { Ring } from '../../../lib/base/ring.ts'

/** Long enough that the cost of a round, and of its write to the log, hardly matters. */
export const SLICE_MS = 10
/**
 * While connections wait, connected clients keep a quarter of the time. They are only slowed down,
 * whereas a client in the backlog may lose its session, and a probe behind it may time out.
 */
const SLICE_PER_BREAK: number = 1 / 3
/** A slice makes up for a long break, but new connections wait no longer than this for it. */
const SLICE_MAX_MS = 500
/** The break between two slices ends when no connection waits, or at one of these limits. */
export const BREAK_MAX_CPU_MS = 50
export const BREAK_MAX_MS = 250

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

export class ClientWork {
  /** The memory of the requests that wait, which `SocketInput` counts and limits. */
  waitingBytes = 0
  readonly #clock: Clocks
  readonly #rounds: Rounds
  readonly #waiting = new Ring<() => void>()
  /** Unless idle, `#endRound` is scheduled. */
  #state: 'idle' | 'slice' | 'break' = 'idle'
  #sliceEndMs = 0
  #breakBeganCpuMs = 0
  #breakEndCpuMs = 0
  #breakEndMs = 0
  #breakRounds = 0
  #hasAccepted = false

  constructor(clock: Clocks, rounds: Rounds) {
    this.#clock = clock
    this.#rounds = rounds
  }

  /** A port has accepted a connection, so more may be waiting in its backlog. */
  accepted(): void {
    this.#hasAccepted = true
  }

  /** Whether work may be done at once. If not, pass it to `defer`. */
  mayRun(): boolean {
    if (this.#state !== 'idle') return this.#waiting.length === 0 && this.#hasTimeLeft()
    this.#beginSlice(SLICE_MS)
    this.#rounds.soon(this.#endRound)
    return true
  }

  /** Call this only after `mayRun` has returned false. */
  defer(work: () => void): void {
    this.#waiting.push(work)
  }

  /** Does the work after all work that is already waiting. */
  run(work: () => void): void {
    if (this.mayRun()) work()
    else this.defer(work)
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
    const hasAccepted = this.#hasAccepted
    this.#hasAccepted = false
    if (!hasAccepted && this.#waiting.length === 0) {
      this.#state = 'idle'
      return
    }
    if (this.#state === 'break') this.#endBreakIfDue(hasAccepted)
    while (this.#waiting.length > 0 && this.#hasTimeLeft()) this.#waiting.shift()?.()
    if (this.#state === 'slice' && !this.#hasTimeLeft()) {
      this.#state = 'break'
      this.#breakBeganCpuMs = this.#clock.cpuMs()
      this.#breakRounds = 0
    }
    this.#rounds.afterNextPoll(this.#endRound)
  }

  #endBreakIfDue(hasAccepted: boolean): void {
    const nowMs = this.#clock.monotonicMs()
    const cpuMs = this.#clock.cpuMs()
    // The first round handles all that has arrived during the slice, and could use up the break.
    if (this.#breakRounds++ === 0) {
      this.#breakEndMs = nowMs + BREAK_MAX_MS
      this.#breakEndCpuMs = cpuMs + BREAK_MAX_CPU_MS
    }
    if (hasAccepted && cpuMs < this.#breakEndCpuMs && nowMs < this.#breakEndMs) return
    const earnedMs = (cpuMs - this.#breakBeganCpuMs) * SLICE_PER_BREAK
    this.#beginSlice(Math.max(SLICE_MS, Math.min(earnedMs, SLICE_MAX_MS)))
  }
}
