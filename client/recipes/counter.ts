import { checkNoMoreArguments } from '../arguments.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { op } from '../multi.ts'
import { hasErrorCode, retryTransient, type Signal } from '../retry.ts'
import {
  checkedSignalOf,
  checkRecipe,
  createIfMissing,
  getDataIfExists,
  PLACEHOLDER_CHILD_NAME,
  type RecipeOptions,
  type Waiting,
} from './steps.ts'
import { WriteWitness } from './witness.ts'

const BYTES = 8

interface State {
  readonly value: number
  readonly version: number
  /**
   * The session in which this state was read. A later session must not rely on the state, because
   * the servers may have lost their data between the two sessions.
   */
  readonly session: bigint | undefined
}

/**
 * A counter that several clients can change. Each change is applied exactly once, even if
 * connections are lost. It is compatible with Curator's DistributedAtomicLong.
 */
export class Counter {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #options: RecipeOptions
  readonly #witness: WriteWitness
  /**
   * The counter's state after this client's last change. The next change starts from this state
   * instead of reading the znode. The state is cleared when a write shows that another client has
   * changed the counter.
   */
  #known: State | undefined = undefined

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Counter', path, options)
    this.#zk = zk
    this.#path = path
    this.#options = options
    this.#witness = new WriteWitness(zk, path, options)
  }

  /**
   * Returns the current value, which may be slightly stale if the server lags behind the leader. It
   * doesn't create the znode.
   */
  async get(): Promise<number> {
    checkNoMoreArguments(arguments[0], { operation: 'get', path: this.#path })
    return this.#valueOf((await getDataIfExists(this.#zk, this.#path))?.data ?? null)
  }

  /**
   * Adds a whole number, which may be negative and defaults to 1. Returns the new value. If the
   * signal aborts the call, nothing was added.
   */
  async add(amount: number = 1, options: Waiting = {}): Promise<number> {
    const signal = checkedSignalOf(options, 'add', this.#path)
    if (!Number.isSafeInteger(amount)) throw this.#invalid(`the amount is ${String(amount)}`)
    return await this.#witness.inTurn(async write => {
      for (;;) {
        const known = this.#known?.session === this.#zk.session?.id ? this.#known : undefined
        const { value, version, session } = known ?? (await this.#read(signal))
        this.#known = undefined
        const next = value + amount
        if (!Number.isSafeInteger(next)) throw this.#invalid(`${value} + ${amount}`)
        try {
          if (!(await write(op.setData(this.#path, bytesOf(next), version)))) continue
          this.#known = { value: next, version: version + 1, session }
          return next
        } catch (error) {
          if (!hasErrorCode(error, 'badVersion', 'noNode')) throw error
          // Another client has written first. Sync before reading again, because our server may be
          // behind.
          await retryTransient(this.#zk, () => this.#zk.sync(this.#path), signal)
        }
      }
    }, signal)
  }

  /** Reads the counter, and creates its znode if it is missing. */
  async #read(signal: Signal | undefined): Promise<State> {
    const zk = this.#zk
    for (;;) {
      const found = await getDataIfExists(zk, this.#path, signal)
      if (found === undefined) {
        await createIfMissing(zk, this.#path, bytesOf(0), 'persistent', this.#options, signal)
        continue
      }
      const { data, stat } = found
      if (stat.dataLength === 0 && stat.ephemeralOwner === 0n) await this.#keep(signal)
      return { value: this.#valueOf(data), version: stat.version, session: zk.session?.id }
    }
  }

  /**
   * Adds a persistent child to the counter's znode, so that servers never delete that znode. If the
   * counter's znode has no data, another recipe may have created it as a parent. It may then be a
   * container, which servers delete when its last child is gone. We can't check that, because the
   * stat doesn't reveal whether a znode is a container.
   */
  async #keep(signal: Signal | undefined): Promise<void> {
    const path = childPathOf(this.#path, PLACEHOLDER_CHILD_NAME)
    await createIfMissing(this.#zk, path, null, 'persistent', this.#options, signal)
  }

  /** Decodes the value. Empty data counts as 0, as in Curator. */
  #valueOf(data: Uint8Array | null): number {
    if (data === null || data.length === 0) return 0
    if (data.length !== BYTES) throw this.#invalid(`the znode has ${data.length} bytes`)
    const value = Number(new DataView(data.buffer, data.byteOffset, BYTES).getBigInt64(0))
    if (!Number.isSafeInteger(value)) throw this.#invalid(`the value is about ${value}`)
    return value
  }

  #invalid(what: string): ZkError {
    const reason = `${what}; a counter has 8 bytes and at most 53 bits`
    return new ZkError('badArguments', { operation: 'add', path: this.#path }, { reason })
  }
}

function bytesOf(value: number): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  new DataView(bytes.buffer).setBigInt64(0, BigInt(value))
  return bytes
}
