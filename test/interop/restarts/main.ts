/** `npm run restarts`: compares the answers of `zk ok-to-stop` with what a restart really does. */
import { readOptions } from '../../../lib/base/io/options.ts'
import { runCasesAndExit } from '../harness/run-cases.ts'
import { HIDDEN_FAULTS } from './faults.ts'
import type { Target } from './hidden-fault.ts'
import { play } from './play.ts'
import { VOTER_CHANGES } from './voter-changes.ts'
import { VotersSite } from './voters-site.ts'

const HELP = `npm run restarts -- [options]
  --only NAME,...  only these cases: ${Object.keys({ ...HIDDEN_FAULTS, ...VOTER_CHANGES }).join(', ')}
  --jobs N         how many ensembles run at once (2)
`

const { only, jobs } = readOptions(HELP, { only: '', jobs: 2 })
const cases = [
  ...Object.entries(HIDDEN_FAULTS).flatMap(([name, { answers }]) =>
    Object.keys(answers).map(target => ({
      name,
      title: `${name}, stopping the ${target === 'leader' ? target : `${target} follower`}`,
      run: () => play(name, target as Target),
    })),
  ),
  ...Object.entries(VOTER_CHANGES).map(([name, work]) => {
    return { name, title: name, run: () => VotersSite.play(work) }
  }),
].filter(({ name }) => only === '' || only.split(',').includes(name))
await runCasesAndExit(cases, jobs)
