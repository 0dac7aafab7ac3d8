/**
 * The messages on the WebSocket `/live` of a member, as JSON: its own state and that of the other
 * members, for the dashboard and `zk top`. Unknown values are null.
 */
import type { ExpiryRow } from './expired-sessions.ts'
import type { LoadFigure, LoadRanking } from './top.ts'
import type { Troubles } from './troubles.ts'

export type Role =
  | 'leading'
  | 'following'
  | 'observing'
  | 'looking'
  | 'down'
  /** The member accepts connections, but doesn't report its role. */
  | 'unknown'

export interface Member extends Troubles {
  /** The server id, or 0 for a standalone server. */
  readonly id: number
  readonly role: Role
  readonly isVoter: boolean
  /**
   * The `host:port` for clients. For an observer without a `server.N` line, only the IP address is
   * known.
   */
  readonly address: string | null
  /** Address of its AdminServer: `http://host:port`. */
  readonly admin: string | null
  /** The last zxid as `0x…` text, because it may exceed 2^53. */
  readonly zxid: string | null
  readonly epoch: number | null
  readonly isSynced: boolean
  /** Why the member does not join the ensemble, or why its state is unknown. */
  readonly refusal: string | null
  /** True if `refusal` only says that the member's AdminServer wasn't reached. */
  readonly lacksAdminServer?: boolean
  /**
   * True if the member counts as `down` although it accepts connections, because its process or
   * machine hangs.
   */
  readonly isHung?: boolean
  /** True if the member counts as `down` because attempts to connect get no answer at all. */
  readonly isSilent?: boolean
  /** True if the member counts as `down`, although its messages still arrive on old connections. */
  readonly isHeard?: boolean
  /** The role in which such a member goes on working, if that is known. */
  readonly heardAs?: Role
  /** True if a standalone server runs at the member's address. `split` then describes that. */
  readonly isStandalone?: boolean
  readonly connections: number | null
  readonly sessions: number | null
  readonly znodes: number | null
  readonly dataBytes: number | null
  readonly watches?: number | null
  readonly ephemerals?: number | null
  /** The member's memory use, which Apache's members don't report. */
  readonly memory?: MemoryFigures
  /** Absent for members that run Apache. */
  readonly sizes?: ZnodeSizes
  readonly readsPerSecond: number | null
  readonly writesPerSecond: number | null
  /** The request latency. `p99` is that of reads or of writes, whichever is higher. */
  readonly latencyMs: { readonly average: number | null; readonly p99: number | null }
  /**
   * How long a flush of the transaction log takes. `p99` may cover all the time since the member
   * started. `recent` is the mean of the flushes since the member's previous sample.
   */
  readonly fsyncMs: { readonly p99: number | null; readonly recent?: number }
  readonly eventLoopMs: { readonly p99: number | null }
  /** The share of its available CPU that the member uses. Apache doesn't report it. */
  readonly utilizationPercent?: number
  /**
   * The space on the data volume or on the transaction log volume, whichever has less free space.
   */
  readonly disk: { readonly freeBytes: number | null; readonly sizeBytes: number | null }
  readonly uptimeMs: number | null
}

/** A member's `jute.maxbuffer`, and the largest value and list of children in its tree. */
export interface ZnodeSizes {
  readonly maxBufferBytes: number
  readonly valueBytes: number
  readonly childListBytes: number
}

/** The `zk_memory_…` values that `mntr` reports. */
export interface MemoryFigures {
  readonly limitBytes: number
  readonly treeBytes: number
  readonly treeMaxBytes: number
  readonly clientsBytes: number | null
  readonly clientsMaxBytes: number | null
}

export const NO_ADMIN_SERVER = 'its AdminServer was not reached'

export type EventKind =
  | 'role'
  | 'election'
  | 'handover'
  | 'sync'
  | 'reconfig'
  | 'refused'
  | 'down'
  | 'up'
  /** Ends a time in which no page was open, so that the other members weren't polled. */
  | 'unobserved'

export interface LiveEvent {
  readonly atMs: number
  readonly member: number
  readonly kind: EventKind
  readonly text: string
  /** Set if this entry stands for several equal events, of which it is the latest. */
  readonly repeats?: { readonly count: number; readonly sinceMs: number }
}

const EVENTS_MAX = 200
const FOLD_MS = 10 * 60_000
/** The kinds of events that are never merged with earlier ones, because each occurrence matters. */
const NEVER_FOLDED: readonly EventKind[] = ['election', 'handover', 'reconfig', 'unobserved']

/**
 * Adds an event to a list that is sorted newest first. If the event repeats a recent one, the two
 * are merged.
 */
export function addLiveEvent(events: readonly LiveEvent[], event: LiveEvent): readonly LiveEvent[] {
  const { atMs, member, kind, text } = event
  const earlier = events.find(each => {
    const isSame = each.member === member && each.kind === kind && each.text === text
    return isSame && atMs - each.atMs < FOLD_MS && !NEVER_FOLDED.includes(kind)
  })
  if (earlier === undefined) return [event, ...events].slice(0, EVENTS_MAX)
  const { count, sinceMs } = earlier.repeats ?? { count: 1, sinceMs: earlier.atMs }
  const folded = { ...event, repeats: { count: count + 1, sinceMs } }
  return [folded, ...events.filter(each => each !== earlier)]
}

export interface SessionRow {
  /** The member to which the client is connected. */
  readonly member: number | null
  readonly session: string
  /** Null if no member has listed a connection of this session. */
  readonly address: string | null
  /** The names under which the client has logged in. Absent if it hasn't. */
  readonly user?: string
  readonly timeoutMs: number | null
  readonly idleMs: number | null
  readonly ephemerals: number | null
  readonly watches: number | null
}

/** Apache and zkcluster 0.8 don't tell persistent watches from others, hence the last two kinds. */
export const WATCH_KINDS = [
  'data',
  'children',
  'persistent',
  'recursive',
  'dataOrPersistent',
  'childrenOrPersistent',
] as const
export type WatchKind = (typeof WATCH_KINDS)[number]

export interface WatchRow {
  readonly member: number
  readonly path: string
  readonly session: string
  readonly kind: WatchKind
}

export interface EphemeralRow {
  readonly path: string
}

/** A member closes `/live` if a query is longer. */
export const QUERY_MAX_BYTES = 4096

/**
 * A query from the dashboard. `from` and `count` select the rows that the page shows. Any query may
 * also have the field `auth`, with a login in the form of an Authorization header.
 */
export type LiveQuestion =
  | {
      readonly ask: 'sessions' | 'expiries'
      readonly from: number
      readonly count: number
      readonly filter: string
    }
  | {
      readonly ask: 'watches'
      readonly from: number
      readonly count: number
      readonly path: string
      /** Selects the watches of one session. */
      readonly session?: string
    }
  | {
      readonly ask: 'ephemerals'
      readonly from: number
      readonly count: number
      readonly session: string
    }

/** A query for the `count` busiest clients and paths of the ensemble, ranked by one figure. */
export interface TopQuestion {
  readonly ask: 'top'
  readonly by: LoadFigure
  readonly count: number
}

export interface TopAnswer extends LoadRanking {
  readonly type: 'answer'
  readonly id: number
}

/** A member whose rows are missing from an answer. */
export interface MissingMember {
  readonly member: number
  readonly reason: string
}

export interface LiveAnswer<Row> {
  readonly type: 'answer'
  readonly id: number
  readonly total: number
  readonly rows: readonly Row[]
  readonly missing?: readonly MissingMember[]
  /** The users with the most matching sessions, also beyond this page of rows. */
  readonly users?: readonly { readonly user: string; readonly sessions: number }[]
}

/** The answer to a query that is invalid or not allowed. */
export interface QueryError {
  readonly type: 'answer'
  readonly id: number | null
  readonly error: string
  /** Set if the query was valid, but its sender may not read every znode. */
  readonly needsLogin?: true
}

/** The code with which a member closes `/live` when the dashboard's password has changed. */
export const PASSWORD_CHANGED = 4401

export type LiveSelfChecks = {
  readonly membership: string | null
  readonly checks: readonly unknown[]
}

interface LiveMembers {
  readonly members: readonly Member[]
  /** The members whose first query has neither been answered nor timed out, if there are any. */
  readonly awaited?: readonly number[]
}

export type LiveMessage =
  /**
   * The complete state. This is the first message, and it is sent again whenever members have been
   * removed.
   */
  | (LiveMembers & {
      readonly type: 'state'
      readonly self: number
      readonly isWritable: boolean
      readonly events: readonly LiveEvent[]
      readonly selfChecks?: LiveSelfChecks
    })
  /** Members whose state has changed. */
  | (LiveMembers & { readonly type: 'members' })
  | { readonly type: 'event'; readonly event: LiveEvent }
  /** The latest self-checks of the members, in the form of the command `ok_to_stop`. */
  | ({ readonly type: 'selfChecks' } & LiveSelfChecks)
  | LiveAnswer<SessionRow | WatchRow | EphemeralRow | ExpiryRow>
  | TopAnswer
  | QueryError
