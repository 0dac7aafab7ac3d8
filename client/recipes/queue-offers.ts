/**
 * Adds items to a queue. The items that are offered while a write is in flight go into the next
 * transaction together. Only one transaction is in flight, so a retry can't change their order.
 */
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { MultiError, op, type WriteOp } from '../multi.ts'
import { hasErrorCode, ignoreErrorCode, type Signal } from '../retry.ts'
import { type Data, encodeZnodeData } from '../znodes.ts'
import { type QuotaRoom, quotaRoomAt } from './quota-room.ts'
import { AbortController, createIfMissing, type RecipeOptions } from './steps.ts'
import { WriteWitness } from './witness.ts'

const BATCH_ITEMS = 1024
/** A quarter of the largest request that servers accept by default. */
const BATCH_BYTES: number = 256 << 10
/** An allowance for the bytes of a create other than its path, data and ACL. */
const CREATE_BYTES = 64
/** What is assumed while the quota can't be read. It limits a transaction to one item. */
const NO_ROOM: QuotaRoom = { count: 0, bytes: 0 }

interface Offer {
  readonly create: WriteOp<unknown>
  readonly bytes: number
  readonly signal: Signal | undefined
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
  /** Set while the item is part of a transaction. Stops that transaction's retries. */
  interrupt: (() => void) | undefined
}

export class QueueOffers {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #itemPath: string
  readonly #options: RecipeOptions
  readonly #witness: WriteWitness
  readonly #overheadBytes: number
  /** The offers that have neither succeeded nor failed yet, in the order of the calls. */
  readonly #open = new Set<Offer>()
  #isWriting = false

  /** `name` is the beginning of the names of the items. */
  constructor(zk: ZkClient, path: string, name: string, options: RecipeOptions) {
    this.#zk = zk
    this.#path = path
    this.#itemPath = childPathOf(path, name)
    this.#options = options
    this.#witness = new WriteWitness(zk, path, options)
    const aclLength = JSON.stringify(options.acl ?? []).length
    this.#overheadBytes = CREATE_BYTES + zk.chroot.length + this.#itemPath.length + aclLength
  }

  async add(data: Data, signal: Signal | undefined): Promise<void> {
    const value = encodeZnodeData(data, { operation: 'create', path: this.#itemPath })
    const create = op.create(this.#itemPath, value, { sequential: true, acl: this.#options.acl })
    const bytes = value?.length ?? 0
    await new Promise<void>((resolve, reject) => {
      const onAbort = (): void => {
        // The item may already be on its way, so only the outcome of its transaction can decide.
        if (offer.interrupt !== undefined) offer.interrupt()
        else offer.reject(signal?.reason)
      }
      const forget = (): void => {
        this.#open.delete(offer)
        signal?.removeEventListener('abort', onAbort)
      }
      const offer: Offer = {
        create,
        bytes,
        signal,
        resolve: () => {
          forget()
          resolve()
        },
        reject: error => {
          forget()
          reject(error)
        },
        interrupt: undefined,
      }
      signal?.addEventListener('abort', onAbort)
      this.#open.add(offer)
      if (!this.#isWriting) void this.#writeAll()
    })
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true
    // Let the caller finish its loop of offers, so that the first transaction has them all.
    await Promise.resolve()
    for (let countMax = BATCH_ITEMS, mayHaveQuota = true; this.#open.size > 0; ) {
      let room: QuotaRoom | undefined
      if (mayHaveQuota && countMax > 1 && this.#open.size > 1) {
        room = await quotaRoomAt(this.#zk, this.#path).catch(() => NO_ROOM)
        mayHaveQuota = room !== undefined
      }
      const batch = this.#nextBatch(countMax, room)
      if (batch.length === 0) break
      // Send fewer items after a failure. The request may have been too large for the servers, and
      // if every item fails, sending all the others again each time would take quadratic time.
      countMax = (await this.#settle(batch))
        ? Math.min(BATCH_ITEMS, 2 * countMax)
        : Math.ceil(batch.length / 2)
    }
    this.#isWriting = false
  }

  /** The first item is always included, so that the server decides whether it fits. */
  #nextBatch(countMax: number, room: QuotaRoom | undefined): readonly Offer[] {
    const batch: Offer[] = []
    let bytes = 0
    for (const offer of this.#open) {
      bytes += offer.bytes
      const count = batch.length + 1
      const requestBytes = bytes + count * this.#overheadBytes
      const isOverQuota = room !== undefined && (count > room.count || bytes > room.bytes)
      if (count > 1 && (count > countMax || requestBytes > BATCH_BYTES || isOverQuota)) break
      batch.push(offer)
    }
    return batch
  }

  /**
   * Tries to add the items, and returns whether they were added. Otherwise it rejects the offers
   * that have failed or were aborted, and leaves the others open.
   */
  async #settle(batch: readonly Offer[]): Promise<boolean> {
    const interruption = new AbortController()
    for (const offer of batch) offer.interrupt = () => interruption.abort()
    try {
      if (await this.#write(batch, interruption.signal)) {
        for (const offer of batch) offer.resolve()
        return true
      }
    } catch (error) {
      if (error !== interruption.signal.reason)
        for (const offer of failedOffers(batch, error)) offer.reject(error)
    }
    for (const offer of batch) {
      offer.interrupt = undefined
      if (offer.signal?.aborted === true) offer.reject(offer.signal.reason)
    }
    return false
  }

  /** Returns false if the items weren't added, and should be tried again in smaller batches. */
  async #write(batch: readonly Offer[], signal: Signal): Promise<boolean> {
    const creates = batch.map(({ create }) => create)
    return await this.#witness.inTurn(async write => {
      for (;;) {
        const isWritten = await ignoreErrorCode('noNode', write(...creates))
        if (isWritten === undefined)
          await createIfMissing(this.#zk, this.#path, null, 'container', this.#options, signal)
        else if (isWritten || batch.length > 1) return isWritten
      }
    }, signal)
  }
}

/** Returns the offers that the error of their transaction applies to. */
function failedOffers(batch: readonly Offer[], error: unknown): readonly Offer[] {
  if (error instanceof MultiError && error.index > 0) return [batch[error.index - 1]!]
  // The request is above the client's `requestMaxBytes`, but its items may each fit.
  if (hasErrorCode(error, 'badArguments') && batch.length > 1) return []
  return batch
}
