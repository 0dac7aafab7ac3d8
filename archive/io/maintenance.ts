/** The archiver's background work: full copies, checks of the store, and retention. */
import { Cron } from 'croner'
import { Backoff } from '../../lib/base/backoff.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { hex } from '../../lib/wire/ids.ts'
import type { ArchiverStatus, CopyStatus } from '../../lib/wire/status/archiver-status.ts'
import { type ArchiveCatalog, CLOCK_SKEW_MS, findTimeline } from '../catalog.ts'
import { isDamageError } from '../errors.ts'
import { type FullCopy, objectKeyOf } from '../object-names.ts'
import {
  findTimelineFork,
  mustLeaveTimeline,
  type OwnershipOptions,
  type TimelineFork,
} from '../ownership.ts'
import { lostOldestBackupsText } from '../retention.ts'
import { hasRetentionTerms, RetentionAgreement } from '../retention-agreement.ts'
import { timeText } from '../target.ts'
import { ArchiveHealth, type HealthFindings } from './health.ts'
import { writeCopy } from './objects.ts'
import { pause } from './pauses.ts'
import { ArchivePruner, type PrunerOptions } from './pruner.ts'
import { readCatalog } from './read-catalog.ts'
import type { TimelineRecorder } from './recorder.ts'
import type { TimelineWriter } from './timeline-writer.ts'

/** Returns the time of the first scheduled full copy after `afterMs`. */
export type FullCopySchedule = (afterMs: number) => number

/** Parses a cron expression with five fields, in UTC. Throws an Error that says what is wrong. */
export function parseSchedule(text: string): FullCopySchedule {
  if (!/^\S+( +\S+){4}$|^@[a-z]+$/.test(text.trim())) throw new Error('it has not five fields')
  const cron = new Cron(text.trim(), { utcOffset: 0 })
  if (cron.nextRun() === null) throw new Error('that time never comes')
  return afterMs => cron.nextRun(new Date(afterMs))?.getTime() ?? Number.MAX_SAFE_INTEGER
}

export interface MaintenanceOptions extends PrunerOptions, OwnershipOptions {
  readonly schedule: FullCopySchedule
  /** If it is undefined, the archive keeps the retention that it has. */
  readonly retentionMs: number | undefined
  /** Time between two checks of the store. */
  readonly checkMs: number
}

type Failure = Pick<ArchiverStatus, 'reason' | 'message'>

export interface MaintenanceReport {
  readonly findings: HealthFindings | undefined
  readonly failure: Failure | undefined
  readonly fork: TimelineFork | undefined
  /** A message that reports backups that were deleted before they expired, if there are any. */
  readonly loss: string | undefined
  readonly warning: string | undefined
  readonly retentionMs: number
  readonly nextCopyMs: number | undefined
  readonly requests: ArchiverStatus['requests']
}

/** The maintenance state of the timeline that `writer` writes. */
interface TimelineState {
  readonly writer: TimelineWriter
  readonly health: ArchiveHealth
  /**
   * The time of the last full copy. The next copy is scheduled from this time. It is undefined
   * until the store has been checked for the first time.
   */
  copiedMs?: number | undefined
  /** Why the last check failed, or undefined if it passed. */
  checkFailure?: Failure | undefined
  copyFailure?: Failure | undefined
  fork?: TimelineFork | undefined
  loss?: string | undefined
  hasRecords?: boolean
  /** A warning if the store refuses to record a new retention. */
  unrecorded?: string | undefined
}

const POLL_MS = 250
const REQUESTS_MAX = 100
/**
 * Limits how often the whole archive is listed. On average, listing may use this many store
 * requests per interval between two checks (`checkMs`). A large archive takes many requests to
 * list, so it is listed less often.
 */
const LISTING_REQUESTS = 4
const KEYS_PER_REQUEST = 1000

export class ArchiveMaintenance {
  readonly #options: MaintenanceOptions
  readonly #recorder: TimelineRecorder
  readonly #pruner: ArchivePruner
  readonly #retention: RetentionAgreement
  readonly #requests = new Map<string, CopyStatus | null>()
  /**
   * The growing delay before a failed full copy is retried. Each attempt can be expensive, because
   * the leader may have to send its whole tree.
   */
  readonly #copyBackoff: Backoff = new Backoff(1000, 1_800_000)
  readonly #checkBackoff: Backoff
  #state: TimelineState | undefined = undefined
  /** The earliest time for each task, by the monotonic clock. */
  readonly #notBeforeMs = { copy: 0, check: 0, listing: 0 }

  constructor(options: MaintenanceOptions, recorder: TimelineRecorder) {
    this.#options = options
    this.#recorder = recorder
    this.#pruner = new ArchivePruner(options, recorder.leaderClock)
    this.#retention = new RetentionAgreement(options.retentionMs, options.checkMs)
    this.#checkBackoff = new Backoff(1000, options.checkMs)
  }

  report(): MaintenanceReport {
    const state = this.#state?.writer === this.#recorder.timeline ? this.#state : undefined
    return {
      findings: state?.health.findings,
      failure: state?.checkFailure ?? state?.copyFailure,
      fork: state?.fork,
      loss: state?.loss,
      warning: this.#pruner.warning ?? this.#retention.warning ?? state?.unrecorded,
      retentionMs: this.#retention.wantedMs,
      nextCopyMs: state?.copiedMs && this.#options.schedule(state.copiedMs),
      requests: Object.fromEntries(this.#requests),
    }
  }

  /**
   * Requests a full copy that includes everything committed so far. `name` identifies the request,
   * so a second call with the same name does nothing.
   */
  request(name: string): void {
    const requests = this.#requests
    if (requests.has(name)) return
    const [oldest = ''] = requests.keys()
    if (requests.size >= REQUESTS_MAX) requests.delete(oldest)
    requests.set(name, null)
    this.#notBeforeMs.copy = 0
  }

  async run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await pause(POLL_MS, signal)) {
      const writer = this.#recorder.timeline
      if (writer !== this.#state?.writer) {
        this.#state = writer && { writer, health: new ArchiveHealth(this.#options, writer.name) }
        Object.assign(this.#notBeforeMs, { copy: 0, check: 0, listing: 0 })
      }
      const state = this.#state
      if (performance.now() >= this.#notBeforeMs.check) {
        await (state === undefined ? this.#prunePredecessor() : this.#check(state))
      } else if (state !== undefined && this.#isCopyDue(state)) await this.#copy(state)
    }
  }

  #isCopyDue({ copiedMs, checkFailure }: TimelineState): boolean {
    if (!this.#recorder.canCopy || performance.now() < this.#notBeforeMs.copy) return false
    if (checkFailure?.reason === 'VerificationFailed') return true
    if (copiedMs === undefined) return false
    // If the last full copy has a date in the future, the clock was ahead when that copy was taken.
    // Take a new copy now instead of waiting for that date.
    const isInFuture = copiedMs > Date.now() + CLOCK_SKEW_MS
    const isAsked = [...this.#requests.values()].includes(null)
    return isAsked || isInFuture || Date.now() >= this.#options.schedule(copiedMs)
  }

  async #copy(state: TimelineState): Promise<void> {
    const asked = [...this.#requests].flatMap(([name, copy]) => (copy === null ? [name] : []))
    try {
      const status = await this.#storeCopy(state)
      // Clear `hasRecords`, so that the next check rewrites the timeline's header and its
      // duplicate, the owner record. The store may have a lifecycle rule that deletes old objects.
      // Rewriting these two objects keeps them too young for such a rule while the timeline is in
      // use.
      Object.assign(state, { copyFailure: undefined, hasRecords: false })
      this.#pruner.retry()
      this.#notBeforeMs.listing = 0
      await this.#check(state)
      if (state.checkFailure === undefined && state.writer === this.#recorder.timeline) {
        for (const name of asked) this.#requests.set(name, status)
        return this.#copyBackoff.reset()
      }
    } catch (error) {
      state.copyFailure = { reason: 'CopyFailed', message: errorMessageOf(error) }
      this.#options.log.error('a full copy failed', { error: errorMessageOf(error) })
    }
    this.#notBeforeMs.copy = performance.now() + this.#copyBackoff.nextMs()
  }

  async #storeCopy(state: TimelineState): Promise<CopyStatus> {
    const { store, log } = this.#options
    const { name: timeline } = state.writer
    const { database, timeMs } = await this.#recorder.takeTree(state.writer)
    const copy: FullCopy = { kind: 'copy', timeline, zxid: database.lastZxid, timeMs }
    const takenMs = Date.now()
    const { znodes, bytes } = await writeCopy(store, copy, database)
    state.copiedMs = takenMs
    const status = { timeline, zxid: hex(copy.zxid), time: timeText(timeMs), znodes, bytes }
    log.info('a full copy is stored', status)
    return status
  }

  async #check(state: TimelineState): Promise<void> {
    const { checkMs, log } = this.#options
    const notBeforeMs = this.#notBeforeMs
    try {
      const isBrief = state.checkFailure === undefined && performance.now() < notBeforeMs.listing
      if (!isBrief || !(await state.health.isUnchanged(state.writer.storedZxid))) {
        await this.#examine(state)
      }
      state.checkFailure = undefined
      this.#checkBackoff.reset()
      notBeforeMs.check = performance.now() + checkMs
    } catch (error) {
      const [reason, message] = [
        isDamageError(error) ? 'VerificationFailed' : 'StoreFails',
        errorMessageOf(error),
      ] as const
      if (message !== state.checkFailure?.message)
        log.error('a verification failed', { error: message })
      state.checkFailure = { reason, message }
      notBeforeMs.check = performance.now() + this.#checkBackoff.nextMs()
    }
  }

  /**
   * Lists the whole archive, and uses the listing to check this archiver's timeline and to delete
   * expired objects.
   */
  async #examine(state: TimelineState): Promise<void> {
    const { store, checkMs } = this.#options
    const { writer, health } = state
    const confirmed = writer.storedZxid
    const catalog = await readCatalog(store)
    const requests = catalog.listed.size / KEYS_PER_REQUEST + catalog.timelines.length
    this.#notBeforeMs.listing = performance.now() + (checkMs * requests) / LISTING_REQUESTS
    const own = findTimeline(catalog, writer.name)
    if (mustLeaveTimeline(catalog, writer.name, this.#options)) return this.#recorder.leave(writer)
    state.fork = own && findTimelineFork(catalog, own)
    const isRecorded = hasRecords(catalog, writer.name)
    const record = isRecorded ? own?.header : writer.stored?.header
    const terms = this.#retention.update(record, own, performance.now())
    if (this.#retention.isProposing) this.#notBeforeMs.listing = 0
    writer.setTerms(terms)
    state.loss = own && lostOldestBackupsText(own, writer.stored?.header, Date.now())
    try {
      const isChanged = !hasRetentionTerms(record, terms)
      const isDue = state.hasRecords !== true || !isRecorded || isChanged
      const refusal = isDue ? await writer.writeRecords(catalog) : undefined
      if (isDue && refusal === undefined) this.#retention.onWritten()
      state.unrecorded = isChanged ? refusal && unrecordedText(refusal.message) : undefined
      state.hasRecords = true
      await health.examine(catalog, confirmed)
      state.copiedMs ??= health.findings?.newest.timeMs
    } finally {
      // Delete expired objects even if the check has failed. The check may have failed because the
      // store is full, and a full store accepts no writes until space is freed.
      if (own) await this.#pruner.run(catalog, own, { ...terms, history: own.history })
    }
  }

  /**
   * Deletes the expired objects of the previous timeline while a new timeline is waiting to begin.
   * This frees space, in case the store is too full for the new timeline's first full copy.
   */
  async #prunePredecessor(): Promise<void> {
    const { store, checkMs } = this.#options
    const { blocked } = this.#recorder
    const name = blocked?.parent?.timeline
    if (name === undefined) return
    // Ignore errors here. If the store is failing, the write queue (`UploadQueue`) already reports
    // that.
    const catalog = await readCatalog(store).catch(() => undefined)
    const parent = catalog && findTimeline(catalog, name)
    if (catalog && parent) {
      const terms = this.#retention.update(parent.header, parent, performance.now())
      await this.#pruner.run(catalog, parent, { ...terms, history: blocked?.history })
    }
    this.#notBeforeMs.check = performance.now() + checkMs
  }
}

function unrecordedText(refusal: string): string {
  return `only this archiver knows the new retention, until the store lets it replace the owner record: ${refusal}`
}

function hasRecords(catalog: ArchiveCatalog, timeline: string): boolean {
  const isListed = (kind: 'owner' | 'header'): boolean =>
    catalog.listed.get(objectKeyOf({ kind, timeline }))?.isCold === false
  return (
    isListed('owner') && isListed('header') && findTimeline(catalog, timeline)?.header !== undefined
  )
}
