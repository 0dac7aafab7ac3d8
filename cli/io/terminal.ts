/**
 * Prints results and errors. On a terminal, control characters in other users' text are escaped.
 */
import { isUtf8 } from 'node:buffer'
import { once } from 'node:events'
import { fstatSync } from 'node:fs'
import { Writable } from 'node:stream'
import { escapeText } from '../../lib/base/escape-text.ts'
import { javaDate } from '../../lib/base/java-format.ts'
import type { CommandResult } from '../command.ts'
import { progressText } from '../progress.ts'

/**
 * The lowest byte value that is expected in text. Data that contains a lower value is treated as
 * binary.
 */
const BELL = 0x07
const MINUTE_MS = 60_000
/** The minimum time between two drawings of the progress bar. */
const DRAW_MS = 100
/**
 * The locales in which to look up a time zone's abbreviation. Several are needed, because each
 * locale knows the abbreviations of only some zones.
 */
const LOCALES = ['en-US', 'en-GB', 'en-AU', 'en-IN']

/** The short name of this machine's time zone at a date: `CET`. */
function zoneOf(date: Date): string {
  const zones = LOCALES.map(locale => {
    const parts = new Intl.DateTimeFormat(locale, { timeZoneName: 'short' }).formatToParts(date)
    return parts.find(({ type }) => type === 'timeZoneName')?.value ?? 'UTC'
  })
  return zones.find(zone => !/[+-]/.test(zone)) ?? zones[0] ?? 'UTC'
}

/** Java's `Date.toString` in the time zone of this machine: `Tue Dec 22 03:28:16 CET 2026`. */
export function dateText(wallMs: number): string {
  const date = new Date(wallMs)
  const localMs = wallMs - date.getTimezoneOffset() * MINUTE_MS
  return javaDate(localMs).replace('UTC', zoneOf(date))
}

const SHORT = new Intl.DateTimeFormat('en-US', { dateStyle: 'short', timeStyle: 'medium' })

/** Java's `DateFormat.SHORT, DateFormat.LONG`: `11/22/26, 11:56:47 AM UTC`. */
export function shortDateText(wallMs: number): string {
  const date = new Date(wallMs)
  // Newer Unicode locale data puts a narrow space before AM and PM.
  return `${SHORT.format(date).replace('\u202f', ' ')} ${zoneOf(date)}`
}

export interface OutputStream {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly fd?: number
  write(text: string | Uint8Array): unknown
}

export class Terminal {
  readonly #out: OutputStream
  readonly #err: OutputStream
  readonly #signal: AbortSignal | undefined
  #drawnMs = 0
  #isDrawn = false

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
    return new Terminal(this.#out, this.#err, signal)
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

  /** Waits until a pipe's reader has caught up, because unread output stays in our memory. */
  async drained(): Promise<void> {
    const out = this.#out
    if (out instanceof Writable && out.writableNeedDrain) await once(out, 'drain')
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
    write(this.#err, `${text}\n`)
  }

  /** Draws a progress bar on a terminal, replacing the previous one. */
  progress(what: string, done: number, total: number | undefined): void {
    const nowMs = performance.now()
    if (this.#err.isTTY !== true || nowMs - this.#drawnMs < DRAW_MS) return
    this.#drawnMs = nowMs
    this.#isDrawn = true
    // Serial consoles and some containers report the width 0.
    const columns = this.#err.columns || 80
    this.#err.write(`\r${progressText(what, done, total, columns)}\x1b[K`)
  }

  endProgress(): void {
    if (this.#isDrawn) this.#err.write('\r\x1b[K')
    this.#isDrawn = false
  }
}

function isEmptyFile({ fd }: OutputStream): boolean {
  const stat = fd === undefined ? undefined : fstatSync(fd)
  return stat?.isFile() === true && stat.size === 0
}

/** Escapes control characters on a terminal. Files and pipes get the text unchanged. */
function write(to: OutputStream, text: string): void {
  to.write(to.isTTY === true ? escapeText(text) : text)
}
