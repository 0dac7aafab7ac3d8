/**
 * Shows a single, changing page in the terminal. The terminal is restored no matter how the program
 * ends.
 */
import type { ReadStream, WriteStream } from 'node:tty'
import { escapeText } from '../../../lib/base/escape-text.ts'
import type { TerminalSize } from '../../status/top.ts'

const ESC = '\x1b['
/**
 * Switches to the terminal's alternate screen and hides the cursor. The normal screen keeps its
 * content.
 */
const OPEN = `${ESC}?1049h${ESC}?25l`
const CLOSE = `${ESC}?25h${ESC}?1049l`
const HOME = `${ESC}H`
const CLEAR_LINE = `${ESC}K`
const CLEAR_BELOW = `${ESC}J`

/**
 * The keys that end the program: q, Ctrl-C, Ctrl-D and Escape. Arrow keys don't match, because they
 * send further characters after Escape.
 */
const END_KEYS: ReadonlySet<string> = new Set(['q', 'Q', '\x03', '\x04', '\x1b'])
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

type Input = Pick<ReadStream, 'on' | 'off' | 'pause' | 'resume'> &
  Partial<Pick<ReadStream, 'isTTY' | 'setRawMode'>>
type Output = Pick<WriteStream, 'write'> & Partial<Pick<WriteStream, 'isTTY' | 'columns' | 'rows'>>

export class Screen {
  /** Whether the output is a terminal. Otherwise pages are not drawn. */
  readonly isFull: boolean
  /** Called with each key that does not end the program. */
  onKey: (key: string) => void = () => {}
  readonly #input: Input
  readonly #output: Output
  readonly #end = new AbortController()
  readonly #hasKeys: boolean
  #page = ''

  constructor(input: Input, output: Output, isWanted: boolean) {
    this.#input = input
    this.#output = output
    this.isFull = isWanted && output.isTTY === true
    this.#hasKeys = this.isFull && input.isTTY === true
    for (const signal of SIGNALS) process.once(signal, this.#stop)
    if (this.isFull) output.write(OPEN)
    if (!this.#hasKeys) return
    input.setRawMode?.(true)
    input.on('data', this.#typed)
    input.resume()
  }

  /** Aborted when the user ends the program. */
  get ended(): AbortSignal {
    return this.#end.signal
  }

  get size(): TerminalSize {
    const { columns, rows } = this.#output
    // Serial consoles and some containers report the size 0.
    return { columns: columns || 80, rows: rows || 24 }
  }

  show(page: string): void {
    this.#page = page
    const lines = escapeText(page).split('\n')
    const text = lines.map(line => line + CLEAR_LINE).join('\r\n')
    this.#output.write(HOME + text + CLEAR_BELOW)
  }

  /** Restores the terminal, and leaves the last page visible on it. */
  close(): void {
    for (const signal of SIGNALS) process.off(signal, this.#stop)
    if (this.#hasKeys) {
      this.#input.off('data', this.#typed)
      this.#input.setRawMode?.(false)
      this.#input.pause()
    }
    if (this.isFull) this.#output.write(`${CLOSE}${escapeText(this.#page)}\n`)
  }

  readonly #stop = (): void => this.#end.abort()

  readonly #typed = (keys: unknown): void => {
    if (END_KEYS.has(String(keys))) this.#stop()
    else this.onKey(String(keys))
  }
}
