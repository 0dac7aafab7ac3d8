/** Checks a transaction log: how much of it can be read, and whether transactions are missing. */

import { hex, type Zxid } from '../../lib/wire/ids.ts'
import { canFollowZxid } from '../../node/storage/recovery/recovery.ts'
import type { LogEnd, LogEntry } from './log-entries.ts'

/** The most problems that are listed. Further ones are only counted. */
const PROBLEMS_MAX = 20

export interface LogReport {
  readonly file: string
  readonly transactions: number
  readonly first: string | undefined
  readonly last: string | undefined
  readonly sizeBytes: number
  /** The number of bytes at the start of the file that can be read. */
  readonly readableBytes: number
  readonly end: LogEnd['kind']
  readonly problems: readonly string[]
  /** Notes about transactions that are missing from the log, but are contained in a snapshot. */
  readonly notes: readonly string[]
}

/** Checks one log file. Create one for each log of a member, oldest first. */
export class LogCheck {
  readonly #file: string
  readonly #snapshots: readonly Zxid[]
  readonly #notes: string[] = []
  readonly #problems: string[] = []
  #problemCount = 0
  #count = 0
  #first: Zxid | undefined = undefined
  #last: Zxid | undefined
  /**
   * True after a damaged entry. That entry may have had any zxid, so a jump to the next zxid
   * doesn't prove that transactions are missing.
   */
  #isUnsure = false

  /**
   * `before` is the zxid of the last transaction in the previous log file. `snapshots` lists the
   * zxids of the snapshots in the same folder.
   */
  constructor(file: string, before?: Zxid, snapshots: readonly Zxid[] = []) {
    this.#file = file
    this.#last = before
    this.#snapshots = snapshots
  }

  get last(): Zxid | undefined {
    return this.#last
  }

  take({ zxid, offset, isDamaged }: LogEntry): void {
    this.#count++
    if (isDamaged) {
      this.addProblem(`the checksum of ${hex(zxid)} is wrong: ${this.#file} at byte ${offset}`)
      this.#isUnsure = true
      return
    }
    const last = this.#isUnsure ? undefined : this.#last
    this.#isUnsure = false
    // A member may write the same transaction to its log twice. So a zxid that isn't higher than
    // the last one doesn't count as a jump.
    if (last !== undefined && zxid > last && !canFollowZxid(last, zxid))
      this.#jump(last, zxid, offset)
    this.#first ??= zxid
    if (this.#last === undefined || zxid > this.#last) this.#last = zxid
  }

  /**
   * Reports that the zxids jump from `last` to `next`. The jump is harmless if a snapshot contains
   * the skipped transactions, as is the case after a restore.
   */
  #jump(last: Zxid, next: Zxid, offset: number): void {
    const bridge = this.#snapshots.find(
      snapshot => snapshot > last && canFollowZxid(snapshot, next),
    )
    const what = `${hex(next)} follows ${hex(last)}`
    if (bridge !== undefined) {
      this.#notes.push(`${what}, because the log continues after snapshot ${hex(bridge)}`)
    } else {
      const place = `${this.#file} at byte ${offset}`
      this.addProblem(
        `${what}, so transactions are missing: ${place}; no snapshot in its folder has them`,
      )
    }
  }

  addProblem(problem: string): void {
    if (this.#problemCount++ < PROBLEMS_MAX) this.#problems.push(problem)
  }

  report({ kind, offset, problem }: LogEnd, sizeBytes: number): LogReport {
    if (problem !== undefined) this.addProblem(problem)
    const more = this.#problemCount - this.#problems.length
    return {
      file: this.#file,
      transactions: this.#count,
      first: this.#first === undefined ? undefined : hex(this.#first),
      last: this.#first === undefined ? undefined : hex(this.#last ?? this.#first),
      sizeBytes,
      readableBytes: kind === 'empty' ? 0 : offset,
      end: kind,
      notes: this.#notes,
      problems: more === 0 ? this.#problems : [...this.#problems, `${more} more problems`],
    }
  }
}

const ENDS: Readonly<Record<LogEnd['kind'], string>> = {
  end: '',
  torn: '; the last record is incomplete, as after a crash: the member has not acknowledged it',
  empty: '; nothing was written to it',
  damaged: '; what follows is damaged',
}

export function formatLogReport(report: LogReport): string {
  const { file, transactions, first, last, sizeBytes, readableBytes, end, notes, problems } = report
  const range = first === undefined ? '' : `, ${first} to ${last}`
  const bytes = `readable to byte ${readableBytes} of ${sizeBytes}`
  const sum = `${file}: ${transactions} transactions${range}; ${bytes}${ENDS[end]}`
  return [sum, ...[...notes, ...problems].map(line => `  ${line}`)].join('\n')
}
