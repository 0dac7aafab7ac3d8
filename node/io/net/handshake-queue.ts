import { RingQueue } from '../../../lib/base/ring.ts'
import { countNewConnection } from '../clock.ts'

/** Begins one TLS handshake per round of the event loop, because hundreds may arrive together. */
export class HandshakeQueue {
  readonly #waiting = new RingQueue<() => void>()
  #isRoundUsed = false

  add(begin: () => void): void {
    this.#waiting.push(begin)
    if (!this.#isRoundUsed) this.#beginNext()
  }

  readonly #beginNext = (): void => {
    const begin = this.#waiting.shift()
    this.#isRoundUsed = begin !== undefined
    if (begin === undefined) return
    // Count the handshake as a new connection, which makes the scheduler of client requests
    // (`FairQueue`) pause and let the event loop run. The pause is needed because only one
    // handshake begins per iteration of the event loop. The same is true of accepting connections
    // from the listen backlog.
    countNewConnection()
    setImmediate(this.#beginNext)
    begin()
  }
}
