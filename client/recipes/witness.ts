/**
 * Finds out whether a write was applied when its answer is lost. Each write is a transaction that
 * also changes an ephemeral znode of this client. That znode, the witness, shows whether the write
 * has happened.
 */
import { childOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { MultiError, op, type WriteOp } from '../multi.ts'
import {
  hasCode,
  isRefusal,
  isRetryable,
  orAbort,
  persist,
  Retry,
  type Signal,
  throwIfAborted,
  unless,
} from '../persist.ts'
import { contentOf, inContainer, type RecipeOptions, WITNESSES_PATH } from './steps.ts'

/**
 * The two values of a witness znode. They have the same length, because servers that are full would
 * refuse a write that makes the value longer.
 */
const DONE = 'done'
const VOID = 'void'

/** A witness znode that this client owns. */
interface Own {
  readonly path: string
  readonly session: bigint | undefined
  version: number
}

/**
 * Executes the operation. Returns false if it wasn't applied and can be tried again. If the
 * operation fails, rejects with its error. The error has `mayHaveHappened` only if the outcome
 * cannot be determined, because the session has ended or a delete was sent without a witness.
 */
export type WitnessedWrite = (operation: WriteOp<unknown>) => Promise<boolean>

/**
 * The witness znodes that no write is currently using, grouped by their ACL. They are reused across
 * recipe objects, because some programs create a new counter or queue object for each write. Each
 * such object would otherwise leave a znode behind until the session ends.
 */
const IDLE = new WeakMap<ZkClient, Map<string, Own[]>>()

export class WriteWitness {
  readonly #zk: ZkClient
  readonly #home: string
  readonly #options: RecipeOptions
  readonly #idle: Own[]
  readonly #isRemoving: boolean
  /**
   * The name of the next witness. The name is reused until a create succeeds, so that a retry after
   * a lost answer doesn't create a second znode.
   */
  #nextName: string | undefined = undefined
  #last: Promise<unknown> = Promise.resolve()

  /** `home` is the znode of the recipe. `isRemoving` says that all writes are deletes. */
  constructor(zk: ZkClient, home: string, options: RecipeOptions, isRemoving: boolean = false) {
    this.#isRemoving = isRemoving
    this.#zk = zk
    this.#home = home
    this.#options = options
    const all = IDLE.get(zk) ?? new Map<string, Own[]>()
    const kind = JSON.stringify(options.acl ?? null)
    this.#idle = all.get(kind) ?? []
    IDLE.set(zk, all.set(kind, this.#idle))
  }

  /**
   * Runs `work` after all earlier work has ended, so that writes keep the order of the calls. The
   * signal aborts the work only while it is certain that the caller's write hasn't been applied.
   */
  async inTurn<T>(
    work: (write: WitnessedWrite) => Promise<T>,
    signal: Signal | undefined,
  ): Promise<T> {
    const earlier = this.#last
    const retry = new Retry(this.#zk, signal)
    const write: WitnessedWrite = async operation => {
      throwIfAborted(signal)
      let own: Own
      try {
        own = this.#idle.pop() ?? (await this.#create())
      } catch (error) {
        // The servers have no memory or quota left to create a witness znode. Send the delete
        // without a witness, because otherwise a full queue could never be emptied to free that
        // space.
        if (isRefusal(error) && !hasCode(error, 'throttledOp') && this.#isRemoving) {
          return await this.#removeUnwitnessed(operation.path, retry)
        }
        if (!isRetryable(this.#zk, error)) throw error
        await retry.after(error)
        return false
      }
      return await this.#write(own, operation, retry)
    }
    const result = orAbort(earlier, signal).then(() => work(write))
    this.#last = Promise.allSettled([earlier, result]).then(() => {})
    return await result
  }

  /**
   * Deletes a znode without a witness. If the answer is lost and the znode is gone, it is unknown
   * which client deleted it.
   */
  async #removeUnwitnessed(path: string, retry: Retry): Promise<boolean> {
    const zk = this.#zk
    try {
      await zk.delete(path)
      return true
    } catch (error) {
      if (!isRetryable(zk, error)) throw error
      if (error instanceof ZkError && error.mayHaveHappened) {
        const stat = persist(zk, () => zk.sync(path).then(() => zk.exists(path)))
        if ((await stat.catch(() => undefined)) === undefined) throw error
      }
      await retry.after(error)
      return false
    }
  }

  async #write(own: Own, operation: WriteOp<unknown>, retry: Retry): Promise<boolean> {
    // A witness of an earlier session is useless, because it may disappear at any moment.
    if (own.session !== this.#zk.session?.id) return false
    let isUsable = true
    try {
      await this.#zk.multi([op.setData(own.path, DONE, own.version), operation])
      own.version++
      return true
    } catch (error) {
      if (error instanceof MultiError && error.index === 0 && !isRefusal(error)) {
        // The session has expired, or the znode was deleted.
        isUsable = false
        if (hasCode(error, 'noNode', 'badVersion')) return false
      }
      if (!isRetryable(this.#zk, error)) throw error
      if (error instanceof ZkError && error.mayHaveHappened) return await this.#settle(own, error)
      await retry.after(error)
      return false
    } finally {
      if (isUsable) this.#idle.push(own)
    }
  }

  /**
   * Finds out whether a write whose answer was lost has been applied, and makes sure that it can't
   * be applied later. To do so, it sets the witness znode to `VOID`. That write and the lost one
   * both require the same version of the witness znode, so only one of the two can succeed.
   */
  async #settle(own: Own, doubt: ZkError): Promise<boolean> {
    const zk = this.#zk
    try {
      await unless(
        'badVersion',
        persist(zk, () => zk.setData(own.path, VOID, { version: own.version })),
      )
      own.version++
      const content = await contentOf(zk, own.path)
      if (content !== undefined) return content.text !== VOID
    } catch (error) {
      // The caller must learn that the write may have happened.
      if (!(error instanceof ZkError)) throw error
    }
    throw doubt
  }

  async #create(): Promise<Own> {
    const createIn = async (parent: string): Promise<Own> => {
      const path = childOf(parent, (this.#nextName ??= `_c_${this.#zk.uuid()}`))
      const kind = { mode: 'ephemeral', acl: this.#options.acl } as const
      const create = (): Promise<unknown> => this.#zk.create(path, DONE, kind)
      // If the znode already exists, an earlier attempt has created it.
      await unless('nodeExists', inContainer(this.#zk, parent, this.#options, create))
      this.#nextName = undefined
      return { path, session: this.#zk.session?.id, version: 0 }
    }
    // Avoid creating the witness below the recipe's znode, where Curator would mistake it for an
    // item.
    return (await unless('noAuth', createIn(WITNESSES_PATH))) ?? (await createIn(this.#home))
  }
}
