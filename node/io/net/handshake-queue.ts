import { Ring } from '../../../lib/base/ring.ts'
import { countNewConnection } from '../clock.ts'

/** Begins one TLS handshake per round of the event loop, because hundreds may arrive together. */
export class HandshakeQueue {
  readonly #waiting = new Ring<() => void>()
  #isRoundUsed = false

  add(begin: () => void): void {
    this.#waiting.push(begin)
    if (!this.#isRoundUsed) this.#beginNext()
  }

  readonly #beginNext = (): void => {
    const begin = this.#waiting.shift()
    this.#isRoundUsed = begin !== undefined
    if (begin === undefined) return
    // Report the handshake as a newly accepted connection, so that the `FairQueue` pauses its work
    // to let the event loop run. Each waiting handshake needs its own iteration of the event loop,
    // just like a connection in the listen backlog.
    countNewConnection()
    setImmediate(this.#beginNext)
    begin()
  }
}
