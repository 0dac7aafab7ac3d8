import { encodeUtf8, utf8MaxLength } from '../../lib/wire/utf8.ts'
import { viewOf } from '../../lib/wire/views.ts'

/** The bytes of one path at a time, from offset 0 of `view`. */
export class EncodedPath {
  #bytes = new Uint8Array(256)
  view: DataView = viewOf(this.#bytes)

  /** Returns the number of bytes. */
  set(path: string): number {
    const maxBytes = utf8MaxLength(path)
    if (maxBytes > this.#bytes.length) {
      this.#bytes = new Uint8Array(maxBytes * 2)
      this.view = viewOf(this.#bytes)
    }
    return encodeUtf8(path, this.#bytes, 0)
  }
}
