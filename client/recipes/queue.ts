import type { Signal } from '../ask.ts'
import type { ZkClient } from '../client.ts'
import { op } from '../multi.ts'
import { hasCode, persist } from '../persist.ts'
import type { Watcher } from '../watches.ts'
import type { Data, ZnodeData } from '../znodes.ts'
import type { Waiting } from './line.ts'
import { orAbort, type RecipeOptions, sortedChildren, untilEvent } from './steps.ts'
import { Witness } from './witness.ts'

const NAME = 'qn-'

/**
 * A queue of up to some thousand items. Each is added once and taken once, also when connections
 * are lost. Java programs share it with Curator's SimpleDistributedQueue.
 */
export class Queue {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions
  readonly #witness: Witness
  /**
   * Items of the last listing that were not tried yet. Later items are always behind them, so the
   * queue is not listed for each item.
   */
  #known: string[] = []

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    this.#zk = zk
    this.#path = path
    this.#options = options
    this.#witness = new Witness(zk, path, options)
  }

  /** Adds an item at the end. */
  async offer(data: Data): Promise<void> {
    const { acl } = this.#options
    const path = `${this.#path}/${NAME}`
    await this.#witness.write(op.create(path, data, { sequential: true, acl }))
  }

  /** Removes and returns the first item, or undefined if there is none. */
  async poll(): Promise<ZnodeData | undefined> {
    return await this.#poll(undefined)
  }

  /** Removes and returns the first item, and waits for one if there is none. */
  async take({ signal }: Waiting = {}): Promise<ZnodeData> {
    for (;;) {
      if (signal?.aborted === true) throw signal.reason
      const item = await this.#poll(signal)
      if (item !== undefined) return item
      const isFilled = async (watch: Watcher): Promise<boolean> => {
        return (await this.#names(watch)).length > 0
      }
      await untilEvent(this.#zk, this.#path, isFilled, signal)
    }
  }

  /** The signal does not interrupt the removal of an item, because the item could be lost. */
  async #poll(signal: Signal | undefined): Promise<ZnodeData | undefined> {
    for (;;) {
      if (this.#known.length === 0) this.#known = await orAbort(this.#names(), signal)
      const name = this.#known.shift()
      if (name === undefined) return undefined
      const path = `${this.#path}/${name}`
      try {
        const read = persist(this.#zk, () => this.#zk.getData(path))
        const item = await orAbort(read, signal)
        await this.#witness.write(op.delete(path))
        return item
      } catch (error) {
        // Another client has taken it.
        if (hasCode(error, 'noNode')) continue
        // The item may still be the first one.
        this.#known = []
        throw error
      }
    }
  }

  /** The names of all items, in their order. */
  async #names(watch?: Watcher): Promise<string[]> {
    const names = await sortedChildren(this.#zk, this.#path, this.#options, watch)
    return names.filter(name => name.startsWith(NAME))
  }
}
