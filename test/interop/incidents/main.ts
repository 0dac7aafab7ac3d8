/** `npm run incidents`: checks what every tool says first about sick ensembles. */
import { resolve } from 'node:path'
import { readOptions } from '../../../lib/base/io/options.ts'
import { bundleMember } from '../../../tools/runner/bundle-member.ts'
import { runCasesAndExit } from '../harness/run-cases.ts'
import { COMPARISONS } from './comparisons.ts'
import { INCIDENTS } from './incidents.ts'
import { play } from './play.ts'

const NAMES = [...Object.keys(INCIDENTS), ...Object.keys(COMPARISONS)]
const HELP = `npm run incidents -- [options]
  --only NAME,...  only these incidents: ${NAMES.join(', ')}
  --kind KIND      only plain or secured ensembles, or only comparisons of ours or apache
  --jobs N         how many ensembles run at once (2)
`

const { only, kind, jobs } = readOptions(HELP, { only: '', kind: '', jobs: 2 })
const cases = [
  ...Object.entries(INCIDENTS).flatMap(([name, { needsSecurity }]) =>
    (needsSecurity === true ? ['secured'] : ['plain', 'secured']).map(
      each => [name, each, () => play(name, each === 'secured')] as const,
    ),
  ),
  ...Object.entries(COMPARISONS).flatMap(([name, compare]) =>
    (['ours', 'apache'] as const).map(each => [name, each, () => compare(each)] as const),
  ),
]
  .filter(([name]) => only === '' || only.split(',').includes(name))
  .filter(([, each]) => kind === '' || kind === each)
// Each case starts four members and runs `zk` several times.
process.env['ZKCLUSTER_ENTRY'] ??= await bundleMember('build/incidents-member')
process.env['NODE_COMPILE_CACHE'] ??= resolve('build/incidents-cache')
await runCasesAndExit(
  cases.map(([name, each, run]) => ({ title: `${name}, ${each}`, run })),
  jobs,
)
