import { Writer } from '../../lib/wire/writer.ts'

const PIECE_BYTES: number = 32 << 10

/**
 * A copy of output that cannot go to the socket yet. It is kept in pieces, because one buffer would
 * need its memory twice whenever it grows.
 */
export class WaitingOutput {
  readonly #pieces: Writer[] = []
  #length = 0

  get length(): number {
    return this.#length
  }

  append(bytes: Uint8Array): void {
    const last = this.#pieces.at(-1)
    if (last !== undefined && last.length + bytes.length <= PIECE_BYTES) last.raw(bytes)
    else this.#pieces.push(new Writer(bytes.length).raw(bytes))
    this.#length += bytes.length
  }

  /** Removes the oldest piece. */
  take(): Writer | undefined {
    const piece = this.#pieces.shift()
    this.#length -= piece?.length ?? 0
    return piece
  }
}
