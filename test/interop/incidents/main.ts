/** `npm run incidents`: checks what every tool says first about sick ensembles. */
import { resolve } from 'node:path'
import { readOptions } from '../../../lib/base/io/options.ts'
import { bundleMember } from '../../../tools/runner/bundle-member.ts'
import { INCIDENTS } from './incidents.ts'
import { play } from './play.ts'

const HELP = `npm run incidents -- [options]
  --only NAME,...  only these incidents: ${Object.keys(INCIDENTS).join(', ')}
  --kind KIND      only plain or only secured ensembles
  --jobs N         how many ensembles run at once (2)
`

const { only, kind, jobs } = readOptions(HELP, { only: '', kind: '', jobs: 2 })
const cases = Object.entries(INCIDENTS)
  .filter(([name]) => only === '' || only.split(',').includes(name))
  .flatMap(([name, { needsSecurity }]) =>
    (needsSecurity === true ? ['secured'] : ['plain', 'secured']).map(
      each => [name, each] as const,
    ),
  )
  .filter(([, each]) => kind === '' || kind === each)
// Each case starts four members and runs `zk` several times.
process.env['ZKCLUSTER_ENTRY'] ??= await bundleMember('build/incidents-member')
process.env['NODE_COMPILE_CACHE'] ??= resolve('build/incidents-cache')
const total = cases.length
let failed = 0

async function work(): Promise<void> {
  for (let next = cases.shift(); next !== undefined; next = cases.shift()) {
    const [name, each] = next
    const said = await play(name, each === 'secured').catch((error: Error) => {
      failed++
      return `FAILED: ${error.message}`
    })
    console.log(`${name}, ${each}:\n${said.replace(/^/gm, '    ')}`)
  }
}

await Promise.all(Array.from({ length: jobs }, work))
console.log(`${total - failed} passed, ${failed} failed`)
process.exit(failed === 0 && total > 0 ? 0 : 1)
