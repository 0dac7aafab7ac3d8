/** The simulation of the archive replaces the timers of its process, so it gets its own. */
import { equal, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { EPISODES } from '../../test/sim/io/archive/episodes.ts'

function simulate(seed: number, seeds: number): string {
  const args = ['test/sim/io/archive/main.ts', '--seed', `${seed}`, '--seeds', `${seeds}`]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  equal(status, 0, stdout + stderr)
  return stdout
}

test('all properties hold in each episode, and a seed always gives the same run', () => {
  const [all, again] = [simulate(1, Object.keys(EPISODES).length), simulate(3, 1)]
  ok(again.startsWith('seed 3:') && all.includes(again), all + again)
})
