/**
 * The messages on the WebSocket `/live` of a member, as JSON: its own state and that of the other
 * members, for the dashboard and `zk top`. Unknown values are null.
 */
import type { Figure, Top } from './top.ts'

export type Role =
  | 'leading'
  | 'following'
  | 'observing'
  | 'looking'
  | 'down'
  /** It accepts connections, but does not report its role. */
  | 'unknown'

export interface Member {
  /** 0: a server without an ensemble. */
  readonly id: number
  readonly role: Role
  readonly isVoter: boolean
  /** `host:port` for clients. Only the IP address for an observer without a server line. */
  readonly address: string | null
  /** Address of its AdminServer: `http://host:port`. */
  readonly admin: string | null
  /** `0x…`, as text: a zxid may exceed 2^53. */
  readonly zxid: string | null
  readonly epoch: number | null
  readonly isSynced: boolean
  /** Why it does not join the ensemble, or why its state is unknown. */
  readonly refusal: string | null
  /** Folders with data that the member has set aside. Absent if there are none. */
  readonly setAside?: readonly string[]
  /** Why a full or hung disk keeps it from serving or from writing. Absent if nothing does. */
  readonly diskTrouble?: string
  /** The member serves, and hears a second ensemble. */
  readonly split?: string
  /** What it refuses for lack of memory. Absent if nothing. */
  readonly memoryTrouble?: string
  /** It is `down`, although it accepts connections: its process or its machine hangs. */
  readonly isHung?: boolean
  readonly connections: number | null
  readonly sessions: number | null
  readonly znodes: number | null
  readonly dataBytes: number | null
  readonly watches?: number | null
  readonly ephemerals?: number | null
  /** Apache's members do not report it. */
  readonly memory?: Memory
  readonly readsPerSecond: number | null
  readonly writesPerSecond: number | null
  /** `p99`: the higher one of reads and writes. */
  readonly latencyMs: { readonly average: number | null; readonly p99: number | null }
  /** `p99` may cover all the time since the start. `recent` is the mean since the last report. */
  readonly fsyncMs: { readonly p99: number | null; readonly recent?: number }
  readonly eventLoopMs: { readonly p99: number | null }
  /** How much of the CPU that it can use is in use. Apache does not report it. */
  readonly utilizationPercent?: number
  /** The data or the log volume, whichever has less free space. */
  readonly disk: { readonly freeBytes: number | null; readonly sizeBytes: number | null }
  readonly uptimeMs: number | null
}

/** The values `zk_memory_…` of `mntr`. */
export interface Memory {
  readonly limitBytes: number
  readonly treeBytes: number
  readonly treeMaxBytes: number
  readonly clientsBytes: number | null
  readonly clientsMaxBytes: number | null
}

/** How a `refusal` begins that is not the member's own. */
export const NO_ADMIN_SERVER = 'its AdminServer does not answer'

export type EventKind =
  | 'role'
  | 'election'
  | 'handover'
  | 'sync'
  | 'reconfig'
  | 'refused'
  | 'down'
  | 'up'

export interface LiveEvent {
  readonly atMs: number
  readonly member: number
  readonly kind: EventKind
  readonly text: string
  /** Set if this is the last of several equal events. */
  readonly repeats?: { readonly count: number; readonly sinceMs: number }
}

const EVENTS_MAX = 200
const FOLD_MS = 10 * 60_000
/** Each of these is news, however often it happens. */
const NEVER_FOLDED: readonly EventKind[] = ['election', 'handover', 'reconfig']

/** Adds an event to a list with the newest first. It replaces a recent event that it repeats. */
export function withEvent(events: readonly LiveEvent[], event: LiveEvent): readonly LiveEvent[] {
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
  readonly member: number
  readonly session: string
  readonly address: string
  readonly timeoutMs: number | null
  readonly idleMs: number | null
  readonly ephemerals: number | null
  readonly watches: number | null
}

export interface WatchRow {
  readonly member: number
  readonly path: string
  readonly session: string
  /** Absent for a watch of the data. */
  readonly isOfChildren?: true
}

/** `from` and `count` select the rows that the page shows. */
export type Question =
  | {
      readonly ask: 'sessions'
      readonly from: number
      readonly count: number
      readonly filter: string
    }
  | {
      readonly ask: 'watches'
      readonly from: number
      readonly count: number
      readonly path: string
    }

/** The `count` clients and paths of the ensemble with the most of a figure. */
export interface TopQuestion {
  readonly ask: 'top'
  readonly by: Figure
  readonly count: number
}

export interface TopAnswer extends Top {
  readonly type: 'answer'
  readonly id: number
}

/** A member whose rows an answer lacks. */
export interface Missing {
  readonly member: number
  readonly reason: string
}

export interface Answer<Row> {
  readonly type: 'answer'
  readonly id: number
  readonly total: number
  readonly rows: readonly Row[]
  readonly missing?: readonly Missing[]
  /** Sessions that have no connection now, and so no row. */
  readonly unconnected?: number
}

/** The answer to an invalid query. */
export interface QueryError {
  readonly type: 'answer'
  readonly id: number | null
  readonly error: string
}

export type LiveMessage =
  /** The first message, and again when members have gone. */
  | {
      readonly type: 'state'
      readonly self: number
      readonly isWritable: boolean
      readonly members: readonly Member[]
      readonly events: readonly LiveEvent[]
    }
  /** Members whose state has changed. */
  | { readonly type: 'members'; readonly members: readonly Member[] }
  | { readonly type: 'event'; readonly event: LiveEvent }
  | Answer<SessionRow | WatchRow>
  | TopAnswer
  | QueryError
