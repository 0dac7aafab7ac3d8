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

/** The fields of an owner record that concern retention. */
export interface RetentionTerms {
  readonly retentionMs: number
  readonly keptFrom: string | undefined
  readonly proposedRetentionMs: number | undefined
}

/**
 * For how many checks a proposal for a shorter retention must remain in the owner record before it
 * takes effect. An archiver that objects removes the proposal at its next check, but a full copy
 * may delay that check.
 */
const PROPOSAL_CHECKS = 5

/**
 * Returns the terms for a new timeline. `before` is the record of the timeline that it continues
 * after a gap.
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
 * One archiver's part in agreeing on the retention. It proposes a shorter retention only once. If
 * it proposed again after an objection, backups would be deleted as soon as the objecting archiver
 * happened to be down.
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

  /** Explains why this archiver's retention isn't the one in force. */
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
    // Until the proposal has been stored, act as if it had been, so that its waiting time runs. A
    // full store rejects that write, and a user could otherwise never free space in it by
    // shortening the retention.
    const proposedMs = this.#hasWritten ? foundMs && Math.max(foundMs, wantedMs) : wantedMs
    const proposedRetentionMs = retentionMs > wantedMs ? proposedMs : undefined
    const passedMs = Math.min(nowMs - (this.#checkedMs ?? nowMs), this.#checkMs)
    this.#checkedMs = nowMs
    this.#waitedMs = proposedRetentionMs === wantedMs ? this.#waitedMs + passedMs : 0
    const isChanged = retentionMs < wantedMs || this.#waitedMs >= PROPOSAL_CHECKS * this.#checkMs
    // Move `keptFrom` forward, so that copies deleted under a shorter retention aren't reported as
    // lost.
    const oldest = timeText((timeline && oldestCopyMs(timeline)) ?? 0)
    this.#terms = isChanged
      ? { retentionMs: wantedMs, keptFrom: oldest, proposedRetentionMs: undefined }
      : { retentionMs, keptFrom, proposedRetentionMs }
    return this.#terms
  }

  /** Records that the last terms have been stored, so that other archivers can see them. */
  onWritten(): void {
    if (!this.#hasWritten) this.#waitedMs = 0
    this.#hasWritten = true
  }
}
