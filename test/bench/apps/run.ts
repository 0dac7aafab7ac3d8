/** `npm run bench -- apps`: the servers take turns at workloads that are modelled on applications. */
import { rmSync } from 'node:fs'
import { createSecureContext } from 'node:tls'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { AUTHORITY, pemStores } from '../../interop/harness/tls-files.ts'
import { type Contender, contendersOf, ensembleOf } from '../contenders.ts'
import type { BenchEnsemble } from '../ensemble.ts'
import { prime } from '../load/run-load.ts'
import type { BenchOptions } from '../options.ts'
import { jvmCompilerUs, timesOf } from '../proc.ts'
import { digits, thisMachine } from '../report.ts'
import { build } from '../servers.ts'
import { writeSummaries } from '../summary.ts'
import { Bystander } from './bystander.ts'
import { type AppResult, appsTable, type Round, storeApp } from './results.ts'
import type { Address } from './session.ts'
import { Stage, type Step } from './workload-context.ts'
import { APP_WORKLOADS, type AppWorkload } from './workloads.ts'

interface Servers {
  readonly name: string
  readonly ensemble: BenchEnsemble
  readonly addresses: readonly Address[]
  readonly bystander: Bystander
}

export async function benchApps(options: BenchOptions, command: string): Promise<void> {
  const { only, isAlone, work, out } = options
  const wanted = APP_WORKLOADS.filter(
    ({ name }) => only.length === 0 || only.some(pattern => pattern.test(name)),
  )
  if (wanted.length === 0) {
    throw new Error(`--only matches none of ${APP_WORKLOADS.map(({ name }) => name).join(', ')}.`)
  }
  const contenders = contendersOf(options)
  const machine = thisMachine()
  await build()
  rmSync(work, { recursive: true, force: true })
  const results: AppResult[] = []
  // Workloads share their servers where they can, which keeps the compiled code warm.
  for (const group of Map.groupBy(wanted, each => `${each.members} ${each.hasTls}`).values()) {
    const all: Servers[] = []
    for (const each of contenders) all.push(await start(each, group[0]!, options))
    for (const workload of group) {
      const rounds: Round[] = []
      for (const together of workload.hasManySessions ? all.map(each => [each]) : [all]) {
        rounds.push(...(await takeTurns(workload, together, options)))
      }
      const result = { name: workload.name, command, machine, rounds }
      results.push(result)
      if (!isAlone) storeApp(out, result)
    }
    for (const { bystander } of all) bystander.end()
    await Promise.all(all.map(({ ensemble }) => ensemble.remove()))
  }
  for (const { name } of contenders.slice(1))
    process.stdout.write(`\n${appsTable(results, name)}\n`)
  if (!isAlone) writeSummaries()
}

async function start(
  contender: Contender,
  { members, hasTls }: AppWorkload,
  { work, isQuick, primeMs }: BenchOptions,
): Promise<Servers> {
  const ensemble = await ensembleOf(contender, work, members)
  for (const member of ensemble.members) {
    // With Java's default of 50, a reconnect storm would mostly wait for TCP to try again.
    member.configure({ clientPortListenBacklog: 1024 })
  }
  const addresses = hasTls ? await enableTls(ensemble) : ensemble.ports.map(port => ({ port }))
  await ensemble.start()
  if (!isQuick) await prime(ensemble, primeMs)
  return { name: contender.name, ensemble, addresses, bystander: new Bystander(ensemble.ports) }
}

/** Both sides present a certificate, as ZooKeeper demands by default. */
async function enableTls({ members }: BenchEnsemble): Promise<Address[]> {
  const own = AUTHORITY.issue({ name: 'localhost', ...LOCALHOST })
  const ports = await freePorts(members.length)
  for (const [i, member] of members.entries()) {
    member.configure({
      ...pemStores('ssl.', `server-${ports[i]}`, own),
      secureClientPort: ports[i]!,
      secureClientPortAddress: '127.0.0.1',
      serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    })
    // Without this setting, Apache reads its key store again for every connection.
    if (member.kind === 'apache') member.configure({ 'ssl.authProvider': 'x509' })
  }
  const tls = createSecureContext({
    ca: AUTHORITY.certificate,
    key: own.key,
    cert: own.certificate,
  })
  return ports.map(port => ({ port, tls }))
}

async function takeTurns(
  workload: AppWorkload,
  all: readonly Servers[],
  { rounds, timeMs }: BenchOptions,
): Promise<Round[]> {
  const turns: { servers: Servers; stage: Stage; step: Step }[] = []
  for (const servers of all) {
    const stage = await Stage.open(`/${workload.name}`, servers.addresses)
    const step = await workload.setUp(stage)
    // The warm-up lasts as long as all rounds together.
    await measure(servers, step, rounds * timeMs)
    turns.push({ servers, stage, step })
  }
  const results: Round[] = []
  for (let round = 0; round < rounds; round++) {
    for (const { servers, step } of round % 2 === 0 ? turns : turns.toReversed()) {
      const result = await measure(servers, step, timeMs)
      results.push(result)
      process.stderr.write(
        `${workload.name} ${servers.name}: ${digits(result.cpuMs)} ms of CPU per ${workload.unit}, ` +
          `took ${digits(result.stepMs)} ms, longest stall ${digits(result.stallMs)} ms\n`,
      )
    }
  }
  for (const { stage } of turns) await stage.close()
  return results
}

/** Runs whole steps, one after the other, for at least `timeMs`. Preparing a step doesn't count. */
async function measure(
  { name, ensemble: { pids }, bystander }: Servers,
  step: Step,
  timeMs: number,
): Promise<Round> {
  // A JVM keeps compiling for minutes. That work ends eventually, so it isn't held against Apache.
  const cpuUs = (): number => pids.reduce((us, pid) => us - jvmCompilerUs(pid), timesOf(pids).cpuUs)
  let steps = 0
  let tookMs = 0
  let usedUs = 0
  let stallMs = 0
  const hasTimeLeft = (): boolean => tookMs < timeMs
  const runSteps = async (): Promise<void> => {
    do {
      const startedMs = performance.now()
      await step()
      tookMs += performance.now() - startedMs
      steps++
    } while (step.prepare === undefined && hasTimeLeft())
  }
  do {
    await step.prepare?.()
    const beforeUs = cpuUs()
    stallMs = Math.max(stallMs, await bystander.watch(runSteps))
    usedUs += cpuUs() - beforeUs
  } while (hasTimeLeft())
  return {
    server: name,
    cpuMs: usedUs / 1000 / steps,
    stepMs: tookMs / steps,
    stallMs,
    rssBytes: timesOf(pids).rssBytes / pids.length,
  }
}
