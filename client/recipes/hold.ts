/**
 * A hold represents a lock that was acquired or an election that was won. It lasts as long as its
 * znode.
 */

import type { ZkClient } from '../client.ts'
import { isWatchRefusal } from '../errors.ts'
import { hasErrorCode, raceWithAbort, retryTransient } from '../retry.ts'
import type { Signal } from '../send-request.ts'
import type { WatchEvent } from '../watches.ts'
import type { Created } from '../znodes.ts'
import { AbortController, removeOwnZnode, waitForClientState } from './steps.ts'

declare global {
  /**
   * Declares just enough of the platform's AbortSignal for code that is compiled without Node.js
   * types to pass a signal on.
   */
  interface AbortSignal {
    readonly aborted: boolean
  }
}

/**
 * Means that the client has lost a lock, a lease or the leadership, or may have lost it. This error
 * is the abort reason of `Hold.signal`, and the `run` method of a lock rejects with it.
 */
export class LostHoldError extends Error {
  constructor(path: string, reason: string) {
    super(`${path} is not certain any more: ${reason}`)
    this.name = 'LostHoldError'
  }
}

const DELETED = 'the znode was deleted'
const IN_DOUBT = 'the session may have expired'

/**
 * A lock, a semaphore lease or a leadership that this client currently holds. Call `release` when
 * you are done. A hold can also be lost, so stop the work that depends on it when `signal` aborts.
 */
export class Hold {
  /** The path of the znode that represents this hold. */
  readonly path: string
  /**
   * A fencing token, which is larger than the tokens of all earlier owners. Send the token with
   * each write to your storage, and make the storage refuse tokens below the largest one that it
   * has seen. A former owner that was paused and resumes can then no longer write.
   */
  readonly token: bigint
  /** Resolves when the hold is lost or released. */
  readonly ended: Promise<void>
  readonly #zk: ZkClient
  readonly #aborter = new AbortController()
  /** Aborts when the hold is lost or released. The public `signal` aborts only when it is lost. */
  readonly #over = new AbortController()
  /** The callbacks to run when the hold ends. */
  readonly #endings: (() => void)[]
  #removal: Promise<void> | undefined = undefined

  /**
   * Creates the hold for a znode. Returns undefined if the znode is already gone, and rejects if it
   * cannot be read.
   */
  static async of(zk: ZkClient, own: Created, signal?: Signal): Promise<Hold | undefined> {
    const isOwn = (): boolean => !zk.isOver && own.stat.ephemeralOwner === zk.session?.id
    await waitForClientState(zk, () => !zk.isInDoubt || !isOwn(), signal)
    if (!isOwn() || zk.isInDoubt) return undefined
    const hold = new Hold(zk, own)
    try {
      await raceWithAbort(hold.#watch(), signal)
    } catch (error) {
      hold.#end().catch(() => {})
      throw error
    }
    return hold.signal.aborted ? undefined : hold
  }

  private constructor(zk: ZkClient, { path, stat }: Created) {
    this.#zk = zk
    this.path = path
    this.token = stat.czxid
    this.#endings = [
      () => this.#over.abort(),
      zk.guardSession(),
      zk.on('doubt', () => this.#lose(IN_DOUBT)),
      zk.on('state', state => {
        if (state === 'expired' || state === 'closed') this.#lose(`the session is ${state}`)
      }),
    ]
    this.ended = new Promise(resolve => this.#endings.push(resolve))
  }

  /**
   * A signal that aborts when the hold is lost. If the client loses contact, that happens before
   * the session can expire. It also happens if the znode was deleted. The hold then removes its
   * znode, so that the znode doesn't block other clients.
   */
  get signal(): AbortSignal {
    return this.#aborter.signal
  }

  /**
   * Whether this client is certain that it still holds the lock, lease or leadership. The value is
   * correct even right after a pause of the process. `signal` depends on a timer, so it may abort a
   * little late after such a pause.
   */
  get isCertain(): boolean {
    if (this.#zk.isInDoubt) this.#lose(IN_DOUBT)
    return this.#removal === undefined
  }

  /**
   * Releases the hold, and resolves when the next client can become the owner. If the client is
   * disconnected for so long that its session may have expired, the call resolves without waiting.
   * The znode is then removed once a server is reachable again.
   */
  async release(): Promise<void> {
    await this.#end()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }

  #end(): Promise<void> {
    for (const ending of this.#endings.splice(0)) ending()
    this.#removal ??= removeOwnZnode(this.#zk, this.path)
    return this.#removal
  }

  #lose(reason: string): void {
    if (this.#removal !== undefined) return
    this.#end().catch(() => {})
    this.#aborter.abort(new LostHoldError(this.path, reason))
  }

  /**
   * Watches the hold's znode, because an administrator may delete it. If the server refuses to set
   * the watch, this method polls the znode instead. It must not wait until the server accepts a
   * watch. This client already has the lock at that point, so all other clients that want the lock
   * would have to wait too.
   */
  async #watch(refusals: number = 0): Promise<void> {
    const zk = this.#zk
    const { signal } = this.#over
    const watch = ({ type }: WatchEvent): void => {
      if (type === 'deleted') this.#lose(DELETED)
      // Ignore an error here, because `#watch` has already made it the reason why the hold was
      // lost.
      else if (this.#removal === undefined) this.#watch().catch(() => {})
    }
    const poll = async (error: unknown): Promise<void> => {
      if (!isWatchRefusal(error)) throw error
      await zk.getData(this.path)
      zk.backOff(refusals + 1, { signal })
        .then(() => this.#watch(refusals + 1))
        .catch(() => {})
    }
    try {
      await retryTransient(zk, () => zk.getData(this.path, { watch }).catch(poll), signal)
    } catch (error) {
      if (error === signal.reason) return
      const isGone = hasErrorCode(error, 'noNode')
      this.#lose(isGone ? DELETED : String(error))
      if (!isGone) throw error
    }
  }
}

/**
 * Runs `work` and releases the hold. Rejects with LostHoldError if the hold was lost while `work`
 * ran.
 */
export async function runWhileHolding<T>(hold: Hold, work: (hold: Hold) => Promise<T>): Promise<T> {
  try {
    const result = await work(hold)
    // `isCertain` is false if the hold was lost, but also if `work` has released it. So check the
    // signal too, which aborts only if the hold was lost.
    if (!hold.isCertain && hold.signal.aborted) throw (hold.signal as AbortSignal & Signal).reason
    return result
  } finally {
    await hold.release()
  }
}
