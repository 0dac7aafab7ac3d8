/**
 * Sends the packets of a quorum link in order. Later packets wait in a queue while a snapshot is
 * being sent, or while past transactions (a history) are being compressed. The queued packets are
 * then sent as fast as the other member reads them.
 */
import type { Socket } from 'node:net'
import { promisify } from 'node:util'
import zlib, { constants, type ZstdOptions } from 'node:zlib'
import { invariant } from '../../../lib/base/invariant.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import {
  PacketType,
  type QuorumPacket,
  writeQuorumPacket,
} from '../../../lib/wire/records/quorum.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { StuckKind } from '../../member/ports.ts'
import type { TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import type { TxnEntry } from '../../zab/inputs.ts'
import { LinkSpeed } from './link-speed.ts'
import { SNAPSHOT_SIGNATURE } from './quorum-receiver.ts'

/**
 * The maximum amount of data that may queue up for a learner that isn't reading. Above this limit,
 * the link closes, and the learner must reconnect. A member with little memory has a lower limit.
 */
const UNSENT_MAX_BYTES: number = 256 << 20
/**
 * The size limit for the packets that queue up while a snapshot is being sent. It is higher than
 * `UNSENT_MAX_BYTES`, because sending a snapshot can take a long time even if the learner reads
 * fast. Both limits are capped at `backlogBytes`, so they are equal on a member with little memory.
 */
const BEHIND_MAX_BYTES: number = 1 << 30
/** Waiting packets are written in pieces of at least this size. */
const PIECE_BYTES: number = 1 << 20
const SHARED_FROM_BYTES: number = 64 << 10
const OUTPUT_START_BYTES = 16_384
const OUTPUT_KEEP_BYTES: number = 1 << 20

interface OutputOptions {
  /** If true, the transactions that `sendHistory` sends are compressed even on fast links. */
  readonly isAlwaysPacked: boolean
  /**
   * Returns how many bytes may be queued for the other member before the link is closed (see
   * `NetworkMemory`).
   */
  readonly backlogBytes: () => number
}

interface OutputEvents {
  /** Reports that a long transfer is making progress. */
  onProgress(): void
  /** Reports that the link can't continue and must be closed. */
  onStuck(kind: StuckKind): void
}

/**
 * Past transactions that are waiting to be sent to a learner. They are stored as encoded packets,
 * because thousands of entry objects would need more memory.
 */
interface History {
  readonly packets: Uint8Array
  readonly last: Zxid
}

export class QuorumOutput {
  readonly #socket: Socket
  readonly #events: OutputEvents
  readonly #isAlwaysPacked: boolean
  readonly #backlogBytes: () => number
  readonly #speed = new LinkSpeed()
  #out = new Writer(OUTPUT_START_BYTES)
  /**
   * Byte ranges that the next write sends first, before the contents of the buffer `#out`. The data
   * of a large packet is added to this list instead of being copied into `#out`. To keep the order,
   * whatever `#out` holds at that point is moved to this list first.
   */
  readonly #pieces: Uint8Array[] = []
  /**
   * The packets that wait while a snapshot is being sent or past transactions are being compressed.
   * Undefined if packets can be sent directly.
   */
  #behind: RingQueue<QuorumPacket | History> | undefined = undefined
  #behindBytes = 0
  #isClosed = false

  constructor(
    socket: Socket,
    events: OutputEvents,
    { isAlwaysPacked, backlogBytes }: OutputOptions,
  ) {
    this.#socket = socket
    this.#events = events
    this.#isAlwaysPacked = isAlwaysPacked
    this.#backlogBytes = backlogBytes
  }

  get queuedPackets(): number {
    return this.#behind?.length ?? 0
  }

  /** Bytes that the operating system has not accepted yet. */
  get queuedBytes(): number {
    const piecesBytes = this.#pieces.reduce((sum, piece) => sum + piece.length, 0)
    return this.#socket.writableLength + piecesBytes + this.#out.length + this.#behindBytes
  }

  /**
   * Queues a packet for the next `flush`. The packet's data may be sent without being copied, so
   * the caller must never change it.
   */
  send(packet: QuorumPacket): void {
    if (this.#behind !== undefined) this.#wait(this.#behind, packet)
    else if (packet.data !== null && isWorthSharing(packet.data)) {
      writeQuorumPacket(this.#out, packet, (out, data) => this.#share(out, data))
    } else writeQuorumPacket(this.#out, packet)
  }

  #share(out: Writer, data: Uint8Array): void {
    this.#pieces.push(out.copy(), data)
    out.clear()
  }

  /**
   * Sends a PROPOSAL and a COMMIT packet for each entry. On a slow link, the packets are
   * compressed.
   */
  sendHistory(entries: readonly TxnEntry[], last: Zxid): void {
    const history = { packets: packetsOf(entries), last }
    if (this.#behind !== undefined) {
      this.#wait(this.#behind, history)
      return
    }
    this.#behind = new RingQueue()
    this.#wait(this.#behind, history)
    this.#run(this.#sendWaiting(this.#behind))
  }

  /** Sends SNAP and the tree. `tree` is always closed at the end. */
  sendSnapshot(zxid: Zxid, tree: TreeWriter, isCompressed: boolean): void {
    invariant(this.#behind === undefined, 'a snapshot is the first thing that a learner is sent')
    const type = isCompressed ? PacketType.compressedSnap : PacketType.snap
    this.send({ type, zxid, data: null, authinfo: null })
    this.flush()
    this.#behind = new RingQueue()
    this.#run(this.#pump(tree, isCompressed, this.#behind))
  }

  /** Sends the buffer in one write. */
  flush(): void {
    const socket = this.#socket
    const out = this.#out
    if (out.length === 0) return
    if (!socket.writable) {
      out.clear()
      this.#pieces.length = 0
      return
    }
    const view = Buffer.from(out.bytes.buffer, 0, out.length)
    const hasPieces = this.#pieces.length > 0
    if (hasPieces) {
      socket.cork()
      for (const piece of this.#pieces.splice(0)) socket.write(piece)
    }
    // If the socket already has a queue, these bytes will have to wait, so pass it a copy. `view`
    // would keep the whole output buffer in memory, which may be a hundred times as large as the
    // bytes.
    const mustWait = socket.writableLength > 0
    socket.write(mustWait ? Buffer.from(view) : view)
    if (hasPieces) socket.uncork()
    // The buffer can be reused if the socket got a copy, or if the socket's queue is empty. An
    // empty queue means that the operating system accepted the bytes during `write`.
    const isTaken = mustWait || socket.writableLength === 0
    if (isTaken && out.bytes.length <= OUTPUT_KEEP_BYTES) out.clear()
    else this.#out = new Writer(OUTPUT_START_BYTES)
    if (socket.writableLength > Math.min(UNSENT_MAX_BYTES, this.#backlogBytes())) {
      this.#events.onStuck('notReading')
    }
  }

  /** Sends the buffer and drops all waiting packets. */
  close(): void {
    this.flush()
    this.#isClosed = true
  }

  #run(sending: Promise<void>): void {
    sending.catch((error: unknown) => {
      this.#socket.destroy(error instanceof Error ? error : new Error(String(error)))
    })
  }

  #wait(behind: RingQueue<QuorumPacket | History>, next: QuorumPacket | History): void {
    behind.push(next)
    this.#behindBytes += bytesOf(next)
    if (this.#behindBytes > Math.min(BEHIND_MAX_BYTES, this.#backlogBytes())) {
      this.#events.onStuck('backlogFull')
    }
  }

  async #pump(
    tree: TreeWriter,
    isCompressed: boolean,
    behind: RingQueue<QuorumPacket | History>,
  ): Promise<void> {
    try {
      for (let chunk = tree.next(); chunk !== null; chunk = tree.next()) {
        // The chunk must be compressed or copied before it is queued, because the tree writer
        // reuses its buffer for the next chunk.
        const bytes = isCompressed ? await compressedBlock(chunk) : Buffer.from(chunk)
        if (this.#isOver) return
        this.#socket.write(bytes)
        await this.#taken()
      }
    } finally {
      tree.close()
    }
    if (isCompressed) this.#out.int(0)
    this.#out.string(SNAPSHOT_SIGNATURE)
    await this.#sendWaiting(behind)
  }

  /** Sends the waiting packets, and then those that were added meanwhile. */
  async #sendWaiting(behind: RingQueue<QuorumPacket | History>): Promise<void> {
    for (let next = behind.shift(); next !== undefined; next = behind.shift()) {
      if (isHistory(next)) await this.#pack(next)
      else writeQuorumPacket(this.#out, next)
      this.#behindBytes -= bytesOf(next)
      if (!isHistory(next) && this.#out.length < PIECE_BYTES) continue
      if (this.#isOver) return
      this.flush()
      await this.#taken()
    }
    this.#behind = undefined
    if (!this.#isOver) this.flush()
  }

  async #pack({ packets, last }: History): Promise<void> {
    if (!(this.#isAlwaysPacked || this.#speed.isSlow)) {
      this.#out.raw(packets)
      return
    }
    const packed = await compressedBlock(packets, QUICK)
    const type = PacketType.compressedHistory
    writeQuorumPacket(this.#out, { type, zxid: last, data: null, authinfo: null })
    this.#out.raw(packed).int(0)
  }

  get #isOver(): boolean {
    return this.#isClosed || this.#socket.destroyed
  }

  /**
   * Resolves when the socket has drained or has closed. It always yields to the event loop, so that
   * other callbacks can run.
   */
  async #taken(): Promise<void> {
    this.#events.onProgress()
    const socket = this.#socket
    if (!socket.writableNeedDrain) {
      await new Promise<void>(resolve => setImmediate(resolve))
      return
    }
    const bytes = socket.writableLength
    const start = performance.now()
    await drained(socket)
    if (bytes > 0) this.#speed.waited(bytes, performance.now() - start)
  }
}

/**
 * Whether data should be sent without copying it, so that the sockets of all learners share it.
 * That is worthwhile for large data. A small part of a larger buffer is still copied, because it
 * would keep that whole buffer in memory while it waits.
 */
function isWorthSharing(data: Uint8Array): boolean {
  return data.length >= SHARED_FROM_BYTES && data.length * 2 > data.buffer.byteLength
}

function drained(socket: Socket): Promise<void> {
  return new Promise(resolve => {
    const done = (): void => {
      socket.off('drain', done)
      socket.off('close', done)
      resolve()
    }
    socket.once('drain', done)
    socket.once('close', done)
  })
}

function isHistory(waiting: QuorumPacket | History): waiting is History {
  return 'packets' in waiting
}

function bytesOf(waiting: QuorumPacket | History): number {
  return isHistory(waiting) ? waiting.packets.length : (waiting.data?.length ?? 0)
}

/**
 * The combined size of a PROPOSAL and a COMMIT packet, not counting the transaction in the
 * PROPOSAL.
 */
const PACKETS_BYTES = 40

function packetsOf(entries: readonly TxnEntry[]): Uint8Array {
  const length = entries.reduce((sum, { bytes }) => sum + bytes.length + PACKETS_BYTES, 0)
  const out = new Writer(length)
  for (const { zxid, bytes } of entries) {
    writeQuorumPacket(out, { type: PacketType.proposal, zxid, data: bytes, authinfo: null })
    writeQuorumPacket(out, { type: PacketType.commit, zxid, data: null, authinfo: null })
  }
  return out.written()
}

/**
 * A fast compression level for the past transactions that are sent to a learner. Transactions are
 * small and similar to each other, so the default level wouldn't compress them much better.
 */
const QUICK = { params: { [constants.ZSTD_c_compressionLevel]: 1 } }

/** Compresses a chunk of a tree or history as a separate block. */
async function compressedBlock(chunk: Uint8Array, options: ZstdOptions = {}): Promise<Uint8Array> {
  const block = await promisify(zlib.zstdCompress)(chunk, options)
  return new Writer(4 + block.length).buffer(block).written()
}
