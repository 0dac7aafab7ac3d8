import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import type { Watched } from '../options.ts'
import {
  hasErrorCode,
  raceWithAbort,
  retryAlsoOverQuota,
  type Signal,
  throwIfAborted,
} from '../retry.ts'
import type { Hold } from './hold.ts'
import {
  checkedSignalOf,
  checkRecipe,
  getChildrenOrEmpty,
  getDataIfExists,
  type RecipeOptions,
  type Waiting,
  waitForEvent,
} from './steps.ts'
import { WaitingLine, type WaitingLineRules } from './waiting-line.ts'

/**
 * Candidates also wait for znodes with `__lock__` in their name, because kazoo's Election recipe
 * gives its znodes such names.
 */
const RULES: WaitingLineRules = { name: 'latch-', rivals: ['latch-', '__lock__'] }

/** Elects one leader among several candidates. It is compatible with Curator's LeaderLatch. */
export class Election {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #line: WaitingLine

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Election', path, options)
    this.#zk = zk
    this.#path = path
    this.#line = new WaitingLine(zk, path, RULES, options)
  }

  /**
   * Waits until this candidate is the leader. Call `release` on the result to give up the
   * leadership.
   */
  async win(id: string, options: Waiting = {}): Promise<Hold> {
    return await this.#line.enter(id, checkedSignalOf(options, 'win', this.#path))
  }

  /**
   * Takes part in the election for as long as your loop runs, and yields a `Hold` each time this
   * candidate becomes the leader. If the leadership is lost or released and the loop continues, the
   * candidate joins the election again. A loop's body that just ends keeps the leadership. Leaving
   * the loop gives up the leadership. So does aborting the option `signal`, after which the loop
   * throws the signal's reason. The loop ends when the client is closed. It throws if the session
   * expires and the client's option `renew` is off.
   */
  async *stand(id: string, options: Waiting = {}): AsyncGenerator<Hold, void, undefined> {
    const signal = checkedSignalOf(options, 'stand', this.#path)
    const enter = (): Promise<Hold> => this.#line.enter(id, signal)
    try {
      for (;;) {
        const hold = await retryAlsoOverQuota(this.#zk, enter, signal)
        // This generator doesn't run while the body of the caller's loop does, so it takes a
        // listener to end the hold at that time.
        const stepDown = (): void => void hold.release().catch(() => {})
        signal?.addEventListener('abort', stepDown)
        try {
          throwIfAborted(signal)
          yield hold
          await hold.ended
        } finally {
          signal?.removeEventListener('abort', stepDown)
          await hold.release()
        }
      }
    } catch (error) {
      if (!hasErrorCode(error, 'closing')) throw error
    }
  }

  /**
   * Returns the ids of the candidates, starting with the leader, in the order in which they would
   * take over.
   */
  async candidates(): Promise<readonly string[]> {
    return await this.#line.identifiers()
  }

  /** Returns the id of the leader, or undefined if there are no candidates. */
  async leader(): Promise<string | undefined> {
    return (await this.#first())?.id
  }

  /**
   * Yields the id of the current leader, and then the new id after each change, until the client is
   * closed. Yields undefined while there is no leader. This method only observes the election, and
   * creates no znode.
   */
  async *follow(options: Waiting = {}): AsyncGenerator<string | undefined, void, undefined> {
    const signal = checkedSignalOf(options, 'follow', this.#path)
    const zk = this.#zk
    try {
      // `known` is null until the first value has been yielded.
      for (let known: string | undefined | null = null; ; ) {
        const first = await raceWithAbort(this.#first(signal), signal)
        if (first?.path !== known) yield first?.id
        known = first?.path
        const arm = async (watched: Watched): Promise<unknown> => {
          const { watch } = watched
          if (first !== undefined) return await zk.getData(first.path, { watch })
          if ((await zk.exists(this.#path, { watch })) === undefined) return false
          return (await this.#paths(watched)).length > 0
        }
        await waitForEvent(zk, first?.path ?? this.#path, arm, signal)
      }
    } catch (error) {
      if (!hasErrorCode(error, 'closing')) throw error
    }
  }

  async #first(
    signal?: Signal,
  ): Promise<{ readonly path: string; readonly id: string } | undefined> {
    for (;;) {
      const [path] = await this.#paths({ signal })
      if (path === undefined) return undefined
      const content = await getDataIfExists(this.#zk, path, signal)
      if (content !== undefined) return { path, id: content.text }
    }
  }

  async #paths(watched?: Watched): Promise<readonly string[]> {
    const names = this.#line.inOrder(await getChildrenOrEmpty(this.#zk, this.#path, watched))
    return names.map(name => childPathOf(this.#path, name))
  }
}
