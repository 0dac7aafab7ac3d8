/** What a lock or a won election gives: a znode that exists as long as its owner has it. */
import type { Signal } from '../ask.ts'
import type { ZkClient } from '../client.ts'
import { isWatchRefusal } from '../errors.ts'
import { hasCode, orAbort, persist } from '../persist.ts'
import type { WatchEvent } from '../watches.ts'
import type { Created } from '../znodes.ts'
import { AbortController, removeOwn, untilClient } from './steps.ts'

declare global {
  /** The platform's type has more members. Pure code only passes it on. */
  interface AbortSignal {
    readonly aborted: boolean
  }
}

/** The reason in `Hold.signal`, and the error of `run` if the hold was lost. */
export class LostHoldError extends Error {
  constructor(path: string, reason: string) {
    super(`${path} is not certain any more: ${reason}`)
    this.name = 'LostHoldError'
  }
}

const DELETED = 'the znode was deleted'
const IN_DOUBT = 'the session may have expired'

export class Hold {
  /** The znode of this owner. */
  readonly path: string
  /**
   * The fencing token: larger than those of all earlier owners. A storage that refuses smaller
   * tokens than the largest one seen is safe from owners that were suspended.
   */
  readonly token: bigint
  /** Resolves when the hold is lost or released. */
  readonly ended: Promise<void>
  readonly #zk: ZkClient
  readonly #aborter = new AbortController()
  /** Also aborts with a release. */
  readonly #over = new AbortController()
  /** What is done when the hold ends. */
  readonly #endings: (() => void)[]
  #removal: Promise<void> | undefined = undefined

  /** Returns undefined if the znode is gone already. Rejects if it cannot be read. */
  static async of(zk: ZkClient, own: Created, signal?: Signal): Promise<Hold | undefined> {
    const isOwn = (): boolean => !zk.isOver && own.stat.ephemeralOwner === zk.session?.id
    await untilClient(zk, () => !zk.isInDoubt || !isOwn(), signal)
    if (!isOwn() || zk.isInDoubt) return undefined
    const hold = new Hold(zk, own)
    try {
      await orAbort(hold.#watch(), signal)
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
   * Aborts as soon as another client may be the owner: the session may have expired, or the znode
   * was deleted. The hold then removes its znode, so that it does not block the other clients.
   */
  get signal(): AbortSignal {
    return this.#aborter.signal
  }

  /**
   * Like `signal`, but exact after the process was suspended, when the signal could not be sent in
   * time.
   */
  get isCertain(): boolean {
    if (this.#zk.isInDoubt) this.#lose(IN_DOUBT)
    return this.#removal === undefined
  }

  /**
   * Resolves when the next client can be the owner. Does not wait through an outage that may end
   * the session: the znode is then removed when a server is back.
   */
  async release(): Promise<void> {
    await this.#end()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }

  #end(): Promise<void> {
    for (const ending of this.#endings.splice(0)) ending()
    this.#removal ??= removeOwn(this.#zk, this.path)
    return this.#removal
  }

  #lose(reason: string): void {
    if (this.#removal !== undefined) return
    this.#end().catch(() => {})
    this.#aborter.abort(new LostHoldError(this.path, reason))
  }

  /**
   * Watches the znode, because an administrator may delete it. If the watch is refused, it polls:
   * to wait for it would block all other clients in the line.
   */
  async #watch(refusals: number = 0): Promise<void> {
    const zk = this.#zk
    const { signal } = this.#over
    const watch = ({ type }: WatchEvent): void => {
      if (type === 'deleted') this.#lose(DELETED)
      // The signal has the reason of an error.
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
      await persist(zk, () => zk.getData(this.path, { watch }).catch(poll), signal)
    } catch (error) {
      if (error === signal.reason) return
      const isGone = hasCode(error, 'noNode')
      this.#lose(isGone ? DELETED : String(error))
      if (!isGone) throw error
    }
  }
}

/** Runs `work` and releases the hold. Rejects with LostHoldError if it was lost meanwhile. */
export async function runWith<T>(hold: Hold, work: (hold: Hold) => Promise<T>): Promise<T> {
  try {
    const result = await work(hold)
    // The work may have released the hold itself.
    if (!hold.isCertain && hold.signal.aborted) throw (hold.signal as AbortSignal & Signal).reason
    return result
  } finally {
    await hold.release()
  }
}
