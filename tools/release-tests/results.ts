/** The latest result of each part, which outlasts the run, and the table of all results. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Part, Verdict } from './part.ts'

export interface PartResult extends Verdict {
  readonly commit: string
  readonly durationMs: number
}

/** Each part has its own files, so that two runs of different parts can share the folder. */
export class ResultFolder {
  readonly #path: string

  constructor(path: string) {
    this.#path = path
    mkdirSync(path, { recursive: true })
  }

  read(part: Part): PartResult | undefined {
    const path = this.#pathOf(part, 'json')
    return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as PartResult) : undefined
  }

  write(part: Part, result: PartResult): void {
    const temporary = this.#pathOf(part, 'tmp')
    writeFileSync(temporary, JSON.stringify(result), { flush: true })
    renameSync(temporary, this.#pathOf(part, 'json'))
  }

  logPathOf(part: Part): string {
    return this.#pathOf(part, 'log')
  }

  #pathOf({ name }: Part, extension: string): string {
    return join(this.#path, `${name.replaceAll('/', '.')}.${extension}`)
  }
}

const NOT_STARTED = { outcome: 'not started', reason: '', commit: '', durationMs: 0 }

/**
 * A table in Markdown, followed by the totals. The parts of a group share a row if they have the
 * same result on the same commit, but each failure has its own.
 */
export function formatResults(parts: readonly Part[], results: ResultFolder): string {
  const all = parts.map(part => ({
    name: part.name,
    group: part.name.replace(/\/.*/, ''),
    ...(results.read(part) ?? NOT_STARTED),
  }))
  const alike = Map.groupBy(all, ({ name, group, outcome, commit, reason }) =>
    outcome === 'failed' ? name : [group, outcome, commit, reason].join(),
  )
  const rows = [...alike.values()].map(same => {
    const { name, group, outcome, commit, reason } = same[0]!
    const groupSize = all.filter(each => each.group === group).length
    const label = same.length === 1 ? name : `${group}, ${same.length} of ${groupSize} parts`
    const time = formatMinutes(same.reduce((sum, each) => sum + each.durationMs, 0))
    return `| ${[label, outcome, commit, commit === '' ? '' : time, reason].join(' | ')} |`
  })
  const totals = ['passed', 'failed', "couldn't run", NOT_STARTED.outcome].map(
    wanted => `${all.filter(({ outcome }) => outcome === wanted).length} ${wanted}`,
  )
  const head = ['| part | result | commit | time | reason |', '|---|---|---|---|---|']
  return [...head, ...rows, '', totals.join(', ')].join('\n')
}

export function formatMinutes(ms: number): string {
  return `${(ms / 60_000).toFixed(1)} min`
}
