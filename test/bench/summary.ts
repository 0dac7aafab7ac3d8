/**
 * Writes the figures of the README and the sizing guide, and the missed goals from results/.
 * `npm run bench` and `npm run generate` run this.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type AppResult, readApps } from './apps/results.ts'
import { appsChart, appsSizing, missedAppGoals, worstApps } from './apps/summary.ts'
import { figureGoal, loadGoal } from './goals.ts'
import { type Workload, workloadNamed } from './load/workloads.ts'
import { estimate, type PairedLoad, printEstimate, readPaired } from './paired-results.ts'
import { configurationOf, digits, loadRatio, type NumberField, type Results } from './report.ts'
import { median } from './statistics.ts'
import { readResults } from './stored-results.ts'
import { rounded, tableOf } from './table.ts'

const RESULTS = join(import.meta.dirname, 'results')

export interface Run extends Results {
  /** The name of its page in results/. */
  readonly page: string
  /** Loads that also have paired rounds. Those figures count, because they are more exact. */
  readonly paired?: readonly PairedLoad[]
}

type Field = NumberField | 'rssBytes'
type Kind = 'ours' | 'apache'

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

export function missedGoals(runs: readonly Run[], apps: readonly AppResult[] = []): string {
  const rows = missedAppGoals(apps)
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

/** The value of a load on three voters: the median of its rounds, and of the paired ones if any. */
function measured(runs: readonly Run[], name: string, field: Field, kind: Kind): number {
  const voters = runs.filter(run => configurationOf(run) === '3 voters')
  const paired = voters.map(run => findPaired(run, name)).find(each => each !== undefined)
  const rounds = voters
    .flatMap(({ loads }) => loads)
    .filter(load => load.kind === kind && load.result.name === name)
    .map(({ result }) => result[field])
  return median(paired?.rounds[kind === 'ours' ? 'ours' : 'Apache']?.[field] ?? rounds)
}

const perSecond = (value: number): string => `${rounded(value)} per second`
const milliseconds = (us: number): string => `${rounded(us / 1000)} ms`
const perMember = (bytes: number): string => `${rounded(bytes / 3 / 2 ** 20)} MiB`

/** The rows of the README: words, load, field, unit. */
const RESULT_ROWS: readonly (readonly [string, string, Field, (n: number) => string])[] = [
  ['Reads from 500 clients', 'get-500s', 'operationsPerSecond', perSecond],
  ['Pipelined writes from 16 clients', 'set-d16', 'operationsPerSecond', perSecond],
  ['Writes from one client, one at a time', 'set-1x1', 'operationsPerSecond', perSecond],
  ['CPU time per write, at 500 writes per second', 'set-at-500', 'cpuUs', milliseconds],
  ['Memory per server, after these loads', 'set-at-500', 'rssBytes', perMember],
]

/** The README's results for small requests. */
export function headline(runs: readonly Run[]): string {
  const loads = RESULT_ROWS.map(([title, name, field, print]) => [
    title,
    print(measured(runs, name, field, 'ours')),
    print(measured(runs, name, field, 'apache')),
  ])
  const failover = figuresOf(runs.filter(run => configurationOf(run) === '3 voters'))
    .filter(({ scenario, name }) => scenario === 'failover' && name === 'worst of all trials, ms')
    .map(({ ours, apache }) => [
      'Longest pause in writes after the leader is killed',
      `${rounded(ours)} ms`,
      `${rounded(apache)} ms`,
    ])
  const head = ['Three servers, 100-byte values', 'zkcluster', 'Apache']
  return tableOf(head, [...loads, ...failover])
}

/** Names every combination of versions and processor that the README's figures come from. */
function comparedIn(runs: readonly Run[], apps: readonly AppResult[]): string {
  const sentences = [...apps, ...runs.filter(({ loads }) => loads.length > 0)].map(
    ({ machine }) =>
      `We compared zkcluster ${machine.zkcluster} with Apache ZooKeeper ${machine.apache}, on a machine with ${machine.cores} cores (${machine.cpu}).`,
  )
  return [...new Set(sentences)].join('\n')
}

const CHART = 'docs/performance.svg'
const CHART_IMAGE = `![A bar chart of zkcluster's CPU time as a share of Apache's, for each application workload](${CHART})`

/** The rows of the sizing guide: words, load, share of writes. */
const SIZING_ROWS: readonly (readonly [string, string, number])[] = [
  ['Steady writes from 64 clients', 'set-at-500', 1],
  ['Reads from 500 clients', 'get-500s', 0],
  ['Pipelined requests from 16 clients, half of them writes', 'mixed-50', 0.5],
]

/** For a value of 100 bytes (sizing.md "Disk"). */
const LOG_BYTES_PER_WRITE = 227

function sizing(runs: readonly Run[]): string {
  const rows = SIZING_ROWS.map(([words, name, writeShare]) => {
    const ours = (field: Field): number => measured(runs, name, field, 'ours')
    const rate = workloadNamed(name).rate || ours('operationsPerSecond')
    return [
      words,
      perSecond(rate),
      milliseconds(ours('p99Us')),
      `${rounded((rate * ours('cpuUs')) / 3e6)} cores`,
      perMember(ours('rssBytes')),
      `${rounded((rate * writeShare * LOG_BYTES_PER_WRITE) / 1e6)} MB/s`,
    ]
  })
  const resources = ['CPU per member', 'Memory per member', 'Log written']
  return tableOf(['Workload', 'Requests', 'p99 latency', ...resources], rows)
}

function idleSessions(runs: readonly Run[]): string {
  const idle = figuresOf(runs).filter(({ scenario }) => scenario === 'idle')
  const ours = (name: string): number => idle.find(each => each.name === name)?.ours ?? Number.NaN
  // Each of the 5,000 sessions pings every ten seconds.
  const cores = (500 * ours('CPU per ping, us')) / 1e6
  return `The pings of 5,000 idle sessions used ${rounded(cores * 100)}% of a core on a standalone server.`
}

const GENERATED = /(?<=<!-- written by test\/bench\/summary\.ts -->\n)[^]*?(?=<!-- end -->)/g

/** The path and the current text of each page, and of the chart. */
export function summaryPages(): ReadonlyMap<string, string> {
  const runs = readRuns()
  const apps = readApps(RESULTS)
  const root = join(import.meta.dirname, '..', '..')
  const partsByPage = {
    'README.md': [
      [comparedIn(runs, apps), CHART_IMAGE, worstApps(apps), headline(runs)].join('\n\n'),
    ],
    'test/bench/README.md': [missedGoals(runs, apps)],
    'docs/operate/sizing.md': [appsSizing(apps), sizing(runs), idleSessions(runs)],
  }
  const pages = new Map(
    Object.entries(partsByPage).map(([name, parts]) => {
      const page = readFileSync(join(root, name), 'utf8')
      if (page.match(GENERATED)?.length !== parts.length)
        throw new Error(`${name} has lost its markers`)
      return [join(root, name), page.replace(GENERATED, () => `${parts.shift()}\n`)]
    }),
  )
  return pages.set(join(root, CHART), appsChart(apps))
}

export function writeSummaries(): void {
  for (const [path, text] of summaryPages()) writeFileSync(path, text)
}

if (import.meta.main) writeSummaries()
