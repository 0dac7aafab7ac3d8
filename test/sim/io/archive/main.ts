/** `npm run sim:archive` (simulator.md "The archive"). */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import process from 'node:process'
import { readOptions } from '../../../../lib/base/io/options.ts'
import { ARCHIVE_MUTANTS } from '../../mutants/archive.ts'
import { type Mutant, withMistake } from '../../mutants/mutant.ts'
import { installRuntime } from './runtime.ts'

const HELP = `npm run sim:archive -- [options]
  --seed N       the first seed (1)
  --seeds N      how many (100)
  --episode TEXT plays only the episode whose name contains this text
  --trace        prints episodes and the logs of the archivers
  --mutant NAME  plants this mistake, and stops at the first violation
  --mutants      does so for each mistake; fails if one stays unnoticed
`
const options = readOptions(HELP, {
  seed: 1,
  seeds: 100,
  episode: '',
  trace: false,
  mutant: '',
  mutants: false,
})

function say(line: string): void {
  process.stdout.write(`${line}\n`)
}

function plant(mutant: Mutant): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      if (!url.endsWith(`/${mutant.file}`)) return loaded
      return { ...loaded, source: withMistake(readFileSync(mutant.file, 'utf8'), mutant) }
    },
  })
}

function isCaught({ name }: Mutant): boolean {
  const args = [import.meta.filename, '--mutant', name, '--seeds', String(options.seeds)]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  const [violation] = /^seed \d+ violates \w+/m.exec(stdout) ?? []
  say(`${name}: ${violation ?? `NOT CAUGHT ${stderr}`}`)
  return violation !== undefined
}

/** Returns whether all properties have held. */
async function playSeeds(): Promise<boolean> {
  const mutant = ARCHIVE_MUTANTS.find(({ name }) => name === options.mutant)
  if (mutant !== undefined) plant(mutant)
  else if (options.mutant !== '') throw new Error(`there is no mistake "${options.mutant}"`)
  const { play } = await import('./play.ts')
  installRuntime()
  let hasHeld = true
  for (let seed = options.seed; seed < options.seed + options.seeds; seed++) {
    const { world, checker } = await play(seed, mutant?.scene ?? options.episode)
    if (options.trace) say(world.recentTrace.join('\n'))
    say(
      `seed ${seed}: ${world.events} events, ${checker.restores} restores, trace ${world.traceHash}`,
    )
    for (const [property, what] of checker.violations)
      say(`seed ${seed} violates ${property}: ${what}`)
    hasHeld &&= checker.violations.size === 0
    if (!hasHeld && mutant !== undefined) break
  }
  return hasHeld
}

const isGood = options.mutants ? ARCHIVE_MUTANTS.map(isCaught).every(Boolean) : await playSeeds()
process.exitCode = isGood ? 0 : 1
