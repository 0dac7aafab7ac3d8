/**
 * Follows the leader, and writes the committed transactions into a timeline of the archive
 * (archive.md "The archiver"). The members never wait for the recorder. If uploads to the store
 * fall behind, the recorder disconnects from the leader.
 */
import { randomInt } from 'node:crypto'
import { Backoff } from '../../lib/base/backoff.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import type { Log } from '../../lib/base/ports.ts'
import { printHostPort } from '../../lib/wire/config-string.ts'
import { counterOf, hex } from '../../lib/wire/ids.ts'
import { findTimeline } from '../catalog.ts'
import { rethrowUnlessDamage } from '../errors.ts'
import { HistoryBreak, type ReceivedTree } from '../follower.ts'
import { newTimelineName, OWNERS_PREFIX, objectKeyOf } from '../object-names.ts'
import {
  adoptedOwnerRecord,
  type EnsembleIdentity,
  hasNoAddressInCommon,
  type OwnershipOptions,
  ownTimeline,
  type TimelinePlacement,
} from '../ownership.ts'
import type { HeaderFields } from '../records.ts'
import { recordedRetentionMs } from '../retention.ts'
import { initialRetentionTerms } from '../retention-agreement.ts'
import { entryTimeMs } from '../segment-log.ts'
import type { ObjectStore } from '../store.ts'
import { timeText } from '../target.ts'
import {
  admitNewTimeline,
  type CandidateEnsemble,
  CLAIM_COLLISION,
  claimArchive,
  type NotAdmitted,
} from './admission.ts'
import {
  type EnsembleAccess,
  fetchTree,
  findLeader,
  type LeaderLink,
  type LeaderLinkEvents,
  newServerId,
} from './leader-link.ts'
import { pause } from './pauses.ts'
import { ownerRecordsFingerprint, readCatalog } from './read-catalog.ts'
import { RemoteClock } from './remote-clock.ts'
import { TimelineWriter } from './timeline-writer.ts'
import type { UploadQueue } from './upload-queue.ts'

export interface RecorderOptions extends OwnershipOptions {
  readonly store: ObjectStore
  readonly ensemble: EnsembleAccess
  /**
   * Called with the ensemble's `server.N` lines each time the recorder has caught up with a leader.
   */
  readonly onMembers: (text: string) => void
  /** A transaction waits at most this long before it is sent to the store. */
  readonly intervalMs: number
  readonly retentionMs: number | undefined
  /** The interval between two checks of the archive's store. */
  readonly checkMs: number
  /** The memory limit for compressed segments that are waiting to be written to the store. */
  readonly bufferBytes: number
  readonly log: Log
}

/** One instant, by the wall clock and by the monotonic clock. */
export interface Instant {
  readonly wallMs: number
  readonly monotonicMs: number
}

export interface RecorderReport {
  /** When the recorder last heard from a leader that has a quorum. */
  readonly heard: Instant | undefined
  /** The store contains every transaction that had arrived by this time. */
  readonly caughtUp: Instant | undefined
  /** Why the recorder isn't connected to a leader. */
  readonly linkFailure: string | undefined
  /** Why this ensemble may not write to the archive. */
  readonly refusal: string | undefined
}

/**
 * How long the recorder keeps reading at shutdown, because the last commits may still be in flight.
 */
const LAST_READS_MS = 200
/**
 * If the archiver is refused access to the archive, it checks the archive's owner records every
 * `checkMs`, and tries again when they change. After this many checks, it tries again even if
 * nothing has changed.
 */
const REFUSED_CHECKS = 60

export class TimelineRecorder {
  readonly leaderClock: RemoteClock = new RemoteClock()
  readonly #options: RecorderOptions
  readonly #outbox: UploadQueue
  /**
   * The server ids with which the archiver connects to the leader. All connections reuse these ids,
   * because Apache's leader keeps metrics for each id that it has ever seen. If each connection had
   * a new id, the number of those metrics would grow without limit.
   */
  readonly #serverIds = { transactions: newServerId(), copies: newServerId() }
  /**
   * Delays the next attempt after the archiver was refused a new timeline. Each attempt makes the
   * leader send its whole tree.
   */
  readonly #refusalBackoff: Backoff = new Backoff(200, 600_000)
  #writer: TimelineWriter | undefined = undefined
  /**
   * The writer of the most recent timeline that is known to belong to this ensemble. We know that a
   * timeline belongs to it if the ensemble's leader has continued the timeline, or if admission.ts
   * has allowed the timeline to begin.
   */
  #proven: TimelineWriter | undefined = undefined
  /**
   * The current connection to the leader. It is set only after the recorder has caught up with that
   * leader.
   */
  #link: LeaderLink | undefined = undefined
  #identity: EnsembleIdentity | undefined = undefined
  /**
   * Set if the leader's history doesn't continue the archived timeline. The field holds that
   * timeline's writer and the reason.
   */
  #broken: { readonly writer: TimelineWriter; readonly error: HistoryBreak } | undefined = undefined
  /**
   * The header fields that relate the newest timeline to the earlier ones, such as which timelines
   * it follows. This is set only if the newest timeline was accepted as the successor of another
   * one.
   */
  #succession: TimelinePlacement | undefined = undefined
  #refusal: string | undefined = undefined
  #linkFailure: string | undefined = undefined
  #heard: Instant | undefined = undefined
  #caughtUp: Instant | undefined = undefined
  /** See `CandidateEnsemble.knownTimelines`. */
  #knownTimelines = new Set<string>()
  #isFull = false
  #idleTicks = 0

  constructor(options: RecorderOptions, outbox: UploadQueue) {
    this.#options = options
    this.#outbox = outbox
  }

  /**
   * Returns the writer of the current timeline. Returns undefined unless that timeline exists in
   * the store and is known to belong to this ensemble.
   */
  get timeline(): TimelineWriter | undefined {
    const writer = this.#writer
    return writer === this.#proven && writer?.stored !== undefined ? writer : undefined
  }

  get canCopy(): boolean {
    return this.#link !== undefined && this.#outbox.failure === undefined
  }

  /**
   * Tells where a new timeline belongs in the archive, if that timeline may be blocked because
   * writes to the store are failing. Returns undefined if writes succeed, or if no timeline was
   * accepted as the successor of another one.
   */
  get blocked(): TimelinePlacement | undefined {
    return this.#outbox.failure === undefined ? undefined : this.#succession
  }

  report(): RecorderReport {
    const heard = this.#heard
    const caughtUp = this.#caughtUp
    return { heard, caughtUp, linkFailure: this.#linkFailure, refusal: this.#refusal }
  }

  /**
   * Runs the recorder until `signal` aborts. Resolves once everything received so far is queued for
   * upload in the outbox.
   */
  async run(signal: AbortSignal): Promise<void> {
    const alarm = setInterval(() => this.#tick(), this.#options.intervalMs)
    const stopped = new Promise(resolve => signal.addEventListener('abort', resolve))
    const drained = (): Promise<unknown> => Promise.race([this.#outbox.drained(), stopped])
    // If a link fails before it has caught up with the leader, wait before the next attempt. Each
    // attempt may make the leader send its whole tree, which is expensive.
    const backoff = new Backoff(100, 60_000)
    while (!signal.aborted) {
      // Before connecting again, wait until the pending uploads have finished. One of those uploads
      // may hold a whole tree in memory. If the leader sent another tree over the new connection,
      // the memory use would double.
      if (this.#isFull || this.#writer?.stored === undefined) await drained()
      if (this.#writer === undefined) {
        this.#outbox.add(0, () => this.#resume())
        await drained()
      }
      if (await this.#follow(signal)) backoff.reset()
      else await pause(backoff.nextMs(), signal)
    }
    clearInterval(alarm)
  }

  /**
   * Stops writing to the timeline of `writer`. The recorder then reads the archive again to find a
   * timeline to continue.
   */
  leave(writer: TimelineWriter): void {
    if (writer !== this.#writer) return
    writer.abandon()
    this.#writer = undefined
    this.#proven = undefined
    this.#link?.close(new Error(`another timeline has taken the place of ${writer.name}`))
  }

  #members(): string {
    return this.#options.ensemble.addresses().map(printHostPort).join()
  }

  #identityOf({ follower: { ensemble, epoch } }: LeaderLink): EnsembleIdentity {
    return { ensemble, epoch, members: this.#members() }
  }

  /**
   * Looks in the archive for a timeline to continue. If there is none, the next connection to the
   * leader asks for the whole tree.
   */
  async #resume(): Promise<void> {
    const { store, log } = this.#options
    const members = this.#members()
    const catalog = await readCatalog(store)
    const own = ownTimeline(catalog, this.#options, this.#identity ?? members)
    this.#knownTimelines = new Set(own && catalog.timelines.map(({ name }) => name))
    const broken = this.#broken?.writer
    if (own === undefined || own.name === broken?.name || hasNoAddressInCommon(own, members)) return
    const place = { store, outbox: this.#outbox }
    const header = adoptedOwnerRecord(own, this.#options)
    this.#writer = await TimelineWriter.resume(place, own, header).catch(rethrowUnlessDamage)
    if (this.#writer === undefined)
      log.warn('the end of a timeline is damaged', { timeline: own.name })
    else this.leaderClock.see(this.#writer.stored?.transactionMs ?? 0)
  }

  /**
   * Connects to the leader, and follows it until the connection ends. Returns false if the next
   * attempt should be delayed.
   */
  async #follow(signal: AbortSignal): Promise<boolean> {
    const { ensemble, log } = this.#options
    this.#isFull = false
    const onFailure = (reasons: string): void => {
      this.#linkFailure = `no member answers as the leader: ${reasons}`
    }
    const learner = { serverId: this.#serverIds.transactions, tip: this.#writer?.tip }
    const link = await findLeader(ensemble, learner, this.#events, onFailure, signal)
    if (link === undefined) return true
    const stop = (): void =>
      void setTimeout(link.close, LAST_READS_MS, new Error('the archiver stops'))
    signal.addEventListener('abort', stop)
    const error = await link.ended
    signal.removeEventListener('abort', stop)
    const { follower } = link
    const writer = this.#writer
    this.#link = undefined
    writer?.endLink()
    if (follower.isUpToDate && !this.#isFull && this.#heard) writer?.mark(this.#heard.wallMs)
    const leader = printHostPort(link.address)
    this.#linkFailure = `the link to the leader ${leader} has ended: ${errorMessageOf(error)}`
    log[signal.aborted ? 'info' : 'warn']('the link has ended', {
      leader,
      why: errorMessageOf(error),
    })
    if (!(error instanceof HistoryBreak)) return follower.isUpToDate
    this.#identity = this.#identityOf(link)
    this.#broken = writer && { writer, error }
    this.#writer = undefined
    return true
  }

  readonly #events: LeaderLinkEvents = {
    transaction: (zxid, entry) => {
      const writer = this.#writer
      if (this.#isFull || writer === undefined) return
      this.leaderClock.see(entryTimeMs(entry))
      if (!writer.add(zxid, entry)) return
      // If the upload buffer is full, stop receiving but keep what is buffered. The next connection
      // to the leader asks for the remaining transactions.
      this.#isFull = this.#outbox.bytes + writer.heldBytes > this.#options.bufferBytes
    },
    upToDate: (link, tree) => {
      const { epoch, members } = link.follower
      this.#options.onMembers(members)
      this.#identity = this.#identityOf(link)
      if (tree !== undefined) this.#begin(link, tree)
      else if (this.#writer !== undefined) this.#accept(this.#writer)
      else return link.close(new Error('the archiver has left its timeline'))
      this.#writer?.commit()
      this.#link = link
      this.#linkFailure = undefined
      this.#broken = undefined
      this.#idleTicks = 0
      const leader = printHostPort(link.address)
      this.#options.log.info('follows', { leader, epoch, timeline: this.timeline?.name })
    },
    heard: link => {
      if (this.#isFull) link.close(new Error('the store is behind, and the buffer is full'))
      else this.#heard = { wallMs: Date.now(), monotonicMs: performance.now() }
    },
  }

  #accept(writer: TimelineWriter): void {
    this.#proven = writer
    this.#knownTimelines.add(writer.name)
    this.#refusal = undefined
    this.#refusalBackoff.reset()
  }

  /**
   * Begins a new timeline whose first full copy is `tree`. Later transactions wait in the upload
   * queue (`UploadQueue`) until admission.ts has accepted the timeline.
   */
  #begin(link: LeaderLink, tree: ReceivedTree): void {
    const identity = this.#identityOf(link)
    const writtenMs = Math.max(tree.timeMs, tree.database.lastWrite().timeMs)
    const timeMs = Math.max(Date.now(), writtenMs)
    const name = newTimelineName(timeMs, randomInt(2 ** 31))
    const broken = this.#broken
    const contradicts = broken?.error.cause === 'other-history' ? broken.writer.name : undefined
    const first = { database: tree.database, timeMs }
    const candidate = {
      ...identity,
      name,
      tree: first,
      contradicts,
      former: this.#proven,
      knownTimelines: this.#knownTimelines,
    }
    const place = { store: this.#options.store, outbox: this.#outbox }
    this.leaderClock.see(writtenMs)
    this.#writer = TimelineWriter.begin(place, name, identity.ensemble, first, async writer => {
      const result = await this.#enter(candidate)
      if ('began' in result) {
        this.#accept(writer)
        return result
      }
      // Another archiver has claimed the archive at the same time. Withdraw our claim by deleting
      // this timeline's owner record. If the delete fails, the leftover record only delays the next
      // attempt, because it is still marked as pending.
      if (result === CLAIM_COLLISION) {
        await place.store
          .remove(objectKeyOf({ kind: 'owner', timeline: name }))
          .catch(() => undefined)
      }
      this.#writer = undefined
      this.#succession = undefined
      this.#refusal = result.refusal
      void this.#retryLater(link, result)
      return undefined
    })
  }

  async #enter(candidate: CandidateEnsemble): Promise<HeaderFields | NotAdmitted> {
    const { store, owner, intervalMs, retentionMs, log } = this.#options
    const admitted = await admitNewTimeline(this.#options, candidate)
    if ('refusal' in admitted) return admitted
    const { placement, catalog } = admitted
    const { name, tree } = candidate
    const { cause, parent, follows } = placement
    this.#succession = follows && placement
    const before = parent && findTimeline(catalog, parent.timeline)?.header
    const header = {
      ...placement,
      // Timelines that record the same sequence of transactions share a history id. If this
      // timeline starts a new sequence, use its unique name as that id. An id that was derived from
      // the parent timeline and the ensemble id wouldn't be unique, because an ensemble and its
      // clone could get the same one.
      history: cause === 'other-history' ? name : placement.history,
      began: timeText(tree.timeMs),
      firstZxid: hex(tree.database.lastZxid),
      ensemble: candidate.ensemble,
      members: candidate.members,
      owner,
      intervalMs,
      ...initialRetentionTerms(
        retentionMs ?? recordedRetentionMs(before),
        cause === 'gap' ? before : undefined,
      ),
    }
    if (!(await claimArchive(store, catalog, name, header))) return CLAIM_COLLISION
    const facts = { timeline: name, cause, zxid: header.firstZxid }
    if (cause === 'gap') log.warn('a gap ends', { ...facts, since: parent?.time })
    else log.info('begins a timeline', facts)
    return header
  }

  /**
   * Waits before the archiver tries again to begin a timeline. The connection to the leader stays
   * open during the wait. If the connection ends, the wait ends early, because another ensemble may
   * now be running at the same address.
   */
  async #retryLater(link: LeaderLink, { isPermanent }: NotAdmitted): Promise<void> {
    const { store, checkMs } = this.#options
    const ending = new AbortController()
    const { signal } = ending
    void link.ended.then(() => ending.abort())
    const version = (): Promise<string> =>
      store.list(OWNERS_PREFIX).then(ownerRecordsFingerprint, () => '')
    const before = await version()
    // Add a random delay, so that two archivers that have collided don't try again at the same
    // moment.
    if (!isPermanent) await pause(this.#refusalBackoff.nextMs() + randomInt(500), signal)
    for (let left = isPermanent ? REFUSED_CHECKS : 0; left > 0; left--) {
      await pause(checkMs, signal)
      if (signal.aborted || (await version()) !== before) break
    }
    link.close(new Error('the archiver reads the archive again'))
  }

  #tick(): void {
    const writer = this.#writer
    const heard = this.#heard
    // Don't close the current segment while earlier uploads are still pending. If the store is
    // slow, segments then become larger and fewer, which lets the uploads catch up.
    if (this.#link === undefined || !writer || !heard || !this.#outbox.isEmpty) return
    if (writer.seal()) this.#idleTicks = 0
    else if (this.#idleTicks++ % 2 === 0) writer.mark(heard.wallMs)
    this.#outbox.add(0, async () => {
      this.#caughtUp = heard
    })
  }

  /**
   * Fetches the leader's tree for a full copy. It uses a second connection, so that transactions
   * keep arriving on the first. Resolves once all transactions up to the tree's zxid have been
   * uploaded. Rejects if the leader changes or the store fails before then.
   */
  async takeTree(writer: TimelineWriter): Promise<ReceivedTree> {
    const link = this.#link
    if (link === undefined) throw new Error(this.#linkFailure)
    const until = async (isSo: () => boolean): Promise<void> => {
      for (; this.#link === link && this.#writer === writer && this.canCopy; await pause(10)) {
        if (isSo()) return
      }
      throw new Error(this.#outbox.failure ?? this.#linkFailure ?? 'the leader has changed')
    }
    const { database } = await fetchTree(link, this.#options.ensemble, this.#serverIds.copies)
    await until(() => counterOf(database.lastZxid) === 0 || writer.reached >= database.lastZxid)
    // An Apache leader may have no transaction in its epoch yet. It then labels its tree with a
    // zxid that consists of that epoch and the counter 0. No transaction has that zxid, so use the
    // zxid of the last real transaction instead.
    if (writer.reached < database.lastZxid) database.lastZxid = writer.reached
    writer.seal()
    const takenMs = Date.now()
    await until(() => writer.storedZxid >= database.lastZxid)
    // The time of the full copy must not be earlier than the time of its last transaction.
    // `takenMs` alone could be too early, if the archiver's clock is behind the leader's.
    const writtenMs = writer.stored?.transactionMs ?? database.lastWrite().timeMs
    return { database, timeMs: Math.max(takenMs, writtenMs) }
  }
}
