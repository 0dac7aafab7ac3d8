import type { EventLoop } from '../../../lib/base/ports.ts'
import { SLICE_MS } from '../fair-queue.ts'
import { TestMember, type TestMemberSettings } from './member.ts'

/** An event loop whose rounds end when the test says so. */
export class TestLoop implements EventLoop {
  /** CPU time that the test has let pass. */
  spentMs = 0
  accepted = 0
  /** Further CPU time, derived from the work that has been done. */
  workMs: () => number = () => 0
  #due: (() => void)[] = []

  get isIdle(): boolean {
    return this.#due.length === 0
  }

  cpuMs(): number {
    return this.spentMs + this.workMs()
  }

  monotonicMs(): number {
    return this.cpuMs()
  }

  acceptedCount(): number {
    return this.accepted
  }

  soon(callback: () => void): void {
    this.#due.push(callback)
  }

  nextRound(callback: () => void): void {
    this.#due.push(callback)
  }

  endRound(): void {
    for (const callback of this.#due.splice(0)) callback()
  }

  runUntilIdle(): void {
    while (!this.isIdle) this.endRound()
  }
}

/** A member whose clients have to take turns. */
export class TimedMember extends TestMember {
  readonly loop: TestLoop

  constructor(settings: TestMemberSettings = {}) {
    const loop = new TestLoop()
    super({ ...settings, ports: { ...settings.ports, loop } })
    this.loop = loop
  }

  /** From now on, each read that is answered and each write that is proposed takes this long. */
  setCost(ms: number): void {
    this.loop.runUntilIdle()
    const count = (): number => this.pipeline.metrics.readlatency.count + this.log.entries.length
    const before = count()
    this.loop.spentMs = this.loop.cpuMs()
    this.loop.workMs = () => (count() - before) * ms
  }

  /** Until the round ends, all further work has to wait. */
  useUpSlice(): void {
    this.pipeline.queue.hasTime()
    this.loop.spentMs += SLICE_MS
  }

  /** Runs until nothing is in flight or in the queue. */
  finish(): void {
    while (this.undelivered > 0 || !this.loop.isIdle) {
      this.settle()
      this.loop.endRound()
    }
  }
}
