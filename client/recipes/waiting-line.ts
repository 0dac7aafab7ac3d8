/**
 * A waiting line of clients, each represented by a child of the same znode. The clients at the
 * front hold a lock, a semaphore lease or the leadership.
 */

import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { isWatchRefusal } from '../errors.ts'
import type { Watched } from '../options.ts'
import { raceWithAbort } from '../retry.ts'
import type { Signal } from '../send-request.ts'
import type { Created, Data } from '../znodes.ts'
import { Hold } from './hold.ts'
import {
  createOwnZnode,
  getChildrenOrEmpty,
  getDataIfExists,
  type RecipeOptions,
  removeOwnZnode,
  waitForEvent,
} from './steps.ts'

/**
 * Describes the znodes of a waiting line. Each znode's name ends with a sequence number. The text
 * directly before that number is called the prefix, and says what kind of client the znode stands
 * for.
 */
export interface WaitingLineRules {
  /** The prefix of this client's znode. */
  readonly name: string
  /**
   * The prefixes of the znodes that this client must wait for, including those of other libraries.
   */
  readonly rivals: readonly string[]
  /**
   * How many clients are admitted at the same time. This client is admitted when fewer than this
   * many rival znodes are ahead of its own. Default: 1.
   */
  readonly places?: number
}

type Turn = 'first' | 'behind' | 'gone'

export class WaitingLine {
  readonly path: string
  readonly #zk: ZkClient
  readonly #rules: WaitingLineRules
  readonly #options: RecipeOptions

  constructor(zk: ZkClient, path: string, rules: WaitingLineRules, options: RecipeOptions) {
    this.path = path
    this.#zk = zk
    this.#rules = rules
    this.#options = options
  }

  /** Waits for the turn of this client. */
  async enter(data: Data, signal: Signal | undefined): Promise<Hold> {
    return (await this.#stand(data, true, signal))!
  }

  /** Like `enter`, but returns undefined instead of waiting for other clients. */
  async tryEnter(data: Data, signal: Signal | undefined): Promise<Hold | undefined> {
    return await this.#stand(data, false, signal)
  }

  /** Returns the children that match a prefix in `rivals`, sorted by their sequence numbers. */
  inOrder(children: readonly string[]): readonly string[] {
    const isRival = (name: string): boolean => {
      const stem = name.replace(/\d{10}$/, '')
      const isMarked = (mark: string): boolean => stem.endsWith(mark) || stem.endsWith(`${mark}-`)
      return stem !== name && this.#rules.rivals.some(isMarked)
    }
    return children.filter(isRival).sort((a, b) => numberOf(a) - numberOf(b))
  }

  /** Returns the data of the znodes in the line as text, starting at the front. */
  async identifiers(): Promise<readonly string[]> {
    const names = this.inOrder(await getChildrenOrEmpty(this.#zk, this.path))
    const found = await Promise.all(
      names.map(name => getDataIfExists(this.#zk, childPathOf(this.path, name))),
    )
    return found.flatMap(each => each?.text ?? [])
  }

  async #stand(data: Data, waits: boolean, signal: Signal | undefined): Promise<Hold | undefined> {
    const zk = this.#zk
    const unguard = zk.guardSession()
    try {
      for (;;) {
        if (signal?.aborted === true) throw signal.reason
        const created = createOwnZnode(zk, this.path, this.#rules.name, data, this.#options, signal)
        const own = await raceWithAbort(created, signal, ({ path }) => removeOwnZnode(zk, path))
        try {
          const turn = await raceWithAbort(this.#turn(own, waits, signal), signal)
          const held = turn === 'first' ? Hold.of(zk, own, signal) : Promise.resolve(undefined)
          const hold = await raceWithAbort(held, signal, late => late?.release())
          if (hold !== undefined) return hold
          await raceWithAbort(removeOwnZnode(zk, own.path), signal)
          if (turn === 'behind') return undefined
          // The session has expired, or the znode was deleted. Start again at the end of the line.
        } catch (error) {
          void removeOwnZnode(zk, own.path).catch(() => {})
          throw error
        }
      }
    } finally {
      unguard()
    }
  }

  async #turn(own: Created, waits: boolean, signal: Signal | undefined): Promise<Turn> {
    const zk = this.#zk
    const { places = 1 } = this.#rules
    const name = own.path.slice(own.path.lastIndexOf('/') + 1)
    /**
     * Returns the znodes ahead of this client's znode that it must wait for (see
     * `WaitingLineRules.rivals`). Returns undefined if this client's znode is gone, or belongs to
     * an earlier session.
     */
    const rivalsBefore = (children: readonly string[]): readonly string[] | undefined => {
      if (!children.includes(name) || own.stat.ephemeralOwner !== zk.session?.id) return undefined
      return this.inOrder(children).filter(rival => numberOf(rival) < numberOf(name))
    }
    let refusals = 0
    /**
     * Handles the error of a server that refuses to set a watch. It pauses, and then returns true
     * so that the loop below reads the line again. Without this polling, the client wouldn't notice
     * when it reaches the front, and would block the clients behind it.
     */
    const poll = async (error: unknown): Promise<boolean> => {
      if (!isWatchRefusal(error)) throw error
      await zk.backOff(++refusals, { signal })
      return true
    }
    for (;;) {
      const before = rivalsBefore(await getChildrenOrEmpty(zk, this.path, { signal }))
      if (before === undefined || signal?.aborted === true) return 'gone'
      if (before.length < places) return 'first'
      if (!waits) return 'behind'
      if (places > 1) {
        // A semaphore admits several clients at once, so this client may be admitted when any
        // client ahead of it leaves. It therefore watches the whole list of children.
        const isDue = async ({ watch }: Watched): Promise<boolean> => {
          const { children } = await zk.getChildren(this.path, { watch })
          return (rivalsBefore(children)?.length ?? 0) < places
        }
        await waitForEvent(zk, this.path, watched => isDue(watched).catch(poll), signal)
      } else {
        // Each client watches only the znode directly ahead of its own, so that a release wakes few
        // clients.
        const last = childPathOf(this.path, before.at(-1)!)
        await waitForEvent(zk, last, ({ watch }) => zk.getData(last, { watch }).catch(poll), signal)
      }
    }
  }
}

/**
 * Returns the sequence number in a name. After 2^31 changes of the children, servers append
 * negative numbers, which must sort last.
 */
function numberOf(name: string): number {
  const number = Number(name.slice(-10))
  return /[-_]-\d{10}$/.test(name) ? 2 ** 32 - number : number
}
