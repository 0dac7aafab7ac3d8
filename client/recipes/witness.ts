/**
 * Writes that happen exactly once, also when their answers are lost. Each write is a transaction
 * that also changes an ephemeral znode of this client. So the version of that znode shows whether
 * the write has happened.
 */
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { MultiError, op, type WriteOp } from '../multi.ts'
import { isPassing, nextChance, persist } from '../persist.ts'
import { createIfMissing, type RecipeOptions } from './steps.ts'

/** A znode of this client. */
interface Own {
  readonly path: string
  version: number
}

/**
 * The own znodes that no write uses at the moment, by their parent and ACL. Programs create a
 * counter or a queue for a single write, and each of these would leave a znode behind until the
 * session ends.
 */
const IDLE = new WeakMap<ZkClient, Map<string, Own[]>>()

export class Witness {
  readonly #zk: ZkClient
  readonly #parent: string
  readonly #options: RecipeOptions
  /** The key in `IDLE`. */
  readonly #kind: string
  #own: Own | undefined = undefined
  #last: Promise<unknown> = Promise.resolve()

  /** The own znode is created below `parent`. */
  constructor(zk: ZkClient, parent: string, options: RecipeOptions) {
    this.#zk = zk
    this.#parent = parent
    this.#options = options
    this.#kind = JSON.stringify([parent, options.acl])
  }

  /**
   * Executes the operation once, after earlier ones. Rejects with its error if it fails, and with
   * `mayHaveHappened` only if the session ended before the result was known.
   */
  async write(operation: WriteOp<unknown>): Promise<void> {
    await this.inTurn(async write => write(operation))
  }

  /**
   * Runs `work` when earlier work has ended, because the version must tell about a single write.
   */
  async inTurn<T>(
    work: (write: (operation: WriteOp<unknown>) => Promise<void>) => Promise<T>,
  ): Promise<T> {
    const result = this.#last.then(async () => {
      try {
        return await work(async operation => this.#write(operation))
      } finally {
        this.#giveBack()
      }
    })
    this.#last = result.catch(() => {})
    return await result
  }

  async #write(operation: WriteOp<unknown>): Promise<void> {
    for (;;) {
      this.#own ??= this.#takeIdle() ?? (await this.#create())
      const own = this.#own
      try {
        await this.#zk.multi([op.setData(own.path, null, own.version), operation])
        own.version++
        return
      } catch (error) {
        if (error instanceof MultiError && error.index === 0) {
          // The session has expired, or the znode was deleted.
          this.#own = undefined
        } else if (!isPassing(this.#zk, error)) {
          throw error
        } else if (error instanceof ZkError && error.mayHaveHappened) {
          if (await this.#hasHappened(own, error)) return
        } else {
          await nextChance(this.#zk)
        }
      }
    }
  }

  async #hasHappened(own: Own, doubt: ZkError): Promise<boolean> {
    const stat = await persist(this.#zk, async () => {
      // The server may be behind the one that got the write.
      await this.#zk.sync(this.#parent)
      return await this.#zk.exists(own.path)
    })
    if (stat === undefined) {
      this.#own = undefined
      throw doubt
    }
    const hasHappened = stat.version > own.version
    own.version = stat.version
    return hasHappened
  }

  #takeIdle(): Own | undefined {
    const all = IDLE.get(this.#zk)
    const idle = all?.get(this.#kind)
    const own = idle?.pop()
    if (idle?.length === 0) all?.delete(this.#kind)
    return own
  }

  #giveBack(): void {
    if (this.#own === undefined) return
    const all = IDLE.get(this.#zk) ?? new Map<string, Own[]>()
    IDLE.set(this.#zk, all)
    const idle = all.get(this.#kind) ?? []
    all.set(this.#kind, idle)
    idle.push(this.#own)
    this.#own = undefined
  }

  async #create(): Promise<Own> {
    const path = `${this.#parent}/_c_${this.#zk.uuid()}`
    // If it exists, an earlier attempt has created it.
    await createIfMissing(this.#zk, path, null, 'ephemeral', this.#options)
    return { path, version: 0 }
  }
}
