/** The interface for reading past states of an ensemble, from an archive or a data directory. */
import type { Zxid } from '../lib/wire/ids.ts'
import type { Txn } from '../lib/wire/records/txn.ts'
import type { Database } from '../node/tree/database.ts'
import type { TreeScope } from './scope.ts'
import type { RestoreTarget } from './target.ts'

/** The ensemble at one moment. */
export interface PastState {
  readonly database: Database
  /**
   * The time of the state's last transaction. If the state is a full copy of the tree without later
   * transactions, this is the time of that copy. It is 0 if unknown.
   */
  readonly timeMs: number
  readonly timeline: string | undefined
  /**
   * The ensemble that the state came from. This is known only if the state was read from an
   * archive.
   */
  readonly origin?: OriginEnsemble | undefined
}

/** The ensemble that a state came from. */
export interface OriginEnsemble {
  /**
   * A text for the user. It names the timeline in the archive that the state comes from, and the
   * ensemble that owns that timeline.
   */
  readonly text: string
  readonly owner: string | undefined
  /**
   * The quorum addresses of this ensemble's members, and of the members of the later ensembles that
   * replaced it.
   */
  readonly members: readonly string[]
}

/** The current end of a history. */
export interface HistoryEnd {
  readonly zxid: Zxid
  readonly untilMs: number
}

export interface HistoryReader {
  /**
   * Called before each series of consecutive transactions. `after` is the zxid just before the
   * series. There may be a gap between one series and the next.
   */
  begin(after: Zxid, history?: string): void
  /** The values in `txn` are valid only during the call. */
  take(txn: Txn): void
}

/**
 * A source of past states. Its methods reject with ArchiveError, and never return partial results.
 */
export interface PastStateSource {
  /** Returns the state at the target. Without a scope, it has the whole tree. */
  stateAt(target: RestoreTarget, scope?: TreeScope): Promise<PastState>
  end(): Promise<HistoryEnd>
  /**
   * Passes the transactions to `reader`, oldest first. Transactions before `sinceMs` may be left
   * out.
   */
  read(reader: HistoryReader, sinceMs?: number): Promise<void>
}

/** A source that can also restore damaged data, for users who have no better copy. */
export interface SalvageableSource extends PastStateSource {
  /**
   * Returns the last state that can be read, at or before the target. It begins with the newest
   * readable snapshot, and ends before the first damaged or missing transaction. No digest of a
   * transaction is compared, so the tree may be wrong.
   */
  salvage(target: RestoreTarget, scope: TreeScope): Promise<PastState>
}
