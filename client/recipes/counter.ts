import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { op } from '../multi.ts'
import { hasCode, persist, unless } from '../persist.ts'
import { createIfMissing, type RecipeOptions } from './steps.ts'
import { Witness } from './witness.ts'

const BYTES = 8

interface State {
  readonly value: number
  readonly version: number
}

/**
 * A number that several clients change. Each change happens exactly once, also when connections are
 * lost. Java programs share it with Curator's DistributedAtomicLong.
 */
export class Counter {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions
  readonly #witness: Witness
  /** The state after the last change by this client, if no other client was seen to change it. */
  #known: State | undefined = undefined

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    this.#zk = zk
    this.#path = path
    this.#options = options
    this.#witness = new Witness(zk, path, options)
  }

  /** The current value, or one that is older by the lag of the server. */
  async get(): Promise<number> {
    return (await this.#read()).value
  }

  /** Adds a whole number, which may be negative. Returns the new value. */
  async add(amount: number = 1): Promise<number> {
    return await this.#witness.inTurn(async write => {
      for (;;) {
        const { value, version } = this.#known ?? (await this.#read())
        this.#known = undefined
        const next = value + amount
        if (!Number.isSafeInteger(next)) throw this.#invalid(`${value} + ${amount}`)
        try {
          await write(op.setData(this.#path, bytesOf(next), version))
          this.#known = { value: next, version: version + 1 }
          return next
        } catch (error) {
          if (!hasCode(error, 'badVersion', 'noNode')) throw error
          // Another client was faster. The server of this one may be behind.
          await persist(this.#zk, () => this.#zk.sync(this.#path))
        }
      }
    })
  }

  async #read(): Promise<State> {
    const zk = this.#zk
    const { data, stat } = await persist(zk, async () => {
      const found = await unless('noNode', zk.getData(this.#path))
      if (found !== undefined) return found
      await createIfMissing(zk, this.#path, bytesOf(0), 'persistent', this.#options)
      return await zk.getData(this.#path)
    })
    return { value: this.#valueOf(data), version: stat.version }
  }

  /** Empty data is 0, as for Curator. */
  #valueOf(data: Uint8Array | null): number {
    if (data === null || data.length === 0) return 0
    if (data.length !== BYTES) throw this.#invalid(`the znode has ${data.length} bytes`)
    const value = Number(new DataView(data.buffer, data.byteOffset, BYTES).getBigInt64(0))
    if (!Number.isSafeInteger(value)) throw this.#invalid(`the value is about ${value}`)
    return value
  }

  #invalid(what: string): ZkError {
    const reason = `${what}; a counter has 8 bytes and at most 53 bits`
    return new ZkError('badArguments', { operation: 'add', path: this.#path }, { reason })
  }
}

function bytesOf(value: number): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  new DataView(bytes.buffer).setBigInt64(0, BigInt(value))
  return bytes
}
