/** The files in results/: for each configuration, the newest result of each load and scenario. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { configurationOf, fileName, type Results, toMarkdown } from './report.ts'

export function readResults(file: string): readonly Results[] {
  return JSON.parse(readFileSync(file, 'utf8')) as Results[]
}

/** Earlier runs keep only what `run` has not measured, so a run of one load erases no other. */
export function withRun(earlier: readonly Results[], run: Results): readonly Results[] {
  const loads = new Set(run.loads.map(({ result }) => result.name))
  const scenarios = new Set(run.scenarios.map(({ name }) => name))
  const kept = earlier.map(each => ({
    ...each,
    loads: each.loads.filter(({ result }) => !loads.has(result.name)),
    scenarios: each.scenarios.filter(({ name }) => !scenarios.has(name)),
  }))
  return [...kept, run].filter(each => each.loads.length + each.scenarios.length > 0)
}

/** Updates the page and the JSON file of the run's configuration, and returns the page's path. */
export function storeResults(folder: string, run: Results): string {
  const configuration = configurationOf(run)
  const name = join(folder, fileName(run))
  const runs = withRun(existsSync(`${name}.json`) ? readResults(`${name}.json`) : [], run)
  const head = [
    `# zkcluster ("ours") and Apache ZooKeeper: ${configuration}`,
    '',
    'CPU is that of all members per operation (per notification for watch loads, per cycle for storm',
    'and ephemeral). Goals are ratios ours / Apache unless they have a unit.',
    '',
  ]
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${name}.md`, [...head, ...runs.map(toMarkdown)].join('\n'))
  writeFileSync(`${name}.json`, `${JSON.stringify(runs, undefined, 2)}\n`)
  return `${name}.md`
}
