/**
 * A waiting line of clients below a znode. The clients at the front hold the lock, a lease or the
 * leadership.
 */
import type { Signal } from '../ask.ts'
import { childOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { isWatchRefusal } from '../errors.ts'
import type { Watched } from '../options.ts'
import { orAbort } from '../persist.ts'
import type { Created, Data } from '../znodes.ts'
import { Hold } from './hold.ts'
import { childrenOf, createOwn, type RecipeOptions, removeOwn, untilEvent } from './steps.ts'

/**
 * How the znodes of a line are named. Each name ends with one of these prefixes and a sequence
 * number.
 */
export interface LineRules {
  /** The prefix of this client's znode. */
  readonly name: string
  /**
   * The prefixes of the znodes that this client must wait for, including those of other libraries.
   */
  readonly rivals: readonly string[]
  /**
   * How many clients can have their turn at the same time. This client has its turn when fewer
   * rivals than this are ahead of it. Default: 1.
   */
  readonly places?: number
}

type Turn = 'first' | 'behind' | 'gone'

export class Line {
  readonly path: string
  readonly #zk: ZkClient
  readonly #rules: LineRules
  readonly #options: RecipeOptions

  constructor(zk: ZkClient, path: string, rules: LineRules, options: RecipeOptions) {
    this.path = path
    this.#zk = zk
    this.#rules = rules
    this.#options = options
  }

  /** Waits for the turn of this client. */
  async enter(data: Data, signal: Signal | undefined): Promise<Hold> {
    return (await this.#stand(data, true, signal))!
  }

  /** Returns undefined instead of waiting for other clients. */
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

  async #stand(data: Data, waits: boolean, signal: Signal | undefined): Promise<Hold | undefined> {
    const zk = this.#zk
    const unguard = zk.guardSession()
    try {
      for (;;) {
        if (signal?.aborted === true) throw signal.reason
        const created = createOwn(zk, this.path, this.#rules.name, data, this.#options, signal)
        const own = await orAbort(created, signal, ({ path }) => removeOwn(zk, path))
        try {
          const turn = await orAbort(this.#turn(own, waits, signal), signal)
          const held = turn === 'first' ? Hold.of(zk, own, signal) : Promise.resolve(undefined)
          const hold = await orAbort(held, signal, late => late?.release())
          if (hold !== undefined) return hold
          await orAbort(removeOwn(zk, own.path), signal)
          if (turn === 'behind') return undefined
          // The session has expired, or the znode was deleted: this client goes to the end of the
          // line.
        } catch (error) {
          void removeOwn(zk, own.path).catch(() => {})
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
     * Returns the rivals ahead of this client, or undefined if its own znode is gone or about to
     * expire.
     */
    const rivalsBefore = (children: readonly string[]): readonly string[] | undefined => {
      if (!children.includes(name) || own.stat.ephemeralOwner !== zk.session?.id) return undefined
      return this.inOrder(children).filter(rival => numberOf(rival) < numberOf(name))
    }
    let refusals = 0
    /**
     * Polls if the server has refused the watch. Otherwise this client could miss its turn, and
     * would block the clients behind it.
     */
    const poll = async (error: unknown): Promise<boolean> => {
      if (!isWatchRefusal(error)) throw error
      await zk.backOff(++refusals, { signal })
      return true
    }
    for (;;) {
      const before = rivalsBefore(await childrenOf(zk, this.path, { signal }))
      if (before === undefined || signal?.aborted === true) return 'gone'
      if (before.length < places) return 'first'
      if (!waits) return 'behind'
      if (places > 1) {
        // If several clients can have their turn at once, as with a semaphore, this client's turn
        // can come when any client ahead of it leaves. So watch the whole list of children.
        const isDue = async ({ watch }: Watched): Promise<boolean> => {
          const { children } = await zk.getChildren(this.path, { watch })
          return (rivalsBefore(children)?.length ?? 0) < places
        }
        await untilEvent(zk, this.path, watched => isDue(watched).catch(poll), signal)
      } else {
        // Each client watches only the one before it, so that a release wakes few clients.
        const last = childOf(this.path, before.at(-1)!)
        await untilEvent(zk, last, ({ watch }) => zk.getData(last, { watch }).catch(poll), signal)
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
