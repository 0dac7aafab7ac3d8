/**
 * A process with sessions of one client library. It ends with its input.
 *
 *   to the program      NAME open TIMEOUT_MS HOSTS
 *                       NAME read|write|sync|watch|lock|close NUMBER PATH
 *   from the program    NANOSECONDS NAME connected|disconnected|expired|notified
 *                       NANOSECONDS NAME answer NUMBER VERSION      (negative after an error)
 *
 * The program takes the time itself, so a delay in the pipe cannot change the order of events.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { createWriteStream } from 'node:fs'
import { createInterface } from 'node:readline'

export type Verb = 'read' | 'write' | 'sync' | 'watch' | 'lock' | 'close'

export interface Answer {
  readonly atMs: number
  readonly version: number
}

type Listener = (event: string, atMs: number) => void

/** CLOCK_MONOTONIC, which all processes of the machine share. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

export class Program {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #listeners = new Map<string, Listener>()
  readonly #requests: ((answer: Answer) => void)[] = []

  constructor([program = '', ...args]: readonly string[], logFile: string) {
    this.#child = spawn(program, args)
    this.#child.stderr.pipe(createWriteStream(logFile))
    // A scene may kill the program.
    this.#child.stdin.on('error', () => {})
    createInterface({ input: this.#child.stdout }).on('line', line => {
      const [nanoseconds, name = '', event = '', number, version] = line.split(' ')
      const atMs = Number(nanoseconds) / 1e6
      if (event === 'answer') this.#requests[Number(number)]?.({ atMs, version: Number(version) })
      else this.#listeners.get(name)?.(event, atMs)
    })
  }

  /** The program has ended, and no scene has killed it. */
  get hasCrashed(): boolean {
    return this.#child.exitCode !== null || (this.#child.signalCode ?? 'SIGKILL') !== 'SIGKILL'
  }

  /** The session tries the hosts in their order. */
  open(name: string, timeoutMs: number, hosts: readonly string[], listener: Listener): void {
    this.#listeners.set(name, listener)
    this.#child.stdin.write(`${name} open ${timeoutMs} ${hosts.join()}\n`)
  }

  ask(name: string, verb: Verb, path: string): Promise<Answer> {
    this.#child.stdin.write(`${name} ${verb} ${this.#requests.length} ${path}\n`)
    return new Promise(resolve => this.#requests.push(resolve))
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }
}
