/**
 * `npm run bench -- paired`: ratios with an interval, for differences that are near the noise. In
 * each round, our servers take turns with Apache's and with a second set of ours. That set is the
 * control: its intervals should include 1.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { BenchEnsemble } from './ensemble.ts'
import type { LoadResult } from './load/measure.ts'
import { prime, runLoad } from './load/run-load.ts'
import { WORKLOADS, type Workload, workloadNamed } from './load/workloads.ts'
import type { BenchOptions } from './options.ts'
import { digits, type NumberField, thisMachine } from './report.ts'
import { build, type LoadedKind } from './servers.ts'
import { median, pairedRatio } from './statistics.ts'

export const PAIRED_DEFAULTS: readonly string[] = ['--rounds', '8', '--seconds', '10']

/** Java's client sends a ping after ten idle seconds. */
const IDLE: Workload = {
  ...workloadNamed('get-d1'),
  name: 'idle-1000',
  kind: 'ping',
  sessions: 1000,
  rate: 100,
  keys: 0,
}

const FIGURES: readonly (readonly [
  title: string,
  field: NumberField | 'rssBytes',
  divisor: number,
])[] = [
  ['requests a second', 'operationsPerSecond', 1],
  ['CPU per request, us', 'cpuUs', 1],
  ['median latency, us', 'p50Us', 1],
  ['p99 latency, us', 'p99Us', 1],
  ['memory, MiB', 'rssBytes', 2 ** 20],
]

interface Contender {
  readonly name: string
  readonly ensemble: BenchEnsemble
  readonly results: LoadResult[]
}

export async function benchPaired(options: BenchOptions, command: string): Promise<void> {
  const { only, against, work, members, out } = options
  const workloads = [IDLE, ...WORKLOADS].filter(({ name, rate }) =>
    only.length === 0 ? rate > 0 : only.some(pattern => pattern.test(name)),
  )
  await build()
  rmSync(work, { recursive: true, force: true })
  const ours = await start('ours', 'ours', options)
  const others =
    against === undefined
      ? [await start('Apache', 'apache', options), await start('control', 'ours', options)]
      : [await start('other', 'ours', options, resolve(against))]
  for (const workload of workloads) await measureRounds(workload, [ours, ...others], options)
  for (const { ensemble } of [ours, ...others]) await ensemble.remove()
  const page = pageOf(workloads, ours, others, command)
  process.stdout.write(page)
  if (against !== undefined) return
  mkdirSync(out, { recursive: true })
  writeFileSync(join(out, `paired-${members === 1 ? 'standalone' : `${members}-voters`}.md`), page)
}

async function start(
  name: string,
  kind: LoadedKind,
  { work, members, observers, primeMs }: BenchOptions,
  entry?: string,
): Promise<Contender> {
  const ensemble = await BenchEnsemble.make(kind, join(work, name), members, observers)
  for (const member of ensemble.members) member.entry = entry ?? member.entry
  await ensemble.start()
  await prime(ensemble, primeMs)
  return { name, ensemble, results: [] }
}

async function measureRounds(
  workload: Workload,
  contenders: readonly Contender[],
  { rounds, warmupMs, timeMs }: BenchOptions,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    // The disk may still work for the server before, so the order alternates.
    for (const { name, ensemble, results } of round % 2 ? contenders.toReversed() : contenders) {
      const { ports, pids } = ensemble
      const root = `/${workload.name}-${round}`
      const result = await runLoad(workload, { ports, pids, root, warmupMs, timeMs })
      if (Object.values(result.faults).some(count => count > 0)) {
        throw new Error(`${workload.name} failed on ${name}: ${JSON.stringify(result.faults)}`)
      }
      results.push(result)
      process.stderr.write(`${workload.name} ${name}: p99 ${result.p99Us} us\n`)
    }
  }
}

function pageOf(
  workloads: readonly Workload[],
  ours: Contender,
  others: readonly Contender[],
  command: string,
): string {
  const titles = ['load', 'figure', 'ours', ...others.map(({ name }) => `ours ÷ ${name}`)]
  const rows = workloads.flatMap(({ name, rate }) =>
    FIGURES.filter(([, field]) => rate === 0 || field !== 'operationsPerSecond').map(
      ([title, field, divisor]) => {
        const values = ({ results }: Contender): readonly number[] =>
          results.filter(each => each.name === name).map(each => each[field] / divisor)
        const ratios = others
          .map(other => pairedRatio(values(ours), values(other)))
          .map(({ ratio, low, high }) => `${digits(ratio)} (${digits(low)} to ${digits(high)})`)
        return [name, title, digits(median(values(ours))), ...ratios]
      },
    ),
  )
  const { cpu, cores, kernel, node } = thisMachine()
  return [
    '# Paired rounds',
    '',
    `${cpu}, ${cores} cores; Linux ${kernel}; Node.js ${node}. \`${command}\``,
    '',
    '"Ours" is the median over the rounds. A ratio is the geometric mean over the rounds, with its 95 % interval.',
    'Memory is that of all members, after a warm-up at full load.',
    '',
    ...[titles, titles.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`),
    '',
  ].join('\n')
}
