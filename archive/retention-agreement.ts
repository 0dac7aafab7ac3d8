/**
 * Decides which retention applies if the archivers of one ensemble have different settings
 * (archive.md "Retention"). The agreed value is kept in the backup store, in the timeline's
 * `OwnerRecord`. An archiver may lengthen the retention at once. It can only propose a shorter one,
 * so that another archiver has time to object. An archiver without a setting of its own follows the
 * record.
 */

import { formatDuration } from '../lib/base/amounts.ts'
import type { Timeline } from './catalog.ts'
import type { HeaderFields } from './records.ts'
import { oldestCopyMs, recordedRetentionMs } from './retention.ts'
import { timeText } from './target.ts'

/**
 * The retention settings that are stored in a timeline's `OwnerRecord` (archive.md "Retention").
 */
export interface RetentionTerms {
  readonly retentionMs: number
  readonly keptFrom: string | undefined
  readonly proposedRetentionMs: number | undefined
}

/**
 * An archiver that wants a shorter retention first writes a proposal into the timeline's
 * `OwnerRecord`. The proposal takes effect if it is still there after this many checks of the
 * backup store. Another archiver objects by removing the proposal at its own next check. Several
 * checks are allowed for, because an archiver may check late while it makes a full backup.
 */
const PROPOSAL_CHECKS = 5

/**
 * Returns the retention settings for a new timeline. A new timeline may continue an earlier one
 * after a gap in the transactions. In that case, `before` holds the earlier timeline's settings.
 */
export function initialRetentionTerms(
  wantedMs: number,
  before: HeaderFields | undefined,
): RetentionTerms {
  const retentionMs = Math.max(wantedMs, before?.retentionMs ?? 0)
  return { retentionMs, keptFrom: undefined, proposedRetentionMs: before?.proposedRetentionMs }
}

export function hasRetentionTerms(
  record: HeaderFields | undefined,
  terms: RetentionTerms,
): boolean {
  return (
    record?.retentionMs === terms.retentionMs &&
    record.proposedRetentionMs === terms.proposedRetentionMs
  )
}

/**
 * Negotiates the retention on behalf of one archiver. If another archiver objects to a proposal for
 * a shorter retention, this archiver doesn't propose it again. A repeated proposal would succeed as
 * soon as the objecting archiver happened to be down, and backups would then be deleted.
 */
export class RetentionAgreement {
  readonly #wantedMs: number | undefined
  readonly #checkMs: number
  #terms: RetentionTerms | undefined = undefined
  #hasWritten = false
  /**
   * How long the proposal for a shorter retention has gone without an objection. Time during which
   * the store was down doesn't count.
   */
  #waitedMs = 0
  #checkedMs: number | undefined = undefined

  constructor(wantedMs: number | undefined, checkMs: number) {
    this.#wantedMs = wantedMs
    this.#checkMs = checkMs
  }

  /** This archiver's own retention, or else the archive's. */
  get wantedMs(): number {
    return this.#wantedMs ?? this.#terms?.retentionMs ?? recordedRetentionMs(undefined)
  }

  get isProposing(): boolean {
    return this.#wantedMs !== undefined && this.#terms?.proposedRetentionMs === this.#wantedMs
  }

  /**
   * A warning if the retention in force differs from the one that this archiver is configured with.
   */
  get warning(): string | undefined {
    const retentionMs = this.#terms?.retentionMs ?? this.wantedMs
    if (retentionMs === this.wantedMs) return undefined
    const [present, wanted] = [retentionMs, this.wantedMs].map(formatDuration)
    const delay = formatDuration(PROPOSAL_CHECKS * this.#checkMs)
    return this.isProposing
      ? `the retention falls from ${present} to ${wanted} after a delay of ${delay}`
      : `the retention is ${present}, which another archiver has set. For ${wanted}, stop that one and restart this one`
  }

  /**
   * Returns the retention terms that the owner record should have now. `nowMs` comes from the
   * monotonic clock.
   */
  update(
    record: HeaderFields | undefined,
    timeline: Timeline | undefined,
    nowMs: number,
  ): RetentionTerms {
    const { retentionMs = 0, keptFrom, proposedRetentionMs: foundMs } = record ?? {}
    if (this.#wantedMs === undefined && retentionMs > 0) {
      this.#terms = { retentionMs, keptFrom, proposedRetentionMs: foundMs }
      return this.#terms
    }
    const { wantedMs } = this
    // A shorter retention takes effect after a waiting period, in which other archivers can object.
    // Start that period even if our proposal hasn't been stored yet. A full backup store rejects
    // the write of the proposal. If we waited for that write, a user could never free space by
    // shortening the retention.
    const proposedMs = this.#hasWritten ? foundMs && Math.max(foundMs, wantedMs) : wantedMs
    const proposedRetentionMs = retentionMs > wantedMs ? proposedMs : undefined
    const passedMs = Math.min(nowMs - (this.#checkedMs ?? nowMs), this.#checkMs)
    this.#checkedMs = nowMs
    this.#waitedMs = proposedRetentionMs === wantedMs ? this.#waitedMs + passedMs : 0
    const isChanged = retentionMs < wantedMs || this.#waitedMs >= PROPOSAL_CHECKS * this.#checkMs
    // When the retention changes, record the time of the oldest remaining backup in `keptFrom`. The
    // check for lost backups (`lostOldestBackupsText`) doesn't expect any backup from before that
    // time. Without this record, lengthening the retention would make it report backups as lost
    // that had simply expired.
    const oldest = timeText((timeline && oldestCopyMs(timeline)) ?? 0)
    this.#terms = isChanged
      ? { retentionMs: wantedMs, keptFrom: oldest, proposedRetentionMs: undefined }
      : { retentionMs, keptFrom, proposedRetentionMs }
    return this.#terms
  }

  /**
   * Records that the result of the last `update` has been stored, where other archivers can see it.
   */
  onWritten(): void {
    if (!this.#hasWritten) this.#waitedMs = 0
    this.#hasWritten = true
  }
}
