/** Clients that stand in line at a znode: the first one has the lock, or leads. */
import type { Signal } from '../ask.ts'
import type { ZkClient } from '../client.ts'
import type { Data } from '../znodes.ts'
import { Hold } from './hold.ts'
import {
  childrenOf,
  createOwn,
  orAbort,
  type RecipeOptions,
  removeOwn,
  untilEvent,
} from './steps.ts'

export interface Waiting {
  /** Ends the waiting. `AbortSignal.timeout(1000)` waits for a second. */
  readonly signal?: Signal | undefined
}

export class Line {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #name: string
  readonly #options: RecipeOptions

  /** `name` is the part of the children's names before their numbers. */
  constructor(zk: ZkClient, path: string, name: string, options: RecipeOptions) {
    this.#zk = zk
    this.#path = path
    this.#name = name
    this.#options = options
  }

  /** Waits until this client is the first one. */
  async enter(data: Data, { signal }: Waiting): Promise<Hold> {
    const zk = this.#zk
    if (signal?.aborted === true) throw signal.reason
    for (;;) {
      const created = createOwn(zk, this.#path, this.#name, data, this.#options)
      const own = await orAbort(created, signal, ({ path }) => removeOwn(zk, path))
      const turn = this.#untilFirst(own.path, signal).then(isFirst => {
        return isFirst ? Hold.of(zk, own) : undefined
      })
      try {
        const hold = await orAbort(turn, signal)
        if (hold !== undefined) return hold
        // The session has expired, or the znode was deleted: this client goes to the end.
      } catch (error) {
        void removeOwn(zk, own.path).catch(() => {})
        throw error
      }
    }
  }

  /** The clients in line, in their order. */
  async names(): Promise<readonly string[]> {
    const numberOf = (name: string): string => name.slice(name.lastIndexOf(this.#name))
    return (await childrenOf(this.#zk, this.#path))
      .filter(name => name.includes(this.#name))
      .sort((a, b) => (numberOf(a) < numberOf(b) ? -1 : 1))
  }

  /** Returns false if the own znode is gone. */
  async #untilFirst(own: string, signal: Signal | undefined): Promise<boolean> {
    const name = own.slice(own.lastIndexOf('/') + 1)
    for (;;) {
      if (signal?.aborted === true) return false
      const names = await this.names()
      const index = names.indexOf(name)
      if (index <= 0) return index === 0
      // Each client watches only the one before it, so that a release wakes a single client.
      const before = `${this.#path}/${names[index - 1]}`
      await untilEvent(this.#zk, before, watch => this.#zk.getData(before, { watch }), signal)
    }
  }
}
