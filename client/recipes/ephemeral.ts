import { parentOf } from '../../lib/wire/paths.ts'
import { ABORTABLE_RULES, checkOptions, LIST_RULE } from '../arguments.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import type { Watched } from '../options.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  raceWithAbort,
  retryAlsoOverQuota,
  retryTransient,
} from '../retry.ts'
import { type Data, encodeZnodeData } from '../znodes.ts'
import {
  AbortController,
  awaitRemoval,
  checkRecipe,
  type RecipeOptions,
  retryWithContainers,
  type Waiting,
  waitForEvent,
} from './steps.ts'

/**
 * An ephemeral znode that is created again whenever it is deleted, like Curator's PersistentNode.
 * If the client has the option `renew`, the znode is also created again after the session has
 * expired.
 */
export class Ephemeral {
  readonly path: string
  /** Resolves when the znode exists for the first time. */
  readonly created: Promise<void>
  /**
   * Resolves after `close`, or when the client is closed or its session has expired for good.
   * Rejects if the znode can't be created again.
   */
  readonly ended: Promise<void>
  readonly #zk: ZkClient
  readonly #options: RecipeOptions
  readonly #closing = new AbortController()
  /** The session that last created the znode, or may have created it. */
  #owner: bigint | undefined = undefined
  #data: Data

  /**
   * Creates the znode and missing parents. If another session owns a znode at that path, waits
   * until that znode is gone. Rejects with `nodeExists` if the znode there isn't ephemeral.
   */
  static async open(
    zk: ZkClient,
    path: string,
    data: Data = null,
    options: RecipeOptions & Waiting = {},
  ): Promise<Ephemeral> {
    checkOptions(options, { acl: LIST_RULE, ...ABORTABLE_RULES }, { operation: 'open', path })
    return await whenCreated(new Ephemeral(zk, path, data, { acl: options.acl }), options)
  }

  /** Starts creating the znode in the background. Use `open` to wait until it exists. */
  constructor(zk: ZkClient, path: string, data: Data = null, options: RecipeOptions = {}) {
    checkRecipe('Ephemeral', path, options)
    this.#zk = zk
    this.path = path
    this.#data = data
    this.#options = options
    let onCreated = (): void => {}
    const first = new Promise<void>(resolve => {
      onCreated = resolve
    })
    this.ended = this.#stay(onCreated).catch((error: unknown) => {
      // Treat these errors as a normal end. While the client is closing, the server deletes the
      // znode. This class may notice the deletion before it learns that the client is closed. It
      // then tries to create the znode again, and that request fails.
      if (!hasErrorCode(error, 'closing', 'sessionExpired')) throw error
    })
    const never = this.ended.then(() => {
      const code = zk.state === 'expired' ? 'sessionExpired' : 'closing'
      throw new ZkError(code, { operation: 'create', path })
    })
    this.created = Promise.race([first, never])
    // Avoid an unhandled rejection if the caller closes the znode before it was created.
    this.created.catch(() => {})
  }

  /** Changes the data. The new data is also used whenever the znode is created again. */
  async set(data: Data): Promise<void> {
    this.#data = encodeZnodeData(data, { operation: 'set', path: this.path })
    const write = async (): Promise<void> => {
      if (await this.#isOwn())
        await ignoreErrorCode('noNode', this.#zk.setData(this.path, this.#data))
    }
    await this.#untilClosed(retryTransient(this.#zk, write, this.#closing.signal))
  }

  /** Deletes the znode for good, so that it isn't created again. */
  async close(): Promise<void> {
    this.#closing.abort()
    await awaitRemoval(this.#zk, this.ended).catch((error: unknown) => {
      // If no znode was ever created, nothing is left behind and the error doesn't matter.
      if (this.#owner !== undefined) throw error
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async #stay(onCreated: () => void): Promise<void> {
    const zk = this.#zk
    await this.#untilClosed(this.#keep(onCreated))
    await retryTransient(zk, async () => {
      // Check the owner before deleting, because the znode at this path may belong to another
      // client by now.
      if (await this.#isOwn()) await ignoreErrorCode('noNode', zk.delete(this.path))
    })
  }

  async #keep(onCreated: () => void): Promise<void> {
    const zk = this.#zk
    const { signal } = this.#closing
    const read = ({ watch }: Watched): Promise<unknown> => zk.getData(this.path, { watch })
    while (!signal.aborted) {
      const repeat = this.#owner === undefined ? retryTransient : retryAlsoOverQuota
      if (await repeat(zk, () => this.#create(), signal)) onCreated()
      // Wait until the znode is gone, whether it is ours or belongs to another session.
      await waitForEvent(zk, this.path, read, signal)
    }
  }

  async #untilClosed(work: Promise<void>): Promise<void> {
    try {
      await work
    } catch (error) {
      if (error !== this.#closing.signal.reason) throw error
    }
  }

  /** Creates the znode. Returns false if another session owns a znode at that path. */
  async #create(): Promise<boolean> {
    const zk = this.#zk
    const data = this.#data
    const kind = { mode: 'ephemeral', acl: this.#options.acl } as const
    const create = (): ReturnType<ZkClient['create']> => zk.create(this.path, data, kind)
    const request = retryWithContainers(zk, parentOf(this.path), this.#options, create).catch(
      (error: unknown) => {
        // The create may have succeeded, so record the owner now. If `close` is called before the
        // next attempt, it must still delete the znode.
        if (error instanceof ZkError && error.mayHaveHappened) this.#owner = zk.session?.id
        throw error
      },
    )
    // If the znode exists, check its owner, because an earlier attempt whose answer was lost may
    // have created it.
    const stat =
      (await ignoreErrorCode('nodeExists', request))?.stat ?? (await zk.exists(this.path))
    if (stat?.ephemeralOwner === 0n) {
      // Such a znode doesn't end with any session, so waiting for it could take forever.
      const reason = 'a znode that is not ephemeral has this path; delete it, or use another name'
      throw new ZkError('nodeExists', { operation: 'create', path: this.path }, { reason })
    }
    if (stat === undefined || stat.ephemeralOwner !== zk.session?.id) return false
    this.#owner = stat.ephemeralOwner
    if (this.#data !== data)
      await retryAlsoOverQuota(zk, () => this.set(this.#data), this.#closing.signal)
    return true
  }

  async #isOwn(): Promise<boolean> {
    const stat = await this.#zk.exists(this.path)
    return stat !== undefined && stat.ephemeralOwner === this.#owner
  }
}

/** Waits until the znode has been created. If the wait fails or is aborted, closes `znode`. */
export async function whenCreated<T extends Ephemeral>(znode: T, { signal }: Waiting): Promise<T> {
  try {
    await raceWithAbort(znode.created, signal)
    return znode
  } catch (error) {
    void znode.close().catch(() => {})
    throw error
  }
}
