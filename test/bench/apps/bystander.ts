/**
 * The other users of an ensemble: a client on each member that calls `exists`, and monitoring that
 * sends `mntr`. They have their own process, so that a busy load generator can't delay them.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { fourLetter } from '../../interop/harness/four-letter.ts'
import { existsFrame } from '../load/frames.ts'
import { endOnExit } from '../servers.ts'
import { Session } from './session.ts'

const ASK_EVERY_MS = 10
const MONITOR_EVERY_MS = 5000
const MONITOR_LIMIT_MS = 60_000

export class Bystander {
  readonly #child: ChildProcess

  constructor(ports: readonly number[]) {
    this.#child = fork(import.meta.filename, ports.map(String))
    endOnExit(this.#child)
    this.#child.once('exit', code => {
      if (code !== null) throw new Error(`The bystander failed with exit code ${code}.`)
    })
  }

  /** Returns the longest wait for an `exists` during `work`, in milliseconds. */
  async watch(work: () => Promise<void>): Promise<number> {
    await this.#ask('start')
    await work()
    return this.#ask('stop')
  }

  end(): void {
    this.#child.kill('SIGKILL')
  }

  async #ask(command: 'start' | 'stop'): Promise<number> {
    this.#child.send(command)
    return Number((await once(this.#child, 'message'))[0])
  }
}

/** Repeats a request until it is told to stop, and returns its longest duration. */
async function repeat(
  request: () => Promise<unknown>,
  everyMs: number,
  signal: AbortSignal,
): Promise<number> {
  let longestMs = 0
  while (!signal.aborted) {
    const sentMs = performance.now()
    await request()
    longestMs = Math.max(longestMs, performance.now() - sentMs)
    await pause(everyMs, undefined, { signal }).catch(() => undefined)
  }
  return longestMs
}

async function standBy(ports: readonly number[]): Promise<void> {
  const sessions = await Promise.all(ports.map(port => Session.open({ port })))
  const exists = existsFrame('/')
  while (process.connected) {
    await once(process, 'message')
    const stop = new AbortController()
    process.once('message', () => stop.abort())
    process.send?.(0)
    const waits = sessions.map(each => repeat(() => each.call(exists), ASK_EVERY_MS, stop.signal))
    const monitor = (port: number): Promise<number> =>
      repeat(() => fourLetter(port, 'mntr', MONITOR_LIMIT_MS), MONITOR_EVERY_MS, stop.signal)
    await Promise.all(ports.map(monitor))
    process.send?.(Math.max(...(await Promise.all(waits))))
  }
}

if (import.meta.main) await standBy(process.argv.slice(2).map(Number))
