/** The results of paired rounds: a JSON file and a page for each configuration. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Configuration, digits, fileName, type NumberField, thisMachine } from './report.ts'
import { type Estimate, median, pairedRatio } from './statistics.ts'

type Figure = readonly [title: string, field: NumberField | 'rssBytes', divisor: number]

export const FIGURES: readonly Figure[] = [
  ['requests a second', 'operationsPerSecond', 1],
  ['CPU per request, us', 'cpuUs', 1],
  ['median latency, us', 'p50Us', 1],
  ['p99 latency, us', 'p99Us', 1],
  ['memory, MiB', 'rssBytes', 2 ** 20],
]

export interface PairedLoad {
  readonly name: string
  readonly command: string
  /** The value of each round, by contender and field. */
  readonly rounds: Readonly<Record<string, Readonly<Record<string, readonly number[]>>>>
}

function pathOf(folder: string, configuration: Configuration, ending: string): string {
  return join(folder, 'paired', `${fileName(configuration)}.${ending}`)
}

export function readPaired(folder: string, configuration: Configuration): readonly PairedLoad[] {
  const path = pathOf(folder, configuration, 'json')
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as PairedLoad[]) : []
}

/** Replaces the stored loads of the same names. */
export function storePaired(
  folder: string,
  configuration: Configuration,
  loads: readonly PairedLoad[],
): void {
  const byName = new Map(
    [...readPaired(folder, configuration), ...loads].map(load => [load.name, load]),
  )
  const all = [...byName.values()]
  const path = pathOf(folder, configuration, 'json')
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `[\n${all.map(load => JSON.stringify(load)).join(',\n')}\n]\n`)
  writeFileSync(pathOf(folder, configuration, 'md'), pairedPage(all))
}

/** Ours ÷ the other contender. */
export function estimate({ rounds }: PairedLoad, field: string, other = 'Apache'): Estimate {
  return pairedRatio(rounds['ours']?.[field] ?? [], rounds[other]?.[field] ?? [])
}

export function printEstimate({ ratio, low, high }: Estimate): string {
  return `${digits(ratio)} (${digits(low)} to ${digits(high)})`
}

export function pairedPage(loads: readonly PairedLoad[]): string {
  const others = Object.keys(loads[0]?.rounds ?? {}).filter(name => name !== 'ours')
  const titles = ['load', 'figure', 'ours', ...others.map(name => `ours ÷ ${name}`)]
  const rows = loads.flatMap(load =>
    FIGURES.flatMap(([title, field, divisor]) => {
      const values = load.rounds['ours']?.[field]
      if (values === undefined) return []
      const ratios = others.map(other => printEstimate(estimate(load, field, other)))
      return [[load.name, title, digits(median(values) / divisor), ...ratios]]
    }),
  )
  const { cpu, cores, kernel, node } = thisMachine()
  return [
    '# Paired rounds',
    '',
    `${cpu}, ${cores} cores; Linux ${kernel}; Node.js ${node}.`,
    '',
    ...new Set(loads.map(({ command }) => `* \`${command}\``)),
    '',
    '"Ours" is the median over the rounds. A ratio is the geometric mean over the rounds, with its 95 % interval.',
    'The control is a second set of our servers. Memory is that of all members, after a warm-up at full load.',
    '',
    ...[titles, titles.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`),
    '',
  ].join('\n')
}
