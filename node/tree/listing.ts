/**
 * The names of a set of znodes, for a reply that is too long to be held in memory. A listing keeps
 * one bit for each znode, and writes the names when the client is ready for them. It still shows
 * the moment of the request: a name is copied before its znode is deleted or moved. The order of
 * names means nothing in the protocol.
 */
import { invariant } from '../../lib/base/invariant.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { Field } from './columns.ts'
import type { Znodes } from './znodes.ts'

const PIECE_BYTES: number = 128 << 10
/** Most names fit behind a piece that is nearly complete. */
const PIECE_SPARE_BYTES: number = 4 << 10

export class Listing {
  readonly #tree: Znodes
  readonly #nameAt: number
  /** The znodes whose names are not written yet. */
  readonly #bits: Int32Array
  /** All lower words are zero. */
  #word = 0
  #sizeBytes = 0
  #takenBytes = 0
  #piece = new Writer(0)
  readonly #complete: Writer[] = []
  #completeBytes = 0

  /** `nameAt`: where the name begins in each path. */
  constructor(tree: Znodes, nameAt: number) {
    this.#tree = tree
    this.#nameAt = nameAt
    this.#bits = new Int32Array(Math.ceil(tree.columns.idLimit / 32))
    tree.listings.add(this)
  }

  /** The size of all names as strings of the protocol. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get heldBytes(): number {
    return this.#bits.byteLength + this.#completeBytes + this.#piece.bytes.length
  }

  /** Only before the tree changes again. */
  add(id: number): void {
    this.#bits[id >>> 5]! |= 1 << id
    this.#sizeBytes += 4 + this.#tree.columns.get(id, Field.pathLength) - this.#nameAt
  }

  /** The znode is about to lose its id. */
  keep(id: number): void {
    if (((this.#bits[id >>> 5] ?? 0) & (1 << id)) !== 0) this.#write(id)
  }

  /** The next names; undefined: all were taken. */
  take(): Writer | undefined {
    const bits = this.#bits
    while (this.#complete.length === 0 && this.#word < bits.length) {
      const word = bits[this.#word]!
      if (word === 0) this.#word++
      else this.#write(this.#word * 32 + 31 - Math.clz32(word))
    }
    if (this.#complete.length === 0 && this.#piece.length > 0) this.#endPiece()
    const piece = this.#complete.pop()
    this.#completeBytes -= piece?.bytes.length ?? 0
    this.#takenBytes += piece?.length ?? 0
    const isExact = piece !== undefined || this.#takenBytes === this.#sizeBytes
    invariant(isExact, 'a listing has the size that it announced')
    return piece
  }

  close(): void {
    this.#tree.listings.delete(this)
  }

  #write(id: number): void {
    this.#bits[id >>> 5]! &= ~(1 << id)
    if (this.#piece.length === 0) this.#piece.reserve(PIECE_BYTES + PIECE_SPARE_BYTES)
    writeName(this.#tree, this.#piece, id, this.#nameAt)
    if (this.#piece.length >= PIECE_BYTES) this.#endPiece()
  }

  #endPiece(): void {
    this.#complete.push(this.#piece)
    this.#completeBytes += this.#piece.bytes.length
    this.#piece = new Writer(0)
  }
}

/** The path of a znode from `nameAt` on, as a string. */
export function writeName(
  { columns, slabs }: Znodes,
  out: Writer,
  id: number,
  nameAt: number,
): void {
  const page = columns.page(id)
  const base = columns.base(id)
  const ref = page[base + Field.pathRef]!
  out.range(slabs.view(ref), slabs.offset(ref) + nameAt, page[base + Field.pathLength]! - nameAt)
}
