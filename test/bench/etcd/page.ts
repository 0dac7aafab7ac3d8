/** Writes the comparison with etcd as a Markdown page. */
import { digits, type Results } from '../report.ts'
import { median } from '../statistics.ts'
import { GO_LOADS, type GoResult, type System } from './loads.ts'

export interface Round extends GoResult {
  readonly system: System
}

interface Comparison extends Pick<Results, 'command' | 'machine' | 'members'> {
  readonly etcdVersion: string
  readonly rounds: readonly Round[]
}

export function etcdPage({ command, machine, members, etcdVersion, rounds }: Comparison): string {
  return [
    `# zkcluster, Apache ZooKeeper and etcd ${etcdVersion}: ${members} members`,
    '',
    `\`${command}\` on ${machine.cpu}, ${machine.cores} cores; Linux ${machine.kernel}; Node.js ${machine.node}.`,
    '',
    'Each figure is the median over the rounds, and CPU time is that of all members together.',
    'test/bench/README.md explains the method, and what the two kinds of reads guarantee.',
    '',
    ...GO_LOADS.flatMap(({ name, title }) => {
      const own = rounds.filter(round => round.name === name)
      return own.length === 0 ? [] : [`## ${title} (\`${name}\`)`, '', ...table(own, members), '']
    }),
  ].join('\n')
}

function table(rounds: readonly Round[], members: number): readonly string[] {
  const columns = [
    ['requests per second', 'operationsPerSecond', 1],
    ['median latency, ms', 'p50Us', 1000],
    ['p99 latency, ms', 'p99Us', 1000],
    ['CPU per request, us', 'cpuUs', 1],
    ['memory per member, MiB', 'rssBytes', members * 2 ** 20],
    ['generator, cores', 'generatorLoad', 1],
  ] as const
  const rows = [...Map.groupBy(rounds, ({ system }) => system)].map(([system, own]) => [
    system,
    ...columns.map(([, field, unit]) => digits(median(own.map(round => round[field])) / unit)),
  ])
  const head = ['system', ...columns.map(([title]) => title)]
  return [head, ['---', ...columns.map(() => '---:')], ...rows].map(row => `| ${row.join(' | ')} |`)
}
