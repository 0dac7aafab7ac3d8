import { COUNT_RULE, checkArgument } from '../arguments.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import type { Watched } from '../options.ts'
import { raceWithAbort, retryTransient } from '../retry.ts'
import {
  checkedSignalOf,
  checkRecipe,
  createIfMissing,
  deleteIfExists,
  getChildrenOrEmpty,
  type RecipeOptions,
  removeOwnZnode,
  type Waiting,
  waitForEvent,
} from './steps.ts'

/**
 * Blocks clients until another client lets them continue. After one client has called `set`, all
 * clients that call `wait` are blocked until a client calls `lift`. The barrier is compatible with
 * Curator's DistributedBarrier.
 */
export class Barrier {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Barrier', path, options)
    this.#zk = zk
    this.#path = path
    this.#options = options
  }

  /** Sets the barrier. It stays in place even after this client has closed. */
  async set(options: Waiting = {}): Promise<void> {
    const signal = checkedSignalOf(options, 'set', this.#path)
    await raceWithAbort(
      createIfMissing(this.#zk, this.#path, null, 'persistent', this.#options, signal),
      signal,
    )
  }

  async lift(options: Waiting = {}): Promise<void> {
    const signal = checkedSignalOf(options, 'lift', this.#path)
    await raceWithAbort(deleteIfExists(this.#zk, this.#path, signal), signal)
  }

  /** Waits until the barrier is lifted. Returns at once if it is not set. */
  async wait(options: Waiting = {}): Promise<void> {
    const signal = checkedSignalOf(options, 'wait', this.#path)
    const isSet = async (): Promise<boolean> =>
      raceWithAbort(exists(this.#zk, this.#path, signal), signal)
    while (await isSet()) await untilChange(this.#zk, this.#path, signal)
  }
}

/**
 * Makes `count` clients wait for each other at the start of a task, and again at its end. Each
 * client calls `enter` before it starts working, and that call waits until all clients have called
 * `enter`. When a client has finished, it calls `leave`, which waits until all clients have called
 * `leave`. The barrier is compatible with Curator's DistributedDoubleBarrier.
 */
export class DoubleBarrier {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #count: number
  readonly #options: RecipeOptions
  readonly #own: string

  /** Each instance represents one of the `count` participants. */
  constructor(zk: ZkClient, path: string, count: number, options: RecipeOptions = {}) {
    checkRecipe('DoubleBarrier', path, options)
    checkArgument('count', count, COUNT_RULE, { operation: 'DoubleBarrier', path })
    this.#zk = zk
    this.#path = path
    this.#count = count
    this.#options = options
    this.#own = zk.uuid()
  }

  get #ready(): string {
    return childPathOf(this.#path, READY)
  }

  /** Waits until all `count` participants have called `enter`. */
  async enter(options: Waiting = {}): Promise<void> {
    const signal = checkedSignalOf(options, 'enter', this.#path)
    const zk = this.#zk
    const own = childPathOf(this.#path, this.#own)
    const arrival = async (watched: Watched): Promise<boolean> => {
      const children = await getChildrenOrEmpty(zk, this.#path, watched)
      const isComplete = children.filter(isParticipant).length >= this.#count
      if (isComplete)
        await createIfMissing(zk, this.#ready, null, 'persistent', this.#options, signal)
      // If the `ready` znode exists, continue even though too few participants are listed. The
      // missing ones may already have finished and removed their znodes. They are then waiting for
      // this participant to finish too.
      const isReady = isComplete || children.includes(READY)
      // Also stop waiting if this participant's znode is missing, which happens when its session
      // has expired. The loop below then creates the znode again.
      return isReady || !children.includes(this.#own)
    }
    try {
      for (;;) {
        const entered = createIfMissing(zk, own, null, 'ephemeral', this.#options, signal)
        await raceWithAbort(entered, signal, () => removeOwnZnode(zk, own))
        if (await raceWithAbort(exists(zk, this.#ready, signal), signal)) return
        await waitForEvent(zk, this.#path, arrival, signal)
      }
    } catch (error) {
      void removeOwnZnode(zk, own).catch(() => {})
      throw error
    }
  }

  /** Waits until all participants have called `leave`. */
  async leave(options: Waiting = {}): Promise<void> {
    const signal = checkedSignalOf(options, 'leave', this.#path)
    const own = childPathOf(this.#path, this.#own)
    const present = async (): Promise<readonly string[]> =>
      raceWithAbort(this.#names(signal), signal)
    try {
      for (let names = await present(); names.length > 0; names = await present()) {
        const [first = ''] = names
        const last = names.at(-1) ?? ''
        // The participant whose name sorts first removes its znode last. All other participants
        // remove theirs at once, and then wait for the first one's znode to disappear.
        const isWaiting = first === this.#own && last !== first
        if (!isWaiting) await raceWithAbort(removeOwnZnode(this.#zk, own), signal)
        if (last === this.#own) continue
        await untilChange(this.#zk, childPathOf(this.#path, isWaiting ? last : first), signal)
      }
    } catch (error) {
      void removeOwnZnode(this.#zk, own).catch(() => {})
      throw error
    }
    await deleteIfExists(this.#zk, this.#ready, signal)
  }

  async #names(signal: Waiting['signal']): Promise<readonly string[]> {
    return (await getChildrenOrEmpty(this.#zk, this.#path, { signal })).filter(isParticipant).sort()
  }
}

const READY = 'ready'

function isParticipant(name: string): boolean {
  return name !== READY
}

async function exists(zk: ZkClient, path: string, signal: Waiting['signal']): Promise<boolean> {
  return (await retryTransient(zk, () => zk.exists(path), signal)) !== undefined
}

async function untilChange(zk: ZkClient, path: string, signal: Waiting['signal']): Promise<void> {
  await waitForEvent(zk, path, ({ watch }) => zk.getData(path, { watch }), signal)
}
