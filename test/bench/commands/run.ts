/** `npm run bench -- commands`: measures every command, recipe and HTTP route as users call them. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { MemoryGroups, WITH_GROUPS } from '../../interop/memory/control-groups.ts'
import { needProgram } from '../../interop/peers/command.ts'
import type { BenchOptions } from '../options.ts'
import { thisMachine } from '../report.ts'
import { build } from '../servers.ts'
import { COMMAND_CASES } from './command-cases.ts'
import type { Case, Sample, Setup } from './measure.ts'
import { commandsPage, DELAY_MS, failuresOf, LIMIT_MIB, type Row } from './page.ts'
import { RECIPE_CASES } from './recipe-cases.ts'
import { ROUTE_CASES } from './route-cases.ts'
import { PROGRAMS, Scene, SHAPES, type ShapeName } from './scene.ts'

const GROWTH = 10
const PLAIN: Setup = { programs: PROGRAMS, isFar: false, prefix: [] }

export async function benchCommands(options: BenchOptions, command: string): Promise<void> {
  const { only, datasetNodes: size } = options
  const { cpu, cores, node, zkcluster, apache } = thisMachine()
  await needProgram('time', ['time'])
  await build()
  const rows: Row[] = []
  for (const shape of Object.keys(SHAPES) as ShapeName[]) {
    const isWanted = ({ name, varies }: Case): boolean =>
      (varies === 'tree' || shape === 'wide') &&
      (only.length === 0 ||
        only.some(pattern => pattern.test(name) || pattern.test(`${name} on ${shape}`)))
    const cases = [...ROUTE_CASES, ...RECIPE_CASES, ...COMMAND_CASES].filter(isWanted)
    if (cases.length > 0) rows.push(...(await measureShape(shape, cases, options)))
  }
  const origin = `The results come from \`${command}\`: ${cpu}, ${cores} cores; zkcluster ${zkcluster} on Node.js ${node}; Apache ZooKeeper ${apache}.`
  const page = commandsPage(
    rows.toSorted((a, b) => a.name.localeCompare(b.name, 'en')),
    origin,
    size,
  )
  process.stdout.write(`\n${page}`)
  const failures = rows.flatMap(failuresOf)
  if (failures.length > 0) throw new Error(`Some cases have failed:\n${failures.join('\n')}`)
  // A part of the table must not replace the whole.
  if (only.length > 0 || options.isAlone || options.isQuick) return
  mkdirSync(options.out, { recursive: true })
  writeFileSync(join(options.out, 'commands.md'), page)
}

async function measureShape(
  shape: ShapeName,
  cases: readonly Case[],
  options: BenchOptions,
): Promise<readonly Row[]> {
  const rows = new Map(
    cases.map((each): [Case, Row] => [
      each,
      {
        name: each.name,
        tree: shape,
        peerName: options.isAlone ? undefined : each.peer?.name,
        usual: {},
        large: {},
      },
    ]),
  )
  for (const size of ['usual', 'large'] as const) {
    const wanted = cases.filter(({ varies }) => size === 'usual' || varies !== 'never')
    if (wanted.length === 0 || (size === 'large' && options.isQuick)) continue
    const folder = resolve(options.work, 'commands')
    rmSync(folder, { recursive: true, force: true })
    const scene = await Scene.start(
      shape,
      options.datasetNodes * (size === 'large' ? GROWTH : 1),
      folder,
    )
    try {
      for (const each of wanted) await measureCase(each, scene, size, rows.get(each)!, options)
    } finally {
      await scene.stop()
    }
  }
  return [...rows.values()]
}

async function measureCase(
  each: Case,
  scene: Scene,
  size: 'usual' | 'large',
  row: Row,
  { isAlone, against: [other] }: BenchOptions,
): Promise<void> {
  const runs = row[size]
  runs.own = await each.run(scene, PLAIN)
  if (!isAlone) runs.peer = await each.peer?.run(scene)
  if (other !== undefined && !ROUTE_CASES.includes(each)) {
    runs.other = await each.run(scene, { ...PLAIN, programs: resolve(dirname(other), '..', 'cli') })
  }
  if (size === 'usual' && each.usesLink) row.far = await runFar(each, scene)
  const isLimited = size === 'large' && each.varies === 'tree' && COMMAND_CASES.includes(each)
  if (isLimited && WITH_GROUPS.skip === false) row.limited = await runLimited(each, scene)
  process.stderr.write(
    `${row.name}, ${row.tree}, ${size}: ${runs.own.failure ?? `${runs.own.cpuMs.toFixed(1)} ms`}\n`,
  )
  if (runs.peer?.failure !== undefined)
    process.stderr.write(`Its peer has failed: ${runs.peer.failure}\n`)
}

async function runFar(each: Case, scene: Scene): Promise<Sample> {
  scene.link.delayMs = DELAY_MS
  scene.adminLink.delayMs = DELAY_MS
  const traffic = scene.link.reset()
  const sample = await each.run(scene, { ...PLAIN, isFar: true })
  return { roundTrips: traffic.roundTrips, ...sample }
}

async function runLimited(each: Case, scene: Scene): Promise<Sample> {
  const groups = new MemoryGroups([LIMIT_MIB])
  await groups.prepare()
  try {
    return await each.run(scene, { ...PLAIN, prefix: groups.prefixOf(1) })
  } finally {
    groups.stop()
    // A command that has stopped may have left the tree incomplete.
    if (each.name === 'zk undo') await scene.prepare('import tree.json')
  }
}
