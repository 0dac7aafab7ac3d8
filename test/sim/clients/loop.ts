/**
 * The event loop of a member, as its fair queue sees it. Requests, output and commits can cost CPU
 * time, and a round ends only when that much simulated time has passed.
 */
import type { EventLoop } from '../../../lib/base/ports.ts'
import type { Server } from '../../../node/server.ts'
import type { Process } from '../machine/process.ts'

/** Making this many bytes of replies costs as much as a small request, and so does sending them. */
const BYTES_PER_REQUEST = 4000

export class SimulatedLoop implements EventLoop {
  readonly #process: Process
  readonly #server: () => Server | undefined
  #requestMs = 0
  readonly #commitMs: () => number
  #chargedCommits = 0
  #cpuMs = 0
  /** In units of a small request. */
  #sendingWork = 0
  #chargedWork = 0
  /** The part of the CPU time that has passed in the world. */
  #passedMs = 0
  #acceptedCount = 0
  /** While work costs nothing, the round never ends. That spares the simulator an event. */
  #roundEnd: (() => void) | undefined = undefined

  /** `commitMs` returns the cost of applying one transaction. */
  constructor(process: Process, server: () => Server | undefined, commitMs: () => number) {
    this.#commitMs = commitMs
    this.#process = process
    this.#server = server
  }

  /** From now on, a small request costs this much. */
  setCost(requestMs: number): void {
    this.#chargedWork = this.#work()
    this.#requestMs = requestMs
    const roundEnd = this.#roundEnd
    this.#roundEnd = undefined
    if (roundEnd !== undefined) this.soon(roundEnd)
  }

  accepted(): void {
    this.#acceptedCount++
  }

  sent(length: number): void {
    this.#sendingWork += 1 + length / BYTES_PER_REQUEST
  }

  acceptedCount(): number {
    return this.#acceptedCount
  }

  cpuMs(): number {
    const commits = this.#server()?.metrics.propagation_latency.count ?? 0
    this.#cpuMs += Math.max(0, commits - this.#chargedCommits) * this.#commitMs()
    this.#chargedCommits = commits
    if (this.#requestMs === 0) return this.#cpuMs
    const work = this.#work()
    this.#cpuMs += (work - this.#chargedWork) * this.#requestMs
    this.#chargedWork = work
    return this.#cpuMs
  }

  monotonicMs(): number {
    return this.cpuMs()
  }

  soon(callback: () => void): void {
    if (this.#requestMs + this.#commitMs() === 0) this.#roundEnd = callback
    else this.#process.after(0, () => this.nextRound(callback))
  }

  nextRound(callback: () => void): void {
    const owedMs = this.cpuMs() - this.#passedMs
    this.#passedMs += owedMs
    this.#process.after(owedMs, callback)
  }

  #work(): number {
    const { metrics, stats } = this.#server()?.pipeline ?? {}
    const replyBytes = metrics?.response_bytes.value ?? 0
    return this.#sendingWork + (stats?.packetsReceived ?? 0) + replyBytes / BYTES_PER_REQUEST
  }
}
