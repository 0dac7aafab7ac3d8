import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { quorumRule } from '../../../lib/wire/quorum-rule.ts'
import { answerEpoch, EpochProposal, epochForLoneLeader, isAhead } from './epochs.ts'

const FIVE = quorumRule(
  parseMembership(
    [1, 2, 3, 4, 5].map(id => `server.${id}=h:1${id}:2${id}:participant`).join('\n'),
    false,
  ),
)

// In ZOOKEEPER-335, one epoch had two leaders.
test('the epoch is above every accepted one of the quorum that decides it', () => {
  fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.integer({ min: 1, max: 8 }), fc.nat(50)), { maxLength: 12 }),
      fc.nat(50),
      (offers, own) => {
        const proposal = new EpochProposal(1, own)
        const heard = new Map([[1, own]])
        for (const [id, accepted] of offers) {
          const wasDecided = proposal.decided
          const decides = proposal.offer(id, accepted, [FIVE])
          if (wasDecided !== undefined) {
            assert.equal(proposal.decided, wasDecided, 'a decided epoch does not change')
            continue
          }
          heard.set(id, Math.max(accepted, heard.get(id) ?? 0))
          const voters = [...heard.keys()].filter(each => each <= 5).length
          assert.equal(decides, voters >= 3)
          if (decides) assert.equal(proposal.decided, Math.max(...heard.values()) + 1)
        }
      },
    ),
  )
})

test('a learner refuses an epoch below the one that it has accepted', () => {
  assert.equal(answerEpoch(4, 5), 'refuse')
  assert.equal(answerEpoch(5, 5), 'known')
  assert.equal(answerEpoch(6, 5), 'accept')
  assert.equal(answerEpoch(0x80000000, 5), 'refuse')
})

test('a vote with a newer epoch wins against one with a longer log', () => {
  const old = { currentEpoch: 1, lastZxid: makeZxid(1, 900) }
  const fresh = { currentEpoch: 2, lastZxid: makeZxid(1, 3) }
  assert.ok(isAhead(fresh, old))
  assert.ok(!isAhead(old, fresh))
  assert.ok(isAhead({ ...old, lastZxid: makeZxid(1, 901) }, old))
  assert.ok(!isAhead(old, old))
})

test('with an oracle, two voters that continue alone never begin the same epoch', () => {
  fc.assert(
    fc.property(fc.nat(100_000), fc.nat(100_000), (one, other) => {
      assert.notEqual(epochForLoneLeader(one, 0), epochForLoneLeader(other, 1))
      // Apache's voters increase the last epoch that they know by one.
      assert.ok(epochForLoneLeader(one, 0) > one + 15)
    }),
  )
})
