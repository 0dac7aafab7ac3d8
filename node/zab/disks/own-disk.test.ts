/** What a member records about its disk, and what it tells others of it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { ScriptedEnsemble } from '../testing/scripted-ensemble.ts'

const SETTLE = ['settle-all', 'advance 200ms', 'settle-all', 'advance 10ms', 'settle-all']

function after(setup: string, ...commands: string[]): ScriptedEnsemble {
  const ensemble = new ScriptedEnsemble()
  const first = `ensemble voters=3 features=${DEFAULT_ZAB_OPTIONS.features} ${setup}`.trim()
  for (const command of [first, ...commands]) ensemble.run(command)
  return ensemble
}

test('a new election connection begins with the present vote', () => {
  const ensemble = after('', 'start 1')
  assert.deepEqual(ensemble.run('meet 1 2'), ['1 -> 2 vote (1 0x0 e0) r1'])
  for (const command of ['start 2 3', ...SETTLE]) ensemble.run(command)
  assert.match(ensemble.run('meet 1 2').join(), /^1 -> 2 .*following/)
})

test('the first commit of an epoch is recorded at once, also after a hand-over', () => {
  const write = (leader: number): string[] => [`propose ${leader} x`, 'settle-all']
  const handOver = ['handover 3 1', 'settle-all', 'advance 10ms', 'settle-all']
  const ensemble = after('', 'start 1 2 3', ...SETTLE, ...write(3), ...handOver, ...write(1))
  for (const id of [1, 2, 3]) assert.equal(ensemble.records(id).committed, makeZxid(2, 1))
})

test("a leader takes a follower's identity only if it has no other", () => {
  const chosen = ['0', '0xaa', '0xcc'].map(own => {
    const setup = `last=1=0x100000001,2=0x100000002 epochs=1 ids=1=0xab,2=${own}`
    return after(setup, 'start 1 2', ...SETTLE, 'advance 2000ms', ...SETTLE).records(2).ensembleId
  })
  assert.deepEqual(chosen, [0xabn, 0xabn, 0xcdn])
})
