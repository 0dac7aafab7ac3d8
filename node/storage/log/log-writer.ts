/**
 * Appends transactions to the log and reports when they are durable, using group commit. While one
 * batch is being written, new transactions collect in the next batch. When the write ends, one call
 * of `onDurable` reports the whole batch. Each batch takes one write, and no memory is allocated
 * per transaction. Only `flushLater` waits for a timer.
 */
import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import type { Alarm, Clock, Timers } from '../../../lib/base/ports.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { type Txn, writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { Config } from '../../config/config.ts'
import type { Disk, LogFile } from '../disk.ts'
import { logName } from '../file-names.ts'
import {
  ioError,
  isDiskFullError,
  retryWhileDiskFull,
  type StorageError,
} from '../storage-error.ts'
import { DiskPace } from './disk-pace.ts'
import { beginRecord, endRecord, writeLogHeader } from './txn-log.ts'

/**
 * A log file is extended when less than this remains of its preallocated space (disk.md "Log
 * files").
 */
const PREALLOC_MARGIN_BYTES = 4_096
/**
 * The size of the largest entry that may be written synchronously, on the event loop. Larger
 * entries would block the event loop for too long: writing 10 MB takes 30 ms even on a good disk.
 */
const WAITED_MAX_BYTES: number = 64 << 10
/**
 * Entries that no client waits for are written after `LATER_MS`, or as soon as they exceed
 * `LATER_MAX_BYTES`.
 */
const LATER_MS = 20
const LATER_MAX_BYTES: number = 256 << 10
const BATCH_START_BYTES: number = 64 << 10
/**
 * If a burst of writes has grown a batch buffer beyond this size, the buffer is replaced by a small
 * one.
 */
const BATCH_KEEP_BYTES: number = 8 << 20

type LogConfig = Pick<
  Config['storage'],
  'preAllocSizeBytes' | 'txnLogSizeLimitBytes' | 'forceSync'
> &
  Partial<Pick<Config['storage'], 'fsyncQuickMs'>>

export interface LogWriterOptions extends LogConfig {
  readonly disk: Pick<Disk, 'openLog' | 'syncDir'>
  /** The folder of the log, `<dataLogDir>/version-2`. */
  readonly dir: string
  /** The newest zxid that is already on disk. Every appended entry must have a higher zxid. */
  readonly lastZxid: Zxid
  readonly clock: Clock
  /**
   * The writer may write synchronously when the disk has been fast. While this function returns
   * true, it never does, so it doesn't block the event loop.
   */
  readonly mustNotBlock?: () => boolean
  /**
   * If timers are given, a flush waits until the end of the current turn of the event loop. That
   * way, requests that many clients send at the same time are written as one batch. Without timers,
   * a flush writes at once.
   */
  readonly timers?: Timers
  /**
   * Reports that everything up to this zxid is durable. It is called once per batch, in the order
   * of the batches.
   */
  readonly onDurable: (upTo: Zxid) => void
  /**
   * Reports a failed write, at most once. Afterwards the writer neither writes nor reports
   * anything. It doesn't retry, because the kernel may drop the data when a sync fails, so a
   * successful second sync wouldn't prove that the data is durable.
   */
  readonly onFailure: (error: StorageError) => void
  /**
   * Called when a write fails because the disk is full. Resolves to true if the write should be
   * repeated. The promise may stay pending until the disk has space again. While it is pending, the
   * writer neither writes nor reports anything.
   */
  readonly reclaimSpace?: () => Promise<boolean>
  /**
   * Called after each batch is written, so that the caller can update metrics and warn about slow
   * syncs. `durationMs` is how long the write took. `waitedMs` is the time from the append of the
   * batch's first entry to the end of the write.
   */
  readonly onWrite?: (durationMs: number, waitedMs: number, entries: number) => void
}

/** Part of a batch that goes into one file. */
interface Segment {
  /** Set if this part begins a new file. It is the zxid in that file's name. */
  readonly newFile: Zxid | null
  readonly start: number
}

class Batch {
  writer: Writer = new Writer(BATCH_START_BYTES)
  readonly segments: Segment[] = []
  entries = 0
  /** Monotonic time at which the first entry arrived. */
  beganMs = 0
  lastZxid: Zxid

  constructor(lastZxid: Zxid) {
    this.lastZxid = lastZxid
  }

  clear(): void {
    this.segments.length = 0
    this.entries = 0
    if (this.writer.bytes.length > BATCH_KEEP_BYTES) this.writer = new Writer(BATCH_START_BYTES)
    else this.writer.clear()
  }
}

interface OpenFile {
  readonly handle: LogFile
  readonly path: string
  /** The offset in the file at which the next byte will be written. */
  position: number
  /** The size of the file, including its padding. */
  size: number
}

export class LogWriter {
  readonly #options: LogWriterOptions
  readonly pace: DiskPace
  #filling: Batch
  #writing: Batch
  #busy = false
  /** Monotonic time at which the write in flight began. */
  #busySinceMs = 0
  #isFlushDue = false
  /** True if a client or another member is waiting for the appended entries. */
  #isAwaited = false
  #later: Alarm | undefined = undefined
  #failed = false
  #closing = false
  #file: OpenFile | null = null
  /** True if the next append starts a new file. */
  #rollNext = true
  #lastZxid: Zxid
  #durableZxid: Zxid
  #closed: Promise<void> | null = null
  /** Callbacks to run when the write of a batch has ended, whether or not it succeeded. */
  readonly #waiting: (() => void)[] = []

  constructor(options: LogWriterOptions) {
    this.#options = options
    this.pace = new DiskPace(options.fsyncQuickMs ?? 0)
    this.#lastZxid = options.lastZxid
    this.#durableZxid = options.lastZxid
    this.#filling = new Batch(options.lastZxid)
    this.#writing = new Batch(options.lastZxid)
  }

  /** The newest zxid appended, durable or not. */
  get lastZxid(): Zxid {
    return this.#lastZxid
  }

  /** The newest zxid that survives a crash. */
  get durableZxid(): Zxid {
    return this.#durableZxid
  }

  /** How long the current write has been running, or 0 if there is none. */
  get writingForMs(): number {
    return this.#busy ? this.#options.clock.monotonicMs() - this.#busySinceMs : 0
  }

  /** The size of the appended entries whose write hasn't started yet. It is used for throttling. */
  get pendingBytes(): number {
    return this.#filling.writer.length
  }

  /**
   * Serialises the transaction into the current batch, and returns the size of its entry in bytes.
   * No I/O happens here.
   */
  append(txn: Txn): number {
    const mark = this.#begin(txn.zxid)
    writeTxn(this.#filling.writer, txn)
    return endRecord(this.#filling.writer, mark)
  }

  /** Like `append`, for an entry that is already serialised. */
  appendEntry(zxid: Zxid, bytes: Uint8Array): number {
    const mark = this.#begin(zxid)
    this.#filling.writer.raw(bytes, 0, bytes.length)
    return endRecord(this.#filling.writer, mark)
  }

  /**
   * Starts writing the appended entries at the end of this turn of the event loop. If a write is in
   * flight, the entries are written after that write.
   */
  flush(): void {
    if (this.#filling.segments.length === 0) return
    this.#isAwaited = true
    const { timers } = this.#options
    if (timers === undefined) {
      this.#writeWhatWaits()
      return
    }
    if (this.#isFlushDue || this.#busy) return
    this.#isFlushDue = true
    timers.soon(this.#flushDue)
  }

  /**
   * Like `flush`, but for entries that no client is waiting for. All entries that arrive within 20
   * ms are written together.
   */
  flushLater(): void {
    if (this.#isAwaited || this.#busy || this.#filling.segments.length === 0) return
    const { timers } = this.#options
    if (timers === undefined || this.pendingBytes > LATER_MAX_BYTES) this.flush()
    else this.#later ??= timers.after(LATER_MS, this.#laterIsNow)
  }

  /** Resolves when everything appended until now is durable; rejects when it never will be. */
  async written(): Promise<void> {
    const upTo = this.#lastZxid
    while (this.#durableZxid < upTo) {
      if (this.#failed) throw new Error('the transaction log cannot be written')
      this.flush()
      await this.#batchEnd()
    }
  }

  readonly #laterIsNow = (): void => {
    this.#later = undefined
    // No client has been waiting for these entries, so don't include the delay so far in the
    // waiting time that is reported to `onWrite`.
    this.#filling.beganMs = this.#options.clock.monotonicMs()
    this.#writeWhatWaits()
  }

  readonly #flushDue = (): void => {
    this.#isFlushDue = false
    const file = this.#file
    if (file !== null && this.#mayWaitFor(file)) this.#writeNow(file)
    else this.#writeWhatWaits()
  }

  /**
   * Checks whether the current batch may be written synchronously, blocking the event loop. Only a
   * batch with a single entry qualifies. A larger batch shows that the member is busy, so the event
   * loop has other work to do.
   */
  #mayWaitFor(file: OpenFile): boolean {
    const { entries, segments, writer } = this.#filling
    if (entries !== 1 || segments[0]?.newFile !== null) return false
    if (writer.length > WAITED_MAX_BYTES) return false
    if (this.#busy || this.#failed || !this.pace.mayWait) return false
    return (
      this.#sizeFor(file, writer.length) === file.size && this.#options.mustNotBlock?.() !== true
    )
  }

  /**
   * Writes synchronously, blocking the event loop. This avoids handing the write to another thread
   * and waking up the event loop afterwards. For a single entry, those two steps would be half of
   * the write's cost.
   */
  #writeNow(file: OpenFile): void {
    const { clock } = this.#options
    const batch = this.#filling
    this.#isAwaited = false
    const { bytes, length } = batch.writer
    const startedMs = clock.monotonicMs()
    try {
      file.handle.writeNow(bytes.subarray(0, length), file.position)
    } catch (error) {
      if (isDiskFullError(error) && this.#options.reclaimSpace !== undefined) this.#writeWhatWaits()
      else this.#fail(ioError(file.path, file.position, error))
      return
    }
    const durationMs = clock.monotonicMs() - startedMs
    this.pace.waited(durationMs)
    this.#wrote(file, length)
    this.#endBatch(batch, durationMs)
  }

  #wrote(file: OpenFile, sizeBytes: number): void {
    file.position += sizeBytes
    file.size = Math.max(file.size, file.position)
  }

  #writeWhatWaits(): void {
    if (this.#busy || this.#failed || this.#filling.segments.length === 0) return
    this.#startBatch()
  }

  /** The next append goes to a new file `log.<zxid>` (disk.md "Log files"). */
  roll(): void {
    this.#rollNext = true
  }

  /**
   * Writes the remaining entries, reports them as durable, and closes the file. Until this
   * resolves, the member must not vote or read the log directory, because a write that is still in
   * flight would change the log meanwhile (ZOOKEEPER-4712). The promise resolves even if a write
   * has failed.
   */
  close(): Promise<void> {
    this.#closing = true
    this.#closed ??= this.#drainAndClose()
    return this.#closed
  }

  #begin(zxid: Zxid): number {
    if (zxid <= this.#lastZxid) {
      failInvariant('a transaction is appended after a newer one', { zxid, last: this.#lastZxid })
    }
    invariant(!this.#closing, 'a closed log is appended to')
    const batch = this.#filling
    // Entries appended after a failure are never written, so they must not accumulate.
    if (this.#failed) batch.clear()
    if (this.#rollNext || batch.segments.length === 0) {
      batch.segments.push({ newFile: this.#rollNext ? zxid : null, start: batch.writer.length })
      if (this.#rollNext) writeLogHeader(batch.writer)
      this.#rollNext = false
    }
    if (batch.entries++ === 0) batch.beganMs = this.#options.clock.monotonicMs()
    batch.lastZxid = zxid
    this.#lastZxid = zxid
    return beginRecord(batch.writer)
  }

  #startBatch(): void {
    const batch = this.#filling
    this.#filling = this.#writing
    this.#writing = batch
    this.#isAwaited = false
    this.#busy = true
    this.#busySinceMs = this.#options.clock.monotonicMs()
    this.#writeSegment(batch, 0)
  }

  #writeSegment(batch: Batch, index: number): void {
    const segment = batch.segments[index]
    if (segment === undefined) {
      const durationMs = this.writingForMs
      this.pace.written(durationMs, batch.entries)
      this.#endBatch(batch, durationMs)
      return
    }
    const end = batch.segments[index + 1]?.start ?? batch.writer.length
    const bytes = batch.writer.bytes.subarray(segment.start, end)
    const next = (): void => this.#writeSegment(batch, index + 1)
    if (segment.newFile !== null) this.#beginFile(segment.newFile, bytes, next)
    else this.#continueFile(bytes, next)
  }

  /**
   * Starts a new log file. The first write includes the header and goes to an empty file. The file
   * is padded only after that write. Otherwise a crash could leave a padded file without a header,
   * which would be unreadable. The directory is synced in parallel with the first write, so
   * starting a file takes only as long as one sync. (Apache never syncs the directory.)
   */
  #beginFile(name: Zxid, bytes: Uint8Array, next: () => void): void {
    const { disk, dir, forceSync, reclaimSpace } = this.#options
    const path = `${dir}/${logName(name)}`
    const old = this.#file
    this.#file = null
    retryWhileDiskFull(() => disk.openLog(path, { sync: forceSync }), reclaimSpace).then(
      handle => {
        const file: OpenFile = { handle, path, position: 0, size: 0 }
        this.#file = file
        let waits = 2
        const one = (error?: Error): void => {
          if (this.#refused(file, error)) return
          waits -= 1
          if (waits > 0) return
          this.#wrote(file, bytes.length)
          next()
        }
        this.#put(file, bytes, one)
        disk.syncDir(dir).then(
          () => one(),
          (cause: unknown) => one(ioError(dir, undefined, cause)),
        )
        if (old !== null) this.#closeQuietly(old)
      },
      (cause: unknown) => {
        if (old !== null) this.#closeQuietly(old)
        this.#fail(ioError(path, 0, cause))
      },
    )
  }

  #continueFile(bytes: Uint8Array, next: () => void): void {
    const file = this.#file
    if (file === null) failInvariant('a batch continues a log file that is not open')
    const target = this.#sizeFor(file, bytes.length)
    const write = (): void => {
      this.#put(file, bytes, error => {
        if (this.#refused(file, error)) return
        this.#wrote(file, bytes.length)
        next()
      })
    }
    if (target === file.size) {
      write()
      return
    }
    file.handle.extend(target, error => {
      // Ignore the error if the disk is too full to preallocate the file. The write itself needs
      // less space, and may still succeed.
      if (!isDiskFullError(error) && this.#refused(file, error)) return
      if (error === undefined) file.size = target
      write()
    })
  }

  /**
   * Writes bytes. If the disk is full, it waits for free space and then writes all the bytes again,
   * because the failed write may have stored only some of them. This can repeat, because other
   * programs may use up the free space first.
   */
  #put(file: OpenFile, bytes: Uint8Array, done: (error?: Error) => void): void {
    const { reclaimSpace } = this.#options
    file.handle.write(bytes, file.position, error => {
      if (error === undefined || reclaimSpace === undefined || !isDiskFullError(error)) {
        done(error)
        return
      }
      reclaimSpace().then(
        isMade => (isMade ? this.#put(file, bytes, done) : done(error)),
        () => done(error),
      )
    })
  }

  /**
   * Returns the size to which the file must be preallocated before a write of `more` bytes. As in
   * Apache, that size is a multiple of preAllocSizeBytes, plus the 16 bytes of the file header. It
   * is always large enough for the write (ZOOKEEPER-2249).
   */
  #sizeFor(file: OpenFile, more: number): number {
    const step = this.#options.preAllocSizeBytes
    const needed = file.position + more + PREALLOC_MARGIN_BYTES
    if (step <= 0 || needed < file.size) return file.size
    return 16 + step * Math.max(1, Math.ceil((needed - 15) / step))
  }

  #endBatch(batch: Batch, durationMs: number): void {
    const { clock, txnLogSizeLimitBytes, onDurable, onWrite } = this.#options
    const { beganMs, entries, lastZxid: upTo } = batch
    batch.clear()
    this.#busy = false
    this.#durableZxid = upTo
    const file = this.#file
    if (txnLogSizeLimitBytes > 0 && file !== null && file.position > txnLogSizeLimitBytes)
      this.#rollForSize()
    onWrite?.(durationMs, clock.monotonicMs() - beganMs, entries)
    // Start writing the next batch first, so that the disk is busy while `onDurable` processes this
    // one.
    if (this.#isAwaited) this.#writeWhatWaits()
    else this.flushLater()
    onDurable(upTo)
    this.#wake()
  }

  /**
   * Makes the next append start a new file, because the current file is too large. Does nothing if
   * one of the unwritten entries already starts a new file.
   */
  #rollForSize(): void {
    if (this.#filling.segments.every(segment => segment.newFile === null)) this.#rollNext = true
  }

  #refused(file: OpenFile, error: Error | undefined): boolean {
    if (error === undefined) return this.#failed
    this.#fail(ioError(file.path, file.position, error))
    return true
  }

  #fail(error: StorageError): void {
    if (this.#failed) return
    this.#failed = true
    this.#busy = false
    this.#filling.clear()
    this.#writing.clear()
    this.#options.onFailure(error)
    this.#wake()
  }

  #batchEnd(): Promise<void> {
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  #wake(): void {
    for (const resume of this.#waiting.splice(0)) resume()
  }

  async #drainAndClose(): Promise<void> {
    this.#writeWhatWaits()
    while (this.#busy) {
      await this.#batchEnd()
      // The callbacks for a finished batch may append more entries. Write those too before closing.
      this.#writeWhatWaits()
    }
    this.#later?.cancel()
    const file = this.#file
    this.#file = null
    if (file !== null) await file.handle.close().catch(() => undefined)
  }

  /** Everything in the file is durable already, so a failed close loses nothing. */
  #closeQuietly(file: OpenFile): void {
    file.handle.close().catch(() => undefined)
  }
}
