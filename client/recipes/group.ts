import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { hasCode, persist } from '../persist.ts'
import type { Watcher } from '../watches.ts'
import type { Data, ZnodeData } from '../znodes.ts'
import type { Waiting } from './line.ts'
import {
  AbortController,
  contentOf,
  createIfMissing,
  orAbort,
  type RecipeOptions,
  removeOwn,
  sortedChildren,
  untilEvent,
} from './steps.ts'

/** The clients that are up. Java programs take part with Curator's GroupMember. */
export class Group {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    this.#zk = zk
    this.#path = path
    this.#options = options
  }

  /**
   * Joins under this id. If an earlier session still has the id, waits until that has ended. With
   * the option `renew` of `connect` the member joins again after its session has expired.
   */
  async join(id: string, data: Data = '', { signal }: Waiting = {}): Promise<Membership> {
    if (typeof id !== 'string' || id === '' || id.includes('/')) {
      const reason = `the id is "${id}"; valid is the name of a znode`
      throw new ZkError('badArguments', { operation: 'join', path: this.#path }, { reason })
    }
    const membership = new Membership(this.#zk, this.#path, id, data, this.#options)
    try {
      await orAbort(membership.joined, signal)
      return membership
    } catch (error) {
      void membership.leave().catch(() => {})
      throw error
    }
  }

  /** The present members with their data. */
  async members(): Promise<ReadonlyMap<string, ZnodeData>> {
    const ids = await this.#ids()
    const found = await Promise.all(
      ids.map(async id => {
        const content = await contentOf(this.#zk, `${this.#path}/${id}`)
        return content === undefined ? [] : [[id, content] as const]
      }),
    )
    return new Map(found.flat())
  }

  /** Yields the sorted ids now and after each change, until the client is closed. */
  async *follow({ signal }: Waiting = {}): AsyncGenerator<readonly string[], void, undefined> {
    try {
      while (!this.#zk.isOver) {
        const ids = await orAbort(this.#ids(), signal)
        yield ids
        const isOther = async (watch: Watcher): Promise<boolean> => {
          return (await this.#ids(watch)).join('/') !== ids.join('/')
        }
        await untilEvent(this.#zk, this.#path, isOther, signal)
      }
    } catch (error) {
      // The client may close while the loop reads.
      if (!hasCode(error, 'closing')) throw error
    }
  }

  async #ids(watch?: Watcher): Promise<readonly string[]> {
    return await sortedChildren(this.#zk, this.#path, this.#options, watch)
  }
}

/** The own place in a group. */
export class Membership {
  readonly path: string
  /** Resolves when the member is in the group for the first time. */
  readonly joined: Promise<void>
  /** Resolves after `leave` and with the end of the client. Rejects if the member cannot stay. */
  readonly ended: Promise<void>
  readonly #zk: ZkClient
  readonly #create: () => Promise<unknown>
  /** Ends the waiting for an id that another session has. */
  readonly #leaving = new AbortController()
  #isIn = false
  #hasLeft = false

  constructor(zk: ZkClient, group: string, id: string, data: Data, options: RecipeOptions) {
    this.#zk = zk
    this.path = `${group}/${id}`
    this.#create = () => createIfMissing(zk, this.path, data, 'ephemeral', options)
    let tell = (): void => {}
    const first = new Promise<void>(resolve => {
      tell = resolve
    })
    this.ended = this.#stay(tell).catch((error: unknown) => {
      // The znode is deleted before the client reports that it is closed.
      if (!hasCode(error, 'closing')) throw error
    })
    const never = this.ended.then(() => {
      const code = zk.state === 'expired' ? 'sessionExpired' : 'closing'
      throw new ZkError(code, { operation: 'join', path: this.path })
    })
    this.joined = Promise.race([first, never])
    // The caller may have left before.
    this.joined.catch(() => {})
  }

  async leave(): Promise<void> {
    this.#hasLeft = true
    if (this.#isIn) await removeOwn(this.#zk, this.path)
    this.#leaving.abort()
    // An attempt to join may be in progress. It removes its znode itself.
    await this.ended.catch(() => {})
  }

  async #stay(onJoined: () => void): Promise<void> {
    while (!this.#hasLeft && !this.#zk.isOver) {
      this.#isIn = await this.#enter()
      if (this.#isIn) onJoined()
      if (this.#hasLeft && this.#isIn) await removeOwn(this.#zk, this.path)
      // Until the own znode is gone, or that of an earlier session.
      const watched = (watch: Watcher): Promise<unknown> => {
        return this.#zk.getData(this.path, { watch })
      }
      try {
        await untilEvent(this.#zk, this.path, watched, this.#leaving.signal)
      } catch (error) {
        if (!this.#leaving.signal.aborted) throw error
      }
      this.#isIn = false
    }
  }

  /** Returns false if another session has the id. */
  async #enter(): Promise<boolean> {
    if ((await this.#create()) !== undefined) return true
    // An attempt whose answer was lost may have created it.
    const stat = await persist(this.#zk, () => this.#zk.exists(this.path))
    return stat !== undefined && stat.ephemeralOwner === this.#zk.session?.id
  }
}
