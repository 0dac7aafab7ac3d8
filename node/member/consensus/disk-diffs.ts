/**
 * Reads the transaction log from disk in slices, for learners that are far behind
 * (node/zab/synchronisation/leader-sync.ts).
 */
import type { Timers } from '../../../lib/base/ports.ts'
import { NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { LogCursor, maxLogBytesForLearner } from '../../storage/log/log-cursor.ts'
import type { RecoveryOptions } from '../../storage/recovery/recovery.ts'
import type { Effect } from '../../zab/effects.ts'
import type { LinkId, LogSlice } from '../../zab/inputs.ts'

export type LogRequest = Extract<Effect, { do: 'readLog' }>

interface DiskDiffsOptions {
  readonly recovery: RecoveryOptions
  /** The setting zookeeper.snapshotSizeFactor. */
  readonly snapshotSizeFactor: number
  readonly treeBytes: () => number
  /**
   * Returns how many bytes are queued for sending on a link, or undefined if the link is closed.
   */
  readonly queuedBytes: (link: LinkId) => number | undefined
  readonly answer: (token: number, slice: LogSlice | undefined) => void
}

/**
 * Reading the transaction log for a learner pauses while more than this many bytes are waiting to
 * be sent to that learner.
 */
const QUEUED_MAX_BYTES: number = 1 << 20
const WAIT_MS = 2

interface OpenFeed {
  readonly token: number
  readonly feed: LogCursor
}

export class DiskDiffs {
  readonly #options: DiskDiffsOptions
  readonly #timers: Timers
  readonly #feeds = new Map<LinkId, OpenFeed>()
  /**
   * The zxid right after which the transaction log was found to be damaged or to have a gap. The
   * log can't be used to catch up a learner whose history ends at or before this zxid, because
   * reading would fail there.
   */
  #brokenAfter: Zxid = NO_ZXID

  constructor(options: DiskDiffsOptions) {
    this.#options = options
    this.#timers = options.recovery.timers
  }

  /** Reads a slice and answers asynchronously. There is no answer if the link is closed. */
  read(request: LogRequest): void {
    const { link, token } = request
    const { queuedBytes, answer, recovery } = this.#options
    for (const open of this.#feeds.keys()) {
      if (queuedBytes(open) === undefined) this.#feeds.delete(open)
    }
    this.#next(request).then(
      slice => {
        if (queuedBytes(link) !== undefined) answer(token, slice)
      },
      (error: unknown) => {
        recovery.log.warn('the log cannot be read for a learner', { link, error: String(error) })
        if (queuedBytes(link) !== undefined) answer(token, undefined)
      },
    )
  }

  /**
   * Forgets how far the log has been read for each learner. Call this when this member's role has
   * ended.
   */
  clear(): void {
    this.#feeds.clear()
  }

  async #next(request: LogRequest): Promise<LogSlice | undefined> {
    const { link, token, upTo, maxEntries, maxBytes } = request
    while ((this.#options.queuedBytes(link) ?? 0) > QUEUED_MAX_BYTES) {
      await new Promise<void>(resolve => this.#timers.after(WAIT_MS, resolve))
    }
    const known = this.#feeds.get(link)
    const feed = known?.token === token ? known.feed : await this.#open(request)
    if (feed === undefined) return undefined
    this.#feeds.set(link, { token, feed })
    try {
      const slice = await feed.next(upTo, maxEntries, maxBytes)
      if (slice !== undefined) return slice
    } catch (error) {
      this.#broken(feed.last)
      throw error
    }
    if (feed.isBroken) this.#broken(feed.last)
    const { log } = this.#options.recovery
    log.info('the log does not serve a learner', { link, reason: feed.problem })
    return undefined
  }

  #broken(last: Zxid): void {
    if (last > this.#brokenAfter) this.#brokenAfter = last
  }

  async #open({ after, isLimited, link }: LogRequest): Promise<LogCursor | undefined> {
    const { recovery, snapshotSizeFactor, treeBytes } = this.#options
    const { disk, dirs, log } = recovery
    if (isLimited && after <= this.#brokenAfter) return undefined
    const limitBytes = isLimited
      ? await maxLogBytesForLearner(disk, dirs, snapshotSizeFactor, treeBytes())
      : undefined
    const feed = await LogCursor.open({ disk, dirs, after, limitBytes })
    if (feed === undefined) log.info('a snapshot is cheaper than the log', { link, limitBytes })
    return feed
  }
}
