/** The interface for reading past states of an ensemble, from an archive or a data directory. */
import type { Zxid } from '../lib/wire/ids.ts'
import type { Txn } from '../lib/wire/records/txn.ts'
import type { Database } from '../node/tree/database.ts'
import type { Scope } from './scope.ts'
import type { Target } from './target.ts'

/** The ensemble at one moment. */
export interface PastState {
  readonly database: Database
  /**
   * The time of the last transaction, or of the full copy if none followed it. It is 0 if unknown.
   */
  readonly timeMs: number
  readonly timeline: string | undefined
  /** Where the state came from. It is known only for archives. */
  readonly origin?: Origin | undefined
}

/** The ensemble that a state came from. */
export interface Origin {
  /** A text that names the timeline and its owner. */
  readonly text: string
  readonly owner: string | undefined
  /** The quorum addresses of that ensemble and of its successors. */
  readonly members: readonly string[]
}

/** The current end of a history. */
export interface End {
  readonly zxid: Zxid
  readonly untilMs: number
}

export interface HistoryReader {
  /**
   * Announces a run of consecutive transactions that follows the zxid `after`. Transactions before
   * this run may be missing.
   */
  begin(after: Zxid, history?: string): void
  /** The values in `txn` are valid only during the call. */
  take(txn: Txn): void
}

/**
 * A source of past states. Its methods reject with ArchiveError, and never return partial results.
 */
export interface History {
  /** Returns the state at the target. Without a scope, it has the whole tree. */
  stateAt(target: Target, scope?: Scope): Promise<PastState>
  end(): Promise<End>
  /**
   * Passes the transactions to the reader, oldest first. Those before `sinceMs` may be left out.
   */
  read(reader: HistoryReader, sinceMs?: number): Promise<void>
}
