import type { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { Connection } from '../connections/connection.ts'

const NO_BYTES: Uint8Array = new Uint8Array(0)
const SESSION_BYTES = 8

/**
 * A write request that this member has prepared, tracked from its proposal until its commit. In an
 * ensemble, this object holds the serialized transaction, and is also the entry that the consensus
 * code replicates.
 */
export class WriteRequest {
  readonly waits = 'commit'
  /**
   * The client's connection. It is undefined if the write comes from a learner, from the expiry of
   * a session, or from the clean-up of container and TTL znodes.
   */
  readonly connection: Connection | undefined
  readonly type: number
  txn: Txn
  readonly zxid: Zxid
  /** When the request arrived, by the monotonic clock. */
  readonly receivedAtMs: number
  /**
   * True if the role in which this member proposed the write has ended. No client on this member
   * waits for the write any more, but the write may still be committed.
   */
  isAbandoned = false
  /** The log entry; empty on a standalone member. */
  bytes: Uint8Array = NO_BYTES
  /** The size of the log entry. Unlike `bytes`, it is also set on a standalone member. */
  sizeBytes = 0
  /** The number of bytes by which this request increases the tree's memory use (`TreeGrowth`). */
  growthBytes = 0
  /** What the client sent, kept for the audit log only. */
  frame: Uint8Array | undefined = undefined
  heavy: Weight | undefined = undefined

  constructor(connection: Connection | undefined, type: number, txn: Txn, receivedAtMs: number) {
    this.connection = connection
    this.type = type
    this.txn = txn
    this.zxid = txn.zxid
    this.receivedAtMs = receivedAtMs
  }

  /**
   * Frees the parsed body of the transaction. Afterwards the body exists only in serialized form,
   * in `bytes`.
   */
  dropParsed(): void {
    this.txn = { ...this.txn, body: { type: OpCode.multi, txns: [] } }
  }
}

/** A write that this learner has forwarded to the leader, and that hasn't been answered yet. */
export class ForwardedWrite {
  readonly waits = 'forwarded'
  readonly xid: number
  readonly type: number
  readonly receivedAtMs: number
  heavy: Weight | undefined = undefined
  /** The payload of the REQUEST: the session id, then the client's frame. */
  readonly #data: Uint8Array

  constructor(xid: number, type: number, data: Uint8Array, receivedAtMs: number) {
    this.xid = xid
    this.type = type
    this.#data = data
    this.receivedAtMs = receivedAtMs
  }

  /** The client's whole frame, in case the write has to be sent to another leader. */
  get bytes(): Uint8Array {
    return this.#data.subarray(SESSION_BYTES)
  }

  get sizeBytes(): number {
    return this.#data.length - SESSION_BYTES
  }
}

/** A sync request that is waiting for the ensemble to confirm it. */
export interface OpenSync {
  readonly waits: 'sync'
  readonly bytes: Uint8Array
  readonly receivedAtMs: number
  isAnswered: boolean
}

/** A pending sync request, and the connection that waits for its answer. */
export interface OpenSyncOf {
  readonly connection: Connection
  readonly sync: OpenSync
}

/**
 * A request that waits behind an earlier write of its session. Its frame is kept until the earlier
 * requests have been answered.
 */
interface DeferredRequest {
  readonly waits: 'turn'
  /**
   * True if the request is a read that will have a large reply. The field is set only while the
   * member is running out of memory for replies (`PipelineLimits.waitsForRoom`).
   */
  isLarge?: boolean
  readonly bytes: Uint8Array
  readonly receivedAtMs: number
}

/** A reply that is already known, but has to wait for the replies to earlier requests. */
interface DeferredAnswer {
  readonly waits: 'answer'
  readonly xid: number
  readonly err: ErrorCode
  readonly receivedAtMs: number
}

/**
 * The cost ("weight") of an expensive request. The total weight of a connection's unanswered
 * requests is limited (`PipelineLimits.weigh`). A write weighs as much as the memory that it is
 * estimated to use. Any other request weighs as much as its size. A read that may take a long time
 * gets at least a fixed minimum weight, however small it is.
 */
interface Weight {
  readonly connection: Connection
  readonly weight: number
  /**
   * Whether the request counts towards the member's memory limits for writes in flight
   * (`WriteLanes`). This is true only for writes.
   */
  isInLane: boolean
}

export type WaitingRequest = (
  | WriteRequest
  | ForwardedWrite
  | OpenSync
  | DeferredRequest
  | DeferredAnswer
) & {
  heavy?: Weight | undefined
}
