/**
 * `npm run faults`: random faults in runs of one minute, each with its own seed, scenes with real
 * clients in partitions (test/interop/leases), with wrong disks (test/interop/wrong-disks), or with
 * failures that leave a healthy majority (outages/).
 */
import { readOptions } from '../../../lib/base/io/options.ts'
import type { MemberPlan } from '../ensemble/ensemble.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { checkLeases } from '../leases/check.ts'
import { printTable } from '../wrong-disks/table.ts'
import { checkOutages } from './outages/check.ts'
import { runFaults } from './run.ts'

const RUN_MS = 60_000

const HELP = `npm run faults        a minute of random faults, then all scenes of --leases and --outages
npm run faults -- [options]
  --seed N            the first seed (from the clock)
  --minutes N         how long (1)
  --members KIND,...  ours or apache, with :observer or without (ours,ours,ours,ours:observer)
  --partitions        network partitions too. An Apache member must then have the smallest id:
                      otherwise it opens election connections directly, not through the relays.
npm run faults -- --leases [options]
  --seed N            (from the clock)
  --only NAME,...     only these scenes; an unknown name prints the list
  --peer KIND,...     ours, apache (ours,apache)
  --plays N           a scene passes if it is no worse than Apache in the majority of N plays (3)
  --jobs N            how many scenes run at a time (4)
  --sessions          prints the table of sessions also for a scene that passes
  --code FOLDER       runs the members of another checkout
npm run faults -- --outages [options]
  --only NAME,...     only these scenes; an unknown name prints the list
  --peer KIND,...     ours, apache (ours,apache)
  --repeat N          how often each scene is played (1)
npm run faults -- --wrong-disks [options]
  --seed N            (from the clock)
  --members N         how many voters (3)
  --only NAME,...     only these scenes
  --peer KIND,...     ours, apache, mixed (ours,apache)
  --repeat N          how often each scene is played (1)
  --code FOLDER       runs the members of another checkout
`

const options = readOptions(HELP, {
  minutes: 1,
  seed: Date.now() % 1_000_000,
  partitions: false,
  members: '',
  'wrong-disks': false,
  leases: false,
  outages: false,
  plays: 3,
  jobs: 4,
  sessions: false,
  only: '',
  peer: 'ours,apache',
  repeat: 1,
  code: '',
})

if (options['wrong-disks']) {
  const { members, only, peer: peers, repeat, seed, code } = options
  const voters = Number(members || 3)
  const isWell = await printTable({ voters, only, peers, repeat, seed, code })
  process.exit(isWell ? 0 : 1)
}

if (options.leases) process.exit((await checkLeases(options)) ? 0 : 1)
if (options.outages) process.exit((await checkOutages(options)) ? 0 : 1)

const members = (options.members || 'ours,ours,ours,ours:observer').split(',').map(memberPlan)
const endMs = performance.now() + options.minutes * 60_000
for (let { seed } = options; performance.now() < endMs; seed++) {
  const durationMs = Math.min(RUN_MS, Math.max(1000, endMs - performance.now()))
  process.stdout.write(`seed ${seed}: `)
  const report = await runFaults({ members, seed, durationMs, partitions: options.partitions })
  process.stdout.write(`${JSON.stringify(report)}\n`)
}

if (process.argv.length === 2) {
  const obstacle = checkNamespaceSupport()
  if (obstacle === undefined) {
    const results = [await checkLeases(options), await checkOutages(options)]
    process.exit(results.includes(false) ? 1 : 0)
  }
  process.stdout.write(`The scenes of --leases and --outages did not run: ${obstacle}\n`)
}

function memberPlan(text: string): MemberPlan {
  const [kind, role = 'participant'] = text.split(':')
  if (kind !== 'ours' && kind !== 'apache') {
    throw new Error(`--members names ${text}; expected ours and apache, with :observer or without`)
  }
  if (role !== 'participant' && role !== 'observer') {
    throw new Error(`--members names ${text}; valid roles are participant and observer`)
  }
  return { kind, role }
}
