import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diskOf } from '../../node/zab/testing/disks.ts'
import { type MemberDisk, noQuorumText } from './recovery-text.ts'

function chosen(member: number, epoch: number): MemberDisk {
  const recovery = { epoch, timeMs: 0, replaced: [], voters: [], observers: [] }
  const report = diskOf('1a:9', { ensembleId: BigInt(2 * member + 1), recovery })
  return { member, state: 'waits for you', report }
}

test('a decision of the same moment is named, and an earlier one is not', () => {
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 7)]), /chose member 3 at the same moment/)
  assert.match(noQuorumText(1, [chosen(1, 7), chosen(3, 6)]), /Start its voters/)
})
