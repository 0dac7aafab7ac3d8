/**
 * Decides which retention applies if the archivers of one ensemble have different settings
 * (archive.md "Retention"). The owner record stores the agreed value. An archiver may lengthen the
 * retention at once. A shorter retention is only proposed at first, so that another archiver can
 * object.
 */

import { shownDuration } from '../lib/base/amounts.ts'
import type { Timeline } from './catalog.ts'
import type { HeaderFields } from './records.ts'
import { oldestCopyMs } from './retention.ts'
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
 * A shorter retention takes effect only after its proposal has stayed in the owner record for this
 * many check intervals. An archiver that objects removes the proposal at its next check of the
 * backup store. That check may be late if the archiver is making a full backup.
 */
const PROPOSAL_CHECKS = 5

/**
 * Returns the retention terms for a new timeline. If the new timeline continues an earlier one
 * after a gap in the transactions, `before` is the earlier timeline's record.
 */
export function firstTerms(wantedMs: number, before: HeaderFields | undefined): RetentionTerms {
  const retentionMs = Math.max(wantedMs, before?.retentionMs ?? 0)
  return { retentionMs, keptFrom: undefined, proposedRetentionMs: before?.proposedRetentionMs }
}

export function hasTerms(record: HeaderFields | undefined, terms: RetentionTerms): boolean {
  return (
    record?.retentionMs === terms.retentionMs &&
    record.proposedRetentionMs === terms.proposedRetentionMs
  )
}

/**
 * Negotiates the retention on behalf of one archiver. The archiver doesn't repeat its proposal for
 * a shorter retention after another archiver has objected. Otherwise, backups would be deleted as
 * soon as the objecting archiver happened to be down.
 */
export class RetentionAgreement {
  readonly #wantedMs: number
  readonly #checkMs: number
  #terms: RetentionTerms | undefined = undefined
  #hasWritten = false
  /**
   * How long the proposal for a shorter retention has gone without an objection. Time during which
   * the store was down doesn't count.
   */
  #waitedMs = 0
  #checkedMs: number | undefined = undefined

  constructor(wantedMs: number, checkMs: number) {
    this.#wantedMs = wantedMs
    this.#checkMs = checkMs
  }

  get isProposing(): boolean {
    return this.#terms?.proposedRetentionMs === this.#wantedMs
  }

  /**
   * A warning if the retention in force differs from the one that this archiver is configured with.
   */
  get warning(): string | undefined {
    const retentionMs = this.#terms?.retentionMs ?? this.#wantedMs
    if (retentionMs === this.#wantedMs) return undefined
    const [present, wanted] = [retentionMs, this.#wantedMs].map(shownDuration)
    const delay = shownDuration(PROPOSAL_CHECKS * this.#checkMs)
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
    const wantedMs = this.#wantedMs
    const { retentionMs = 0, keptFrom, proposedRetentionMs: foundMs } = record ?? {}
    // Start counting the wait for objections even if our proposal for a shorter retention hasn't
    // been stored yet. A backup store that has run out of space rejects that write. If we waited
    // for the write, a user could never free space by shortening the retention.
    const proposedMs = this.#hasWritten ? foundMs && Math.max(foundMs, wantedMs) : wantedMs
    const proposedRetentionMs = retentionMs > wantedMs ? proposedMs : undefined
    const passedMs = Math.min(nowMs - (this.#checkedMs ?? nowMs), this.#checkMs)
    this.#checkedMs = nowMs
    this.#waitedMs = proposedRetentionMs === wantedMs ? this.#waitedMs + passedMs : 0
    const isChanged = retentionMs < wantedMs || this.#waitedMs >= PROPOSAL_CHECKS * this.#checkMs
    // When the retention changes, set `keptFrom` to the time of the oldest remaining backup. No
    // older backups are expected after that. Otherwise a longer retention would make backups that
    // had already expired look lost.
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
