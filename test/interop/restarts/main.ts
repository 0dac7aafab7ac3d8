/** `npm run restarts`: compares the answers of `zk ok-to-stop` with what a restart really does. */
import { readOptions } from '../../../lib/base/io/options.ts'
import { HIDDEN_FAULTS, type Target } from './faults.ts'
import { play } from './play.ts'

const HELP = `npm run restarts -- [options]
  --only NAME,...  only these faults: ${Object.keys(HIDDEN_FAULTS).join(', ')}
  --jobs N         how many ensembles run at once (2)
`

const { only, jobs } = readOptions(HELP, { only: '', jobs: 2 })
const cases = Object.entries(HIDDEN_FAULTS)
  .filter(([name]) => only === '' || only.split(',').includes(name))
  .flatMap(([name, { answers }]) =>
    Object.keys(answers).map(target => [name, target as Target] as const),
  )
const total = cases.length
let failed = 0

async function work(): Promise<void> {
  for (let next = cases.shift(); next !== undefined; next = cases.shift()) {
    const [name, target] = next
    const story = await play(name, target).catch((error: Error) => {
      failed++
      return `FAILED: ${error.message}`
    })
    console.log(
      `${name}, stopping the ${target === 'leader' ? target : `${target} follower`}: ${story}`,
    )
  }
}

await Promise.all(Array.from({ length: jobs }, work))
console.log(`${total - failed} passed, ${failed} failed`)
process.exit(failed === 0 && total > 0 ? 0 : 1)
