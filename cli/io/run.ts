/** One execution of a command, which the user can stop. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { CommandError, EXIT_SKIPPED, stoppedError } from '../errors.ts'
import type { Terminal } from './terminal.ts'

/** How long a stopped command may take to report how far it got. */
const LAST_WORDS_MS = 2000
const WARNINGS_MAX = 20

export class CommandRun {
  /**
   * The terminal on which this command prints. After the command has been stopped, any attempt to
   * print a result throws.
   */
  readonly terminal: Terminal
  /** The paths that the command has skipped for lack of permission. */
  readonly skipped: Set<string> = new Set()
  readonly #stop = new AbortController()
  #hasProgress = false
  #giveUp: (error: CommandError) => void = () => {}
  #alarm: NodeJS.Timeout | undefined = undefined

  constructor(terminal: Terminal) {
    this.terminal = terminal.until(this.signal)
  }

  get signal(): AbortSignal {
    return this.#stop.signal
  }

  /**
   * Waits for `work`. If `stop` is called, the returned promise rejects soon afterwards, even if
   * `work` is still waiting for a server.
   */
  async result<T>(work: Promise<T>): Promise<T> {
    try {
      return await new Promise<T>((resolve, reject) => {
        this.#giveUp = reject
        work.then(resolve, reject)
      })
    } finally {
      clearTimeout(this.#alarm)
      this.terminal.endProgress()
    }
  }

  stop(): void {
    const waitMs = this.#hasProgress && !this.signal.aborted ? LAST_WORDS_MS : 0
    this.#stop.abort(stoppedError())
    const error = stoppedError('a request that was already sent may still take effect')
    clearTimeout(this.#alarm)
    this.#alarm = setTimeout(() => this.#giveUp(error), waitMs)
  }

  progress(what: string, done: number, total: number | undefined): void {
    this.signal.throwIfAborted()
    this.#hasProgress = true
    this.terminal.progress(what, done, total)
  }

  warnSkipped(path: string, reason: string = 'you may not read it'): void {
    if (this.skipped.has(path)) return
    this.skipped.add(path)
    if (this.skipped.size > WARNINGS_MAX) return
    this.terminal.printError(`Insufficient permission : ${escapeName(path)} is skipped, ${reason}`)
  }

  /** Prints a summary of the skipped znodes, and returns the exit code for them. */
  endSkipping(): number | undefined {
    const { size } = this.skipped
    if (size > WARNINGS_MAX) this.terminal.printError(`${size} znodes are skipped in all`)
    return size === 0 ? undefined : EXIT_SKIPPED
  }
}
