/** Answers the dashboard's queries about sessions and watches, one page of rows at a time. */
import { hostAndPort } from '../../../lib/base/java-format.ts'
import { largestItems } from '../../../lib/base/largest.ts'
import type { TextPieces } from '../../../lib/base/time-slicer.ts'
import { hex, type SessionId } from '../../../lib/wire/ids.ts'
import type { MissingMember, SessionRow, WatchRow } from '../../../lib/wire/live.ts'
import { LOAD_FIGURES, type LoadFigure } from '../../../lib/wire/top.ts'
import { mapLazily } from '../../admin/lazy-collections.ts'
import type { AdminView, ConnectionView, LazyGroups } from '../../admin/view.ts'
import type { MemberClientLists, RemoteSession, RemoteWatches } from './remote-clients.ts'

export const LIVE_QUERIES = ['sessions', 'watches', 'top', 'expiries'] as const

export interface ParsedLiveQuery {
  readonly ask: (typeof LIVE_QUERIES)[number]
  /** A login, in the form of an Authorization header. */
  readonly auth?: string
  readonly id: number
  readonly from: number
  readonly count: number
  /** For a query about sessions, a part of an address, session id or user name. */
  readonly filter: string
  /** For a query about watches, the root of the subtree. */
  readonly path: string
  /**
   * For a query that ranks clients and paths by load, the figure to sort by, such as `requests` or
   * `bytes`.
   */
  readonly by: LoadFigure
}

const ROWS_MAX = 1000
const ROWS = 100
const USERS_MAX = 20
/**
 * Paths in a result are cut to this length, because a client may watch a path that is a megabyte
 * long.
 */
const PATH_MAX_LENGTH = 1000
/** A query pauses after this many entries, so that the member can do other work. */
const STEP = 256

/** Parses a query. If it is invalid, returns the error message. */
export function parseLiveQuery(text: string): ParsedLiveQuery | string {
  let given: unknown
  try {
    given = JSON.parse(text)
  } catch {
    return 'a query is a JSON object'
  }
  if (typeof given !== 'object' || given === null) return 'a query is a JSON object'
  const {
    ask,
    auth,
    id,
    from = 0,
    count = ROWS,
    filter = '',
    path = '/',
    by = 'requests',
  } = given as Partial<ParsedLiveQuery>
  if (!isCount(id)) return 'id: expected a whole number'
  if (ask === undefined || !LIVE_QUERIES.includes(ask))
    return 'ask: expected sessions, watches, top or expiries'
  if (!LOAD_FIGURES.includes(by)) return `by: expected one of ${LOAD_FIGURES.join(', ')}`
  if (!isCount(from) || !isCount(count)) return 'from and count: expected whole numbers'
  if (typeof filter !== 'string' || typeof path !== 'string')
    return 'filter and path: expected strings'
  if (auth !== undefined && typeof auth !== 'string') return 'auth: expected a string'
  return {
    ask,
    id,
    from,
    count: Math.min(count, ROWS_MAX),
    filter,
    path,
    by,
    ...(auth && { auth }),
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

/**
 * Answers a query about sessions or watches. The rows for this member's clients come first. The
 * rows for the clients of other members (`others`) follow.
 */
export function answerLiveQuery(
  view: AdminView,
  question: ParsedLiveQuery,
  nowMs: number,
  others: readonly MemberClientLists[] = [],
): TextPieces {
  return question.ask === 'sessions'
    ? sessionRows(view, question, nowMs, others)
    : watchRows(view, question, others)
}

function answerText(
  id: number,
  total: number,
  rows: readonly object[],
  missing: MissingMember[],
  unconnected: number = 0,
  users: ReadonlyMap<string, number> = new Map(),
): string {
  const most = largestItems([...users], USERS_MAX, ([, sessions]) => sessions)
  return JSON.stringify({
    type: 'answer',
    id,
    total,
    rows,
    ...(missing.length > 0 && { missing }),
    ...(unconnected > 0 && { unconnected }),
    ...(most.length > 0 && { users: most.map(([user, sessions]) => ({ user, sessions })) }),
  })
}

type Found = RemoteSession & Pick<SessionRow, 'member' | 'idleMs' | 'watches'>

function* sessionRows(
  view: AdminView,
  { id, from, count, filter }: ParsedLiveQuery,
  nowMs: number,
  others: readonly MemberClientLists[],
): TextPieces {
  const self = view.quorum()?.peerId ?? 0
  const wanted = filter.trim().toLowerCase()
  const found: Found[] = []
  const missing: MissingMember[] = []
  let total = 0
  let seen = 0
  const users = new Map<string, number>()
  const isShown = (user: string = ''): boolean => {
    if (user !== '') users.set(user, (users.get(user) ?? 0) + 1)
    return total++ >= from && found.length < count
  }
  for (const connection of view.connections()) {
    if (++seen % STEP === 0) yield ''
    if (connection.sessionId === 0n) continue
    // Build the text to search only if there is a filter, because building it is the slowest part
    // of this loop.
    if (wanted !== '' && !nameOf(sessionOf(connection)).includes(wanted)) continue
    if (!isShown(count > 0 ? connection.user?.() : '')) continue
    const { lastResponseAtMs: atMs } = connection
    const idleMs = atMs === 0 ? null : Math.max(0, Math.round(nowMs - atMs))
    found.push({ ...sessionOf(connection), member: self, idleMs, watches: null })
  }
  for (const { member, sessions, watches } of others) {
    if ('reason' in sessions) missing.push(sessions)
    for (const session of 'reason' in sessions ? [] : sessions) {
      if (++seen % STEP === 0) yield ''
      if ((wanted !== '' && !nameOf(session).includes(wanted)) || !isShown(session.user)) continue
      const watched = 'reason' in watches ? null : watchCount(watches, hex(session.sessionId))
      // We can't compute the idle time of a session on another member. That member records the time
      // of the last reply with its own clock, which can't be compared with ours.
      found.push({ ...session, member, idleMs: null, watches: watched })
    }
  }
  const shown = new Set(found.map(({ sessionId }) => sessionId))
  const ephemerals = yield* countOf(view.ephemerals(), shown)
  const watches = yield* countOf(view.watchesBySession(), shown)
  const ofChildren = yield* countOf(view.childWatchesBySession(), shown)
  const rows = found.map(
    ({ sessionId, ...row }): SessionRow => ({
      ...row,
      session: hex(sessionId),
      ephemerals: ephemerals.get(sessionId) ?? 0,
      watches:
        row.member === self
          ? (watches.get(sessionId) ?? 0) + (ofChildren.get(sessionId) ?? 0)
          : row.watches,
    }),
  )
  const isComplete = count > 0 && wanted === '' && missing.length === 0
  const unconnected = isComplete ? view.sessionCounts().global - total : 0
  yield answerText(id, total, rows, missing, unconnected, users)
}

function watchCount({ data, children }: RemoteWatches, session: string): number {
  return (data.get(session)?.length ?? 0) + (children?.get(session)?.length ?? 0)
}

function sessionOf({
  sessionId,
  remote,
  sessionTimeoutMs,
  user: userOf,
}: ConnectionView): RemoteSession {
  const address = hostAndPort(remote.address, remote.port)
  const user = userOf?.()
  return { sessionId, address, ...(user && { user }), timeoutMs: sessionTimeoutMs }
}

function nameOf({ sessionId, address, user = '' }: RemoteSession): string {
  return `${hex(sessionId)} ${address} ${user.toLowerCase()}`
}

function* countOf(
  groups: LazyGroups<SessionId, string>,
  wanted: ReadonlySet<SessionId>,
): Generator<string, ReadonlyMap<SessionId, number>> {
  const counts = new Map<SessionId, number>()
  // Don't count anything if no session is wanted. An idle dashboard page sends queries for zero
  // rows, just to see whether the member still answers.
  if (wanted.size === 0) return counts
  let seen = 0
  for (const [session, paths] of groups) {
    if (++seen % STEP === 0) yield ''
    if (!wanted.has(session)) continue
    const all = paths[Symbol.iterator]()
    let count = 0
    while (all.next().done !== true) if (++count % STEP === 0) yield ''
    counts.set(session, count)
  }
  return counts
}

function* watchRows(
  view: AdminView,
  { id, from, count, path }: ParsedLiveQuery,
  others: readonly MemberClientLists[],
): TextPieces {
  const self = view.quorum()?.peerId ?? 0
  const below = path.endsWith('/') ? path : `${path}/`
  const isWanted = (watched: string): boolean => watched === path || watched.startsWith(below)
  const rows: WatchRow[] = []
  const missing: MissingMember[] = []
  let total = 0
  let seen = 0
  const isShown = (): boolean => total++ >= from && rows.length < count
  for (const [watched, sessions] of view.watchesByPath()) {
    if (++seen % STEP === 0) yield ''
    for (const session of isWanted(watched) ? sessions : []) {
      if (++seen % STEP === 0) yield ''
      if (isShown()) rows.push({ member: self, path: shortPath(watched), session: hex(session) })
    }
  }
  function* add(
    member: number,
    lists: Iterable<readonly [string, Iterable<string>]>,
    kind: Pick<WatchRow, 'isOfChildren'>,
  ): TextPieces {
    for (const [session, paths] of lists) {
      for (const watched of paths) {
        if (++seen % STEP === 0) yield ''
        if (isWanted(watched) && isShown())
          rows.push({ member, path: shortPath(watched), session, ...kind })
      }
    }
  }
  const own = mapLazily(view.childWatchesBySession(), ([id, paths]) => [hex(id), paths] as const)
  yield* add(self, own, { isOfChildren: true })
  for (const { member, watches } of others) {
    if ('reason' in watches) {
      missing.push(watches)
      continue
    }
    yield* add(member, watches.data, {})
    if (watches.children !== undefined) yield* add(member, watches.children, { isOfChildren: true })
    else missing.push({ member, reason: 'it does not list watches of children' })
  }
  yield answerText(id, total, rows, missing)
}

function shortPath(path: string): string {
  return path.length > PATH_MAX_LENGTH ? `${path.slice(0, PATH_MAX_LENGTH)}…` : path
}
