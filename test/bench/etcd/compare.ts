/** `npm run bench -- etcd`: zkcluster, Apache and etcd take turns under their usual Go clients. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../../interop/peers/command.ts'
import { BenchEnsemble } from '../ensemble.ts'
import type { BenchOptions } from '../options.ts'
import { thisMachine } from '../report.ts'
import { build, type Kind } from '../servers.ts'
import { type Cluster, startEtcd } from './cluster.ts'
import { GO_LOADS, runGoLoad, type System } from './loads.ts'
import { etcdPage, type Round } from './page.ts'

const PROGRAMS = join(import.meta.dirname, '..', '..', '..', 'build', 'bench')
const BUILD_LIMIT_MS = 1_200_000

export async function benchEtcd(options: BenchOptions, command: string): Promise<void> {
  const { only, work, members, timeMs } = options
  const loads = GO_LOADS.filter(({ name }) => only.length === 0 || only.some(one => one.test(name)))
  if (loads.length === 0) {
    throw new Error(`--only matches none of ${GO_LOADS.map(({ name }) => name).join(', ')}`)
  }
  const machine = thisMachine()
  await build()
  const generator = await buildGo('generator')
  const etcd = process.env['ZKCLUSTER_ETCD'] ?? (await buildGo('etcd'))
  const etcdVersion = /Version: (\S+)/.exec(await run(etcd, ['--version']))?.[1] ?? 'unknown'
  rmSync(work, { recursive: true, force: true })
  const clusters: readonly (readonly [System, Cluster])[] = [
    ['zkcluster', await startEnsemble('ours', options)],
    ['Apache', await startEnsemble('apache', options)],
    ['etcd', await startEtcd(etcd, work, members)],
  ]
  const rounds: Round[] = []
  for (const load of loads) {
    for (let round = 0; round < options.rounds; round++) {
      const root = `/${load.name}-${round}`
      const warmupMs = round === 0 ? options.primeMs : options.warmupMs
      // The disk may still work for the previous system, so the order alternates.
      for (const [system, { ports, pids }] of round % 2 ? clusters.toReversed() : clusters) {
        const target = { ports, pids, root, warmupMs, timeMs }
        const result = await runGoLoad(generator, system, load, target)
        rounds.push({ system, ...result })
        const rate = Math.round(result.operationsPerSecond)
        process.stderr.write(`${load.name} ${system}: ${rate} op/s\n`)
      }
    }
  }
  for (const [, cluster] of clusters) await cluster.remove()
  rmSync(work, { recursive: true, force: true })

  const comparison = { command, machine, members, etcdVersion, rounds }
  const page = etcdPage(comparison)
  const name = join(options.out, 'etcd', `${members}-members`)
  mkdirSync(join(options.out, 'etcd'), { recursive: true })
  writeFileSync(`${name}.json`, `${JSON.stringify(comparison, undefined, 2)}\n`)
  writeFileSync(`${name}.md`, page)
  process.stdout.write(page)
}

async function startEnsemble(kind: Kind, { work, members }: BenchOptions): Promise<Cluster> {
  const ensemble = await BenchEnsemble.make(kind, work, members)
  await ensemble.start()
  return ensemble
}

/** Returns the path of the program. Go compiles only what has changed since the last run. */
async function buildGo(name: string): Promise<string> {
  const program = join(PROGRAMS, name)
  process.stderr.write(`building ${name}, which takes a few minutes the first time\n`)
  await run('go', ['build', '-buildvcs=false', '-o', program, `./${name}`], {
    cwd: join(import.meta.dirname, 'go'),
    env: { CGO_ENABLED: '0' },
    timeoutMs: BUILD_LIMIT_MS,
  })
  return program
}
