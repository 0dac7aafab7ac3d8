/** Outcomes as text. */
import { isLost, type Outcome, type Row } from './outcome.ts'

const COLUMNS = ['told', 'moved', 'expired', 'gone', 'late', 'pause'] as const

export const LEGEND: string = `A session is named LIBRARY-TIMEOUT-TRAFFIC-on-MEMBER. Times are seconds since the fault.
  told     first disconnection        gone   its ephemeral is deleted
  moved    last reconnection          late   how long it relied on the deleted ephemeral
  expired  its client says so         pause  longest time without a write
  !        only Apache kept it`

export function summaryOf(kind: string, { rows, pauseMs, violations, began }: Outcome): string {
  const count = (isSo: (row: Row) => boolean): number => rows.filter(isSo).length
  return [
    `${kind.padEnd(6)} ${rows.length} sessions`,
    `${count(row => row.toldMs !== undefined)} disconnected`,
    `${count(isLost)} expired`,
    `${count(row => row.lateMs !== undefined)} told late`,
    `${violations.length} violations`,
    `pause ${seconds(pauseMs)}`,
    `fault at ${began.toISOString().slice(11)}`,
  ].join(', ')
}

/** One line for each session, with the outcomes side by side. */
export function tableOf(outcomes: ReadonlyMap<string, Outcome>): readonly string[] {
  const line = (name: string, groups: readonly (readonly string[])[]): string => {
    const texts = groups.map(cells => cells.map(cell => cell.padStart(8)).join(''))
    return [name.padEnd(29), ...texts].join(' |')
  }
  const all = [...outcomes.values()]
  const lines = (all[0]?.rows ?? []).map(({ name }, i) => {
    const rows = all.map(outcome => outcome.rows[i]!)
    const mark = isLost(rows[0]!) && !rows.every(isLost) ? ' !' : ''
    const cells = rows.map(row => COLUMNS.map(column => seconds(row[`${column}Ms`])))
    return line(name + mark, cells)
  })
  const heads = all.map(() => COLUMNS)
  return [line([...outcomes.keys()].join(' | '), heads), ...lines]
}

function seconds(ms: number | undefined): string {
  return ms === undefined ? '-' : (ms / 1000).toFixed(1)
}
