import assert from 'node:assert/strict'
import { test } from 'node:test'
import { printMembership } from '../../../lib/wire/config-string.ts'
import { type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import { makeZxid, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { MembershipTracker } from '../membership/membership-tracker.ts'
import { membership } from '../testing/configs.ts'
import { diskOf } from '../testing/disks.ts'
import { OtherVoters } from './other-voters.ts'

const STATIC = makeZxid(2, 0)
const RECONFIG = makeZxid(2, 7)

function ofFiveVoters(version: Zxid = makeZxid(1, 9)): OtherVoters {
  const config = { ...membership(5, 0), version }
  return new OtherVoters(new MembershipTracker(config, config, true))
}

function naming(voters: number, version: Zxid): Notification {
  const config = printMembership({ ...membership(voters, 0), version })
  const vote = { leader: 1n, zxid: NO_ZXID, round: 1n, peerEpoch: 2n }
  return { ...vote, state: SenderState.following, version: 2, config, ensembleId: 0n }
}

test('other voters from a static file are ignored while the committed ones can do without them', () => {
  const others = ofFiveVoters()
  for (const id of [1, 2, 9]) others.hear(id, naming(3, STATIC), false)
  assert.deepEqual(others.ignored, [1, 2, 9])
  others.hear(3, naming(3, STATIC), false)
  assert.deepEqual(others.ignored, [])
})

test('a reconfig, the same voters, an older version and a member with a report count', () => {
  const others = ofFiveVoters()
  others.hear(1, naming(3, RECONFIG), false)
  others.hear(2, naming(5, STATIC), false)
  others.hear(3, naming(3, makeZxid(1, 0)), false)
  others.hear(4, { ...naming(3, STATIC), disk: diskOf('1a:9') }, false)
  assert.deepEqual(others.ignored, [])
})

test('a new member believes any configuration, a member with an emptied disk does not', () => {
  const [added, emptied] = [ofFiveVoters(NO_ZXID), ofFiveVoters()]
  for (const others of [added, emptied]) others.hear(1, naming(3, STATIC), true)
  assert.deepEqual([added.ignored, emptied.ignored], [[], [1]])
})

test('a refuted configuration is ignored, until its sender names another one', () => {
  const others = ofFiveVoters()
  others.refute(RECONFIG)
  for (const id of [1, 2, 3]) others.hear(id, naming(3, RECONFIG), false)
  assert.deepEqual(others.ignored, [1, 2, 3])
  others.hear(1, naming(3, NO_ZXID), false)
  assert.deepEqual(others.ignored, [2, 3])
})
