import assert from 'node:assert/strict'
import { test } from 'node:test'
import { splitBrainText } from '../../node/zab/disks/disk-text.ts'
import { diskOf } from '../../node/zab/testing/disks.ts'
import {
  apacheRefusal,
  describeDataLosses,
  describeVoterChange,
  type ReportedDisk,
  recoveryNotices,
} from './recovery-text.ts'
import {
  describeSplit,
  noDiskAdvice,
  type ReachedMembers,
  type ServerWithoutReport,
  stepsAfterRecovery,
  suggestVoters,
} from './split-check.ts'

function disk(member: number, state: ReportedDisk['state'], ensembleId = 0xabn): ReportedDisk {
  return { member, state, report: diskOf('1a:9', { ensembleId }) }
}

function server(mode: string, isApache = false): ServerWithoutReport {
  return { id: 2, address: 'zk2:2181', mode, isApache }
}

const ONE = disk(1, 'leads')

test('the advice to give up a member covers its voters, too', () => {
  for (const text of [apacheRefusal(1, [2, 3]), splitBrainText(1, 3, [3], true).text]) {
    assert.match(text, /To keep .* To give it up, .*data and its list of members.*#give-up-one/)
  }
})

test('a plan promises nothing about a member that was not reached', () => {
  const losses = describeDataLosses(
    ONE,
    [ONE, disk(2, 'not reached'), disk(3, 'serves')],
    [1, 4, 4],
  )
  assert.match(losses.join('\n'), /^Member 2 was not .*lost\.\n.*3 loses nothing\.\n.*4 is unk.*$/)
  const plan = (disks: readonly ReportedDisk[]): string =>
    describeVoterChange([1], [1, 2], [1], disks).join()
  assert.match(plan([ONE]), /Apache ZooKeeper runs on member 2.*--voters 1,2/)
  assert.doesNotMatch(plan([ONE, disk(2, 'no leader')]), /Apache/)
})

test('the way back to a folder names the voters', () => {
  assert.match(recoveryNotices([{ ...ONE, setAside: ['/a'] }]).join(), /ids of the voters/)
})

test('a server without a disk report may be a second ensemble', () => {
  const beside = (other: ServerWithoutReport): string =>
    describeSplit({ disks: [ONE], servers: [other] }) ?? ''
  assert.match(beside(server('standalone')), /zk2:2181 runs standalone/)
  assert.match(beside(server('leader', true)), /each lead/)
  assert.equal(beside(server('follower', true)), '')
  assert.match(noDiskAdvice(2, [server('leader', true)]), /runs Apache/)
})

test('a decision is complete when the losing side follows', () => {
  const sides = (other: ReportedDisk): ReachedMembers => ({ disks: [ONE, other], servers: [] })
  const before = sides(disk(2, 'leads', 0xcdn))
  assert.equal(stepsAfterRecovery(ONE, before, before)?.isSplit, true)
  assert.match(stepsAfterRecovery(ONE, before, before)?.text ?? '', /Stop member 2 now.*zoo\.cfg/)
  assert.equal(stepsAfterRecovery(ONE, before, sides(disk(2, 'no leader', 0xcdn)))?.isSplit, false)
  assert.equal(stepsAfterRecovery(ONE, before, sides(disk(2, 'serves'))), undefined)
})

test('the suggested voters include the side of the chosen member, but no plain observer', () => {
  const suggested = (id: bigint): readonly number[] => {
    const chosen = disk(2, 'waits for you', id)
    return suggestVoters(chosen, [ONE, chosen, disk(3, 'waits for you', id)], [1])
  }
  assert.deepEqual(suggested(0xcdn), [1, 2, 3])
  assert.deepEqual(suggested(0xabn), [1, 2])
})

test('two leaders or two histories are a split, but only among members that serve', () => {
  const cases: [ReportedDisk[], ServerWithoutReport[], RegExp][] = [
    [[ONE, disk(2, 'leads'), disk(3, 'serves')], [], /each lead/],
    [[ONE, disk(2, 'serves', 0xcdn)], [], /with different leaders/],
    [[ONE, disk(2, 'waits for you', 0xcdn)], [], /^$/],
    [[disk(1, 'serves')], [server('leader', true)], /^$/],
    [[ONE], [server('leader')], /each lead/],
    [[ONE], [{ ...server('leader'), id: undefined }], /^$/],
    [[ONE], [{ ...server('leader', true), id: undefined }], /each lead/],
  ]
  for (const [disks, servers, expected] of cases)
    assert.match(describeSplit({ disks, servers }) ?? '', expected)
  const heard = { disks: [{ ...ONE, split: 'two' }], servers: [] }
  assert.equal(stepsAfterRecovery(ONE, heard, heard)?.isSplit, true)
  assert.deepEqual(suggestVoters(ONE, [ONE, disk(2, 'not reached')], [10]), [1, 10])
})
