/** The findings of `zk doctor`, and how they are printed. */
import { DAY_MS } from '../../lib/base/amounts.ts'
import { shownName } from '../../lib/base/shown.ts'

export type Check =
  | 'quorum'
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

export interface Finding {
  /** The severity. A `problem` causes failures now or within a week. */
  readonly level: 'problem' | 'warning'
  readonly check: Check
  /** Describes the current state, and what will go wrong. */
  readonly text: string
  readonly remedy: string
}

export interface Report {
  readonly findings: readonly Finding[]
  /** What could not be checked, and why. */
  readonly unchecked: readonly string[]
}

export function levelIn(leftMs: number): Finding['level'] {
  return leftMs < 7 * DAY_MS ? 'problem' : 'warning'
}

/** Merges several reports, with problems first. */
export function merged(reports: readonly Report[]): Report {
  const findings = reports.flatMap(each => each.findings)
  return {
    findings: (['problem', 'warning'] as const).flatMap(level => {
      return findings.filter(each => each.level === level)
    }),
    unchecked: reports.flatMap(each => each.unchecked),
  }
}

export function reportText({ findings, unchecked }: Report): string {
  const counts = (['problem', 'warning'] as const).map(level => {
    const { length } = findings.filter(each => each.level === level)
    return `${length === 0 ? 'no' : length} ${level}${length === 1 ? '' : 's'}`
  })
  const isClear = findings.every(({ level }) => level !== 'problem')
  const scope = isClear && unchecked.length > 0 ? ' in what was checked' : ''
  const gaps = unchecked.map(text => `Not checked: ${shownName(text)}`)
  return [
    ...findings.map(({ level, text, remedy }) => {
      return `${level === 'problem' ? 'Problem' : 'Warning'}: ${shownName(text)}\n  ${shownName(remedy)}`
    }),
    [...gaps, `Found ${counts.join(' and ')}${scope}.`].join('\n'),
  ].join('\n\n')
}
