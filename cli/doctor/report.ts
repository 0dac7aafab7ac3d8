/** The findings of `zk doctor`, and how they are printed. */
import { DAY_MS } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'

export type DoctorCheckName =
  | 'quorum'
  | 'restart'
  | 'session'
  | 'child-list'
  | 'value'
  | 'sequence'
  | 'version'
  | 'ephemerals'
  | 'watches'
  | 'quota'
  | 'root-acl'
  | 'root-create'
  | 'lost-acl'
  | 'memory'
  | 'disk'
  | 'delays'
  | 'purging'
  | 'force-sync'
  | 'descriptors'
  | 'balance'
  | 'certificate'

export interface DoctorFinding {
  /** The severity. A `problem` causes failures now or within a week. */
  readonly level: 'problem' | 'warning'
  readonly check: DoctorCheckName
  /** Describes the current state, and what will go wrong. */
  readonly text: string
  readonly remedy: string
}

export interface DoctorReport {
  readonly findings: readonly DoctorFinding[]
  /** What could not be checked, and why. */
  readonly unchecked: readonly string[]
}

export function levelForTimeLeft(leftMs: number): DoctorFinding['level'] {
  return leftMs < 7 * DAY_MS ? 'problem' : 'warning'
}

/** Merges several reports, with problems first. */
export function mergeReports(reports: readonly DoctorReport[]): DoctorReport {
  const findings = reports.flatMap(each => each.findings)
  return {
    findings: (['problem', 'warning'] as const).flatMap(level => {
      return findings.filter(each => each.level === level)
    }),
    unchecked: reports.flatMap(each => each.unchecked),
  }
}

export function formatDoctorReport({ findings, unchecked }: DoctorReport): string {
  const counts = (['problem', 'warning'] as const).map(level => {
    const { length } = findings.filter(each => each.level === level)
    return `${length === 0 ? 'no' : length} ${level}${length === 1 ? '' : 's'}`
  })
  const isClear = findings.every(({ level }) => level !== 'problem')
  const scope = isClear && unchecked.length > 0 ? ' in what was checked' : ''
  const gaps = unchecked.map(text => `Not checked: ${escapeName(text)}`)
  return [
    ...findings.map(({ level, text, remedy }) => {
      return `${level === 'problem' ? 'Problem' : 'Warning'}: ${escapeName(text)}\n  ${escapeName(remedy)}`
    }),
    [...gaps, `Found ${counts.join(' and ')}${scope}.`].join('\n'),
  ].join('\n\n')
}
