/** Finds the deletions of a subtree in a history. */
import type { PastStateSource } from '../../archive/history.ts'
import type { SessionId, Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import type { DeleteTxn, Txn } from '../../lib/wire/records/txn.ts'
import { subtreeChangesInTxn } from './blame.ts'

/** A run of consecutive deletes by one session, such as `deleteall` makes. */
export interface DeletionRun {
  readonly first: Zxid
  /**
   * The id of the archived history that contains the transaction `first`. The zxid alone can be
   * ambiguous, because an ensemble reuses zxids after its disks were reverted to an earlier state
   * (see `RestoreTarget`).
   */
  readonly history: string | undefined
  readonly firstMs: number
  lastMs: number
  /** The znode that was deleted last. */
  path: string
  count: number
}

export interface ConcurrentWrite {
  readonly zxid: Zxid
  readonly path: string
}

export interface DeletionRuns {
  /** The most recent deletion that removed the subtree's root znode. */
  readonly ofTop: DeletionRun | undefined
  /**
   * The deletions that came shortly before the deletion of the subtree's root (`ofTop`), oldest
   * first.
   */
  readonly before: readonly DeletionRun[]
  /**
   * The latest series of deletions since the subtree's root was deleted (`ofTop`). These deletions
   * removed znodes below the root, but not the root itself.
   */
  readonly since: readonly DeletionRun[]
  /** Paths that were deleted after `ofTop`. If there are very many, only some are kept. */
  readonly deletedSince: ReadonlySet<string>
  /**
   * The writes that other sessions made in the subtree while it was being deleted (during `ofTop`).
   */
  readonly writes: readonly ConcurrentWrite[]
  /**
   * The gaps in the history after the deletion `ofTop`. Each entry is the zxid of the last
   * transaction before a gap.
   */
  readonly gaps: readonly Zxid[]
}

/**
 * Two deletes that are this far apart belong to different `DeletionRun`s, because a recursive
 * delete never pauses that long.
 */
const PAUSE_MS = 10_000
/**
 * Deletions that follow each other closely form a series, as when a person deletes one branch after
 * another. A pause of this length ends the series.
 */
export const SERIES_PAUSE_MS = 600_000
/**
 * The maximum number of deletions that are kept for one series. A limit is needed because some
 * clients, such as the consumers of a queue, never stop deleting.
 */
const SERIES_MAX = 10_000
const HOUR_MS = 3_600_000

export async function findDeletions(
  history: PastStateSource,
  top: string,
  nowMs: number,
): Promise<DeletionRuns> {
  const search = async (sinceMs: number): Promise<DeletionRuns> => {
    const finder = new DeletionFinder(top)
    await history.read(finder, sinceMs)
    return finder
  }
  // Search the recent past first. An archive may hold weeks, but most mistakes are only minutes
  // old.
  for (const sinceMs of [nowMs - HOUR_MS, nowMs - 24 * HOUR_MS]) {
    const found = await search(sinceMs)
    // If the part of the history that we have read has a gap, search the whole history instead. The
    // gap may come from a server whose clock was behind. Its transactions would seem older than
    // `sinceMs`, so this search would have skipped them.
    if (found.gaps.length > 0) break
    // Accept the result only if the deletion began at least `SERIES_PAUSE_MS` after `sinceMs`.
    // Otherwise it could belong to a series of deletions that began before `sinceMs`, and we
    // haven't read that part of the history.
    if (found.ofTop !== undefined && found.ofTop.firstMs - SERIES_PAUSE_MS >= sinceMs) return found
  }
  return await search(Number.NEGATIVE_INFINITY)
}

function isDelete(body: Txn['body']): body is DeleteTxn {
  return body.type === OpCode.delete || body.type === OpCode.deleteContainer
}

function deletes(body: Txn['body']): boolean {
  return body.type === OpCode.multi ? body.txns.some(isDelete) : isDelete(body)
}

class DeletionFinder implements DeletionRuns {
  ofTop: DeletionRun | undefined = undefined
  before: readonly DeletionRun[] = []
  since: DeletionRun[] = []
  writes: readonly ConcurrentWrite[] = []
  gaps: Zxid[] = []
  readonly deletedSince = new Set<string>()
  readonly #top: string
  readonly #running = new Map<SessionId, DeletionRun>()
  #recentWrites: ConcurrentWrite[] = []
  #reached: Zxid | undefined = undefined
  #lastMs = 0
  #history: string | undefined = undefined

  constructor(top: string) {
    this.#top = top
  }

  begin(after: Zxid, history?: string): void {
    if (this.#reached !== undefined) this.gaps.push(this.#reached)
    this.#reached = after
    this.#history = history
    this.#endSeries()
  }

  #endSeries(): void {
    this.#running.clear()
    this.#recentWrites = []
    this.since = []
    this.deletedSince.clear()
  }

  take(txn: Txn): void {
    this.#reached = txn.zxid
    const isDuringDeletion = txn.timeMs - this.#lastMs < PAUSE_MS
    // Most of a history has nothing to do with a deletion, and its paths needn't be decoded.
    const endsRun = this.#running.size > 0 && this.#running.has(txn.clientId)
    if (!isDuringDeletion && !endsRun && !deletes(txn.body)) return
    const changes = subtreeChangesInTxn(txn, this.#top, false)
    if (isDuringDeletion) this.#noteWrites(changes)
    const paths: string[] = []
    for (const { body } of changes) if (isDelete(body)) paths.push(body.path)
    const isMixed = paths.length < changes.length
    if (isMixed || txn.body.type === OpCode.closeSession) this.#running.delete(txn.clientId)
    const path = paths.at(-1)
    const hasTop = paths.includes(this.#top)
    if (path === undefined || (isMixed && !hasTop)) return
    const deletion = this.#deletionOf(txn)
    deletion.lastMs = this.#lastMs = txn.timeMs
    deletion.path = path
    deletion.count += paths.length
    if (this.deletedSince.size < SERIES_MAX) for (const each of paths) this.deletedSince.add(each)
    if (!hasTop) return
    // The subtree's root may have been deleted twice in a short time. That happens if an
    // application recreates the root while a user is still deleting znodes. In that case, list the
    // first deletion in `before`.
    const earlier = this.gaps.length === 0 && this.ofTop !== undefined ? [this.ofTop] : []
    this.before = [
      ...earlier.filter(({ lastMs }) => deletion.firstMs - lastMs < SERIES_PAUSE_MS),
      ...this.since.filter(({ first }) => first < deletion.first),
    ]
    this.ofTop = deletion
    this.writes = this.#recentWrites.filter(({ zxid }) => zxid > deletion.first && zxid < txn.zxid)
    this.gaps = []
    this.#endSeries()
  }

  #noteWrites(changes: readonly Txn[]): void {
    const writes = this.#recentWrites
    if (writes.length >= 2 * SERIES_MAX) writes.splice(0, SERIES_MAX)
    for (const { zxid, body } of changes) {
      if ('data' in body || 'acl' in body) writes.push({ zxid, path: body.path })
    }
  }

  #deletionOf({ clientId, zxid, timeMs }: Txn): DeletionRun {
    const known = this.#running.get(clientId)
    if (known !== undefined && timeMs - known.lastMs < PAUSE_MS) return known
    if (timeMs - this.#lastMs >= SERIES_PAUSE_MS) this.#endSeries()
    if (this.since.length === 2 * SERIES_MAX) this.since.splice(0, SERIES_MAX)
    const deletion = {
      first: zxid,
      history: this.#history,
      firstMs: timeMs,
      lastMs: timeMs,
      path: '',
      count: 0,
    }
    this.#running.set(clientId, deletion)
    this.since.push(deletion)
    return deletion
  }
}
