/**
 * The clients and paths with the most load (load.md "top"). Each member ranks its own in the answer
 * to `/commands/top`; `topOf` ranks those of the ensemble, for the dashboard and `zk top`.
 */
import { largest } from '../base/largest.ts'

/**
 * The figures by which load is ranked. `watches` counts the watches that clients set, and `events`
 * the notifications that they get.
 */
export const FIGURES = ['requests', 'writes', 'bytes', 'watches', 'events'] as const
export type Figure = (typeof FIGURES)[number]

/** The value of each figure, per second. */
export type Rates = Readonly<Record<Figure, number>>

export interface ClientRates extends Rates {
  /** The client's address, which includes the port if the row belongs to a session. */
  readonly address: string
  /**
   * The session id. It is null in a summary row, which adds up the connections from this address
   * that have ended or were too many to list.
   */
  readonly session: string | null
}

export interface PathRates extends Rates {
  readonly path: string
  /** True if the row sums up all znodes below the path that have no row of their own. */
  readonly below: boolean
}

/** The answer of one member. */
export interface MemberTop {
  /** The length of the measured period. It is 0 if the member has only just begun to count. */
  readonly seconds: number
  readonly clients: readonly ClientRates[]
  readonly paths: readonly PathRates[]
}

export interface Top {
  /** False while a member has only just begun to count. */
  readonly isMeasured: boolean
  readonly clients: readonly (ClientRates & { readonly member: number })[]
  readonly paths: readonly PathRates[]
  /** Members whose clients are not counted. */
  readonly missing: readonly { readonly member: number; readonly reason: string }[]
}

/**
 * A member measures the load of clients and paths only on demand. After each `top` query, it keeps
 * measuring for this long.
 */
export const COUNTS_FOR_MS = 10_000
/** A member reports this many clients for each figure. */
export const CLIENTS_MAX = 50

type Json = Readonly<Record<string, unknown>>

/** Each member's answer to `top`, or undefined if it didn't answer. */
export type TopAnswers = Iterable<readonly [member: number, answer: Json | undefined]>

export function topOf(answers: TopAnswers, by: Figure, count: number): Top {
  const clients: Top['clients'][number][] = []
  const paths = new Map<string, PathRates>()
  const missing: Top['missing'][number][] = []
  let isMeasured = true
  for (const [member, answer] of answers) {
    const reason = answerProblem(member, answer)
    if (reason !== undefined) missing.push({ member, reason })
    if (reason !== undefined || answer === undefined) continue
    if (answer['seconds'] === 0) isMeasured = false
    for (const row of rowsOf(answer['clients'])) {
      const session = typeof row['session'] === 'string' ? row['session'] : null
      clients.push({ member, address: String(row['address']), session, ...sumOf(row) })
    }
    for (const row of rowsOf(answer['paths'])) {
      const [path, below] = [String(row['path']), row['below'] === true]
      const key = `${below} ${path}`
      paths.set(key, { path, below, ...sumOf(row, paths.get(key)) })
    }
  }
  const sizeOf = (rates: Rates): number => rates[by]
  return {
    isMeasured,
    clients: largest(clients, count, sizeOf),
    paths: largest(grouped([...paths.values()], ''), count, sizeOf),
    missing,
  }
}

/**
 * Sibling znodes with a similar load are merged into one row if there are at least MANY_SIBLINGS.
 * If their load is light, FEW_SIBLINGS are enough.
 */
const MANY_SIBLINGS = 8
const FEW_SIBLINGS = 3
const LIGHT: Rates = { requests: 20, writes: 20, bytes: 20_000, watches: 20, events: 20 }
/**
 * A znode isn't merged with its siblings if any of its figures is more than this many times their
 * median.
 */
const OUTSTANDING = 4

/**
 * Merges the rows of similar siblings at and below `parent` ('' for the root). For example, each
 * new lock znode has a new name, so a row for one of them would be meaningless. We merge here too,
 * because a single member may see too few of the siblings to merge them.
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

function likeSiblings<T extends Rates>(siblings: readonly T[], isRoot: boolean): readonly T[] {
  let like = siblings
  for (const figure of FIGURES) {
    const median = siblings.map(each => each[figure]).sort((a, b) => a - b)[siblings.length >> 1]
    like = like.filter(each => each[figure] <= OUTSTANDING * Math.max(1, median ?? 0))
  }
  // Merge children of the root only if there are many and their load is light, because they usually
  // belong to different applications.
  if (like.length >= MANY_SIBLINGS && !isRoot) return like
  const light = like.filter(each => FIGURES.every(figure => each[figure] <= LIGHT[figure]))
  return light.length >= (isRoot ? MANY_SIBLINGS : FEW_SIBLINGS) ? light : []
}

function totalOf(rows: readonly Rates[]): Rates {
  return rows.reduce((sum, row) => sumOf(row, sum), sumOf({}))
}

function answerProblem(member: number, answer: Json | undefined): string | undefined {
  if (answer === undefined) return 'its AdminServer does not answer'
  const { error, server_id: id } = answer
  if (typeof error === 'string') {
    const isUnknown = error.startsWith('Unknown command')
    return isUnknown ? 'it is Apache ZooKeeper or an earlier release' : 'it serves no clients'
  }
  // Check the id, because with several members on one machine, a different member may listen at
  // that address.
  return member === 0 || id === member
    ? undefined
    : 'another member has the port of its AdminServer'
}

function rowsOf(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.filter(row => typeof row === 'object' && row !== null) : []
}

function sumOf(row: Json, other?: Rates): Rates {
  const sum = (figure: Figure): number => {
    return Math.round(((Number(row[figure]) || 0) + (other?.[figure] ?? 0)) * 10) / 10
  }
  return Object.fromEntries(FIGURES.map(figure => [figure, sum(figure)])) as Rates
}

/** Formats the path of a row. The znodes below `/app` appear as `/app/*`. */
export function shownPath({ path, below }: PathRates): string {
  return below ? `${path === '/' ? '' : path}/*` : path
}
