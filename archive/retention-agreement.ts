/**
 * Which retention counts if the archivers of one ensemble differ (archive.md "Retention"). The owner
 * record holds it. An archiver may raise it at once, but it can only propose a shorter one.
 */

import { shownDuration } from '../lib/base/amounts.ts'
import type { Timeline } from './catalog.ts'
import type { HeaderFields } from './records.ts'
import { oldestCopyMs } from './retention.ts'
import { timeText } from './target.ts'

/** The fields of an owner record on retention. */
export interface RetentionTerms {
  readonly retentionMs: number
  readonly keptFrom: string | undefined
  readonly proposedRetentionMs: number | undefined
}

/** Another archiver removes a proposal at its next check, but a full copy may delay that. */
const PROPOSAL_CHECKS = 5

/** For a new timeline. `before`: the record of the timeline that it continues after a gap. */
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

/** One archiver's side. It proposes only once, so that a later absence of the other deletes nothing. */
export class RetentionAgreement {
  readonly #wantedMs: number
  readonly #checkMs: number
  #terms: RetentionTerms | undefined = undefined
  #hasWritten = false
  /** How long the proposal has stood. An outage of the store does not count. */
  #waitedMs = 0
  #checkedMs: number | undefined = undefined

  constructor(wantedMs: number, checkMs: number) {
    this.#wantedMs = wantedMs
    this.#checkMs = checkMs
  }

  get isProposing(): boolean {
    return this.#terms?.proposedRetentionMs === this.#wantedMs
  }

  /** Why this archiver's retention does not count. */
  get warning(): string | undefined {
    const retentionMs = this.#terms?.retentionMs ?? this.#wantedMs
    if (retentionMs === this.#wantedMs) return undefined
    const [present, wanted] = [retentionMs, this.#wantedMs].map(shownDuration)
    const delay = shownDuration(PROPOSAL_CHECKS * this.#checkMs)
    return this.isProposing
      ? `the retention falls from ${present} to ${wanted} after a delay of ${delay}`
      : `the retention is ${present}, which another archiver has set. For ${wanted}, stop that one and restart this one`
  }

  /** What the owner record should say now. `nowMs` is by the monotonic clock. */
  update(
    record: HeaderFields | undefined,
    timeline: Timeline | undefined,
    nowMs: number,
  ): RetentionTerms {
    const wantedMs = this.#wantedMs
    const { retentionMs = 0, keptFrom, proposedRetentionMs: foundMs } = record ?? {}
    // A full store rejects the write of the proposal. The delay runs even so, because otherwise a
    // user could never free space in a full store by shortening the retention.
    const proposedMs = this.#hasWritten ? foundMs && Math.max(foundMs, wantedMs) : wantedMs
    const proposedRetentionMs = retentionMs > wantedMs ? proposedMs : undefined
    const passedMs = Math.min(nowMs - (this.#checkedMs ?? nowMs), this.#checkMs)
    this.#checkedMs = nowMs
    this.#waitedMs = proposedRetentionMs === wantedMs ? this.#waitedMs + passedMs : 0
    const isChanged = retentionMs < wantedMs || this.#waitedMs >= PROPOSAL_CHECKS * this.#checkMs
    // What a shorter retention has deleted is no loss under a longer one.
    const oldest = timeText((timeline && oldestCopyMs(timeline)) ?? 0)
    this.#terms = isChanged
      ? { retentionMs: wantedMs, keptFrom: oldest, proposedRetentionMs: undefined }
      : { retentionMs, keptFrom, proposedRetentionMs }
    return this.#terms
  }

  /** The store has taken the last terms, so other archivers can see them. */
  onWritten(): void {
    if (!this.#hasWritten) this.#waitedMs = 0
    this.#hasWritten = true
  }
}
