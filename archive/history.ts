/** The past of an ensemble, as an archive or a data directory holds it. */
import type { Zxid } from '../lib/wire/ids.ts'
import type { Txn } from '../lib/wire/records/txn.ts'
import type { Database } from '../node/tree/database.ts'
import type { Scope } from './scope.ts'
import type { Target } from './target.ts'

/** The ensemble at one moment. */
export interface State {
  readonly database: Database
  /** The time of the last transaction, or of the full copy if none followed it. 0: unknown. */
  readonly timeMs: number
  readonly timeline: string | undefined
  /** Only an archive knows it. */
  readonly origin?: Origin | undefined
}

/** The ensemble that had a state. */
export interface Origin {
  /** Names the timeline and its owner. */
  readonly text: string
  readonly owner: string | undefined
  /** Quorum ports of that ensemble and of its successors. */
  readonly members: readonly string[]
}

/** How far a history reaches now. */
export interface End {
  readonly zxid: Zxid
  readonly untilMs: number
}

export interface Reader {
  /** A stretch without a gap begins. Nothing is known about the time before it. */
  begin(after: Zxid, history?: string): void
  /** The values in `txn` are valid only during the call. */
  take(txn: Txn): void
}

/** Calls reject with ArchiveError, and never return a part of what was asked. */
export interface History {
  /** Without a scope, the state has the whole tree. */
  stateAt(target: Target, scope?: Scope): Promise<State>
  end(): Promise<End>
  /** Shows the transactions, oldest first. Those before `sinceMs` may be left out. */
  read(reader: Reader, sinceMs?: number): Promise<void>
}
