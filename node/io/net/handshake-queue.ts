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
    // Report this like a newly accepted connection, because waiting handshakes also need one round
    // of the event loop each.
    countNewConnection()
    setImmediate(this.#beginNext)
    begin()
  }
}
