import type { ErrorCode } from '../../lib/wire/errors.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import type { Connection } from './connection.ts'

const NO_BYTES: Uint8Array = new Uint8Array(0)
const SESSION_BYTES = 8

/**
 * A write that this member prepared, from its proposal to its commit. In an ensemble, it also
 * serves as the entry that the consensus code replicates, and holds the serialized transaction.
 */
export class WriteRequest {
  readonly waits = 'commit'
  /**
   * The client's connection. It is undefined for requests from session expiry, the reaper or a
   * learner.
   */
  readonly connection: Connection | undefined
  readonly type: number
  txn: Txn
  readonly zxid: Zxid
  /** When the request arrived, by the monotonic clock. */
  readonly receivedAtMs: number
  /**
   * True if the role that proposed it has ended. No client on this member waits for the write any
   * more, though it may still be committed.
   */
  isAbandoned = false
  /** The log entry; empty on a standalone member. */
  bytes: Uint8Array = NO_BYTES
  /** The size of the log entry. It is set on a standalone member too. */
  sizeBytes = 0
  /** What this request adds to the memory of the tree (`TreeGrowth`). */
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

  /** Frees the parsed transaction, so that only `bytes` hold it. */
  dropParsed(): void {
    this.txn = { ...this.txn, body: { type: OpCode.multi, txns: [] } }
  }
}

/** A learner's write, in flight to the leader and back. */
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

  /** Its whole frame, in case it has to be sent to another leader. */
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

/** A sync, and the connection that waits for it. */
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
  /** Set once it has had to wait for room for its reply (`Limits.waitsForRoom`). */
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
 * The weight of a heavy request, which counts towards its connection's limit (`Limits.weigh`). A
 * write weighs its estimated memory. Another request weighs its size, but a read that may take long
 * has a fixed minimum weight.
 */
interface Weight {
  readonly connection: Connection
  readonly weight: number
  /** Whether the request is in a lane, which only writes can be. */
  isInLane: boolean
}

export type Waiting = (
  | WriteRequest
  | ForwardedWrite
  | OpenSync
  | DeferredRequest
  | DeferredAnswer
) & {
  heavy?: Weight | undefined
}
