/**
 * Ranks the clients and paths that cause the most load (load.md "top"). Each member returns its own
 * ranking from `/commands/top`. `rankLoad` combines these into a ranking for the whole ensemble,
 * which the dashboard and `zk top` show.
 */

import { largestItems } from '../../base/largest.ts'
import { saysUnknownCommand } from './apache-sentences.ts'

/**
 * The figures by which load is ranked. `watches` counts the watches that clients set, and `events`
 * the notifications that they get.
 */
export const LOAD_FIGURES = ['requests', 'writes', 'bytes', 'watches', 'events'] as const
export type LoadFigure = (typeof LOAD_FIGURES)[number]

/** The rate per second of each of the `LOAD_FIGURES`. */
export type LoadRates = Readonly<Record<LoadFigure, number>>

export interface ClientRates extends LoadRates {
  /** The client's address, which includes the port if the row belongs to a session. */
  readonly address: string
  /**
   * The session id, or null in a summary row. A summary row adds up the connections from one IP
   * address that have no row of their own, because they have ended or there were too many.
   */
  readonly session: string | null
  /** The names under which the client has logged in. Absent if it hasn't. */
  readonly user?: string
}

export interface UserRates extends LoadRates {
  /** Null for all clients that haven't logged in. */
  readonly user: string | null
}

export interface PathRates extends LoadRates {
  readonly path: string
  /** True if the row sums up all znodes below the path that have no row of their own. */
  readonly below: boolean
}

/** One member's answer to the `top` command. */
export interface MemberLoadRanking {
  /** The length of the measured period. It is 0 if the member has only just begun to count. */
  readonly seconds: number
  readonly clients: readonly ClientRates[]
  readonly users: readonly UserRates[]
  readonly paths: readonly PathRates[]
}

export interface LoadRanking {
  /** False if any member has only just begun to measure its load, and has no rates yet. */
  readonly isMeasured: boolean
  readonly clients: readonly (ClientRates & { readonly member: number })[]
  /** The load by user. It is absent if no busy client has logged in. */
  readonly users?: readonly UserRates[]
  readonly paths: readonly PathRates[]
  /** Members whose clients are not counted. */
  readonly missing: readonly { readonly member: number; readonly reason: string }[]
}

/**
 * A member measures the load per client and per path only on demand. After each `top` query, it
 * keeps measuring for this long.
 */
export const LOAD_MEASURING_MS = 10_000
/** For each of the `LOAD_FIGURES`, a member reports at most this many of its busiest clients. */
export const RANKED_CLIENTS_MAX = 50

/** Stands for the users of load that a member hasn't divided by user. */
export const UNKNOWN_USER = '(unknown)'
/** How tables show the clients that haven't logged in. */
export const NO_USER = '(not logged in)'

/** Why the clients and paths of a member are missing. */
export const NEEDS_LOGIN = 'they need a login that may read every znode'

type Json = Readonly<Record<string, unknown>>

/** Each member's answer to `top`, or undefined if it didn't answer. */
export type TopAnswers = Iterable<readonly [member: number, answer: Json | undefined]>

export function rankLoad(answers: TopAnswers, by: LoadFigure, count: number): LoadRanking {
  const clients: LoadRanking['clients'][number][] = []
  const paths = new Map<string, PathRates>()
  const users = new Map<string | null, UserRates>()
  const missing: LoadRanking['missing'][number][] = []
  let isMeasured = true
  for (const [member, answer] of answers) {
    const reason = answerProblem(member, answer)
    if (reason !== undefined) missing.push({ member, reason })
    if (reason !== undefined || answer === undefined) continue
    if (answer['seconds'] === 0) isMeasured = false
    for (const row of rowsOf(answer['clients'])) {
      const session = typeof row['session'] === 'string' ? row['session'] : null
      const user = typeof row['user'] === 'string' && { user: row['user'] }
      clients.push({ member, address: String(row['address']), session, ...user, ...sumOf(row) })
    }
    const hasUsers = answer['users'] !== undefined
    for (const row of rowsOf(answer[hasUsers ? 'users' : 'clients'])) {
      const name = typeof row['user'] === 'string' ? row['user'] : null
      const user = hasUsers ? name : UNKNOWN_USER
      users.set(user, { user, ...sumOf(row, users.get(user)) })
    }
    for (const row of rowsOf(answer['paths'])) {
      const [path, below] = [String(row['path']), row['below'] === true]
      const key = `${below} ${path}`
      paths.set(key, { path, below, ...sumOf(row, paths.get(key)) })
    }
  }
  const hasLogins = [...users.keys()].some(user => user !== null && user !== UNKNOWN_USER)
  const sizeOf = (rates: LoadRates): number => rates[by]
  return {
    isMeasured,
    clients: largestItems(clients, count, sizeOf),
    ...(hasLogins && { users: largestItems([...users.values()], count, sizeOf) }),
    paths: largestItems(grouped([...paths.values()], ''), count, sizeOf),
    missing,
  }
}

/**
 * Sibling znodes with a similar load are merged into one row if there are at least `MANY_SIBLINGS`
 * of them. If their load is light, `FEW_SIBLINGS` of them are enough.
 */
const MANY_SIBLINGS = 8
const FEW_SIBLINGS = 3
const LIGHT: LoadRates = { requests: 20, writes: 20, bytes: 20_000, watches: 20, events: 20 }
/**
 * A znode keeps its own row if one of its rates exceeds the median of its siblings by more than
 * this factor.
 */
const OUTSTANDING = 4

/**
 * Merges the rows of sibling znodes that have a similar load, in the subtree `parent` ('' for the
 * root). Separate rows for such siblings are of little use. For example, each attempt to take a
 * lock creates a znode with a new name. Each member merges its own rows too, but a single member
 * may see too few of the siblings to merge them.
 */
function grouped(rows: readonly PathRates[], parent: string): readonly PathRates[] {
  const path = parent || '/'
  const own = rows.filter(row => row.path.length <= path.length)
  const byChild = new Map<string, PathRates[]>()
  for (const row of rows.filter(each => !own.includes(each))) {
    const end = row.path.indexOf('/', parent.length + 1)
    const child = end < 0 ? row.path : row.path.slice(0, end)
    byChild.set(child, [...(byChild.get(child) ?? []), row])
  }
  const children = [...byChild].map(([child, rows]) => ({ child, rows, ...totalOf(rows) }))
  const folded = likeSiblings(children, parent === '')
  const kept = children.flatMap(each =>
    folded.includes(each) ? [] : grouped(each.rows, each.child),
  )
  if (folded.length === 0) return [...own, ...kept]
  const sum = totalOf([...folded, ...own.filter(({ below }) => below)])
  return [...own.filter(({ below }) => !below), { path, below: true, ...sum }, ...kept]
}

function likeSiblings<T extends LoadRates>(siblings: readonly T[], isRoot: boolean): readonly T[] {
  let like = siblings
  for (const figure of LOAD_FIGURES) {
    const median = siblings.map(each => each[figure]).sort((a, b) => a - b)[siblings.length >> 1]
    like = like.filter(each => each[figure] <= OUTSTANDING * Math.max(1, median ?? 0))
  }
  // The root's children usually belong to different applications. So merge them only if there are
  // many of them and their load is light.
  if (like.length >= MANY_SIBLINGS && !isRoot) return like
  const light = like.filter(each => LOAD_FIGURES.every(figure => each[figure] <= LIGHT[figure]))
  return light.length >= (isRoot ? MANY_SIBLINGS : FEW_SIBLINGS) ? light : []
}

function totalOf(rows: readonly LoadRates[]): LoadRates {
  return rows.reduce((sum, row) => sumOf(row, sum), sumOf({}))
}

function answerProblem(member: number, answer: Json | undefined): string | undefined {
  if (answer === undefined) return 'its AdminServer does not answer'
  const { error, server_id: id } = answer
  if (answer['needs_login'] === true && typeof error === 'string') return NEEDS_LOGIN
  if (typeof error === 'string') {
    const isUnknown = saysUnknownCommand(error)
    return isUnknown ? 'it is Apache ZooKeeper or an earlier release' : 'it serves no clients'
  }
  // Check that the answer comes from the expected member. If several members run on one machine,
  // another one may be listening on the port that was queried.
  return member === 0 || id === member
    ? undefined
    : 'another member has the port of its AdminServer'
}

function rowsOf(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.filter(row => typeof row === 'object' && row !== null) : []
}

function sumOf(row: Json, other?: LoadRates): LoadRates {
  const sum = (figure: LoadFigure): number => {
    return Math.round(((Number(row[figure]) || 0) + (other?.[figure] ?? 0)) * 10) / 10
  }
  return Object.fromEntries(LOAD_FIGURES.map(figure => [figure, sum(figure)])) as LoadRates
}

/** Formats the path of a row. The znodes below `/app` appear as `/app/*`. */
export function shownPath({ path, below }: PathRates): string {
  return below ? `${path === '/' ? '' : path}/*` : path
}
