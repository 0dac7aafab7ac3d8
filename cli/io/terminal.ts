/**
 * Prints results and errors. On a terminal, control characters in other users' text are escaped.
 */
import { isUtf8 } from 'node:buffer'
import { fstatSync } from 'node:fs'
import { escapeText } from '../../lib/base/escape-text.ts'
import type { CommandResult } from '../command.ts'
import { progressText } from '../progress.ts'

/**
 * The lowest byte value that is expected in text. Data that contains a lower value is treated as
 * binary.
 */
const BELL = 0x07
/** The minimum time between two drawings of the progress bar. */
const DRAW_MS = 100

export interface OutputStream {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly fd?: number
  write(text: string | Uint8Array): unknown
  /** Writes the text that the stream has collected. */
  flush?(): unknown
  drained?(): Promise<void>
}

export class Terminal {
  readonly #out: OutputStream
  readonly #err: OutputStream
  readonly #signal: AbortSignal | undefined
  /** The wrappers of a terminal share this state, so that each of them can remove the bar. */
  #bar = { drawnMs: 0, isDrawn: false }

  constructor(out: OutputStream, err: OutputStream, signal?: AbortSignal) {
    this.#out = out
    this.#err = err
    this.#signal = signal
  }

  /**
   * Returns a wrapper of this terminal for one command. Once `signal` has been aborted, any attempt
   * to print a result through the wrapper throws.
   */
  until(signal: AbortSignal): Terminal {
    const wrapper = new Terminal(this.#out, this.#err, signal)
    wrapper.#bar = this.#bar
    return wrapper
  }

  print(text: string): void {
    this.write(`${text}\n`)
  }

  /** Prints text without adding a newline. */
  write(text: string): void {
    this.#signal?.throwIfAborted()
    if (this.#out.isTTY === true) this.endProgress()
    write(this.#out, text)
  }

  async writeAll(parts: AsyncIterable<string>): Promise<void> {
    for await (const part of parts) {
      this.write(part)
      await this.drained()
    }
  }

  /**
   * Waits for a pipe's reader that is far behind. Without this call, the next print waits instead,
   * and blocks the process, so that its session may expire.
   */
  async drained(): Promise<void> {
    await this.#out.drained?.()
  }

  /**
   * Prints the data of a znode. A terminal always gets `text`. A file or pipe gets the raw bytes,
   * without a final newline, in these cases:
   * - The user asked for exact output.
   * - The data is binary, and the command prints nothing else.
   * - The output is an empty file, and the command prints nothing else.
   *
   * In all other cases, the output ends with a newline.
   */
  printValue(
    text: string,
    { bytes, isExact }: NonNullable<CommandResult['value']>,
    isAlone: boolean,
  ): void {
    const out = this.#out
    const isText = isUtf8(bytes) && !bytes.some(byte => byte < BELL)
    if (out.isTTY === true) this.print(text)
    else if (isExact || (isAlone && (!isText || isEmptyFile(out)))) out.write(bytes)
    else if (isText) this.print(text)
    else out.write(Buffer.concat([bytes, Buffer.from('\n')]))
  }

  printError(text: string): void {
    this.endProgress()
    // Keep the order, in case both streams lead to the same place.
    this.#out.flush?.()
    write(this.#err, `${text}\n`)
  }

  /** Draws a progress bar on a terminal, replacing the previous one. */
  progress(what: string, done: number, total: number | undefined, unit?: string): void {
    const nowMs = performance.now()
    if (this.#err.isTTY !== true || nowMs - this.#bar.drawnMs < DRAW_MS) return
    this.#bar.drawnMs = nowMs
    this.#bar.isDrawn = true
    // Serial consoles and some containers report the width 0.
    const columns = this.#err.columns || 80
    this.#err.write(`\r${progressText(what, done, total, columns, unit)}\x1b[K`)
  }

  endProgress(): void {
    if (this.#bar.isDrawn) this.#err.write('\r\x1b[K')
    this.#bar.isDrawn = false
  }
}

function isEmptyFile(out: OutputStream): boolean {
  out.flush?.()
  const stat = out.fd === undefined ? undefined : fstatSync(out.fd)
  return stat?.isFile() === true && stat.size === 0
}

/** Escapes control characters on a terminal. Files and pipes get the text unchanged. */
function write(to: OutputStream, text: string): void {
  to.write(to.isTTY === true ? escapeText(text) : text)
}
