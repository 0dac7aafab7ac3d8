/** `npm run days`: plays generated ordinary days on zkcluster and on Apache, and compares. */
import { readOptions } from '../../../lib/base/io/options.ts'
import { dayOf } from './day.ts'
import { passes } from './judge.ts'
import { play } from './play.ts'

const HELP = `npm run days -- [options]
  --seed N         the first seed (from the clock)
  --days N         how many days, with consecutive seeds (3)
  --plays N        a day passes if zkcluster is no worse in the majority of N plays (3)
  --only KIND,...  only these operations: roll, reconfig, stall, publish, spike
  --commit HASH    tests the members of that commit instead of the working tree
  --list           prints the days without playing them
`

const { seed, days, plays, only, commit, list } = readOptions(HELP, {
  seed: Date.now() % 1_000_000,
  days: 3,
  plays: 3,
  only: '',
  commit: '',
  list: false,
})

const failed: string[] = []
for (let i = 0; i < days; i++) {
  const whole = dayOf(seed + i)
  const operations = whole.operations.filter(({ kind }) => only === '' || only.includes(kind))
  const hasRoll = operations.some(({ kind }) => kind === 'roll')
  const day = { ...whole, operations, startsWith: hasRoll ? whole.startsWith : 'current' }
  console.log(JSON.stringify(day))
  if (list) continue
  const isWell = await passes(kind => play(day, { kind, commit }), plays, console.log)
  console.log(`${day.name}: ${isWell ? 'ok' : 'FAILED'}\n`)
  if (!isWell) failed.push(day.name)
}
if (!list) console.log([`${failed.length} of ${days} days failed`, ...failed].join(', '))
process.exit(failed.length === 0 ? 0 : 1)
