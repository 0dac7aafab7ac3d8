/**
 * Finds out whether a write was applied when its answer is lost. Each write is a transaction that
 * also changes an ephemeral znode of this client. That znode, the witness, shows whether the write
 * has happened.
 */
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { MultiError, op, type WriteOp } from '../multi.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  isRefusal,
  isRetryable,
  RetryBackoff,
  raceWithAbort,
  retryTransient,
  type Signal,
  throwIfAborted,
} from '../retry.ts'
import {
  getDataIfExists,
  type RecipeOptions,
  retryWithContainers,
  WITNESSES_PATH,
} from './steps.ts'

/**
 * The two values of a witness znode. A write sets it to `DONE`, and cancelling a lost write sets it
 * to `VOID`. Both have the same length, because servers that are out of memory or quota would
 * refuse to make the value longer.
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
 * Executes the operations as one transaction. Returns false if it wasn't applied and can be tried
 * again. If an operation fails, rejects with a MultiError whose `index` counts the operations from
 * 1. An error's `mayHaveHappened` is true only if it is impossible to find out whether the
 * transaction was applied. That is the case if the session has ended, or if the only operation was
 * a delete that had to be sent without a witness znode.
 */
export type WitnessedWrite = (...operations: readonly WriteOp<unknown>[]) => Promise<boolean>

/**
 * The witness znodes that no write is currently using, grouped by their ACL. All recipe objects of
 * a client share these znodes. Some programs create a new counter or queue object for each write.
 * Without sharing, each of those objects would leave a znode behind until the session ends.
 */
const IDLE = new WeakMap<ZkClient, Map<string, Own[]>>()

export class WriteWitness {
  readonly #zk: ZkClient
  readonly #home: string
  readonly #options: RecipeOptions
  readonly #idle: Own[]
  readonly #isRemoving: boolean
  /**
   * The name of the next witness znode. The same name is used until a create succeeds. That way, a
   * retry after a lost answer doesn't create a second znode.
   */
  #nextName: string | undefined = undefined
  #last: Promise<unknown> = Promise.resolve()

  /**
   * `home` is the recipe's znode. `isRemoving` is true if all writes through this object are
   * deletes.
   */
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
   * Runs `work` after all earlier calls have finished, so that writes happen in the order of the
   * calls. `signal` can abort the work, except when the write may already have been applied.
   */
  async inTurn<T>(
    work: (write: WitnessedWrite) => Promise<T>,
    signal: Signal | undefined,
  ): Promise<T> {
    const earlier = this.#last
    const retry = new RetryBackoff(this.#zk, signal)
    const write: WitnessedWrite = async (...operations) => {
      throwIfAborted(signal)
      let own: Own
      try {
        own = this.#idle.pop() ?? (await this.#create())
      } catch (error) {
        // The servers have no memory or quota left to create a witness znode. Send the delete
        // without a witness, because otherwise a full queue could never be emptied to free that
        // space.
        if (isRefusal(error) && !hasErrorCode(error, 'throttledOp') && this.#isRemoving) {
          return await this.#removeUnwitnessed(operations[0]!.path, retry)
        }
        if (!isRetryable(this.#zk, error)) throw error
        await retry.after(error)
        return false
      }
      return await this.#write(own, operations, retry)
    }
    const result = raceWithAbort(earlier, signal).then(() => work(write))
    this.#last = Promise.allSettled([earlier, result]).then(() => {})
    return await result
  }

  /**
   * Deletes a znode without using a witness znode to track the outcome. If the answer is lost and
   * the znode is gone, we can't tell whether this client or another one deleted it.
   */
  async #removeUnwitnessed(path: string, retry: RetryBackoff): Promise<boolean> {
    const zk = this.#zk
    try {
      await zk.delete(path)
      return true
    } catch (error) {
      if (!isRetryable(zk, error)) throw error
      if (error instanceof ZkError && error.mayHaveHappened) {
        const stat = retryTransient(zk, () => zk.sync(path).then(() => zk.exists(path)))
        if ((await stat.catch(() => undefined)) === undefined) throw error
      }
      await retry.after(error)
      return false
    }
  }

  async #write(
    own: Own,
    operations: readonly WriteOp<unknown>[],
    retry: RetryBackoff,
  ): Promise<boolean> {
    // Don't use a witness znode from an earlier session. It is ephemeral, so it may disappear at
    // any moment.
    if (own.session !== this.#zk.session?.id) return false
    let isUsable = true
    try {
      await this.#zk.multi([op.setData(own.path, DONE, own.version), ...operations])
      own.version++
      return true
    } catch (error) {
      if (error instanceof MultiError && error.index === 0 && !isRefusal(error)) {
        // The witness znode can't be used again, because its session has expired or it was deleted.
        isUsable = false
        if (hasErrorCode(error, 'noNode', 'badVersion')) return false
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
   * be applied later. To do so, this method sets the witness znode to `VOID`. This setData and the
   * lost write both require the same version of the witness znode, so only one of them can succeed.
   */
  async #settle(own: Own, doubt: ZkError): Promise<boolean> {
    const zk = this.#zk
    try {
      await ignoreErrorCode(
        'badVersion',
        retryTransient(zk, () => zk.setData(own.path, VOID, { version: own.version })),
      )
      own.version++
      const content = await getDataIfExists(zk, own.path)
      if (content !== undefined) return content.text !== VOID
    } catch (error) {
      // A ZkError means that we couldn't find out whether the write was applied. In that case,
      // throw the write's original error (`doubt`) instead, which tells the caller that the write
      // may have been applied.
      if (!(error instanceof ZkError)) throw error
    }
    throw doubt
  }

  async #create(): Promise<Own> {
    const createIn = async (parent: string): Promise<Own> => {
      const path = childPathOf(parent, (this.#nextName ??= `_c_${this.#zk.uuid()}`))
      const kind = { mode: 'ephemeral', acl: this.#options.acl } as const
      const create = (): Promise<unknown> => this.#zk.create(path, DONE, kind)
      // If the znode already exists, an earlier attempt has created it.
      await ignoreErrorCode(
        'nodeExists',
        retryWithContainers(this.#zk, parent, this.#options, create),
      )
      this.#nextName = undefined
      return { path, session: this.#zk.session?.id, version: 0 }
    }
    // Create the witness znode in `WITNESSES_PATH` if the ACLs allow it. A child of the recipe's
    // own znode is only the fallback, because Curator would mistake that child for one of the
    // recipe's items.
    return (
      (await ignoreErrorCode('noAuth', createIn(WITNESSES_PATH))) ?? (await createIn(this.#home))
    )
  }
}
