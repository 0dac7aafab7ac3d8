import { highWord, lowWord } from '../../lib/wire/ids.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'

/**
 * A long answer to a four-letter command is built in pieces of about this length. Shorter pieces
 * would be too numerous. At this length, building a piece still takes far less than a millisecond.
 */
export const ANSWER_PIECE_LENGTH = 4096
/** An upper bound for the length of the line that describes one client connection. */
const LINE_MAX_BYTES = 1024
const DIGITS = '0123456789abcdef'

/**
 * Builds short lines of ASCII from many small parts. It writes into a byte buffer, because
 * concatenating strings would create an object for each number and each part. Building the line
 * that describes a connection would then take several times as long.
 */
export class AsciiLines {
  readonly #bytes = new Uint8Array(ANSWER_PIECE_LENGTH + LINE_MAX_BYTES)
  #length = 0

  /**
   * Whether enough text has been collected to send one piece of the answer. Check this after each
   * line, and call `take` if it is true.
   */
  get isFull(): boolean {
    return this.#length >= ANSWER_PIECE_LENGTH
  }

  take(): string {
    const text = decodeUtf8(this.#bytes, 0, this.#length)
    this.#length = 0
    return text
  }

  text(text: string): this {
    const bytes = this.#bytes
    const at = this.#length
    for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i)
    this.#length = at + text.length
    return this
  }

  /** Appends a number in decimal, rounded down. */
  number(value: number): this {
    const whole = Math.floor(value)
    if (whole < 0 || !Number.isSafeInteger(whole)) return this.text(String(whole))
    for (let limit = 10; limit <= whole; limit *= 10) this.#length++
    let at = this.#length++
    let rest = whole
    do {
      const next = Math.floor(rest / 10)
      this.#bytes[at--] = DIGITS.charCodeAt(rest - next * 10)
      rest = next
    } while (rest > 0)
    return this
  }

  /** Appends a number in the same format as `hex` in `ids.ts`. */
  hex(value: bigint): this {
    const high = highWord(value)
    const low = lowWord(value)
    const bits = high === 0 ? 32 - Math.clz32(low | 1) : 64 - Math.clz32(high)
    this.text('0x')
    for (let shift = (bits - 1) & ~3; shift >= 0; shift -= 4) {
      const digit = (shift >= 32 ? high >>> (shift - 32) : low >>> shift) & 15
      this.#bytes[this.#length++] = DIGITS.charCodeAt(digit)
    }
    return this
  }
}
