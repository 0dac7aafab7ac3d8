/** The tables of users, clients and paths in `zk top`. */

import { formatBytes } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import {
  LOAD_FIGURES,
  type LoadFigure,
  type LoadRanking,
  type LoadRates,
  NEEDS_LOGIN,
  NO_USER,
  shownPath,
} from '../../lib/wire/status/top.ts'
import { formatTable } from '../table.ts'

/**
 * The minimum terminal width for showing all numeric columns next to the names. A narrower terminal
 * shows fewer columns.
 */
const WIDE_COLUMNS = 100

/** Formats the tables in at most `rows` lines, with an empty line before each. */
export function rankingLines(
  top: LoadRanking,
  by: LoadFigure,
  columns: number,
  rows: number,
): readonly string[] {
  const figures = LOAD_FIGURES.filter(name => {
    return columns >= WIDE_COLUMNS || [by, 'requests', 'bytes'].includes(name)
  })
  const heads = figures.map(name => `${name.toUpperCase()}/S${name === by ? ' v' : ''}`)
  const cells = (rates: LoadRates): readonly string[] =>
    figures.map(name => (name === 'bytes' ? formatBytes(rates[name]) : shownRate(rates[name])))
  const notes = notesOf(top)
  const shownUsers = top.users?.slice(0, Math.max(1, Math.floor((rows - notes.length) / 4) - 2))
  const users = (shownUsers ?? []).map(row => [...cells(row), escapeName(row.user ?? NO_USER)])
  const userLines = users.length === 0 ? [] : ['', ...formatTable([[...heads, 'USER'], ...users])]
  const userHead = users.length === 0 ? [] : ['USER']
  const each = Math.floor((rows - notes.length - userLines.length) / 2) - 2
  const clients = top.clients.slice(0, Math.max(1, each)).map(row => {
    const { member, session, address, user = '-' } = row
    return [
      ...cells(row),
      String(member || '-'),
      escapeName(session ?? 'several'),
      escapeName(address),
      ...userHead.map(() => escapeName(user)),
    ]
  })
  const paths = top.paths
    .slice(0, Math.max(1, 2 * each - clients.length))
    .map(row => [...cells(row), escapeName(shownPath(row))])
  return [
    ...userLines,
    ...(clients.length === 0
      ? []
      : ['', ...formatTable([[...heads, 'MEMBER', 'SESSION', 'CLIENT', ...userHead], ...clients])]),
    ...(paths.length === 0 ? [] : ['', ...formatTable([[...heads, 'PATH'], ...paths])]),
    ...notes,
  ].slice(0, Math.max(0, rows))
}

function shownRate(rate: number): string {
  return String(rate < 10 ? rate : Math.round(rate))
}

function notesOf({ missing }: LoadRanking): readonly string[] {
  const reasons = new Set(missing.map(({ reason }) => reason))
  const lines = [...reasons].map(reason => {
    const ids = missing.filter(each => each.reason === reason).map(({ member }) => member)
    const whose = ids[0] === 0 ? 'this server' : `member ${ids.join(', ')}`
    const advice = reason === NEEDS_LOGIN ? ' (ZK_ADMIN_AUTH)' : ''
    return `No clients and paths of ${whose}: ${escapeName(reason)}${advice}`
  })
  return lines.length === 0 ? [] : ['', ...lines]
}
