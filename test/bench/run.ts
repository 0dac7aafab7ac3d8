/**
 * `npm run bench`: compares our built server with Apache ZooKeeper. They take turns for each load.
 * Prints a table, and writes it to test/bench/results with every single run as JSON.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { BenchEnsemble } from './ensemble.ts'
import { ENSEMBLE_SCENARIOS } from './ensemble-scenarios.ts'
import { benchEtcd } from './etcd/compare.ts'
import type { ScenarioName } from './goals.ts'
import { LARGE_SCENARIO } from './large-scenario.ts'
import type { LoadResult } from './load/measure.ts'
import { prime, runLoad } from './load/run-load.ts'
import { ENSEMBLE_LOADS, WORKLOADS } from './load/workloads.ts'
import { MEMORY_SCENARIOS } from './memory-scenarios.ts'
import { type BenchOptions, HELP, parseOptions } from './options.ts'
import { startOtherWork } from './other-work.ts'
import { benchPaired, PAIRED_DEFAULTS } from './paired.ts'
import { watchSteal } from './proc.ts'
import { type Results, thisMachine, toMarkdown } from './report.ts'
import { SCENARIOS } from './scenarios.ts'
import { build, KINDS, type Kind, type LoadedKind } from './servers.ts'
import { storeResults } from './stored-results.ts'
import { writeSummaries } from './summary.ts'

const STANDALONE_SCENARIOS = [...SCENARIOS, ...MEMORY_SCENARIOS, LARGE_SCENARIO]

async function main(args: readonly string[]): Promise<void> {
  if (args.includes('--help')) {
    process.stdout.write(HELP)
    return
  }
  if (args[0] === 'clients') {
    const { benchClients } = await import('./clients.ts')
    await benchClients(join(import.meta.dirname, 'results'))
    return
  }
  if (args[0] === 'kerberos') {
    const { benchKerberos } = await import('./kerberos.ts')
    await benchKerberos(join(import.meta.dirname, 'results'))
    return
  }
  if (args[0] === 'backups') {
    const { benchBackups } = await import('./backups.ts')
    await benchBackups(join(import.meta.dirname, 'results'))
    return
  }
  const words = args.length > 0 ? ['--', ...args.map(quoted)] : []
  const command = ['npm run bench', ...words].join(' ')
  if (args[0] === 'paired') {
    const all = [...PAIRED_DEFAULTS, ...args.slice(1)]
    return await benchPaired(parseOptions(all, import.meta.dirname), command)
  }
  if (args[0] === 'apps') {
    const { benchApps } = await import('./apps/run.ts')
    return await benchApps(parseOptions(args.slice(1), import.meta.dirname), command)
  }
  if (args[0] === 'overloads') {
    const { benchOverloads } = await import('./overloads/run.ts')
    const all = ['--seconds', '20', ...args.slice(1)]
    return await benchOverloads(parseOptions(all, import.meta.dirname), command)
  }
  if (args[0] === 'commands') {
    const { benchCommands } = await import('./commands/run.ts')
    const all = ['--nodes', '10000', ...args.slice(1)]
    return await benchCommands(parseOptions(all, import.meta.dirname), command)
  }
  if (args[0] === 'etcd') {
    const all = ['--members', '3', ...args.slice(1)]
    return await benchEtcd(parseOptions(all, import.meta.dirname), command)
  }
  const options = parseOptions(args, import.meta.dirname)
  const startedAt = new Date().toISOString()
  const machine = thisMachine()
  await build()
  const stolen = watchSteal()
  rmSync(options.work, { recursive: true, force: true })
  const loads = await runLoads(options)
  const scenarios = options.beside === undefined ? await runScenarios(options) : []
  rmSync(options.work, { recursive: true, force: true })
  const { members, observers } = options
  const isBusy = options.beside !== undefined
  const results: Results = {
    startedAt,
    machine,
    stolen: stolen(),
    command,
    members,
    observers,
    isBusy,
    loads,
    scenarios,
  }
  process.stdout.write(`\n${toMarkdown(results)}`)
  note(`written to ${storeResults(options.out, results)}`)
  writeSummaries()
}

function quoted(argument: string): string {
  return /^[\w,./-]+$/.test(argument) ? argument : `'${argument}'`
}

function isWanted(name: string, isQuick: boolean, options: BenchOptions): boolean {
  if (options.only.length > 0) return options.only.some(pattern => pattern.test(name))
  return isQuick || !options.isQuick
}

async function runLoads(options: BenchOptions): Promise<Results['loads']> {
  const { work, members, observers, warmupMs, timeMs } = options
  const wanted = WORKLOADS.filter(({ name, isQuick }) => {
    const isUsual = members === 1 || options.only.length > 0 || ENSEMBLE_LOADS.has(name)
    return isUsual && isWanted(name, isQuick || members > 1, options)
  })
  if (wanted.length === 0) return []
  const kinds: readonly LoadedKind[] = options.hasFloor ? [...KINDS, 'bare'] : KINDS
  const servers = await Promise.all(
    kinds.map(kind => BenchEnsemble.make(kind, work, members, observers)),
  )
  for (const server of servers) await server.start()
  const found: { kind: LoadedKind; result: LoadResult }[] = []
  for (const server of servers) await prime(server, options.primeMs)
  const endOtherWork = options.beside === undefined ? undefined : startOtherWork(options.beside)
  for (let round = 0; round < options.rounds; round++) {
    for (const workload of wanted) {
      for (const server of servers) {
        const { ports, pids } = server
        const root = `/${workload.name}-${round}`
        const result = await runLoad(workload, { ports, pids, root, warmupMs, timeMs })
        found.push({ kind: server.kind, result })
        const { cpuUs, operationsPerSecond, p99Us } = result
        note(
          `${workload.name} ${server.kind}: ${cpuUs.toFixed(2)} us of CPU, ` +
            `${Math.round(operationsPerSecond)} op/s, p99 ${p99Us} us`,
        )
      }
    }
  }
  endOtherWork?.()
  for (const server of servers) await server.remove()
  return found
}

async function runScenarios(options: BenchOptions): Promise<Results['scenarios']> {
  const found: { name: ScenarioName; kind: Kind; figures: Record<string, number> }[] = []
  const scenarios = options.members === 1 ? STANDALONE_SCENARIOS : ENSEMBLE_SCENARIOS
  for (const scenario of scenarios) {
    const { name } = scenario
    if (!isWanted(name, true, options) || (scenario.isLong && options.only.length === 0)) continue
    const both = 'runBoth' in scenario ? await scenario.runBoth(options) : undefined
    for (const kind of KINDS) {
      const alone = 'run' in scenario ? await scenario.run(kind, options) : undefined
      const figures = { ...both?.[kind], ...alone }
      found.push({ name, kind, figures })
      note(`${name} ${kind}: ${JSON.stringify(figures)}`)
    }
  }
  return found
}

/** Prints progress to standard error, because the results go to standard output. */
function note(text: string): void {
  process.stderr.write(`${text}\n`)
}

await main(process.argv.slice(2))
// Open sockets must not delay the end. The exit hook stops servers that still run.
process.exit()
