import type { EventLoop } from '../../../lib/base/ports.ts'
import { TIME_SLICE_MS } from '../scheduling/fair-queue.ts'
import { TestMember, type TestMemberSettings } from './member.ts'

/** An event loop that the test advances by hand, one iteration ("round") at a time. */
export class TestLoop implements EventLoop {
  /** The simulated CPU time that the test has added directly. */
  spentMs = 0
  accepted = 0
  /** Returns additional CPU time, which the test computes from the work done so far. */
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

/** A test member with simulated CPU time, so that its clients compete for time slices. */
export class TimedMember extends TestMember {
  readonly loop: TestLoop

  constructor(settings: TestMemberSettings = {}) {
    const loop = new TestLoop()
    super({ ...settings, ports: { ...settings.ports, loop } })
    this.loop = loop
  }

  /**
   * Sets the simulated CPU time of a request. From now on, answering a read or proposing a write
   * takes `ms`.
   */
  setCost(ms: number): void {
    this.loop.runUntilIdle()
    const count = (): number => this.pipeline.metrics.readlatency.count + this.log.entries.length
    const before = count()
    this.loop.spentMs = this.loop.cpuMs()
    this.loop.workMs = () => (count() - before) * ms
  }

  /** Uses up the current time slice, so that all further work has to wait for `endRound`. */
  useUpSlice(): void {
    this.pipeline.queue.hasTime()
    this.loop.spentMs += TIME_SLICE_MS
  }

  /** Runs the event loop until every logged transaction is durable and no work is queued. */
  finish(): void {
    while (this.undelivered > 0 || !this.loop.isIdle) {
      this.settle()
      this.loop.endRound()
    }
  }
}
