/**
 * Shows what the simulator never reaches, with `npm run sim:coverage`. It plays every scene and
 * some random seeds, and counts the code blocks of consensus, storage, the tree and writes that
 * haven't run. Exits with 1 if a branch of the safety or lease argument is among them.
 */
import { readFileSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import { Session } from 'node:inspector/promises'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readOptions } from '../../../lib/base/io/options.ts'
import { BRANCHES } from '../argument/branches.ts'
import { allowSmallLimits } from './adjustable-limits.ts'

const HELP = `npm run sim:coverage -- [options]

  --seed N    the first random seed (1)
  --seeds N   how many random seeds (300)
  --blocks    lists every block that hasn't run
`

const FOLDERS = [
  'node/zab/',
  'node/storage/',
  'node/tree/',
  'node/pipeline/writes/',
  'node/pipeline/ops/',
  'node/pipeline/sessions/',
]

const options = readOptions(HELP, { seed: 1, seeds: 300, blocks: false })
const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })

allowSmallLimits()
// V8 counts blocks only in code that is loaded after the profiler has started.
const { planOf, playScene, runSeed } = await import('../run.ts')
const { SCENES } = await import('../scenes/table.ts')

async function attempt(name: string, play: () => Promise<unknown>): Promise<void> {
  try {
    await play()
  } catch (error) {
    process.stdout.write(`${name} FAILED: ${String(error)}\n`)
    process.exitCode = 1
  }
}

for (const scene of SCENES)
  await attempt(scene.name, () => playScene(scene, 1, false, setImmediate))
for (let seed = options.seed; seed < options.seed + options.seeds; seed++) {
  await attempt(`seed ${seed}`, () => runSeed(planOf(seed, false), setImmediate))
}

const { result } = await session.post('Profiler.takePreciseCoverage')
const blocks = new Map<string, readonly Profiler.CoverageRange[]>()
for (const { url, functions } of result) {
  if (!url.startsWith('file:')) continue
  blocks.set(
    relative('.', fileURLToPath(url)),
    functions.flatMap(({ ranges }) => ranges),
  )
}

/** Blocks are nested, and the innermost one has the count of a position. */
function hasRun(file: string, offset: number): boolean {
  const around = (blocks.get(file) ?? []).filter(
    ({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset,
  )
  const lengthOf = (range: Profiler.CoverageRange): number => range.endOffset - range.startOffset
  return (around.sort((a, b) => lengthOf(a) - lengthOf(b))[0]?.count ?? 0) > 0
}

for (const folder of FOLDERS) {
  const files = [...blocks]
    .filter(([file]) => file.startsWith(folder))
    .sort(([a], [b]) => a.localeCompare(b))
  const all = files.flatMap(([, ranges]) => ranges)
  const missedCount = all.filter(({ count }) => count === 0).length
  process.stdout.write(`${folder}: ${missedCount} of ${all.length} blocks have never run\n`)
  for (const [file, ranges] of files) {
    const missed = ranges.filter(({ count }) => count === 0)
    if (missed.length === 0) continue
    const source = readFileSync(file, 'utf8')
    const lines = missed.map(({ startOffset }) => source.slice(0, startOffset).split('\n').length)
    const where = options.blocks ? `, in lines ${[...new Set(lines)].join(' ')}` : ''
    process.stdout.write(`  ${file}: ${missed.length} of ${ranges.length}${where}\n`)
  }
}

const untaken = BRANCHES.filter(
  ({ file, text }) => !hasRun(file, readFileSync(file, 'utf8').indexOf(text)),
)
for (const { step, file, text } of untaken) {
  process.stdout.write(`NEVER TAKEN (${step}): ${file}: ${text.trim()}\n`)
}
process.stdout.write(
  `${BRANCHES.length - untaken.length} of ${BRANCHES.length} branches of the arguments were taken\n`,
)
process.exit(untaken.length > 0 ? 1 : undefined)
