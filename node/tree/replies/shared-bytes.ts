/** A serialized value or list of children, which many connections can send without copying it. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { freeArrayNow } from '../memory/free-array.ts'
import type { Stream } from './streams.ts'

/** The total memory that a group of `SharedBytes` objects uses. */
export interface MemoryAccount {
  bytes: number
}

/**
 * Bytes with a reference count. Their size is counted once in a `MemoryAccount`, for as long as the
 * reply cache, a queued reply or a socket uses them. The code that creates the object holds the
 * first reference.
 */
export class SharedBytes {
  readonly bytes: Uint8Array
  /** The number of bytes that are filled, counted from the start of `bytes`. */
  length = 0
  readonly #account: MemoryAccount
  #users = 1
  #isAbandoned = false

  constructor(account: MemoryAccount, bytes: Uint8Array) {
    this.#account = account
    this.bytes = bytes
    account.bytes += bytes.length
  }

  /**
   * Whether the caller may change the bytes. It may if it holds the only reference, and no closing
   * socket may still be reading them (see `abandon`).
   */
  get isExclusive(): boolean {
    return this.#users === 1 && !this.#isAbandoned
  }

  retain(): this {
    invariant(this.#users++ > 0, 'shared bytes are not used after their release')
    return this
  }

  release(): void {
    invariant(this.#users > 0, 'shared bytes are released once by each user')
    if (--this.#users > 0) return
    this.#account.bytes -= this.bytes.length
    if (!this.#isAbandoned) freeArrayNow(this.bytes)
  }

  /**
   * Releases bytes that a closing socket may still read. The bytes are then left to the garbage
   * collector, instead of being freed at once.
   */
  abandon(): void {
    this.#isAbandoned = true
    this.release()
  }
}

/**
 * A stream that reads from a `SharedBytes`. Each reader has its own stream, and so its own
 * position.
 */
export class SharedStream implements Stream {
  /**
   * Always 0. The memory of a `SharedBytes` is counted once in its `MemoryAccount`, and not again
   * for each stream.
   */
  readonly heldBytes = 0
  readonly shared: SharedBytes
  #at = 0

  constructor(shared: SharedBytes) {
    this.shared = shared.retain()
  }

  get leftBytes(): number {
    return this.shared.length - this.#at
  }

  /** Returns the next bytes without copying them. They stay valid while `shared` is retained. */
  take(count: number): Uint8Array {
    this.#at += count
    return this.shared.bytes.subarray(this.#at - count, this.#at)
  }

  writeTo(out: Writer, count: number): void {
    out.raw(this.take(count))
  }

  close(): void {
    this.shared.release()
  }
}
