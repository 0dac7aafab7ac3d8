/**
 * Writes the headline figures of the README and the list of missed goals from results/.
 * `npm run bench` and `npm run docs` run this.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { figureGoal, isRead, loadGoal } from './goals.ts'
import { type Workload, workloadNamed } from './load/workloads.ts'
import { estimate, type PairedLoad, printEstimate, readPaired } from './paired-results.ts'
import { configurationOf, digits, loadRatio, type NumberField, type Results } from './report.ts'
import { readResults } from './stored-results.ts'

const RESULTS = join(import.meta.dirname, 'results')

/** The configurations that the README shows. */
const HEADLINES: readonly string[] = ['standalone', '3 voters']

export interface Run extends Results {
  /** The name of its page in results/. */
  readonly page: string
  /** Loads that also have paired rounds. Those figures count, because they are more exact. */
  readonly paired?: readonly PairedLoad[]
}

interface Load {
  readonly run: Run
  readonly workload: Workload
}

interface Figure {
  readonly run: Run
  readonly scenario: Results['scenarios'][number]['name']
  readonly name: string
  readonly ours: number
  readonly apache: number
}

export function readRuns(): readonly Run[] {
  const files = globSync('*.json', { cwd: RESULTS }).sort()
  return files.flatMap(file => {
    const page = `${basename(file, '.json')}.md`
    return readResults(join(RESULTS, file)).map(run => ({
      ...run,
      page,
      paired: readPaired(RESULTS, run),
    }))
  })
}

function findPaired({ paired }: Run, name: string): PairedLoad | undefined {
  return paired?.find(each => each.name === name)
}

function ratioOf(run: Run, name: string, field: NumberField): number {
  const paired = findPaired(run, name)
  return paired === undefined ? loadRatio(run, name, field) : estimate(paired, field).ratio
}

function loadsOf(runs: readonly Run[]): readonly Load[] {
  return runs.flatMap(run => {
    const names = new Set(run.loads.map(({ result }) => result.name))
    return [...names].map(name => ({ run, workload: workloadNamed(name) }))
  })
}

function figuresOf(runs: readonly Run[]): readonly Figure[] {
  return runs.flatMap(run =>
    run.scenarios
      .filter(({ kind }) => kind === 'ours')
      .flatMap(({ name: scenario, figures }) => {
        const other = run.scenarios.find(one => one.name === scenario && one.kind === 'apache')
        return Object.entries(figures).map(([name, ours]) => {
          const apache = other?.figures[name] ?? Number.NaN
          return { run, scenario, name, ours, apache }
        })
      }),
  )
}

const rowOf = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`

function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [rowOf(head), `|${'---|'.repeat(head.length)}`, ...rows.map(rowOf)].join('\n')
}

export function missedGoals(runs: readonly Run[]): string {
  const rows: string[][] = []
  const add = (run: Run, what: string, result: string, goal: string): void =>
    void rows.push([`[${configurationOf(run)}](results/${run.page})`, what, result, goal])
  for (const { run, workload } of loadsOf(runs)) {
    const { name } = workload
    const { cpu = Infinity, throughput = 0, p99 = Infinity } = loadGoal(workload, run)
    const ratio = (field: NumberField): number => ratioOf(run, name, field)
    const shown = (field: NumberField): string => {
      const paired = findPaired(run, name)
      if (paired !== undefined) return `${printEstimate(estimate(paired, field))} ×, paired`
      const floor = loadRatio(run, name, field, 'bare')
      const own = `${ratio(field).toPrecision(3)} ×`
      return Number.isNaN(floor) ? own : `${own} (bare: ${floor.toPrecision(3)})`
    }
    if (ratio('cpuUs') > cpu) add(run, `${name}: CPU`, shown('cpuUs'), `≤ ${cpu} ×`)
    if (ratio('operationsPerSecond') < throughput) {
      add(run, `${name}: throughput`, shown('operationsPerSecond'), `≥ ${throughput} ×`)
    }
    if (ratio('p99Us') > p99) add(run, `${name}: p99 latency`, shown('p99Us'), `≤ ${p99} ×`)
  }
  for (const { run, scenario, name, ours, apache } of figuresOf(runs)) {
    const { ratio = Infinity, most = Infinity } = figureGoal(scenario, name) ?? {}
    const what = `${scenario}: ${name}`
    if (ours / apache > ratio) add(run, what, `${(ours / apache).toPrecision(3)} ×`, `≤ ${ratio} ×`)
    if (ours > most) add(run, what, `${digits(ours)} (Apache: ${digits(apache)})`, `≤ ${most}`)
  }
  return tableOf(['run', 'figure', 'result', 'goal'], rows)
}

const WRITES: ReadonlySet<string> = new Set(['set', 'create', 'createdelete', 'multi'])
const isWrite = ({ kind }: Workload): boolean => WRITES.has(kind)

const RANGES: readonly (readonly [string, NumberField, (workload: Workload) => boolean])[] = [
  ['reads per second', 'operationsPerSecond', load => isRead(load.kind) && load.rate === 0],
  ['writes per second', 'operationsPerSecond', load => isWrite(load) && load.rate === 0],
  ['CPU per read', 'cpuUs', load => isRead(load.kind)],
  ['CPU per write', 'cpuUs', isWrite],
  ['p99 latency, all loads', 'p99Us', () => true],
]

/** The words of the README for figures of scenarios: scenario, figure, words. */
const EVENTS: readonly (readonly [string, string, string])[] = [
  [
    'failover',
    'longest time without a write, ms',
    '`kill -9` of the leader: pause of writes, median, ms',
  ],
  ['failover', 'worst of all trials, ms', 'the same, worst kill, ms'],
  ['failover', 'lost requests per kill', 'requests without an answer per kill, median'],
  [
    'rolling',
    'longest time without a write, ms',
    'one rolling restart: longest pause of writes, ms',
  ],
  ['rolling', 'lost requests', 'its requests without an answer'],
  ['dataset', 'memory per znode, bytes', 'memory per znode, standalone, bytes'],
]

/** The words of the README for figures of paired rounds: load, field, words. */
const LIGHT: readonly (readonly [string, string, string])[] = [
  ['set-at-500', 'p99Us', '500 writes a second: p99 latency'],
  ['set-at-500', 'cpuUs', 'the same: CPU'],
  ['idle-1000', 'cpuUs', '1,000 idle sessions: CPU'],
  ['idle-1000', 'rssBytes', 'the same: memory'],
]

/** From the worst load to the best. */
function rangeOf(loads: readonly Load[], field: NumberField): string {
  const sorted = loads
    .map(({ run, workload: { name } }) => ({ name, ratio: ratioOf(run, name, field) }))
    .sort((a, b) => (field === 'operationsPerSecond' ? a.ratio - b.ratio : b.ratio - a.ratio))
  const [worst, best] = [sorted[0], sorted.at(-1)]
  if (worst === undefined || best === undefined) return '-'
  const first = `${digits(worst.ratio)} (${worst.name})`
  return worst === best ? `${first}, the only load` : `${first} to ${digits(best.ratio)}`
}

export function headline(runs: readonly Run[]): string {
  const loads = loadsOf(runs)
  const ranges = RANGES.map(([words, field, counts]) => [
    words,
    ...HEADLINES.map(size => {
      const chosen = loads.filter(
        ({ run, workload }) => configurationOf(run) === size && counts(workload),
      )
      return rangeOf(chosen, field)
    }),
  ])
  const light = LIGHT.map(([name, field, words]) => [
    words,
    ...HEADLINES.map(size => {
      const run = runs.find(each => configurationOf(each) === size)
      const paired = run && findPaired(run, name)
      return paired === undefined ? '-' : printEstimate(estimate(paired, field))
    }),
  ]).filter(([, ...cells]) => cells.some(cell => cell !== '-'))
  const figures = figuresOf(runs).filter(({ run }) => HEADLINES.includes(configurationOf(run)))
  const events = EVENTS.flatMap(([scenario, name, words]) =>
    figures
      .filter(figure => figure.scenario === scenario && figure.name === name)
      .map(({ ours, apache }) => [words, ...[ours, apache].map(n => Math.round(n).toString())]),
  )
  return [
    tableOf(['zkcluster ÷ Apache, worst load to best', ...HEADLINES], ranges),
    ...(light.length === 0
      ? []
      : [tableOf(['zkcluster ÷ Apache, with 95 % interval', ...HEADLINES], light)]),
    tableOf(['figure', 'zkcluster', 'Apache'], events),
  ].join('\n\n')
}

const GENERATED = /(?<=<!-- written by test\/bench\/summary\.ts -->\n)[^]*?(?=<!-- end -->)/

/** The path and the current text of each page. */
export function summaryPages(): ReadonlyMap<string, string> {
  const runs = readRuns()
  const parts = [
    [join(import.meta.dirname, '..', '..', 'README.md'), headline(runs)],
    [join(import.meta.dirname, 'README.md'), missedGoals(runs)],
  ] as const
  return new Map(
    parts.map(([path, part]) => {
      const page = readFileSync(path, 'utf8')
      if (!GENERATED.test(page)) throw new Error(`${path} has lost its markers`)
      return [path, page.replace(GENERATED, () => `${part}\n`)]
    }),
  )
}

export function writeSummaries(): void {
  for (const [path, text] of summaryPages()) writeFileSync(path, text)
}

if (import.meta.main) writeSummaries()
