import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID } from '../../../lib/wire/ids.ts'
import { UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import { diskOf } from '../testing/disks.ts'
import { coreOf } from '../testing/driver.ts'
import { type AncestryEvidence, commonPoint, judgeAncestry, needsSnapshot } from './ancestry.ts'

const PREFIX: AncestryEvidence = {
  own: diskOf('1a:9'),
  hasNoRecord: false,
  leaderId: 0xabn,
  leader: diskOf('1a:20'),
  common: makeZxid(1, 9),
  isSameTxn: true,
}
const SHORTER = { leader: diskOf('1a:5'), common: makeZxid(1, 5) }
const UNCOMMITTED = { ...SHORTER, own: diskOf('1a:9', { committed: NO_ZXID }) }
const STRANGER = { leaderId: 0xcdn, leader: diskOf('70?:1'), isSameTxn: undefined }
const SAFE = 'no write is at risk'

/** How the evidence differs from PREFIX, the finding, and whether a DIFF is ruled out. */
const ROWS = [
  ['a prefix', {}, SAFE, false],
  ['a prefix without a checksum', { isSameTxn: undefined }, SAFE, false],
  ['a shorter leader', SHORTER, 'would truncate acknowledged writes', false],
  [
    'a shorter leader without a report',
    { ...SHORTER, leader: undefined },
    'would truncate acknowledged writes',
    false,
  ],
  ['an uncommitted end', UNCOMMITTED, SAFE, false],
  [
    "the end of Apache's log",
    { ...UNCOMMITTED, hasNoRecord: true },
    'would truncate writes that may be committed',
    false,
  ],
  [
    'an epoch that was used twice',
    { leader: diskOf('1b:20'), isSameTxn: undefined },
    'leader lacks acknowledged writes',
    true,
  ],
  ['a fork within an epoch', { isSameTxn: false }, 'same zxid, different transaction', true],
  ['a fork without znodes', { isSameTxn: false, own: diskOf('1a:9', { znodes: 0 }) }, SAFE, true],
  ['another identity', STRANGER, 'different identity, no proof of a common history', true],
  ['another identity with the same checksum', { ...STRANGER, isSameTxn: true }, SAFE, false],
  ['another identity with the same term', { ...STRANGER, leader: PREFIX.leader }, SAFE, false],
  [
    'another identity with the same term, long ago',
    { ...STRANGER, leader: PREFIX.leader, common: UNUSED_ZXID },
    SAFE,
    true,
  ],
] as const

for (const [name, changes, finding, isDiffRuledOut] of ROWS) {
  test(`ancestry: ${name}`, () => {
    const evidence = { ...PREFIX, ...changes }
    assert.deepEqual([judgeAncestry(evidence), needsSnapshot(evidence)], [finding, isDiffRuledOut])
  })
}

test('the common point is the older of the two ends, and never an open proposal', () => {
  const [first, second] = [makeZxid(1, 1), makeZxid(1, 2)]
  const { history } = coreOf()
  assert.deepEqual(
    [commonPoint(history, first, second).zxid, commonPoint(history, second, first).zxid],
    [first, first],
  )
})
