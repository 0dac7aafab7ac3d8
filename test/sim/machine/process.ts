/**
 * One run of a member's process. Every event enters the member through `enter`, so that a process
 * can end or stop for a while between any two of them.
 */
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import type { World } from '../event-scheduler.ts'

export class Process {
  /** Called when the process ends. */
  readonly endings: Set<(isPowerLost: boolean) => void> = new Set()
  /** Events that have entered the process. */
  events = 0
  readonly #world: World
  isGone = false
  #isPaused = false
  /** The number of lasting faults that keep the process from running. */
  #freezes = 0
  /** An event is being handled. What it causes at once belongs to it. */
  #isInside = false
  #held: (() => void)[] = []

  constructor(world: World) {
    this.#world = world
  }

  /** Runs the callback in this process, after a pause if there is one. */
  enter(callback: () => void): void {
    if (this.isGone) return
    if (this.isStopped || (this.#held.length > 0 && !this.#isInside)) {
      this.#held.push(callback)
      return
    }
    this.#run(callback)
  }

  #run(callback: () => void): void {
    const wasInside = this.#isInside
    this.#isInside = true
    this.events++
    try {
      callback()
    } finally {
      this.#isInside = wasInside
    }
  }

  end(isPowerLost: boolean): void {
    this.isGone = true
    this.#held = []
    for (const ending of this.endings) ending(isPowerLost)
  }

  /** As SIGSTOP, or a machine that is suspended. Sockets stay open. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#catchUp()
  }

  /** Like `pause`, but `resume` doesn't end it. Returns a function that does. */
  freeze(): () => void {
    this.#freezes++
    return () => {
      this.#freezes--
      this.#catchUp()
    }
  }

  get isStopped(): boolean {
    return this.#isPaused || this.#freezes > 0
  }

  /** Events of the pause come first and in their order, as the packets of a connection do. */
  #catchUp(): void {
    this.#world.after(0, () => {
      const next = this.isStopped ? undefined : this.#held.shift()
      if (next === undefined) return
      this.#run(next)
      this.#catchUp()
    })
  }

  after(ms: number, callback: () => void): Alarm {
    let isCancelled = false
    const alarm = this.#world.after(ms, () => {
      this.enter(() => {
        if (!isCancelled) callback()
      })
    })
    return {
      cancel: () => {
        isCancelled = true
        alarm.cancel()
      },
    }
  }

  get timers(): Timers {
    return {
      after: (ms, callback) => this.after(ms, callback),
      every: (ms, callback) => this.#every(ms, callback),
      soon: callback => void this.after(0, callback),
    }
  }

  #every(ms: number, callback: () => void): Alarm {
    let alarm: Alarm
    const next = (): void => {
      alarm = this.after(ms, () => {
        next()
        callback()
      })
    }
    next()
    return { cancel: () => alarm.cancel() }
  }
}
