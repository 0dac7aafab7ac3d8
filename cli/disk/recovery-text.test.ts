import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DiskReport } from '../../lib/wire/disk-report.ts'
import { makeZxid, zxid } from '../../lib/wire/ids.ts'
import { diskOf } from '../../node/zab/testing/disks.ts'
import {
  consequencesFingerprint,
  describeDataLosses,
  describeDisks,
  describeEffectOnClients,
  describeVoterChange,
  diskJson,
  newerBackupWarning,
  noQuorumText,
  type ReportedDisk,
} from './recovery-text.ts'

function chosen(member: number, epoch: number): ReportedDisk {
  const recovery = { epoch, timeMs: 0, replaced: [], voters: [], observers: [] }
  const report = diskOf('1a:9', { ensembleId: BigInt(2 * member + 1), recovery })
  return { member, state: 'waits for you', report }
}

test('a decision of the same moment is named, and an earlier one is not', () => {
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 7)]), /chose member 3 at the same moment/)
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 6)]), /Start its voters/)
})

test('a write before the known terms is kept if both disks have a later transaction', () => {
  const restored = (member: number, terms: string): ReportedDisk => {
    return { member, state: 'no leader', report: diskOf(terms, { lastWrite: makeZxid(1, 5) }) }
  }
  const first = restored(1, '7a:2')
  const loss = (terms: string): string => describeDataLosses(first, [restored(2, terms)], []).join()
  assert.equal(loss('7a:4'), 'Member 2 loses nothing.')
  assert.match(loss('7b:4'), /may lose its changes up to 0x100000005/)
})

test('a plan for a member without a quorum points to old volumes and to a newer backup', () => {
  assert.match(newerBackupWarning(chosen(1, 7)).join(), /will be lost.*reattach the old one/)
  assert.match(
    newerBackupWarning(chosen(1, 7)).join(),
    /`zk backups` shows a later zxid than 0x100000009/,
  )
  assert.deepEqual(newerBackupWarning({ ...chosen(1, 7), state: 'leads' }), [])
})

test('a plan says when its voters stop an ensemble that serves', () => {
  const plan = (reached: readonly number[]): string =>
    describeVoterChange([1, 2, 3], [1], reached, [{ ...chosen(1, 7), state: 'leads' }]).join()
  assert.match(plan([1]), /stops serving all clients/)
  assert.doesNotMatch(plan([1, 2]), /stops serving/)
})

function disk(
  member: number,
  state: ReportedDisk['state'],
  terms = '1a:5',
  rest: Partial<DiskReport> = {},
): ReportedDisk {
  return { member, state, report: diskOf(terms, rest) }
}

test('a plan says which writes each member loses', () => {
  const own = disk(1, 'no leader', '1a:5 2a:3', { differsFrom: [3] })
  const cases: [ReportedDisk, RegExp][] = [
    [disk(2, 'no leader', '1a:5 2a:7'), /loses its changes after 0x200000003 up to 0x200000007\./],
    [disk(2, 'serves', '1a:5 2a:7'), /any writes that it accepts/],
    [disk(2, 'no leader', '1a:5 2a:7', { lastWrite: makeZxid(2, 3) }), /loses nothing/],
    [disk(2, 'no leader', '1b:9', { znodes: 0 }), /loses nothing/],
    [disk(2, 'no leader', '1a:5', { differsFrom: [1] }), /loses its changes up to/],
    [disk(3, 'no leader'), /loses its changes up to/],
  ]
  for (const [other, expected] of cases)
    assert.match(describeDataLosses(own, [own, other], []).join(), expected)
})

test('sessions stay only if the leader is chosen with all its voters', () => {
  const text = (state: ReportedDisk['state'], voters = [1, 2, 3]) =>
    describeEffectOnClients(disk(1, state), [disk(2, 'serves')], [1, 2], voters).join()
  assert.match(text('leads'), /keep their sessions/)
  assert.match(text('leads', [1]), /^All sessions end/)
  assert.match(text('serves'), /^All sessions end.*choose its leader/)
  assert.match(text('no leader'), /^All sessions end.*still serving clients on member 2/)
})

test('consent outlasts ordinary writes, but not a new leader or a new loss', () => {
  const key = (own: ReportedDisk['state'], other: ReportedDisk['state'], terms: string) =>
    consequencesFingerprint(1, [disk(1, own), disk(2, other, terms)])
  assert.equal(key('leads', 'serves', '1a:4'), key('leads', 'serves', '1a:6'))
  assert.equal(key('leads', 'not reached', '1a:6'), key('leads', 'not reached', '1a:7'))
  assert.notEqual(key('leads', 'serves', '1a:4'), key('serves', 'leads', '1a:4'))
  assert.notEqual(key('no leader', 'serves', '1a:4'), key('no leader', 'serves', '1a:6'))
  assert.notEqual(key('leads', 'no leader', '1a:6'), key('leads', 'no leader', '1a:7'))
})

test('half of the voters are no majority, neither the reached nor the missing ones', () => {
  const half = describeVoterChange([1, 2, 3, 4], [1, 2, 3, 4], [1, 2, 9], []).join()
  assert.match(half, /Too few voters.*--voters 1,2$/)
  assert.doesNotMatch(half, /are a majority/)
  assert.match(
    describeVoterChange([1], [1, 2, 3], [1], []).join(),
    /no longer vote: 2, 3\..*are a majority/,
  )
})

test('the table of disks has the last zxid of each, and none for an empty one', () => {
  const full = disk(1, 'leads', '1a:7', { lastWrite: makeZxid(1, 2), committed: makeZxid(1, 3) })
  assert.match(
    describeDisks([full, disk(2, 'no leader', '', { ensembleId: 0n, last: zxid(-1n) })]).join('\n'),
    /\n1 +leads +5 +0x100000007 +- +0xab\n2 .* - +- +-$/,
  )
  assert.partialDeepStrictEqual(diskJson(full), {
    member: 1,
    znodes: 5,
    zxid: '0x100000007',
    ensemble: '0xab',
  })
})
