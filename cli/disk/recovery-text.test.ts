import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { diskOf } from '../../node/zab/testing/disks.ts'
import { backupText, lossesOf, type MemberDisk, noQuorumText, votersText } from './recovery-text.ts'

function chosen(member: number, epoch: number): MemberDisk {
  const recovery = { epoch, timeMs: 0, replaced: [], voters: [], observers: [] }
  const report = diskOf('1a:9', { ensembleId: BigInt(2 * member + 1), recovery })
  return { member, state: 'waits for you', report }
}

test('a decision of the same moment is named, and an earlier one is not', () => {
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 7)]), /chose member 3 at the same moment/)
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 6)]), /Start its voters/)
})

test('a write before the known terms is kept if both disks have a later transaction', () => {
  const restored = (member: number, terms: string): MemberDisk => {
    return { member, state: 'no leader', report: diskOf(terms, { lastWrite: makeZxid(1, 5) }) }
  }
  const first = restored(1, '7a:2')
  const loss = (terms: string): string => lossesOf(first, [restored(2, terms)], []).join()
  assert.equal(loss('7a:4'), 'Member 2 loses nothing.')
  assert.match(loss('7b:4'), /may lose its changes up to 0x100000005/)
})

test('a plan for a member without a quorum points to old volumes and to a newer backup', () => {
  assert.match(backupText(chosen(1, 7)).join(), /will be lost.*reattach the old one/)
  assert.match(backupText(chosen(1, 7)).join(), /`zk backups` shows a later zxid than 0x100000009/)
  assert.deepEqual(backupText({ ...chosen(1, 7), state: 'leads' }), [])
})

test('a plan says when its voters stop an ensemble that serves', () => {
  const plan = (reached: readonly number[]): string =>
    votersText([1, 2, 3], [1], reached, [{ ...chosen(1, 7), state: 'leads' }]).join()
  assert.match(plan([1]), /stops serving all clients/)
  assert.doesNotMatch(plan([1, 2]), /stops serving/)
})
