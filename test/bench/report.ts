/**
 * Writes the results as a Markdown page: medians over the rounds, and the ratio of the two servers.
 */

import { readFileSync } from 'node:fs'
import { cpus, loadavg, release, totalmem } from 'node:os'
import { APACHE_VERSION } from '../interop/peers/apache.ts'
import { type FigureGoal, figureGoal, loadGoal, type ScenarioName } from './goals.ts'
import type { LoadResult } from './load/measure.ts'
import { workloadNamed } from './load/workloads.ts'
import type { Figures } from './scenarios.ts'
import type { Kind, LoadedKind } from './servers.ts'
import { median } from './statistics.ts'

export interface Machine {
  readonly cpu: string
  readonly cores: number
  readonly memoryGb: number
  readonly kernel: string
  readonly node: string
  /** The versions of the compared servers. */
  readonly zkcluster: string
  readonly apache: string
  /** Load average of the last minute at the start of the run. */
  readonly loadAverage: number
}

export interface Results {
  readonly startedAt: string
  readonly machine: Machine
  /** The part of the CPU time that the host withheld during the run. */
  readonly stolen?: number
  /** The command line of the run. */
  readonly command: string
  /** Number of members of each ensemble, voters and observers. */
  readonly members: number
  readonly observers: number
  /** Other work ran beside the loads. */
  readonly isBusy?: boolean
  readonly loads: readonly { readonly kind: LoadedKind; readonly result: LoadResult }[]
  readonly scenarios: readonly {
    readonly name: ScenarioName
    readonly kind: Kind
    readonly figures: Figures
  }[]
}

export function thisMachine(): Machine {
  const list = cpus()
  const manifest = new URL('../../package.json', import.meta.url)
  return {
    cpu: list[0]?.model.trim() ?? 'unknown',
    cores: list.length,
    memoryGb: Math.round(totalmem() / 2 ** 30),
    kernel: release(),
    node: process.version,
    zkcluster: (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version,
    apache: APACHE_VERSION,
    loadAverage: loadavg()[0] ?? 0,
  }
}

export function describeMachine(machine: Machine): string {
  const facts = [
    `${machine.cpu}, ${machine.cores} cores, ${machine.memoryGb} GB`,
    `Linux ${machine.kernel}`,
    `zkcluster ${machine.zkcluster} on Node.js ${machine.node}`,
    `Apache ZooKeeper ${machine.apache}`,
  ]
  return `${facts.join('; ')}.`
}

export function toMarkdown(results: Results): string {
  return [
    `## \`${results.command}\``,
    '',
    describeMachine(results.machine),
    '',
    ...loadTable(results),
    ...floorTable(results),
    ...scenarioTable(results),
  ].join('\n')
}

export type Configuration = Pick<Results, 'members' | 'observers' | 'isBusy'>

/** The name of its files in results/, without the ending. */
export function fileName(configuration: Configuration): string {
  return configurationOf(configuration).replaceAll(/\W+/g, '-')
}

export function configurationOf({ members, observers, isBusy }: Configuration): string {
  const words = [members === 1 ? 'standalone' : `${members} voters`]
  if (observers > 0) words.push(`${observers} observers`)
  if (isBusy === true) words.push('busy')
  return words.join(', ')
}

/** The goal, and whether it is met. */
function goalCell(goal: number | undefined, value: number, isLeast: boolean = false): string {
  if (goal === undefined) return ''
  const isMet = isLeast ? value >= goal : value <= goal
  return `${isLeast ? '≥' : '≤'} ${goal} ${isMet ? 'met' : 'MISSED'}`
}

function loadTable(results: Results): string[] {
  const { loads } = results
  const names = [...new Set(loads.map(({ result }) => result.name))]
  if (names.length === 0) return []
  const rows = names.map(name => {
    const of = (kind: Kind): LoadResult[] =>
      loads.filter(one => one.kind === kind && one.result.name === name).map(one => one.result)
    const apache = of('apache')
    const ours = of('ours')
    const middle = (runs: readonly LoadResult[], field: NumberField): number =>
      median(runs.map(run => run[field]))
    const ratio = (field: NumberField): number => loadRatio(results, name, field)
    const goal = loadGoal(workloadNamed(name), results)
    const cells = [
      name,
      digits(middle(apache, 'cpuUs')),
      digits(middle(ours, 'cpuUs')),
      `**${ratio('cpuUs').toFixed(2)}**`,
      goalCell(goal.cpu, ratio('cpuUs')),
      Math.round(middle(apache, 'operationsPerSecond')).toLocaleString('en'),
      Math.round(middle(ours, 'operationsPerSecond')).toLocaleString('en'),
      ratio('operationsPerSecond').toFixed(2),
      goalCell(goal.throughput, ratio('operationsPerSecond'), true),
      ratio('p50Us').toFixed(2),
      ratio('p99Us').toFixed(2),
      goalCell(goal.p99, ratio('p99Us')),
      Math.max(...ours.map(run => run.generatorLoad)).toFixed(2),
      String(faultsOf([...apache, ...ours])),
    ]
    return `| ${cells.join(' | ')} |`
  })
  return [
    '| load | CPU Apache, us | CPU ours, us | ratio | goal | op/s Apache | op/s ours | ratio | goal | p50 ratio | p99 ratio | goal | generator, cores | faults |',
    '|---|---:|---:|---:|---|---:|---:|---:|---|---:|---:|---|---:|---:|',
    ...rows,
    '',
  ]
}

export type NumberField = 'cpuUs' | 'operationsPerSecond' | 'p50Us' | 'p99Us'

function floorTable(results: Results): string[] {
  const bare = results.loads.filter(({ kind }) => kind === 'bare').map(({ result }) => result)
  if (bare.length === 0) return []
  const rows = [...Map.groupBy(bare, ({ name }) => name)].map(([name, runs]) => {
    const fields = ['cpuUs', 'operationsPerSecond', 'p99Us'] as const
    const ratios = fields.map(field => loadRatio(results, name, field, 'bare').toFixed(2))
    return `| ${[name, ...ratios, faultsOf(runs)].join(' | ')} |`
  })
  return [
    'The floor: a server on Node.js that only does the I/O, divided by Apache.',
    '',
    '| load | CPU | op/s | p99 | faults |',
    '|---|---:|---:|---:|---:|',
    ...rows,
    '',
  ]
}

/** The median over the rounds of a load, divided by Apache's. NaN: that server has not run. */
export function loadRatio(
  { loads }: Results,
  name: string,
  field: NumberField,
  of: LoadedKind = 'ours',
): number {
  const middle = (kind: LoadedKind): number =>
    median(
      loads
        .filter(one => one.kind === kind && one.result.name === name)
        .map(one => one.result[field]),
    )
  return middle(of) / middle('apache')
}

function faultsOf(runs: readonly LoadResult[]): number {
  return runs.reduce(
    (sum, { faults }) => sum + faults.errors + faults.outOfOrder + faults.malformed,
    0,
  )
}

function scenarioTable({ scenarios }: Results): string[] {
  const rows: string[] = []
  for (const { name, figures } of scenarios.filter(({ kind }) => kind === 'ours')) {
    const other = scenarios.find(one => one.name === name && one.kind === 'apache')?.figures ?? {}
    for (const [what, value] of Object.entries(figures)) {
      const apache = other[what] ?? Number.NaN
      const ratio = value / apache
      const shown = Number.isFinite(ratio) ? `**${ratio.toFixed(2)}**` : '-'
      const goal = figureCell(figureGoal(name, what), value, ratio)
      rows.push(`| ${name} | ${what} | ${digits(apache)} | ${digits(value)} | ${shown} | ${goal} |`)
    }
  }
  if (rows.length === 0) return []
  return [
    '| scenario | figure | Apache | ours | ratio | goal |',
    '|---|---|---:|---:|---:|---|',
    ...rows,
    '',
  ]
}

function figureCell(goal: FigureGoal | undefined, value: number, ratio: number): string {
  const parts: string[] = []
  if (goal?.ratio !== undefined) parts.push(goalCell(goal.ratio, ratio))
  if (goal?.most !== undefined) parts.push(goalCell(goal.most, value).replace('≤', 'ours ≤'))
  return parts.join('; ')
}

/** Rounds to three significant digits. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '-'
  if (value >= 100) return Math.round(value).toLocaleString('en')
  return value >= 10 ? value.toFixed(1) : value.toFixed(2)
}
