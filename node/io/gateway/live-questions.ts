/** Answers the dashboard's queries about sessions and watches, one page of rows at a time. */
import { hostAndPort } from '../../../lib/base/java-format.ts'
import { largestItems } from '../../../lib/base/largest.ts'
import type { TextPieces } from '../../../lib/base/time-slicer.ts'
import { hex, type SessionId } from '../../../lib/wire/ids.ts'
import type {
  EphemeralRow,
  MissingMember,
  SessionRow,
  WatchRow,
} from '../../../lib/wire/status/live.ts'
import { LOAD_FIGURES, type LoadFigure } from '../../../lib/wire/status/top.ts'
import { upToInitialSize } from '../../admin/lazy-collections.ts'
import type { AdminView, ConnectionView, KindOfWatch, SessionWatches } from '../../admin/view.ts'
import type { MemberClientLists, RemoteSession } from './remote-clients.ts'

export const LIVE_QUERIES = ['sessions', 'watches', 'ephemerals', 'top', 'expiries'] as const

export interface ParsedLiveQuery {
  readonly ask: (typeof LIVE_QUERIES)[number]
  /** A login, in the form of an Authorization header. */
  readonly auth?: string
  readonly id: number
  readonly from: number
  readonly count: number
  /**
   * For a query about sessions, a part of an address, session id or user name, or of the path of an
   * ephemeral znode if it starts with a slash.
   */
  readonly filter: string
  /** For a query about watches, a part of the path. */
  readonly path: string
  /** For a query about watches or ephemerals, the session in hex, or '' for all sessions. */
  readonly session: string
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
    session = '',
    by = 'requests',
  } = given as Partial<ParsedLiveQuery>
  if (!isCount(id)) return 'id: expected a whole number'
  if (ask === undefined || !LIVE_QUERIES.includes(ask))
    return 'ask: expected sessions, watches, ephemerals, top or expiries'
  if (!LOAD_FIGURES.includes(by)) return `by: expected one of ${LOAD_FIGURES.join(', ')}`
  if (!isCount(from) || !isCount(count)) return 'from and count: expected whole numbers'
  if (typeof filter !== 'string' || typeof path !== 'string')
    return 'filter and path: expected strings'
  if (typeof session !== 'string') return 'session: expected a string'
  if (auth !== undefined && typeof auth !== 'string') return 'auth: expected a string'
  return {
    ask,
    id,
    from,
    count: Math.min(count, ROWS_MAX),
    filter,
    path,
    session,
    by,
    ...(auth && { auth }),
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

/**
 * Answers a query about sessions, watches or ephemerals. The rows for this member's clients come
 * first. The rows for the clients of other members (`others`) follow.
 */
export function answerLiveQuery(
  view: AdminView,
  question: ParsedLiveQuery,
  nowMs: number,
  others: readonly MemberClientLists[] = [],
): TextPieces {
  if (question.ask === 'ephemerals') return ephemeralRows(view, question)
  return question.ask === 'sessions'
    ? sessionRows(view, question, nowMs, others)
    : watchRows(view, question, others)
}

function answerText(
  id: number,
  total: number,
  rows: readonly object[],
  missing: readonly MissingMember[] = [],
  users: ReadonlyMap<string, number> = new Map(),
): string {
  const most = largestItems([...users], USERS_MAX, ([, sessions]) => sessions)
  return JSON.stringify({
    type: 'answer',
    id,
    total,
    rows,
    ...(missing.length > 0 && { missing }),
    ...(most.length > 0 && { users: most.map(([user, sessions]) => ({ user, sessions })) }),
  })
}

type Found = Omit<SessionRow, 'session' | 'ephemerals'> & { readonly sessionId: SessionId }

function* sessionRows(
  view: AdminView,
  { id, from, count, filter }: ParsedLiveQuery,
  nowMs: number,
  others: readonly MemberClientLists[],
): TextPieces {
  const self = view.quorum()?.peerId ?? 0
  const wanted = filter.trim().toLowerCase()
  const owners = wanted.startsWith('/') ? yield* ownersOf(view, wanted) : undefined
  const isWanted = (session: Pick<Found, 'sessionId' | 'address' | 'user'>): boolean =>
    owners?.has(session.sessionId) ?? (wanted === '' || nameOf(session).includes(wanted))
  const found: Found[] = []
  const missing: MissingMember[] = []
  const connected = new Set<SessionId>()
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
    connected.add(connection.sessionId)
    // Build the text to search only if there is a filter, because building it is the slowest part
    // of this loop.
    if (wanted !== '' && !isWanted(sessionOf(connection))) continue
    if (!isShown(count > 0 ? connection.user?.() : '')) continue
    const { lastResponseAtMs: atMs } = connection
    const idleMs = atMs === 0 ? null : Math.max(0, Math.round(nowMs - atMs))
    found.push({ ...sessionOf(connection), member: self, idleMs, watches: null })
  }
  for (const { member, sessions, watches } of others) {
    if ('reason' in sessions) missing.push(sessions)
    for (const session of 'reason' in sessions ? [] : sessions) {
      if (++seen % STEP === 0) yield ''
      connected.add(session.sessionId)
      if (!isWanted(session) || !isShown(session.user)) continue
      const watched =
        'reason' in watches ? null : (watches.bySession.get(session.sessionId)?.length ?? 0)
      // We can't compute the idle time of a session on another member. That member records the time
      // of the last reply with its own clock, which can't be compared with ours.
      found.push({ ...session, member, idleMs: null, watches: watched })
    }
  }
  // A session keeps its locks without a connection, until it expires.
  for (const [sessionId, timeoutMs] of count > 0 ? upToInitialSize(view.sessionTimeouts()) : []) {
    if (++seen % STEP === 0) yield ''
    if (connected.has(sessionId) || !isWanted({ sessionId, address: null }) || !isShown()) continue
    found.push({ sessionId, address: null, timeoutMs, member: null, idleMs: null, watches: null })
  }
  const shown = new Set(found.map(({ sessionId }) => sessionId))
  const ephemerals = yield* countOf(view.ephemerals(), shown)
  const watches = yield* countOf(view.watches(), shown)
  const rows = found.map(
    ({ sessionId, ...row }): SessionRow => ({
      ...row,
      session: hex(sessionId),
      ephemerals: ephemerals.get(sessionId) ?? 0,
      watches: row.member === self ? (watches.get(sessionId) ?? 0) : row.watches,
    }),
  )
  yield answerText(id, total, rows, missing, users)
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

function nameOf({
  sessionId,
  address,
  user,
}: Pick<Found, 'sessionId' | 'address' | 'user'>): string {
  return `${hex(sessionId)} ${address ?? ''} ${user?.toLowerCase() ?? ''}`
}

/** Finds the sessions that own an ephemeral znode whose path matches a lower-case filter. */
function* ownersOf(view: AdminView, wanted: string): Generator<string, ReadonlySet<SessionId>> {
  const owners = new Set<SessionId>()
  let seen = 0
  for (const [session, paths] of view.ephemerals()) {
    for (const path of paths) {
      if (++seen % STEP === 0) yield ''
      if (isMatch(path.toLowerCase(), wanted)) owners.add(session)
    }
  }
  return owners
}

/** The filter `/locks/` matches `/locks` itself too. */
function isMatch(path: string, wanted: string): boolean {
  return `${path}/`.includes(wanted)
}

/** A recursive watch also matches the paths below it, because it fires for them. */
function isMatchingWatch([watched, kind]: KindOfWatch, wanted: string): boolean {
  if (wanted === '' || wanted === '/') return true
  const path = watched.toLowerCase()
  const below = path === '/' ? path : `${path}/`
  return isMatch(path, wanted) || (kind === 'recursive' && wanted.startsWith(below))
}

function* countOf(
  groups: Iterable<readonly [SessionId, Iterable<unknown>]>,
  wanted: ReadonlySet<SessionId>,
): Generator<string, ReadonlyMap<SessionId, number>> {
  const counts = new Map<SessionId, number>()
  // Don't count anything if no session is wanted. An idle dashboard page sends queries for zero
  // rows, just to see whether the member still answers.
  if (wanted.size === 0) return counts
  let seen = 0
  for (const [session, items] of groups) {
    if (++seen % STEP === 0) yield ''
    if (!wanted.has(session)) continue
    const all = items[Symbol.iterator]()
    let count = counts.get(session) ?? 0
    while (all.next().done !== true) if (++count % STEP === 0) yield ''
    counts.set(session, count)
  }
  return counts
}

/** Every member knows all ephemeral znodes, so the others aren't needed. */
function* ephemeralRows(
  view: AdminView,
  { id, from, count, session }: ParsedLiveQuery,
): TextPieces {
  const rows: EphemeralRow[] = []
  let total = 0
  let seen = 0
  for (const [owner, paths] of view.ephemerals()) {
    if (++seen % STEP === 0) yield ''
    for (const path of session === '' || hex(owner) === session ? paths : []) {
      if (++seen % STEP === 0) yield ''
      if (total++ >= from && rows.length < count) rows.push({ path: shortPath(path) })
    }
  }
  yield answerText(id, total, rows)
}

function* watchRows(
  view: AdminView,
  { id, from, count, path, session: wantedSession }: ParsedLiveQuery,
  others: readonly MemberClientLists[],
): TextPieces {
  const wanted = path.trim().toLowerCase()
  const rows: WatchRow[] = []
  const missing: MissingMember[] = []
  let total = 0
  let seen = 0
  function* add(member: number, lists: SessionWatches): TextPieces {
    for (const [sessionId, watches] of lists) {
      if (++seen % STEP === 0) yield ''
      const session = hex(sessionId)
      for (const watch of wantedSession === '' || session === wantedSession ? watches : []) {
        if (++seen % STEP === 0) yield ''
        if (isMatchingWatch(watch, wanted) && total++ >= from && rows.length < count)
          rows.push({ member, path: shortPath(watch[0]), session, kind: watch[1] })
      }
    }
  }
  yield* add(view.quorum()?.peerId ?? 0, view.watches())
  for (const { member, watches } of others) {
    if ('reason' in watches) {
      missing.push(watches)
      continue
    }
    yield* add(member, watches.bySession)
    if (!watches.hasChildWatches)
      missing.push({ member, reason: 'it does not list watches of children' })
  }
  yield answerText(id, total, rows, missing)
}

function shortPath(path: string): string {
  return path.length > PATH_MAX_LENGTH ? `${path.slice(0, PATH_MAX_LENGTH)}…` : path
}
