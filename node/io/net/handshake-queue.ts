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
    // Count a waiting handshake as a newly accepted connection. Like a connection in the listen
    // backlog, it needs its own round of the event loop, so the `FairQueue` has to leave time for
    // it.
    countNewConnection()
    setImmediate(this.#beginNext)
    begin()
  }
}
