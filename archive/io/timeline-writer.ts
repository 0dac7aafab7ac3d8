/**
 * Appends to one timeline. It groups transactions into segments, and writes marks that record idle
 * periods.
 */
import { invariant } from '../../lib/base/invariant.ts'
import { NO_ZXID, type Zxid } from '../../lib/wire/ids.ts'
import type { ArchiveCatalog, Timeline } from '../catalog.ts'
import { rethrowUnlessDamage, type WriteRefusal } from '../errors.ts'
import type { ReceivedTree, TimelineTip } from '../follower.ts'
import { type IdleMark, type LogSegment, objectKeyOf } from '../object-names.ts'
import { encodeRecord, type HeaderFields } from '../records.ts'
import { decodeTxnAt } from '../replay.ts'
import type { RetentionTerms } from '../retention-agreement.ts'
import { SegmentLog, visitEntries } from '../segment-log.ts'
import type { ObjectStore } from '../store.ts'
import {
  fetchSegment,
  packSegment,
  readHeader,
  unpackSegment,
  updateOwnerRecord,
  writeAndReadBack,
  writeCopy,
  writeHeader,
} from './objects.ts'
import type { UploadQueue } from './upload-queue.ts'

/** The size at which a segment is sealed, before compression. */
const SEGMENT_BYTES: number = 4 << 20

/** What the store holds of the timeline. */
export interface StoredTimeline {
  readonly header: HeaderFields
  readonly untilMs: number
  readonly zxid: Zxid
  /** The time of the last transaction, or undefined if the timeline has none. */
  readonly transactionMs: number | undefined
}

interface Sealed {
  readonly segment: LogSegment
  readonly bytes: Uint8Array
  readonly tip: TimelineTip
}

interface Place {
  readonly store: ObjectStore
  readonly outbox: UploadQueue
}

export class TimelineWriter {
  readonly name: string
  readonly #place: Place
  #stored: StoredTimeline | undefined
  #tip: TimelineTip
  #log: SegmentLog
  /**
   * The finished segments that must not be uploaded yet. The leader that sent their transactions
   * has no quorum so far, so those transactions may be uncommitted.
   */
  #held: Sealed[] = []
  #isCommitted = false
  #isAbandoned = false
  #mark: IdleMark | undefined = undefined

  private constructor(place: Place, name: string, tip: TimelineTip, stored?: StoredTimeline) {
    this.#place = place
    this.name = name
    this.#tip = tip
    this.#stored = stored
    this.#log = new SegmentLog(tip.zxid)
  }

  /**
   * Begins a new timeline, which starts with a full copy of the given tree. The callback `admit`
   * decides whether the timeline may begin. It must return the timeline's header if so, and
   * undefined if nothing may be written.
   */
  static begin(
    place: Place,
    name: string,
    ensemble: string | undefined,
    { database, timeMs }: ReceivedTree,
    admit: (writer: TimelineWriter) => Promise<HeaderFields | undefined>,
  ): TimelineWriter {
    const zxid = database.lastZxid
    const writer = new TimelineWriter(place, name, { zxid, last: undefined, ensemble })
    let header: HeaderFields | undefined
    let isCopied = false
    // If the callback below fails, the write queue runs it again. `header` and `isCopied` remember
    // which of its expensive steps have already succeeded.
    writer.#write(0, async () => {
      header ??= await admit(writer)
      if (header === undefined) return writer.abandon()
      const copy = { kind: 'copy', timeline: name, zxid, timeMs } as const
      if (!isCopied) await writeCopy(place.store, copy, database)
      isCopied = true
      await writeHeader(place.store, { kind: 'header', timeline: name }, header)
      await updateOwnerRecord(place.store, name, header)
      writer.#stored = { header, zxid, untilMs: timeMs, transactionMs: undefined }
    })
    return writer
  }

  /**
   * Continues an existing timeline. Returns undefined if the timeline's newest transactions can't
   * be restored from the store. Rejects with ArchiveError if the store fails.
   */
  static async resume(
    place: Place,
    { name, windows, isEndLost, objects }: Timeline,
    header: HeaderFields,
  ): Promise<TimelineWriter | undefined> {
    const window = windows.at(-1)
    if (window === undefined || isEndLost) return undefined
    const { last: zxid, untilMs } = window
    const segment = window.segments.findLast(({ last }) => last === zxid)
    const last = segment && (await lastOf(place.store, segment))
    const stored = { header, untilMs, zxid, transactionMs: segment?.timeMs }
    const tip = { zxid, last, ensemble: header.ensemble }
    const writer = new TimelineWriter(place, name, tip, stored)
    writer.#mark = objects.findLast(each => each.kind === 'mark')
    return writer
  }

  /**
   * The part of the timeline that has reached the store. Undefined until the first full copy of the
   * tree has been stored.
   */
  get stored(): StoredTimeline | undefined {
    return this.#stored
  }

  get storedZxid(): Zxid {
    return this.#stored?.zxid ?? NO_ZXID
  }

  /**
   * The end of the timeline, counting only committed transactions in finished segments. Some of
   * those segments may still be waiting for upload.
   */
  get tip(): TimelineTip {
    return this.#tip
  }

  /** The last transaction that has arrived. */
  get reached(): Zxid {
    return this.#log.last
  }

  /** The size of the finished segments that are held back until the leader has a quorum. */
  get heldBytes(): number {
    return this.#held.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  /** Adds a transaction. Returns true if that has filled and sealed a segment. */
  add(zxid: Zxid, entry: Uint8Array): boolean {
    this.#log.add(zxid, entry)
    return this.#log.length >= SEGMENT_BYTES && this.seal()
  }

  /**
   * Records that the leader has a quorum, so that its transactions count as committed. The segments
   * that were held back until now are queued for upload.
   */
  commit(): void {
    this.#isCommitted = true
    for (const sealed of this.#held.splice(0)) this.#send(sealed)
  }

  /**
   * Discards the uncommitted transactions. Call this when the connection to the leader has ended.
   */
  endLink(): void {
    if (this.#isCommitted) this.seal()
    this.#isCommitted = false
    this.#held = []
    this.#log = new SegmentLog(this.tip.zxid)
  }

  /** Closes the current segment. Returns false if it had no transactions. */
  seal(): boolean {
    const log = this.#log
    if (log.count === 0) return false
    const before = this.#held.at(-1)?.tip ?? this.tip
    const { last, timeMs } = log
    const segment = {
      kind: 'segment',
      timeline: this.name,
      after: before.zxid,
      last,
      timeMs,
    } as const
    const tip = { ...before, zxid: last, last: { entry: log.lastEntry(), after: log.beforeLast } }
    const sealed = { segment, bytes: packSegment(segment, log, before.last?.entry), tip }
    this.#log = new SegmentLog(last)
    if (this.#isCommitted) this.#send(sealed)
    else this.#held.push(sealed)
    return true
  }

  /** Skips this timeline's writes to the store that are still queued. */
  abandon(): void {
    this.#isAbandoned = true
  }

  /** Sets the retention settings that the next call of `writeRecords` will store. */
  setTerms(terms: RetentionTerms): void {
    this.#stored &&= { ...this.#stored, header: { ...this.#stored.header, ...terms } }
  }

  /**
   * Rewrites the owner record, which is a duplicate of the timeline's header. Also rewrites the
   * header itself if it is missing or damaged. Returns a refusal if the store keeps the earlier
   * owner record.
   */
  async writeRecords({ listed }: ArchiveCatalog): Promise<WriteRefusal | undefined> {
    const fields = this.#stored?.header
    if (fields === undefined) return undefined
    const { store } = this.#place
    const header = { kind: 'header', timeline: this.name } as const
    // Read the header only if it appears in the list of the store's objects. Some stores answer 403
    // instead of 404 for a missing object, which would look like a failure of the store.
    const found =
      listed.has(objectKeyOf(header)) &&
      (await readHeader(store, header).catch(rethrowUnlessDamage))
    if (!found) await writeHeader(store, header, fields)
    return await updateOwnerRecord(store, this.name, fields)
  }

  #write(bytes: number, write: () => Promise<void>): void {
    this.#place.outbox.add(bytes, async () => {
      if (!this.#isAbandoned) await write()
    })
  }

  #send({ segment, bytes, tip }: Sealed): void {
    invariant(segment.after === this.#tip.zxid, 'a segment continues its timeline')
    this.#tip = tip
    this.#write(bytes.length, async () => {
      await writeAndReadBack(this.#place.store, objectKeyOf(segment), bytes)
      this.#advance(segment.last, segment.timeMs, segment.timeMs)
    })
  }

  /**
   * Writes a mark to the store. A mark records that no transaction occurred between the timeline's
   * current end (`tip`) and `timeMs`.
   */
  mark(timeMs: number): void {
    const { store } = this.#place
    const mark: IdleMark = { kind: 'mark', timeline: this.name, zxid: this.tip.zxid, timeMs }
    this.#write(0, async () => {
      await writeAndReadBack(store, objectKeyOf(mark), encodeRecord(mark, {}))
      this.#advance(mark.zxid, timeMs, this.#stored?.transactionMs)
      const former = this.#mark
      this.#mark = mark
      // Delete the previous mark, which the new one replaces. A failure can be ignored here,
      // because the code that deletes expired objects (`ArchivePruner`) will report it.
      if (former === undefined || objectKeyOf(former) === objectKeyOf(mark)) return
      await store.remove(objectKeyOf(former)).catch(() => undefined)
    })
  }

  /**
   * Records the zxid and time up to which the timeline is now stored. The time (`untilMs`) may move
   * backwards, because its previous value may have come from a clock that was ahead.
   */
  #advance(zxid: Zxid, timeMs: number, transactionMs: number | undefined): void {
    invariant(this.#stored !== undefined, 'a timeline begins with its first copy')
    const untilMs = Math.max(timeMs, transactionMs ?? 0)
    this.#stored = { ...this.#stored, zxid, untilMs, transactionMs }
  }
}

async function lastOf(store: ObjectStore, segment: LogSegment): Promise<TimelineTip['last']> {
  const { log, place } = await unpackSegment(store, segment, await fetchSegment(store, segment))
  let last: TimelineTip['last']
  let after = segment.after
  visitEntries(log, (start, end) => {
    last = { entry: log.subarray(start, end), after }
    after = decodeTxnAt(log, start, end, place).zxid
    return true
  })
  return last
}
