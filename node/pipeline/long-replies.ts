/** The output of a connection while a reply with a `Listing` is on its way. */
import type { Writer } from '../../lib/wire/writer.ts'
import { giveBack } from '../tree/give-back.ts'
import type { Listing } from '../tree/listing.ts'
import { WaitingOutput } from './waiting-output.ts'

/** A socket with this much reports when it has drained. */
const QUEUED_BYTES: number = 128 << 10

interface Sink {
  send(bytes: Uint8Array, length: number): boolean
  queuedBytes(): number
}

export class LongReplies {
  readonly #sink: Sink
  /** Listings that belong into the output still to come, each at its offset. */
  readonly #inserts: { readonly at: number; readonly listing: Listing }[] = []
  /** Listings in the order of the stream, each with the output that follows it. */
  readonly #queue: { readonly listing: Listing; readonly after: WaitingOutput }[] = []

  constructor(sink: Sink) {
    this.#sink = sink
  }

  get isEmpty(): boolean {
    return this.#inserts.length === 0 && this.#queue.length === 0
  }

  get heldBytes(): number {
    let bytes = 0
    for (const { listing } of this.#inserts) bytes += listing.heldBytes
    for (const { listing, after } of this.#queue) bytes += listing.heldBytes + after.length
    return bytes
  }

  insert(at: number, listing: Listing): void {
    this.#inserts.push({ at, listing })
  }

  /** The size of the listing that was inserted behind this offset, or 0. */
  insertedAfter(offset: number): number {
    const last = this.#inserts.at(-1)
    return last !== undefined && last.at > offset ? last.listing.sizeBytes : 0
  }

  /** Takes the next output. Its buffer must not be used again. */
  add({ bytes, length }: Writer): void {
    let from = 0
    for (const { at, listing } of this.#inserts.splice(0)) {
      if (at > length) {
        this.insert(at - length, listing)
        continue
      }
      this.#append(bytes.subarray(from, at))
      this.#queue.push({ listing, after: new WaitingOutput() })
      from = at
    }
    this.#append(bytes.subarray(from, length))
  }

  /** Sends one piece if the socket is ready, and returns its size; undefined: nothing was due. */
  sendPiece(): number | undefined {
    const [first] = this.#queue
    if (first === undefined || this.#sink.queuedBytes() >= QUEUED_BYTES) return undefined
    const piece = first.listing.take() ?? first.after.take()
    if (piece === undefined) {
      this.#queue.shift()?.listing.close()
      return 0
    }
    const { bytes, length } = piece
    if (length > 0 && this.#sink.send(bytes, length)) giveBack(bytes)
    return length
  }

  close(): void {
    for (const { listing } of [...this.#inserts.splice(0), ...this.#queue.splice(0)])
      listing.close()
  }

  #append(bytes: Uint8Array): void {
    const last = this.#queue.at(-1)
    if (last === undefined) this.#sink.send(bytes, bytes.length)
    else last.after.append(bytes)
  }
}
