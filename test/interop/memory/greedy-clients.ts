/**
 * Connections that send requests as fast as a member takes them, up to a bound. They use bare
 * sockets, because `RawClient` would decode every reply and hide the socket's back pressure.
 */
import { connect, type Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { pause } from '../harness/wait.ts'
import type { Greed } from './greedy-requests.ts'

/** `stalls`: it leaves its first request incomplete. `leaves`: it closes after that request. */
export const MANNERS = ['reads', 'does not read', 'stalls', 'leaves'] as const

export interface Act {
  readonly greed: Greed
  readonly manner: (typeof MANNERS)[number]
  readonly ports: readonly number[]
  readonly connections: number
  /** The act ends after this time, or when `isDone`. */
  readonly mostMs: number
  readonly isDone?: () => Promise<boolean>
}

const BATCH_MAX = 100
const BATCH_BYTES = 50_000

export class GreedyClients {
  readonly #sockets = new Set<Socket>()
  readonly #timeoutMs: number
  #names = 0

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /** The connections stay open afterwards, with all that they hold. */
  async play(act: Act): Promise<void> {
    const endMs = performance.now() + act.mostMs
    const sockets = Array.from({ length: act.connections }, (_, i) => {
      return this.#open(act.ports[i % act.ports.length]!, act)
    })
    let isOver = false
    const sending = this.#send(new Set(sockets), act, () => isOver)
    try {
      while (performance.now() < endMs && (await act.isDone?.()) !== true) await pause(100)
    } finally {
      isOver = true
      await sending
    }
  }

  /** Their sessions are left to expire. */
  leave(): void {
    for (const socket of this.#sockets) {
      if (socket.connecting || socket.writableEnded) socket.destroy()
      else socket.resetAndDestroy()
    }
    this.#sockets.clear()
  }

  #open(port: number, { greed, manner }: Act): Socket {
    const socket = connect({ port, host: '127.0.0.1' })
    this.#sockets.add(socket)
    socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket))
    if (manner !== 'does not read') socket.resume()
    const frames = new RequestFrames().connect({ timeOut: this.#timeoutMs })
    for (const { type, write } of greed.first ?? []) frames.request(1, type, write)
    socket.write(frames.take())
    return socket
  }

  async #send(sockets: Set<Socket>, { greed, manner }: Act, isOver: () => boolean): Promise<void> {
    const isEndless = manner === 'reads' || manner === 'does not read'
    while (!isOver() && sockets.size > 0) {
      for (const socket of sockets) {
        if (isOver() || !socket.writable || socket.writableLength > 0) continue
        const bytes = this.#batch(greed, isEndless ? BATCH_MAX : 1)
        if (manner === 'leaves') socket.end(bytes)
        else socket.write(manner === 'stalls' ? bytes.subarray(0, -1) : bytes)
        if (!isEndless) sockets.delete(socket)
        await setImmediate()
      }
      await pause(1)
    }
  }

  #batch({ next }: Greed, most: number): Buffer {
    const frames = new RequestFrames()
    const batch: Uint8Array[] = []
    for (let bytes = 0; bytes < BATCH_BYTES && batch.length < most; ) {
      const { type, write } = next((++this.#names).toString(36))
      batch.push(frames.request(this.#names, type, write).take())
      bytes += batch.at(-1)!.length
    }
    return Buffer.concat(batch)
  }
}
