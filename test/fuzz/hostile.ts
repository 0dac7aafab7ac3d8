import { invariant } from '../../lib/base/invariant.ts'
import { AnswerFrames } from '../../lib/wire/frames/client-frames.ts'
import { Connection, type Transport } from '../../node/pipeline/connections/connection.ts'
import { take } from '../../node/pipeline/testing/client.ts'
import type { TestMember } from '../../node/pipeline/testing/member.ts'

/** A connection that sends malformed input. The answers must still be valid. */
export class Hostile implements Transport {
  readonly connection: Connection
  readonly #member: TestMember
  /** The answer to a four-letter word looks like the start of a long frame. */
  readonly #answers = new AnswerFrames({
    greeted: (_, bytes) => {
      this.frames++
      invariant(bytes === 36 || bytes === 37, 'a ConnectResponse has 36 or 37 bytes')
    },
    answered: (_, zxid) => {
      this.frames++
      invariant(zxid <= this.#member.durableZxid, 'only durable transactions are visible')
    },
  })
  /** Whether the client reads. Otherwise the bytes wait in the member. */
  isReading = true
  isEnded = false
  frames = 0
  #queued: Uint8Array[] = []
  #queuedBytes = 0

  constructor(member: TestMember, port: number) {
    this.#member = member
    const remote = { address: '10.1.2.3', port }
    this.connection = member.pipeline.accept(this, remote, { secure: false })
  }

  push(bytes: Uint8Array): void {
    if (!this.isEnded) this.#member.pipeline.receive(this.connection, bytes)
  }

  cut(): void {
    this.#member.pipeline.cycle(() => this.connection.close('cut off'))
  }

  drain(): void {
    for (const bytes of this.#queued) take(this.#answers, bytes)
    this.#queued = []
    this.#queuedBytes = 0
    this.#member.pipeline.drained(this.connection)
  }

  send(bytes: Uint8Array, length: number): boolean {
    if (this.isReading && this.#queued.length === 0) {
      take(this.#answers, bytes.slice(0, length))
      bytes.fill(0xdd, 0, length)
      return true
    }
    this.#queued.push(bytes.slice(0, length))
    this.#queuedBytes += length
    return false
  }

  queuedBytes(): number {
    return this.#queuedBytes
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.isEnded = true
  }

  destroy(): void {
    this.isEnded = true
  }
}
