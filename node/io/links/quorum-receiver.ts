/**
 * Splits the input of a quorum link into packets and snapshots. A SNAP packet is followed by a tree
 * and a fixed end marker (the signature), which aren't framed as packets (quorum.md "DIFF, TRUNC or
 * SNAP"). A zkcluster leader may send the tree, or the packets with past transactions, in
 * compressed blocks.
 */
import zlib from 'node:zlib'
import { PacketStream } from '../../../lib/wire/frames/packet-stream.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { JuteError, Reader } from '../../../lib/wire/reader.ts'
import { PacketType, packetName, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { databaseTarget, TreeParser } from '../../storage/snapshots/tree-stream.ts'
import type { Database } from '../../tree/database.ts'

/** Marks the end of the tree after a SNAP. */
export const SNAPSHOT_SIGNATURE = 'BenWasHere'
const SIGNATURE_BYTES: number = 4 + SNAPSHOT_SIGNATURE.length

export type ReceivedQuorumData =
  | { readonly kind: 'packets'; readonly packets: readonly QuorumPacket[] }
  | { readonly kind: 'progress'; readonly incoming?: Database }
  | { readonly kind: 'snapshot'; readonly zxid: Zxid; readonly database: Database }

interface Incoming {
  readonly zxid: Zxid
  readonly database: Database
  readonly parser: TreeParser
  /** Decompresses the incoming tree. Undefined if the tree is sent uncompressed. */
  readonly blocks: BlockReader | undefined
  /** The bytes of `SNAPSHOT_SIGNATURE` that have arrived so far. */
  signature: Uint8Array
}

const NOTHING: Uint8Array = new Uint8Array(0)

export class QuorumReceiver {
  readonly #stream: PacketStream
  readonly #maxField: number
  readonly #newDatabase: (() => Database) | undefined
  #incoming: Incoming | undefined = undefined
  /** A compressed history that is being received. */
  #history: BlockReader | undefined = undefined
  #isCollecting = false

  /**
   * `newDatabase` creates the database that a received snapshot is loaded into. Pass undefined if
   * the other end is a learner. The receiver then refuses snapshots and compressed transaction
   * histories, which only a leader may send.
   */
  constructor(maxFieldBytes: number, newDatabase: (() => Database) | undefined) {
    this.#stream = new PacketStream(maxFieldBytes)
    this.#maxField = maxFieldBytes
    this.#newDatabase = newDatabase
  }

  /**
   * True if the last chunk of input didn't complete a packet or snapshot. Such a chunk is typically
   * just appended to a large, incomplete packet, which takes hardly any time.
   */
  get isCollecting(): boolean {
    return this.#isCollecting
  }

  /** Returns the packets and snapshots that the chunk completes, in order. Throws JuteError. */
  push(chunk: Uint8Array): ReceivedQuorumData[] {
    const arrivals: ReceivedQuorumData[] = []
    let rest: Uint8Array = chunk
    while (rest.length > 0) {
      if (this.#history !== undefined) rest = this.#takeHistory(this.#history, rest, arrivals)
      else if (this.#incoming === undefined) rest = this.#takePackets(rest, arrivals)
      else rest = this.#takeSnapshot(this.#incoming, rest, arrivals)
    }
    this.#isCollecting = arrivals.length === 0
    return arrivals
  }

  #takePackets(chunk: Uint8Array, arrivals: ReceivedQuorumData[]): Uint8Array {
    this.#stream.push(chunk)
    const packets: QuorumPacket[] = []
    let rest = NOTHING
    for (let next = this.#stream.next(); next !== undefined; next = this.#stream.next()) {
      if (!hasMoreBehind(next)) {
        packets.push(next)
        continue
      }
      if (this.#newDatabase === undefined) {
        throw new JuteError(`${packetName(next.type)} from a learner`)
      }
      rest = this.#stream.takeRest()
      if (next.type === PacketType.compressedHistory) {
        this.#history = new BlockReader()
      } else {
        const blocks = next.type === PacketType.snap ? undefined : new BlockReader()
        const database = this.#newDatabase()
        const parser = new TreeParser(databaseTarget(database), this.#maxField)
        this.#incoming = { zxid: next.zxid, database, parser, blocks, signature: NOTHING }
      }
      break
    }
    if (packets.length > 0) arrivals.push({ kind: 'packets', packets })
    return rest
  }

  #takeHistory(blocks: BlockReader, chunk: Uint8Array, arrivals: ReceivedQuorumData[]): Uint8Array {
    const used = blocks.push(chunk, bytes => {
      const packets: QuorumPacket[] = []
      this.#stream.push(bytes)
      for (let next = this.#stream.next(); next !== undefined; next = this.#stream.next()) {
        if (hasMoreBehind(next)) {
          throw new JuteError(`${packetName(next.type)} within a compressed history`)
        }
        packets.push(next)
      }
      if (this.#stream.pendingBytes > 0) {
        throw new JuteError('a block of a history ends within a packet')
      }
      arrivals.push({ kind: 'packets', packets })
    })
    arrivals.push({ kind: 'progress' })
    if (blocks.ended) this.#history = undefined
    return chunk.subarray(used)
  }

  #takeSnapshot(incoming: Incoming, chunk: Uint8Array, arrivals: ReceivedQuorumData[]): Uint8Array {
    let rest = chunk
    if (!isTreeWhole(incoming)) {
      rest = rest.subarray(takeTree(incoming, rest))
      arrivals.push({ kind: 'progress', incoming: incoming.database })
      if (!isTreeWhole(incoming)) return NOTHING
    }
    const missing = SIGNATURE_BYTES - incoming.signature.length
    incoming.signature = Buffer.concat([incoming.signature, rest.subarray(0, missing)])
    rest = rest.subarray(Math.min(missing, rest.length))
    if (incoming.signature.length < SIGNATURE_BYTES) return NOTHING
    const signature = new Reader(incoming.signature).string()
    if (signature !== SNAPSHOT_SIGNATURE) {
      throw new JuteError(`a snapshot ends with ${signature}, expected ${SNAPSHOT_SIGNATURE}`)
    }
    this.#incoming = undefined
    arrivals.push({ kind: 'snapshot', zxid: incoming.zxid, database: incoming.database })
    return rest
  }
}

const { snap, compressedSnap, compressedHistory } = PacketType

/**
 * Whether this packet is followed by data that isn't a packet: a snapshot or a compressed history.
 */
function hasMoreBehind({ type }: QuorumPacket): boolean {
  return type === snap || type === compressedSnap || type === compressedHistory
}

function isTreeWhole({ parser, blocks }: Incoming): boolean {
  return blocks === undefined ? parser.done : blocks.ended
}

/** Parses a chunk of a tree, and returns how many of its bytes belong to the tree. */
function takeTree({ parser, blocks }: Incoming, chunk: Uint8Array): number {
  if (blocks === undefined) return parser.push(chunk)
  const used = blocks.push(chunk, bytes => {
    const taken = parser.done ? 0 : parser.push(bytes)
    if (taken < bytes.length) throw new JuteError('bytes behind the end of a compressed tree')
  })
  if (blocks.ended && !parser.done) throw new JuteError('a compressed tree ends too early')
  return used
}

/** Limit for a block, compressed or not. Members of this implementation send smaller ones. */
const BLOCK_BYTES_MAX: number = 64 << 20

/** Reads blocks of `int length, zstd bytes` until a length of 0. */
class BlockReader {
  ended = false
  #kept: Uint8Array = NOTHING

  /**
   * Decompresses each complete block and passes it to `onBlock`. Returns the number of bytes
   * consumed from `chunk`. Any bytes after the end marker are left for the caller.
   */
  push(chunk: Uint8Array, onBlock: (bytes: Uint8Array) => void): number {
    const kept = this.#kept.length
    const bytes = kept === 0 ? chunk : Buffer.concat([this.#kept, chunk])
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    let at = 0
    while (bytes.length - at >= 4) {
      const length = view.getInt32(at)
      if (length < 0 || length > BLOCK_BYTES_MAX) {
        throw new JuteError(`unreasonable length ${length} of a block`)
      }
      if (length === 0) {
        this.ended = true
        this.#kept = NOTHING
        return at + 4 - kept
      }
      if (bytes.length - at - 4 < length) break
      onBlock(unpack(bytes.subarray(at + 4, at + 4 + length)))
      at += 4 + length
    }
    this.#kept = bytes.slice(at)
    return chunk.length
  }
}

function unpack(block: Uint8Array): Uint8Array {
  try {
    return zlib.zstdDecompressSync(block, { maxOutputLength: BLOCK_BYTES_MAX })
  } catch (error) {
    throw new JuteError(`a block cannot be unpacked: ${String(error)}`)
  }
}
