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
 * is then the abort reason of `Hold.signal`, and the `run` method of a lock rejects with it.
 */
export class LostHoldError extends Error {
  constructor(path: string, reason: string) {
    super(`${path} is not certain any more: ${reason}`)
    this.name = 'LostHoldError'
  }
}

const DELETED = 'the znode was deleted'
const IN_DOUBT = 'the session may have expired'
const CLOSING = 'the client is closed'

/**
 * A lock, a semaphore lease or a leadership that this client currently holds. Call `release` when
 * you are done. Stop the work that depends on the hold when `signal` aborts.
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
      hold.release().catch(() => {})
      throw error
    }
    return hold.signal.aborted ? undefined : hold
  }

  private constructor(zk: ZkClient, { path, stat }: Created) {
    this.#zk = zk
    this.path = path
    this.token = stat.czxid
    this.#endings = [
      zk.guardSession(),
      zk.on('doubt', () => this.#lose(IN_DOUBT)),
      zk.on('closing', () => this.#lose(CLOSING)),
      zk.on('state', state => {
        if (state === 'expired' || state === 'closed') this.#lose(`the session is ${state}`)
      }),
    ]
    this.ended = new Promise(resolve => this.#endings.push(resolve))
  }

  /**
   * A signal that aborts whenever the hold ends. If you release the hold or close the client, it
   * aborts before the znode is deleted. If the client loses contact, it aborts before the session
   * can expire. It also aborts if someone else has deleted the znode. Its reason is a
   * LostHoldError, except after a release.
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
    return !this.signal.aborted
  }

  /**
   * Aborts `signal`, releases the hold, and resolves when the next client can become the owner. If
   * the client is disconnected for so long that its session may have expired, the call resolves
   * without waiting. The znode is then removed once a server is reachable again.
   */
  async release(): Promise<void> {
    await this.#end(Object.assign(new Error(`${this.path} was released`), { name: 'AbortError' }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }

  /** Tells the holder first, and only then removes the znode, which lets the next client in. */
  #end(reason: Error): Promise<void> {
    this.#aborter.abort(reason)
    for (const ending of this.#endings.splice(0)) ending()
    this.#removal ??= removeOwnZnode(this.#zk, this.path)
    return this.#removal
  }

  #lose(reason: string): void {
    if (!this.signal.aborted) this.#end(new LostHoldError(this.path, reason)).catch(() => {})
  }

  /**
   * Watches the hold's znode, because an administrator may delete it. If the server refuses to set
   * the watch, this method polls the znode instead. It must not wait until the server accepts a
   * watch. This client already has the lock at that point, so all other clients that want the lock
   * would have to wait too.
   */
  async #watch(refusals: number = 0): Promise<void> {
    const zk = this.#zk
    const { signal } = this.#aborter
    const watch = ({ type }: WatchEvent): void => {
      if (type === 'deleted') this.#lose(DELETED)
      // Ignore an error here, because `#watch` has already made it the reason why the hold was
      // lost.
      else if (!signal.aborted) this.#watch().catch(() => {})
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
 * ran, even if `work` has failed too. Functions that are given the signal reject with errors of
 * their own, such as the AbortError of Node's timers.
 */
export async function runWhileHolding<T>(hold: Hold, work: (hold: Hold) => Promise<T>): Promise<T> {
  try {
    const result = await work(hold)
    const loss = lossOf(hold)
    if (loss !== undefined) throw loss
    return result
  } catch (error) {
    const loss = lossOf(hold)
    if (loss === undefined || loss === error) throw error
    // Keep the work's error for the caller, unless that error only wraps the loss.
    if ((error as Error | undefined)?.cause !== loss) loss.cause ??= error
    throw loss
  } finally {
    await hold.release()
  }
}

/** Returns undefined if the hold is still certain, or was released. */
function lossOf(hold: Hold): LostHoldError | undefined {
  if (hold.isCertain) return undefined
  const { reason } = hold.signal as AbortSignal & Signal
  return reason instanceof LostHoldError ? reason : undefined
}
