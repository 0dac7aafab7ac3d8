/** Where a play on zkcluster was worse than the same play on Apache. */
import { isLost, type Outcome, type Row } from './outcome.ts'
import type { Scene } from './scene-definition.ts'

/** One tick. The fault meets the members' timers at any phase, and clients wait at random. */
const PAUSE_TOLERANCE_MS = 2000
/** Half a tick, the interval in which followers report their sessions. */
const END_TOLERANCE_MS = 1000

type Measure = (rows: readonly Row[]) => number

/** The figures of each measure that is worse. Counts have no tolerance. */
export function compare(
  expects: Scene['expects'],
  ours: Outcome,
  apache: Outcome,
  { endToleranceMs = END_TOLERANCE_MS, mayExpire, mayReconnect }: Partial<Scene> = {},
): Map<string, string> {
  const worse = new Map<string, string>()
  const check = (what: string, our = 0, their = 0, tolerance = 0): void => {
    if (our <= their + tolerance) return
    worse.set(what, `${Math.round(our)}, with Apache ${Math.round(their)}`)
  }
  const measure = (what: string, of: Measure, tolerance = 0): void => {
    check(what, of(ours.rows), of(apache.rows), tolerance)
  }
  if (expects === 'told') return worse
  measure('expired sessions', rows => rows.filter(isLost).length)
  for (const [i, row] of ours.rows.entries()) {
    if (mayExpire?.(row) === true) continue
    if (isLost(row) && !isLost(apache.rows[i]!)) worse.set(row.name, 'expired, and Apache kept it')
  }
  if (expects === 'ends') {
    const ends: Measure = rows => meanOf(rows.map(row => row.goneMs))
    measure('mean time until an ephemeral is gone, in ms', ends, endToleranceMs)
  } else if (expects === 'stays') {
    const isCut = (row: Row): boolean => row.toldMs !== undefined && mayReconnect?.(row) !== true
    measure('lost connections', rows => rows.filter(isCut).length)
    measure('sessions that missed events', rows => rows.filter(row => row.missedEvents > 0).length)
  } else {
    check('pause of all writes, in ms', ours.pauseMs, apache.pauseMs, PAUSE_TOLERANCE_MS)
    const lost = new Set([...ours.rows, ...apache.rows].filter(isLost).map(row => row.name))
    for (const home of new Set(ours.rows.map(row => row.home))) {
      const counts = (row: Row): boolean => row.home === home && !lost.has(row.name)
      const pauses: Measure = rows => meanOf(rows.filter(counts).map(row => row.pauseMs))
      measure(`mean pause of the writers of member ${home}, in ms`, pauses, PAUSE_TOLERANCE_MS)
    }
  }
  return worse
}

function meanOf(values: readonly (number | undefined)[]): number {
  const known = values.filter(value => value !== undefined)
  return known.reduce((sum, value) => sum + value / known.length, 0)
}
