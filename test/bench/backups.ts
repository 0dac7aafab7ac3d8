/** `npm run bench -- backups`: the archiver's cost and delay, and the time of a restore. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { chainsToTarget } from '../../archive/catalog.ts'
import { FolderStore } from '../../archive/io/folder-store.ts'
import { readCatalog } from '../../archive/io/read-catalog.ts'
import { type ArchiveObject, objectKeyOf, snapshotOfCopy } from '../../archive/object-names.ts'
import { NEWEST_TARGET } from '../../archive/target.ts'
import { windowForTarget } from '../../archive/timeline-choice.ts'
import { hexDigits } from '../../lib/wire/ids.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { ArchiverProcess } from '../interop/backups/commands.ts'
import { run } from '../interop/peers/command.ts'
import { BenchEnsemble } from './ensemble.ts'
import { makeDataset } from './load/dataset.ts'
import type { LoadResult } from './load/measure.ts'
import { applyLoad } from './load/run-load.ts'
import { processTimes } from './proc.ts'
import { thisMachine } from './report.ts'
import { BenchServer, build } from './servers.ts'
import { median } from './statistics.ts'

const ZK = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'zk.js')
const ROUNDS = 5
/** Longer than the archiver waits with a segment, so that each round has the work of one. */
const ROUND_MS = 6000
const LOWEST_PRIORITY = 19
const FIGURES = [
  ['CPU of three voters per write', 'cpuUs'],
  ['p99 latency', 'p99Us'],
] as const
const MILLION = 1_000_000
const BUFFER_MIB = 2
const BACKLOG_STEP = 300_000
const BACKLOG_STEPS = 6

/** Figure, result, goal, and whether the result meets it; undefined: it has no goal. */
type Row = readonly [string, string, string, boolean | undefined]

export async function benchBackups(out: string): Promise<void> {
  const { cpu, cores } = thisMachine()
  await build()
  const rows: Row[] = []
  for (const measure of [restore, memory, costAndLoss]) {
    const work = mkdtempSync(join(tmpdir(), 'zkcluster-bench-'))
    mkdirSync(join(work, 'archive'))
    const found = await measure(work).finally(() => rmSync(work, { recursive: true, force: true }))
    for (const [name, result] of found) process.stderr.write(`${name}: ${result}\n`)
    rows.push(...found)
  }
  const page = [
    '# Backups',
    '',
    `${cpu}, ${cores} cores. \`npm run bench -- backups\``,
    '',
    'The archive is a folder. Archiver, members and load share the cores. Four ensembles take turns; figures are medians of the rounds.',
    '',
    '| figure | result | goal | |',
    '|---|---|---|---|',
    ...rows.map(
      ([name, result, goal, isMet]) =>
        `| ${name} | ${result} | ${goal} | ${isMet === undefined ? '' : isMet ? 'met' : 'missed'} |`,
    ),
    '',
  ].join('\n')
  process.stdout.write(`\n${page}`)
  writeFileSync(join(out, 'backups.md'), page)
}

async function archiverOf(
  server: BenchServer,
  work: string,
  ...options: string[]
): Promise<ArchiverProcess> {
  const [port = 0] = await freePorts(1)
  const args = [...options, join(work, 'archive'), join(server.folder, 'zoo.cfg')]
  return new ArchiverProcess(args, {}, port, work, ZK)
}

async function zxidOf(server: BenchServer): Promise<bigint> {
  return BigInt((await server.srvr())?.zxid ?? 0)
}

function ratioRow(name: string, unit: string, own: number, other: number, goal: number): Row {
  const result = `${own.toFixed(0)} ÷ ${other.toFixed(0)} ${unit} = ${(own / other).toFixed(2)}`
  return [name, result, `≤ ${goal}`, own / other <= goal]
}

/** One of the ensembles that take turns. */
interface Side {
  readonly ensemble: BenchEnsemble
  readonly archiver: ArchiverProcess | undefined
  readonly results: LoadResult[]
}

/** `nice`: the priority of its archiver; undefined: it has none. */
async function startSide(work: string, nice: number | undefined): Promise<Side> {
  const folder = mkdtempSync(join(work, 'side-'))
  const ensemble = await BenchEnsemble.make('ours', folder, 3)
  await ensemble.start()
  if (nice === undefined) return { ensemble, archiver: undefined, results: [] }
  mkdirSync(join(folder, 'archive'))
  const leader = await ensemble.leader()
  const archiver = await archiverOf(leader, folder)
  archiver.start()
  await archiver.reaches(await zxidOf(leader))
  // On Linux each thread has a priority of its own.
  for (const thread of readdirSync(`/proc/${archiver.pid}/task`)) setPriority(Number(thread), nice)
  return { ensemble, archiver, results: [] }
}

async function costAndLoss(work: string): Promise<readonly Row[]> {
  const [plain, control] = [await startSide(work, undefined), await startSide(work, undefined)]
  const [archived, humble] = [await startSide(work, 0), await startSide(work, LOWEST_PRIORITY)]
  const sides = [plain, control, archived, humble]
  let roots = 0
  const load = ({ ensemble }: Side, name: string, timeMs: number): Promise<LoadResult> =>
    applyLoad(name, ensemble, `/${roots++}`, timeMs)
  for (const side of sides) await load(side, 'set-d16', ROUND_MS)
  const rows: Row[] = []
  for (const name of ['set-at-500', 'set-d16']) {
    for (const side of sides) side.results.length = 0
    for (let round = 0; round < ROUNDS; round++) {
      const first = round % sides.length
      for (const side of [...sides.slice(first), ...sides.slice(0, first)]) {
        side.results.push(await load(side, name, ROUND_MS))
      }
    }
    for (const [figure, field] of FIGURES) {
      const of = ({ results }: Side): number => median(results.map(each => each[field]))
      const row = (what: string, side: Side): Row =>
        ratioRow(`${name}: ${figure}, ${what} ÷ without`, 'µs', of(side), of(plain), 1.05)
      const [noiseName, noise] = row('a second ensemble without', control)
      rows.push(row('with', archived), row('with an archiver under `nice -n 19`', humble))
      rows.push([noiseName, noise, 'shows the noise', undefined])
    }
  }
  const writing = load(archived, 'set-at-500', 21_000)
  let lagMs = 0
  for (const endMs = Date.now() + 20_000; Date.now() < endMs; await pause(100)) {
    const status = await archived.archiver?.until('it answers', () => true)
    lagMs = Math.max(lagMs, Date.now() - Date.parse(status?.restorableUntil ?? ''))
  }
  await writing
  for (const { archiver, ensemble } of sides) {
    await archiver?.end('SIGTERM')
    await ensemble.remove()
  }
  const lag = `${(lagMs / 1000).toFixed(1)} s`
  return [
    ['oldest write that the store lacks, at 500 writes/s', lag, '≤ 10 s', lagMs <= 10_000],
    ...rows,
  ]
}

async function startVoter(work: string): Promise<BenchServer> {
  const [quorum, election] = await freePorts(2)
  // It only produces data, and is not measured.
  const lines = [
    'forceSync=no',
    'standaloneEnabled=false',
    `server.1=127.0.0.1:${quorum}:${election}`,
  ]
  const server = await BenchServer.make('ours', work, { id: 1, lines })
  await server.start()
  return server
}

async function write(server: BenchServer, count: number): Promise<void> {
  const target = { ports: [server.port], pids: [server.pid] }
  const end = (await zxidOf(server)) + BigInt(count)
  for (let at = await zxidOf(server); at < end; at = await zxidOf(server)) {
    await applyLoad('set-d64', target, `/${at}`, 1000)
  }
}

async function restore(work: string): Promise<readonly Row[]> {
  const server = await startVoter(work)
  await makeDataset(server.port, MILLION)
  const archiver = await archiverOf(server, work)
  archiver.start()
  await archiver.reaches(await zxidOf(server))
  await write(server, MILLION)
  await archiver.reaches(await zxidOf(server))
  await archiver.end('SIGTERM')
  await server.remove()
  const [restoreMs, startMs]: [number[], number[]] = [[], []]
  for (let i = 0; i < 3; i++) {
    const beganMs = performance.now()
    await run(process.execPath, [ZK, 'restore', join(work, 'archive'), join(work, 'restored')])
    restoreMs.push(performance.now() - beganMs)
    rmSync(join(work, 'restored'), { recursive: true })
    const member = await BenchServer.make('ours', work)
    await unpack(join(work, 'archive'), join(member.dataDir, 'version-2'))
    startMs.push(await member.start())
    await member.kill()
    await member.remove()
  }
  const name =
    "restore of 1 million znodes and 1 million transactions ÷ a member's start from the same files"
  return [ratioRow(name, 'ms', median(restoreMs), median(startMs), 2)]
}

/** The newest chain as the files of a member (archive.md "Objects"). */
async function unpack(archive: string, folder: string): Promise<void> {
  const [chain] = chainsToTarget(
    windowForTarget(await readCatalog(new FolderStore(archive)), NEWEST_TARGET),
    NEWEST_TARGET,
  )
  if (chain === undefined || chain.segments.length === 0) throw new Error('the archive has a gap')
  const bytesOf = (named: ArchiveObject): Buffer =>
    gunzipSync(readFileSync(join(archive, objectKeyOf(named))))
  mkdirSync(folder)
  writeFileSync(
    join(folder, `snapshot.${hexDigits(chain.copy.zxid)}`),
    bytesOf(snapshotOfCopy(chain.copy)),
    { flush: true },
  )
  for (const segment of chain.segments) {
    const bytes = bytesOf(segment)
    writeFileSync(
      join(folder, `log.${hexDigits(segment.after + 1n)}`),
      bytes.subarray(bytes.indexOf('\n') + 1),
      { flush: true },
    )
  }
}

async function memory(work: string): Promise<readonly Row[]> {
  const server = await startVoter(work)
  const archiver = await archiverOf(server, work, '--buffer', String(BUFFER_MIB))
  archiver.start()
  await archiver.reaches(0n)
  renameSync(join(work, 'archive'), join(work, 'away'))
  const sizes: number[] = []
  for (let i = 0; i < BACKLOG_STEPS; i++) {
    await write(server, BACKLOG_STEP)
    sizes.push(Math.round(processTimes(archiver.pid).rssBytes / 2 ** 20))
  }
  await archiver.end('SIGKILL')
  await server.remove()
  const name = `memory of the archiver after each ${BACKLOG_STEP} writes without a store, with \`--buffer ${BUFFER_MIB}\``
  // The heap of Node.js reaches its working size during the first steps.
  const isFlat = sizes.at(-1)! <= 1.05 * sizes[BACKLOG_STEPS / 2 - 1]!
  return [[name, `${sizes.join(', ')} MiB`, 'does not grow in the second half', isFlat]]
}
