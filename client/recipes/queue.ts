import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { op } from '../multi.ts'
import type { Watched } from '../options.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  raceWithAbort,
  retryTransient,
  throwIfAborted,
} from '../retry.ts'
import type { Signal } from '../send-request.ts'
import type { Data, ZnodeData } from '../znodes.ts'
import { QueueOffers } from './queue-offers.ts'
import {
  checkedSignalOf,
  checkRecipe,
  getChildrenOrEmpty,
  type RecipeOptions,
  sortedChildren,
  type Waiting,
  waitForEvent,
} from './steps.ts'
import { WriteWitness } from './witness.ts'

const NAME = 'qn-'

/**
 * A queue for up to a few thousand items. Each item is added and taken exactly once, even if
 * connections are lost. It is compatible with Curator's SimpleDistributedQueue.
 */
export class Queue {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions
  readonly #offers: QueueOffers
  /**
   * Removals have their own WriteWitness, because a WriteWitness runs its writes one after another.
   * While the servers are full, an `offer` waits until items are removed. A removal that had to
   * wait behind that `offer` would never run.
   */
  readonly #removals: WriteWitness
  /**
   * The items from the last getChildren that this client hasn't tried to take yet. Newer items
   * always sort after these, so the queue needn't be listed again for each item.
   */
  #known: string[] = []

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Queue', path, options)
    this.#zk = zk
    this.#path = path
    this.#options = options
    this.#offers = new QueueOffers(zk, path, NAME, options)
    this.#removals = new WriteWitness(zk, path, options, true)
  }

  /**
   * Adds an item at the end. If the signal aborts the call, the item was not added. You don't have
   * to await each call: concurrent calls share round trips, and their items keep the order of the
   * calls.
   */
  async offer(data: Data, waiting: Waiting = {}): Promise<void> {
    await this.#offers.add(data, checkedSignalOf(waiting, 'offer', this.#path))
  }

  /** Removes and returns the first item. Returns undefined if the queue is empty. */
  async poll(options: Waiting = {}): Promise<ZnodeData | undefined> {
    return await this.#poll(checkedSignalOf(options, 'poll', this.#path))
  }

  /** Removes and returns the first item. If the queue is empty, waits until an item is added. */
  async take(options: Waiting = {}): Promise<ZnodeData> {
    const signal = checkedSignalOf(options, 'take', this.#path)
    for (;;) {
      const item = await this.#poll(signal)
      if (item !== undefined) return item
      const isFilled = async (watched: Watched): Promise<boolean> => {
        return (await sortedChildren(this.#zk, this.#path, this.#options, watched)).some(isItem)
      }
      await waitForEvent(this.#zk, this.#path, isFilled, signal)
    }
  }

  /**
   * Takes the first item. The signal doesn't interrupt a removal, because the item could be lost.
   */
  async #poll(signal: Signal | undefined): Promise<ZnodeData | undefined> {
    for (;;) {
      throwIfAborted(signal)
      if (this.#known.length === 0) this.#known = await raceWithAbort(this.#names(signal), signal)
      const name = this.#known.pop()
      if (name === undefined) return undefined
      try {
        const item = await this.#remove(childPathOf(this.#path, name), signal)
        if (item !== undefined) return item
        this.#known = []
      } catch (error) {
        // Another client has taken the item.
        if (hasErrorCode(error, 'noNode')) continue
        // The item may still be at the front of the queue, so list the queue again next time.
        this.#known = []
        throw error
      }
    }
  }

  /**
   * Reads the item at `path`, removes it and returns it. Returns undefined if the item has
   * disappeared or been replaced since it was read. Another item can get the same path if the
   * queue's container znode is deleted and created again during an outage.
   */
  async #remove(path: string, signal: Signal | undefined): Promise<ZnodeData | undefined> {
    const read = async (): Promise<ZnodeData> => {
      const request = retryTransient(this.#zk, () => this.#zk.getData(path), signal)
      return await raceWithAbort(request, signal)
    }
    const item = await read()
    return await this.#removals.inTurn(async write => {
      while (!(await write(op.delete(path)))) {
        if ((await ignoreErrorCode('noNode', read()))?.stat.czxid !== item.stat.czxid)
          return undefined
      }
      return item
    }, signal)
  }

  /** Returns the names of all items in reverse order, so that the oldest is at the end. */
  async #names(signal: Signal | undefined): Promise<string[]> {
    return (await getChildrenOrEmpty(this.#zk, this.#path, { signal }))
      .filter(isItem)
      .sort()
      .reverse()
  }
}

function isItem(name: string): boolean {
  return name.startsWith(NAME)
}
