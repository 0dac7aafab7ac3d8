/** The text that the runner prints about results. */
import type { Result } from './reporter.ts'

export function totalOf(results: readonly Result[]): string {
  const count = (wanted: Result['outcome']): number =>
    results.filter(({ outcome }) => outcome === wanted).length
  const skipped = count('skipped') === 0 ? '' : `, ${count('skipped')} skipped`
  return `${count('passed')} passed, ${count('failed')} failed${skipped}`
}

/** One line for each test with this outcome. */
export function listOf(results: readonly Result[], wanted: Result['outcome']): readonly string[] {
  return results
    .filter(({ outcome }) => outcome === wanted)
    .map(({ file, name }) => `${wanted}: ${file}: ${name}`)
}

/** One line for each file with the time of its tests, the slowest first. */
export function timesOf(results: readonly Result[]): readonly string[] {
  return [...Map.groupBy(results, ({ file }) => file)]
    .map(([file, own]) => ({ file, ms: own.reduce((sum, each) => sum + each.durationMs, 0) }))
    .sort((a, b) => b.ms - a.ms)
    .map(({ file, ms }) => `${secondsOf(ms)}  ${file}`)
}

export function secondsOf(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`.padStart(8)
}

/** Removes the passed tests and the counts from the output of node:test. */
export function withoutPasses(output: string): string {
  const counts = /^ℹ (tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+\n/gm
  return output.replaceAll(/^ *[✔▶] .*\n/gm, '').replaceAll(counts, '')
}
