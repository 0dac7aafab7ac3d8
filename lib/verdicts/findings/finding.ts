/**
 * A finding says what is wrong with an ensemble, how bad that is, and what to do. `zk status`,
 * `zk doctor`, `zk report` and the dashboard only present findings (docs/reference/findings.md).
 */

export type CheckName =
  | 'quorum'
  | 'restart'
  | 'session'
  | 'session-passwords'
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
  | 'connections'
  | 'refusals'
  | 'crashes'
  | 'load'
  | 'purging'
  | 'force-sync'
  | 'descriptors'
  | 'balance'
  | 'certificate'
  | 'kubernetes'

/** The texts may quote files and other members, so escape them. */
export interface Finding {
  /** The severity. A `problem` causes failures now or within a week. */
  readonly level: 'problem' | 'warning'
  readonly check: CheckName
  /** Describes the current state, and what will go wrong. */
  readonly text: string
  /** The parts of `text`, if it has several reasons that each deserve a line. */
  readonly lines?: readonly string[]
  /** It is empty if the text already says what to do. */
  readonly remedy: string
}

/** Makes the text of a finding from sentences that are shown on lines of their own. */
export function inLines(lines: readonly string[]): Pick<Finding, 'text' | 'lines'> {
  return { text: lines.join(' '), ...(lines.length > 1 && { lines }) }
}

export function linesOf({ text, lines }: Finding): readonly string[] {
  return lines ?? [text]
}

export interface Diagnosis {
  readonly findings: readonly Finding[]
  /** What could not be checked, and why. */
  readonly unchecked: readonly string[]
}

/** Puts the problems first. Otherwise the order stays, so pass causes before their consequences. */
export function mergeDiagnoses(all: readonly Diagnosis[]): Diagnosis {
  const findings = all.flatMap(each => each.findings)
  return {
    findings: findings.toSorted((a, b) => Number(isProblem(b)) - Number(isProblem(a))),
    unchecked: [...new Set(all.flatMap(each => each.unchecked))],
  }
}

export function isProblem({ level }: Finding): boolean {
  return level === 'problem'
}

export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1)
}

/** Joins names such as `member 1` and `member 2` to `members 1 and 2`. */
export function joinNames(names: readonly string[]): string {
  if (names.length < 2) return names.join('')
  const noun = ['member', 'the server'].find(each =>
    names.every(name => name.startsWith(`${each} `)),
  )
  const parts = noun === undefined ? names : names.map(name => name.slice(noun.length + 1))
  return `${noun === undefined ? '' : `${noun}s `}${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`
}
