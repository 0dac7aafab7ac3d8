/**
 * The archiver runs the `TimelineRecorder`, which stores transactions, and the
 * `ArchiveMaintenance`, which makes full copies and checks the store. It reports their combined
 * status.
 */

import { hex } from '../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../lib/wire/status/archiver-status.ts'
import { CLOCK_SKEW_MS } from '../catalog.ts'
import { timeText } from '../target.ts'
import {
  ArchiveMaintenance,
  type MaintenanceOptions,
  type MaintenanceReport,
} from './maintenance.ts'
import { pause } from './pauses.ts'
import { type Instant, type RecorderOptions, TimelineRecorder } from './recorder.ts'
import { UploadQueue } from './upload-queue.ts'

export type ArchiverOptions = RecorderOptions & MaintenanceOptions

/**
 * How long the last segment may take to upload at shutdown. Kubernetes waits 30 s for a pod to
 * stop.
 */
const LAST_WRITES_MS = 20_000
/**
 * How long a problem may last before it is reported. This is longer than an election or a slow
 * request takes.
 */
const TOLERATED_MS = 10_000

export class Archiver {
  readonly #options: ArchiverOptions
  readonly #ending: AbortController = new AbortController()
  readonly #outbox: UploadQueue
  readonly #recorder: TimelineRecorder
  readonly #maintenance: ArchiveMaintenance
  readonly #startedMs: number = performance.now()

  constructor(options: ArchiverOptions) {
    this.#options = options
    this.#outbox = new UploadQueue(options.log, this.#ending.signal)
    this.#recorder = new TimelineRecorder(options, this.#outbox)
    this.#maintenance = new ArchiveMaintenance(options, this.#recorder)
  }

  /**
   * Runs the archiver until `stop` is aborted. Returns whether the store has all transactions that
   * have arrived. Rejects only after an internal error.
   */
  async run(stop: AbortSignal): Promise<boolean> {
    const signal = AbortSignal.any([stop, this.#outbox.fault])
    let lastLogged = ''
    const alarm = setInterval(() => {
      const { reason, message } = this.status()
      if (reason !== lastLogged && reason !== 'Starting') {
        this.#options.log[reason === 'Archiving' ? 'info' : 'error']('status', { reason, message })
      }
      lastLogged = reason
    }, 1000)
    // Don't wait for the maintenance at shutdown. A full copy or a verification that is in progress
    // is abandoned, and repeated after the next start.
    void this.#maintenance.run(signal)
    await this.#recorder.run(signal)
    clearInterval(alarm)
    const late = pause(LAST_WRITES_MS, this.#ending.signal)
    if (this.#recorder.report().heard) await Promise.race([this.#outbox.drained(), late])
    const isComplete = this.#outbox.bytes === 0
    this.#ending.abort()
    this.#outbox.fault.throwIfAborted()
    return isComplete
  }

  /** Asks for a full copy of everything committed so far (`ArchiveMaintenance.request`). */
  requestCopy(name: string): void {
    this.#maintenance.request(name)
  }

  status(): ArchiverStatus {
    const { timeline } = this.#recorder
    const maintenance = this.#maintenance.report()
    const { findings } = maintenance
    const stored = timeline?.stored
    const time = (wallMs: number | undefined): string | undefined =>
      wallMs === undefined || wallMs === 0 ? undefined : timeText(wallMs)
    const gap = stored?.header.cause === 'gap' ? stored.header : undefined
    // A full copy that was taken while the clock was ahead says nothing about the future.
    const copyMs = findings?.newest.timeMs ?? 0
    const copiedUntilMs = copyMs > Date.now() + CLOCK_SKEW_MS ? 0 : copyMs
    return {
      ...this.#health(maintenance),
      timeline: timeline?.name,
      restorableFrom: time(findings && this.#fromMs(findings.soundMs, maintenance)),
      restorableUntil: time(findings && stored && Math.max(stored.untilMs, copiedUntilMs)),
      lastZxid: stored && hex(stored.zxid),
      lastTransactionTime: time(stored?.transactionMs),
      lastCopyTime: time(findings?.newest.timeMs),
      nextCopyTime: time(maintenance.nextCopyMs),
      lastVerificationTime: time(findings?.verifiedMs),
      gapFrom: gap?.parent?.time,
      gapUntil: gap?.began,
      waitingBytes: this.#outbox.bytes,
      requests: maintenance.requests,
    }
  }

  /**
   * Returns the earliest time that can be restored. Expired full copies are ignored, because an
   * archiver may delete them at any moment.
   */
  #fromMs(copiesMs: readonly number[], { failure, retentionMs }: MaintenanceReport): number {
    const sinceMs = Date.now() - retentionMs
    const fromMs = copiesMs.findLast(each => each <= sinceMs) ?? Math.min(...copiesMs)
    // While the store can't be checked, `copiesMs` may be outdated, and the oldest full copies may
    // have been deleted. So report only times within the retention period as restorable.
    return failure?.reason === 'StoreFails' ? Math.max(fromMs, sinceMs) : fromMs
  }

  #health({
    findings,
    failure,
    fork,
    loss,
    warning,
  }: MaintenanceReport): Pick<ArchiverStatus, 'reason' | 'message'> {
    const outbox = this.#outbox
    const { heard, caughtUp, linkFailure, refusal } = this.#recorder.report()
    const ageMs = (instant: Instant | undefined): number =>
      performance.now() - (instant?.monotonicMs ?? this.#startedMs)
    if (outbox.failure !== undefined) {
      return { reason: 'StoreFails', message: [outbox.failure, warning].filter(Boolean).join('; ') }
    }
    if (linkFailure !== undefined && ageMs(heard) > TOLERATED_MS && outbox.isEmpty) {
      return { reason: 'NoLeader', message: linkFailure }
    }
    if (refusal !== undefined) return { reason: 'NotOwner', message: refusal }
    if (failure !== undefined) return failure
    if (fork?.isContested === true) return { reason: 'Forked', message: fork.message }
    // Report the loss of old backups as a fault only until the next full copy is stored. If the
    // fault were reported for the whole retention period, it would hide any new fault.
    const damage = findings?.olderDamage ?? (findings?.soundMs.length === 1 ? loss : undefined)
    if (damage !== undefined) {
      const message = `${damage}; the newest full copy and what follows it are sound`
      return { reason: 'VerificationFailed', message }
    }
    if (findings === undefined) {
      return { reason: 'Starting', message: 'no chain of this timeline is stored and verified yet' }
    }
    if (caughtUp === undefined) {
      return { reason: 'Starting', message: 'the first interval has not been uploaded yet' }
    }
    if (ageMs(caughtUp) > 2 * this.#options.intervalMs + TOLERATED_MS) {
      const message = `the store lacks the transactions since ${timeText(caughtUp.wallMs)}`
      return { reason: 'Behind', message }
    }
    const parts = [
      `transactions go to ${this.#options.store.location}`,
      loss,
      warning,
      fork?.message,
    ]
    return { reason: 'Archiving', message: parts.filter(Boolean).join('; ') }
  }
}
