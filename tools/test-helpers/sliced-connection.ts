/** A connection that transfers a few bytes at a time, like a bad network. */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'

const SLICE_BYTES = 200

class Slices extends Duplex {
  readonly #socket: Socket

  constructor(socket: Socket) {
    super()
    this.#socket = socket
    socket.on('data', (chunk: Buffer) => {
      for (const slice of cut(chunk)) this.push(slice)
    })
    socket.on('end', () => this.push(null))
    socket.on('error', () => this.destroy())
    socket.on('close', () => this.destroy())
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    const slices = cut(chunk)
    const next = (): void => {
      const slice = slices.shift()
      if (slice === undefined) return done()
      this.#socket.write(slice)
      // Lets the other end of the connection run if it is in the same process.
      setImmediate(next)
    }
    next()
  }

  override _final(done: () => void): void {
    this.#socket.end(done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy()
    done(error)
  }
}

function cut(chunk: Buffer): Buffer[] {
  const count = Math.ceil(chunk.length / SLICE_BYTES)
  return Array.from({ length: count }, (_, i) =>
    chunk.subarray(i * SLICE_BYTES, (i + 1) * SLICE_BYTES),
  )
}

export function slicesOf(socket: Socket): Socket {
  return new Slices(socket.setNoDelay()) as Duplex as Socket
}
