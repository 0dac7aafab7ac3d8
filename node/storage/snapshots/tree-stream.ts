/**
 * Writes and parses the part of a snapshot that holds the sessions, the ACL lists, the znodes and a
 * final "/". A leader sends the same bytes with SNAP (disk.md "Snapshot layout", quorum.md "DIFF,
 * TRUNC or SNAP"). The writer produces chunks while the tree keeps changing. The parser accepts
 * chunks of any size.
 */
import { invariant, unreachable } from '../../../lib/base/invariant.ts'
import { counterOf, epochOf, type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import { LOST_ACL } from '../../../lib/wire/lost-acl.ts'
import {
  DEFAULT_MAX_FIELD_BYTES,
  JuteError,
  LengthError,
  Reader,
} from '../../../lib/wire/reader.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { type AclListing, type AclTableEntry, writeAclEntry } from '../../tree/acl-table.ts'
import { type ChangeWitness, ROOT } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { Field, ZnodeMarks } from '../../tree/memory/columns.ts'
import { PointInTimeScan } from '../../tree/point-in-time-scan.ts'
import {
  readSnapshotNode,
  SNAPSHOT_NODE_BYTES,
  writeSnapshotNode,
} from '../../tree/snapshot-node.ts'

/**
 * The size of a chunk. One chunk is produced per turn of the event loop, which takes a few
 * milliseconds.
 */
const TREE_CHUNK_BYTES: number = 256 << 10
/** Size of aclId and StatPersisted, which follow path and data. */
const NODE_TAIL_BYTES = 68
/**
 * Spare room in the buffer, which is enough for the incomplete record at the end of most chunks.
 */
const BUFFER_SPARE_BYTES: number = 16 << 10
const SLASH = 0x2f
/** The id under which a snapshot lists `LOST_ACL` if the tree has no id for it. No list has it. */
const PLACEHOLDER_ACL_ID = 0

interface TreeWriterOptions {
  readonly chunkBytes?: number | undefined
  /**
   * If true, znodes are written as they were when the writer was created. To allow that, a znode is
   * copied before it is changed.
   */
  readonly isStill?: boolean | undefined
  /**
   * With `isStill`, znodes are copied before they are changed. This is the memory limit for those
   * copies (see `hasOverflowed`).
   */
  readonly savedMaxBytes?: number | undefined
}

/**
 * Serialises a database while it keeps changing. The sessions are captured in the constructor, and
 * znodes that are created afterwards are left to the log. Unless `isStill` is set, the ACL lists
 * are captured when their section begins, and each znode is written in the state that it has when
 * its chunk is produced. Call `close` when you are done or give up. Until then, the tree doesn't
 * reuse the ids of deleted znodes.
 */
export class TreeWriter {
  /**
   * A znode may get a new value after this writer has started, and may then be written in that
   * newer state. This is the total memory that such znodes use.
   */
  newerBytes = 0
  readonly #epoch: number
  readonly #counter: number
  readonly #database: Database
  readonly #chunkBytes: number
  readonly #still: PointInTimeScan | undefined
  /** The buffer starts small, because most trees are much smaller than a chunk. */
  readonly #writer: Writer = new Writer(4096)
  readonly #chunks: Iterator<undefined>
  /**
   * Without `isStill`, the znodes that are newer than the snapshot. A replay would apply the writes
   * of an earlier znode with the same path to them, and Apache doesn't always repair that.
   */
  readonly #created = new ZnodeMarks()
  readonly #witness: ChangeWitness
  readonly #unnamedDeletions: number
  #listing: AclListing | undefined = undefined
  #isOpen = true

  constructor(database: Database, options: TreeWriterOptions = {}) {
    invariant(!database.isStandIn, 'a stand-in is never written')
    this.#database = database
    this.#epoch = epochOf(database.lastZxid)
    this.#counter = counterOf(database.lastZxid)
    this.#chunkBytes = options.chunkBytes ?? TREE_CHUNK_BYTES
    const sessions = database.sessions
    if (options.isStill === true) this.#listing = database.tree.acls.listing()
    this.#chunks = this.#write([...sessions.keys()], [...sessions.values()])
    this.#still =
      options.isStill === true
        ? new PointInTimeScan(database.tree, options.savedMaxBytes)
        : undefined
    this.#witness = this.#still ?? { created: id => this.#created.add(id) }
    this.#unnamedDeletions = database.unnamedDeletions
    database.tree.beginScan(this.#witness)
  }

  /** True once the last chunk has been made, or the writer was closed. */
  get ended(): boolean {
    return !this.#isOpen
  }

  /**
   * With `isStill`, znodes are copied before they are changed. True if those copies would have
   * needed too much memory. The chunks then no longer show the tree as it was at a single moment.
   */
  get hasOverflowed(): boolean {
    return this.#still?.hasOverflowed === true
  }

  /**
   * True if the log can't complete these chunks, because a closeSession has deleted znodes without
   * naming them. Their parents may have been written before that, with an outdated pzxid.
   */
  get hasMissedDeletions(): boolean {
    return this.#still === undefined && this.#database.unnamedDeletions > this.#unnamedDeletions
  }

  /**
   * Returns the next chunk, or null after the last one. The bytes are valid until the next call.
   */
  next(): Uint8Array | null {
    if (!this.#isOpen) return null
    this.#writer.clear()
    if (this.#chunks.next().done === true) this.close()
    return this.#writer.written()
  }

  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#database.tree.endScan(this.#witness)
  }

  /** Yields whenever a chunk is full. */
  *#write(sessions: readonly SessionId[], timeoutsMs: readonly number[]): Generator<undefined> {
    const writer = this.#writer
    const { tree } = this.#database
    writer.int(sessions.length)
    for (let i = 0; i < sessions.length; i++) {
      writer.long(sessions[i]!).int(timeoutsMs[i]!)
      if (writer.length >= this.#chunkBytes) yield
    }
    const listing = this.#listing ?? tree.acls.listing()
    const placeholder = {
      id: tree.acls.usageOf(LOST_ACL)?.id ?? PLACEHOLDER_ACL_ID,
      list: LOST_ACL,
    }
    const isAdded = placeholder.id === PLACEHOLDER_ACL_ID && this.#mayMeetNewAcls()
    const entries = isAdded ? [placeholder, ...listing.entries] : listing.entries
    writer.int(entries.length)
    for (const entry of entries) {
      writeAclEntry(writer, entry)
      if (writer.length >= this.#chunkBytes) yield
    }
    const still = this.#still
    still?.takeSaved(writer)
    for (let id = ROOT; id !== -1; ) {
      if (still === undefined) this.#writeAsItIs(id, listing, placeholder)
      else still.visit(writer, id)
      id = tree.nextInScan(id)
      if (writer.length < this.#chunkBytes) continue
      yield
      still?.takeSaved(writer)
      if (id !== -1 && tree.columns.isFree(id)) id = tree.nextInScan(id)
    }
    writer.string('/')
  }

  /** Nothing can change if the rest of the tree fits into the present chunk. */
  #mayMeetNewAcls(): boolean {
    const { acls, approximateBytes, nodeCount } = this.#database.tree
    const mostBytes = 4 + acls.footprintBytes + approximateBytes + nodeCount * SNAPSHOT_NODE_BYTES
    return this.#still === undefined && this.#writer.length + mostBytes >= this.#chunkBytes
  }

  /**
   * Apache can't start if a znode refers to an ACL that isn't listed. Such a znode gets the
   * placeholder, until the replay reaches the setACL that gave it the list (disk.md "Lost ACLs").
   */
  #writeAsItIs(id: number, listing: AclListing, placeholder: AclTableEntry): void {
    if (this.#created.has(id)) return
    const { tree } = this.#database
    const aclId = tree.columns.get(id, Field.aclId)
    writeSnapshotNode(tree, this.#writer, id, listing.covers(aclId) ? aclId : placeholder.id)
    const epochs = tree.columns.get(id, Field.mzxid) - this.#epoch
    const counts = (tree.columns.get(id, Field.mzxid + 1) >>> 0) - this.#counter
    if ((epochs || counts) > 0) this.newerBytes += tree.footprintOf(id)
  }
}

/**
 * Receives the parts that a parser finds. An implementation may fill a database, or ignore them.
 */
export interface TreeTarget {
  session(id: bigint, timeoutMs: number): void
  acls(reader: Reader): void
  node(reader: Reader): void
  end(): void
}

/** Returns a `TreeTarget` that loads the parsed data into `database`, which must be empty. */
export function databaseTarget(database: Database): TreeTarget {
  return {
    session: (id, timeoutMs) => {
      database.sessions.set(sessionId(id), timeoutMs)
    },
    acls: reader => database.tree.acls.read(reader),
    node: reader => readSnapshotNode(database.tree, reader),
    end: () => database.tree.finishLoad(),
  }
}

type Step = 'sessionCount' | 'sessions' | 'acls' | 'nodes' | 'end'

/**
 * Parses the stream as it arrives, without allocating a promise or an object per record. It throws
 * JuteError for malformed input. After that, neither the parser nor its target can be used.
 */
export class TreeParser {
  readonly #target: TreeTarget
  readonly #maxField: number
  readonly #reader: Reader
  #bytes: Uint8Array = new Uint8Array(0)
  #view: DataView = new DataView(this.#bytes.buffer)
  #position = 0
  /**
   * These fields are used while a long record is arriving in several chunks. `#neededBytes` is the
   * record's full length, and `#pieces` holds the chunks that have arrived so far.
   */
  #neededBytes = 0
  #pieces: Uint8Array[] = []
  #gatheredBytes = 0
  /** The buffer in which the unparsed end of one chunk is joined with the next chunk. */
  #buffer: Uint8Array = new Uint8Array(0)
  #step: Step = 'sessionCount'
  #sessionsLeft = 0
  /**
   * How far the search for the end of the ACL section has got. The section begins at `#position`.
   */
  #aclWalk: AclWalk | null = null

  constructor(target: TreeTarget, maxField: number = DEFAULT_MAX_FIELD_BYTES) {
    this.#target = target
    this.#maxField = maxField
    this.#reader = new Reader(this.#bytes, maxField)
  }

  get done(): boolean {
    return this.#step === 'end'
  }

  /**
   * Parses a chunk, which the caller may reuse afterwards. Returns how many of its bytes belong to
   * the stream, which is all of them unless the stream has ended.
   */
  push(chunk: Uint8Array): number {
    invariant(!this.done, 'bytes are pushed into a parser that has ended')
    if (!this.#append(chunk)) return chunk.length
    while (this.#advance()) if (this.done) break
    const left = this.#bytes.length - this.#position
    if (this.done) {
      this.#target.end()
      return chunk.length - left
    }
    // Keep only the unparsed bytes. They are at most one incomplete record, or the incomplete
    // section of ACL lists.
    this.#bytes = this.#bytes.slice(this.#position)
    this.#position = 0
    return chunk.length
  }

  /**
   * Adds a chunk. Returns false if a long value is still incomplete. The chunks of such a value are
   * collected and joined at the end, because joining them after every chunk would be slow.
   */
  #append(chunk: Uint8Array): boolean {
    const left = this.#bytes.length - this.#position
    const length = left + this.#gatheredBytes + chunk.length
    if (length < this.#neededBytes) {
      this.#pieces.push(chunk.slice())
      this.#gatheredBytes += chunk.length
      return false
    }
    if (length === chunk.length) {
      this.#bytes = chunk
    } else {
      const joined = this.#bufferFor(length)
      let at = 0
      for (const piece of [this.#bytes.subarray(this.#position), ...this.#pieces, chunk]) {
        joined.set(piece, at)
        at += piece.length
      }
      this.#bytes = joined
    }
    this.#neededBytes = 0
    this.#pieces = []
    this.#gatheredBytes = 0
    this.#position = 0
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength)
    return true
  }

  /**
   * Returns a buffer that is reused for every chunk. Allocating a new array for each chunk would be
   * slower, because the kernel would have to supply fresh memory for each. In total, that would be
   * as much memory as the tree itself takes.
   */
  #bufferFor(length: number): Uint8Array {
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(length + BUFFER_SPARE_BYTES)
    return this.#buffer.subarray(0, length)
  }

  /** Parses the next item of the stream. Returns false if its bytes haven't all arrived yet. */
  #advance(): boolean {
    switch (this.#step) {
      case 'sessionCount':
        return this.#readSessionCount()
      case 'sessions':
        return this.#readSessions()
      case 'acls':
        return this.#readAcls()
      case 'nodes':
        return this.#readNodes()
      case 'end':
        return false
      default:
        return unreachable(this.#step)
    }
  }

  #readSessionCount(): boolean {
    if (this.#available() < 4) return false
    this.#sessionsLeft = this.#view.getInt32(this.#position)
    if (this.#sessionsLeft < 0) throw new JuteError(`unreasonable count ${this.#sessionsLeft}`)
    this.#position += 4
    this.#step = 'sessions'
    return true
  }

  #readSessions(): boolean {
    for (; this.#sessionsLeft > 0; this.#sessionsLeft--) {
      if (this.#available() < 12) return false
      const id = this.#view.getBigInt64(this.#position)
      this.#target.session(id, this.#view.getInt32(this.#position + 8))
      this.#position += 12
    }
    this.#step = 'acls'
    return true
  }

  #readAcls(): boolean {
    this.#aclWalk ??= new AclWalk(this.#maxField)
    const length = this.#aclWalk.run(this.#view, this.#position)
    if (length === -1) return false
    this.#reader.reset(this.#bytes, this.#position, this.#position + length)
    this.#target.acls(this.#reader)
    this.#position += length
    this.#step = 'nodes'
    return true
  }

  #readNodes(): boolean {
    const view = this.#view
    const limit = this.#bytes.length
    const reader = this.#reader
    let at = this.#position
    for (;;) {
      this.#position = at
      if (at + 5 > limit) return false
      const pathLength = checkedLength(view.getInt32(at), this.#maxField)
      if (pathLength === 1 && this.#bytes[at + 4] === SLASH) break
      const dataAt = at + 4 + Math.max(0, pathLength)
      if (dataAt + 4 > limit) return false
      const dataLength = checkedLength(view.getInt32(dataAt), this.#maxField)
      const next = dataAt + 4 + Math.max(0, dataLength) + NODE_TAIL_BYTES
      if (next > limit) {
        this.#neededBytes = next - at
        return false
      }
      reader.reset(this.#bytes, at, next)
      this.#target.node(reader)
      at = next
    }
    this.#position = at + 5
    this.#step = 'end'
    return true
  }

  #available(): number {
    return this.#bytes.length - this.#position
  }
}

/**
 * Finds the end of the ACL section. If bytes are still missing, the next `run` continues where the
 * previous one stopped.
 */
class AclWalk {
  readonly #maxField: number
  #walked = 0
  #listsLeft = -1
  #entriesLeft = 0

  constructor(maxField: number) {
    this.#maxField = maxField
  }

  /** The length of the section that begins at `start`; -1 while it is incomplete. */
  run(view: DataView, start: number): number {
    if (this.#listsLeft === -1) {
      if (start + 4 > view.byteLength) return -1
      this.#listsLeft = view.getInt32(start)
      if (this.#listsLeft < 0) throw new JuteError(`unreasonable count ${this.#listsLeft}`)
      this.#walked = 4
    }
    for (;;) {
      for (; this.#entriesLeft > 0; this.#entriesLeft--) {
        const schemeAt = start + this.#walked + 4
        const idAt = this.#skipString(view, schemeAt)
        const next = idAt === -1 ? -1 : this.#skipString(view, idAt)
        if (next === -1) return -1
        this.#walked = next - start
      }
      if (this.#listsLeft === 0) return this.#walked
      const at = start + this.#walked
      if (at + 12 > view.byteLength) return -1
      this.#entriesLeft = Math.max(0, count(view.getInt32(at + 8)))
      this.#walked += 12
      this.#listsLeft -= 1
    }
  }

  #skipString(view: DataView, at: number): number {
    if (at + 4 > view.byteLength) return -1
    const next = at + 4 + Math.max(0, checkedLength(view.getInt32(at), this.#maxField))
    return next > view.byteLength ? -1 : next
  }
}

/** Validates the length of a string or buffer, where -1 means null. */
function checkedLength(length: number, maxField: number): number {
  if (length < -1 || length > maxField) throw new LengthError(length)
  return length
}

function count(value: number): number {
  if (value < -1) throw new JuteError(`unreasonable count ${value}`)
  return value
}
