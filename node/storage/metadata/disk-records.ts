/**
 * The small files in which a member records where its data comes from and how recent that data is.
 * They are stored next to the epoch files. Apache ignores these files, and never writes them.
 *
 * - ensembleId: the ensemble that the data belongs to. It is written once, and is durable before
 *   anything relies on it.
 * - lastCommitted: the zxid of a committed transaction that is in the log. If the log later ends
 *   before this zxid, the log has lost data. The file is updated about once a second, so it lags
 *   behind the real last commit. Only the first zxid that is recorded in each epoch is flushed to
 *   disk at once, so a power loss may lose newer values.
 * - lineage: one entry (a term) for each epoch of this history, and the newest recovery from a lost
 *   quorum. A term is written in the background, after the first commit of its epoch.
 * - incomplete: exists if the log has lost transactions. The file is removed when a leader has sent
 *   those transactions again.
 * - hole: how far that loss is known to reach (`hole.ts`).
 * - voters: the voters with which the member last served.
 */
import type { Log } from '../../../lib/base/ports.ts'
import type { Lineage } from '../../../lib/wire/disk-report.ts'
import { epochOf, hex, type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { type Disk, readText, writeAtomically } from '../disk.ts'
import { StorageError } from '../storage-error.ts'
import { forgetHole, readHole, recordHole } from './hole.ts'
import { parseLineage, printLineage } from './lineage-file.ts'
import { LOCAL_FILES, RECORD_FILES } from './side-files.ts'

/** The size limit of a record file. zkcluster never writes a longer one. */
const FILE_MAX_BYTES = 256
const LINEAGE_MAX_BYTES: number = 64 * 1024

export class DiskRecords {
  readonly #disk: Disk
  readonly #dir: string
  readonly #log: Log
  #ensembleId: bigint | undefined
  #committed: Zxid | undefined
  #lineage: Lineage = { terms: [], recovery: undefined }
  #voters: readonly PeerId[] | undefined
  #isIncomplete = false
  /** The zxid in the file `hole`. It is set only while the disk is incomplete. */
  #hole: Zxid | undefined
  /** The zxid that was last written to the file `lastCommitted`. */
  #noted: Zxid | undefined
  #isNoteDurable = true
  /** The epoch of the newest `lastCommitted` value that this process has synced. */
  #syncedEpoch = -1
  /** Resolves when all earlier writes to `lastCommitted` and `lineage` have ended. */
  #writing: Promise<void> = Promise.resolve()
  #hasWarned = false

  private constructor(disk: Disk, dir: string, log: Log) {
    this.#disk = disk
    this.#dir = dir
    this.#log = log
  }

  /**
   * Loads the records. Rejects with StorageError if the ensemble id is unreadable, because it must
   * never be guessed.
   */
  static async load(disk: Disk, dir: string, log: Log): Promise<DiskRecords> {
    const records = new DiskRecords(disk, dir, log)
    const id = await readText(disk, `${dir}/${RECORD_FILES.ensemble}`, FILE_MAX_BYTES)
    if (id !== undefined) records.#ensembleId = readId(id, dir)
    const file = `${dir}/${RECORD_FILES.committed}`
    const note = await readText(disk, file, FILE_MAX_BYTES)
    records.#committed = note === undefined ? undefined : readZxidNote(note)
    records.#noted = records.#committed
    if (note !== undefined && records.#committed === undefined) {
      log.warn('the record of the last commit is torn and counts as missing', { file })
    }
    const lineageFile = `${dir}/${RECORD_FILES.lineage}`
    const text = await readText(disk, lineageFile, LINEAGE_MAX_BYTES)
    const lineage = text === undefined ? records.#lineage : parseLineage(text)
    if (lineage !== undefined) records.#lineage = lineage
    else log.warn('the lineage is damaged and counts as missing', { file: lineageFile })
    const voters = await readText(disk, `${dir}/${RECORD_FILES.voters}`, LINEAGE_MAX_BYTES)
    records.#voters = voters?.match(/\d+/g)?.map(Number)
    records.#isIncomplete = (await disk.size(`${dir}/${RECORD_FILES.incomplete}`)) !== undefined
    if (records.#isIncomplete) records.#hole = await readHole(disk, dir)
    return records
  }

  get ensembleId(): bigint | undefined {
    return this.#ensembleId
  }

  get committed(): Zxid | undefined {
    return this.#committed
  }

  get lineage(): Lineage {
    return this.#lineage
  }

  get voters(): readonly PeerId[] | undefined {
    return this.#voters
  }

  get isIncomplete(): boolean {
    return this.#isIncomplete
  }

  /**
   * Returns a zxid that comes after transactions which the log has lost, unless the log reaches it
   * with `last`. Nothing is missing then, because an administrator has put a log file back.
   */
  holeAfter(last: Zxid): Zxid | undefined {
    return this.#hole !== undefined && this.#hole > last ? this.#hole : undefined
  }

  /**
   * Records the ensemble that the data belongs to. The record is durable when the promise resolves.
   */
  async belongTo(ensembleId: bigint): Promise<void> {
    if (this.#ensembleId === ensembleId) return
    await writeAtomically(this.#disk, this.#dir, RECORD_FILES.ensemble, bytesOf(hex(ensembleId)))
    this.#ensembleId = ensembleId
  }

  /**
   * Durably writes the file `lineage`, which has one entry for each epoch of this member's history.
   * The write is skipped if the content is unchanged. The file omits the last zxid of the newest
   * epoch, so further transactions in that epoch don't change it.
   */
  descendFrom(lineage: Lineage): Promise<void> {
    return this.#inTurn(async () => {
      const text = printLineage(lineage)
      if (text === printLineage(this.#lineage)) return
      await writeAtomically(this.#disk, this.#dir, RECORD_FILES.lineage, bytesOf(text))
      this.#lineage = lineage
    })
  }

  /**
   * Records in the file `lastCommitted` that everything up to `committed` is durable in the log.
   * This also removes the marker file `incomplete`, because the log no longer lacks any
   * transaction. Only the first value in each epoch is flushed to disk at once. Clients never wait
   * for these file writes.
   */
  remember(committed: Zxid, lineage?: Lineage): void {
    if (this.#committed === committed && !this.#isIncomplete) return
    this.#committed = committed
    const isFirst = epochOf(committed) !== this.#syncedEpoch
    const writes = [this.complete(), this.#note(isFirst)]
    if (lineage !== undefined) writes.push(this.descendFrom(lineage))
    Promise.all(writes).catch(this.#logFailure)
  }

  /** Records in the background that the member serves in an ensemble of these voters. */
  serveWith(voters: readonly PeerId[]): void {
    if (voters.join() === this.#voters?.join()) return
    this.#voters = voters
    this.#inTurn(async () => {
      // That file would say that the data has last been served by a standalone server.
      await this.#disk.remove(`${this.#dir}/${LOCAL_FILES.lastLogged}`)
      await writeAtomically(this.#disk, this.#dir, RECORD_FILES.voters, bytesOf(voters.join()))
    }).catch(this.#logFailure)
  }

  async forgetVoters(): Promise<void> {
    if (this.#voters === undefined) return
    this.#voters = undefined
    await this.#disk.remove(`${this.#dir}/${RECORD_FILES.voters}`)
    await this.#disk.syncDir(this.#dir)
  }

  /**
   * Logs a failure to write one of this class's files, but only the first time. The member keeps
   * running, because the files are allowed to be out of date. The drawback is that if the log later
   * loses transactions newer than `lastCommitted`, that file won't reveal the loss.
   */
  readonly #logFailure = (error: unknown): void => {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.#log.warn('the last commit cannot be recorded', { error: String(error) })
  }

  /**
   * Lowers the zxid in the file `lastCommitted` to `last`, if it is higher. Await this before
   * truncating the log to `last`, or the truncation would later look like data loss.
   */
  async cutTo(last: Zxid): Promise<void> {
    if (this.#committed === undefined || this.#committed <= last) return
    this.#committed = last
    await this.#note(true)
  }

  /**
   * Flushes the file `lastCommitted` to disk, so that its newest value survives a power loss. If
   * that fails, the error is logged instead of thrown.
   */
  sync(): Promise<void> {
    return this.#note(true).catch(this.#logFailure)
  }

  /**
   * Compares the files `lastCommitted` and `lineage` with `last`, the last zxid in the log. If
   * `last` is before the zxid in `lastCommitted`, the log has lost the transactions in between. If
   * `last` is in a later epoch than both files know of, Apache has run on this directory since they
   * were written. The ensemble id is then made provisional by clearing its lowest bit, so that a
   * leader may choose another id.
   */
  async compareWith(last: Zxid): Promise<void> {
    const recorded = [this.#committed, this.#lineage.terms.at(-1)?.last]
    const isKnown = recorded.some(each => each !== undefined && epochOf(each) >= epochOf(last))
    if (!isKnown && last > 0n && this.#ensembleId !== undefined) this.#ensembleId &= ~1n
    if (this.#committed === undefined || this.#committed <= last) return
    const committed = this.#committed
    await this.lose(`the log ends with ${hex(last)}, ${hex(committed)} was committed`, committed)
  }

  /**
   * Records that the log has lost transactions, and `holeUpTo` if the loss is known to reach that
   * zxid. The record survives restarts until `complete` is called.
   */
  async lose(what: string, holeUpTo?: Zxid): Promise<void> {
    if (!this.#isIncomplete) {
      this.#log.warn('the disk has lost transactions: a leader must send them again', {
        reason: what,
      })
    }
    await this.#markIncomplete(what, holeUpTo)
  }

  /**
   * Like `lose`, for a disk that a leader is about to fill. That is no cause for a warning.
   */
  beginRefill(): Promise<void> {
    return this.#markIncomplete('a leader was filling it', undefined)
  }

  async #markIncomplete(what: string, holeUpTo: Zxid | undefined): Promise<void> {
    const [disk, dir] = [this.#disk, this.#dir]
    // The hole of an earlier loss would count again beside the new file `incomplete`.
    if (!this.#isIncomplete) await forgetHole(disk, dir)
    if (holeUpTo !== undefined) await recordHole(disk, dir, holeUpTo)
    if (!this.#isIncomplete)
      await writeAtomically(disk, dir, RECORD_FILES.incomplete, bytesOf(what))
    this.#isIncomplete = true
    if (holeUpTo !== undefined && holeUpTo > (this.#hole ?? -1n)) this.#hole = holeUpTo
  }

  /** Records that an administrator has accepted the loss of all transactions after `last`. */
  async acceptLoss(last: Zxid): Promise<void> {
    await this.cutTo(last)
    await this.complete()
  }

  /**
   * Removes the file `incomplete`, which says that the log has lost transactions. Call this when a
   * leader has sent the missing transactions and they are durable.
   */
  async complete(): Promise<void> {
    if (!this.#isIncomplete) return
    this.#isIncomplete = false
    this.#hole = undefined
    await this.#disk.remove(`${this.#dir}/${RECORD_FILES.incomplete}`)
    await this.#disk.syncDir(this.#dir)
  }

  /**
   * Writes all records again, after their files have been deleted or replaced. With `isUnfinished`,
   * the disk is marked as incomplete until the next call.
   */
  writeAgain(isUnfinished: boolean): Promise<void> {
    return this.#inTurn(async () => {
      const [id, committed, lineage] = [this.#ensembleId, this.#committed, this.#lineage]
      const hasLineage = lineage.terms.length > 0 || lineage.recovery !== undefined
      const isIncomplete = isUnfinished || this.#isIncomplete
      if (this.#hole === undefined) await forgetHole(this.#disk, this.#dir)
      else await recordHole(this.#disk, this.#dir, this.#hole)
      const files = [
        [RECORD_FILES.incomplete, isIncomplete && bytesOf('its files were lost')],
        [RECORD_FILES.ensemble, id !== undefined && bytesOf(hex(id))],
        [RECORD_FILES.committed, committed !== undefined && printZxidNote(committed)],
        [RECORD_FILES.lineage, hasLineage && bytesOf(printLineage(lineage))],
        [RECORD_FILES.voters, this.#voters !== undefined && bytesOf(this.#voters.join())],
      ] as const
      for (const [name, bytes] of files) {
        if (bytes === false) await this.#disk.remove(`${this.#dir}/${name}`)
        else await writeAtomically(this.#disk, this.#dir, name, bytes)
      }
      await this.#disk.syncDir(this.#dir)
    })
  }

  #note(sync: boolean): Promise<void> {
    return this.#inTurn(() => this.#writeNote(sync))
  }

  #inTurn(action: () => Promise<void>): Promise<void> {
    const write = this.#writing.then(action)
    this.#writing = write.catch(() => undefined)
    return write
  }

  async #writeNote(sync: boolean): Promise<void> {
    const committed = this.#committed
    if (committed === undefined) return
    if (committed === this.#noted && (this.#isNoteDurable || !sync)) return
    this.#isNoteDurable = false
    // Overwrite the file in place. That needs no new disk space, and a power loss can't destroy
    // both the old value and the new one. The file holds the value twice, on two lines, so a reader
    // can detect a partial write by comparing the lines.
    const path = `${this.#dir}/${RECORD_FILES.committed}`
    await this.#disk.overwrite(path, printZxidNote(committed), { sync })
    this.#noted = committed
    this.#isNoteDurable = sync
    if (sync) this.#syncedEpoch = epochOf(committed)
  }
}

function readId(text: string, dir: string): bigint {
  const digits = text.trim()
  if (/^0x[0-9a-f]{1,16}$/.test(digits)) return BigInt(digits)
  const what = `found ${digits || 'nothing'}, expected the hexadecimal id of an ensemble`
  throw new StorageError('corrupt', `${dir}/${RECORD_FILES.ensemble}`, undefined, what)
}

export function printZxidNote(noted: Zxid): Uint8Array {
  const line = `0x${noted.toString(16).padStart(16, '0')}`
  return bytesOf(`${line}\n${line}`)
}

export function readZxidNote(text: string): Zxid | undefined {
  const [, first, second] = /^(0x[0-9a-f]{16})\n(0x[0-9a-f]{16})\n$/.exec(text) ?? []
  return first === undefined || first !== second ? undefined : zxid(BigInt(first))
}

function bytesOf(line: string): Uint8Array {
  return Uint8Array.from(`${line}\n`, char => char.charCodeAt(0))
}
