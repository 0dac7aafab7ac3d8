/** What a member records about its disk, and what it tells others of it. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership, reconfigTxn } from '../testing/configs.ts'
import { coreOf, TXN } from '../testing/driver.ts'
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

test('a report never claims more commits than the log has, and counts unapplied entries as writes', () => {
  const at = (counter: number) => makeZxid(1, counter)
  for (const [recorded, lastZxid, committed, lastWrite] of [
    [1, 2, 1, 1],
    [9, 2, 2, 1],
    [1, 1, 1, 2],
  ] as const) {
    const { disk } = coreOf({}, undefined, { committed: at(recorded) })
    assert.partialDeepStrictEqual(
      disk.report({ lastZxid: at(lastZxid), lastWrite: at(1), lastWriteMs: 0, znodes: 1 }),
      { committed: at(committed), lastWrite: at(lastWrite) },
    )
  }
  const core = coreOf()
  core.history.append({ zxid: makeZxid(2, 1), bytes: TXN })
  assert.equal(core.report().committed, at(2), 'a later term proves the earlier one')
})

test('an incomplete disk states the epoch of its log, and has no vote until it is synchronised', () => {
  const { disk } = coreOf({}, undefined, { isIncomplete: true, acceptedEpoch: 6, currentEpoch: 5 })
  disk.hearAll()
  disk.beginElection()
  assert.deepEqual([disk.statedEpoch, disk.statedLast], [1, -1n])
  disk.enter(6, 0n, undefined)
  assert.deepEqual([disk.statedEpoch, disk.statedLast], [6, makeZxid(1, 2)])
})

test('the recorded commit is forgotten when another history replaces its own', () => {
  for (const [id, isReplaced, counter, isKept] of [
    [7n, false, 2, true],
    [9n, false, 2, false],
    [7n, true, 2, false],
    [7n, false, 3, false],
  ] as const) {
    const { disk } = coreOf({}, undefined, { ensembleId: 7n, committed: makeZxid(1, counter) })
    if (isReplaced) disk.requireSnapshot({ isOnTrial: false, setAside: undefined })
    disk.enter(1, id, undefined)
    assert.equal(disk.committed > 0n, isKept)
  }
})

test('a repair stays due with its reason, while a trial ends with its leader', () => {
  for (const isOnTrial of [false, true]) {
    const { disk } = coreOf()
    disk.repairTree(1, 'wrong', false)
    disk.requireSnapshot({ isOnTrial, setAside: undefined })
    disk.endTrial()
    assert.equal(disk.resync?.setAside, isOnTrial ? undefined : 'wrong')
  }
})

test('a start keeps a proposed configuration only if the log has its reconfig', () => {
  for (const isLogged of [true, false]) {
    const core = coreOf({ isReconfigEnabled: true })
    const config = { ...membership(5, 0), version: makeZxid(1, 3) }
    if (isLogged) core.history.append({ zxid: config.version, bytes: reconfigTxn(config) })
    core.members.see(config)
    const effects = core.beginStep()
    core.dropVoidProposal()
    assert.deepEqual(
      [core.members.voters.length, effects.map(each => each.do)],
      isLogged ? [5, []] : [3, ['persist']],
    )
  }
})
