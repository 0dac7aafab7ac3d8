import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import type { Watched } from '../options.ts'
import { hasErrorCode, raceWithAbort } from '../retry.ts'
import type { Data, ZnodeData } from '../znodes.ts'
import { Ephemeral, whenCreated } from './ephemeral.ts'
import {
  checkedSignalOf,
  checkRecipe,
  getChildrenOrEmpty,
  getDataIfExists,
  type RecipeOptions,
  sortedChildren,
  type Waiting,
  waitForEvent,
} from './steps.ts'

/** Tracks which clients of a group are alive. It is compatible with Curator's GroupMember. */
export class Group {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Group', path, options)
    this.#zk = zk
    this.#path = path
    this.#options = options
  }

  /**
   * Joins the group under this id. If another session is still a member under the same id, waits
   * until that session has ended. If the client has the option `renew`, the member joins again
   * after its session has expired. Rejects with `nodeExists` if a persistent znode has this name.
   */
  async join(id: string, data: Data = '', options: Waiting = {}): Promise<Membership> {
    if (typeof id !== 'string' || id === '' || id.includes('/')) {
      const reason = `the id is "${id}"; expected the name of a znode`
      throw new ZkError('badArguments', { operation: 'join', path: this.#path }, { reason })
    }
    const signal = checkedSignalOf(options, 'join', this.#path)
    const membership = new Membership(this.#zk, this.#path, id, data, this.#options)
    return await whenCreated(membership, { signal })
  }

  /** Returns the current members with their data. */
  async members(): Promise<ReadonlyMap<string, ZnodeData>> {
    const ids = [...(await getChildrenOrEmpty(this.#zk, this.#path))].sort()
    const found = await Promise.all(
      ids.map(async id => {
        const content = await getDataIfExists(this.#zk, childPathOf(this.#path, id))
        return content === undefined ? [] : [[id, content] as const]
      }),
    )
    return new Map(found.flat())
  }

  /**
   * Yields the sorted ids of the current members, and then the new list after each change, until
   * the client is closed.
   */
  async *follow(options: Waiting = {}): AsyncGenerator<readonly string[], void, undefined> {
    const signal = checkedSignalOf(options, 'follow', this.#path)
    try {
      for (;;) {
        const ids = await raceWithAbort(this.#ids({ signal }), signal)
        yield ids
        const isOther = async (watched: Watched): Promise<boolean> => {
          return (await this.#ids(watched)).join('/') !== ids.join('/')
        }
        await waitForEvent(this.#zk, this.#path, isOther, signal)
      }
    } catch (error) {
      // If the client is closed during a read, end the loop without an error.
      if (!hasErrorCode(error, 'closing')) throw error
    }
  }

  async #ids(watched: Watched): Promise<readonly string[]> {
    return await sortedChildren(this.#zk, this.#path, this.#options, watched)
  }
}

/** This client's membership in a group. Close it to leave the group. */
export class Membership extends Ephemeral {
  /** Resolves when this client has joined the group for the first time. */
  readonly joined: Promise<void> = this.created

  constructor(zk: ZkClient, group: string, id: string, data: Data, options: RecipeOptions) {
    super(zk, childPathOf(group, id), data, options)
  }

  async leave(): Promise<void> {
    await this.close()
  }
}
