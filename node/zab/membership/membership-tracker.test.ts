import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { PacketStream } from '../../../lib/wire/frames/packet-stream.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { membership } from '../testing/configs.ts'
import { configOfTxn, MembershipTracker, parseConfig } from './membership-tracker.ts'

const THREE = parseMembership(
  [1, 2, 3].map(id => `server.${id}=h${id}:1:2:participant`).join('\n'),
  false,
)
const FOUR = parseMembership(
  `${[1, 2, 4].map(id => `server.${id}=h${id}:1:2:participant`).join('\n')}
server.3=h3:1:2:observer\nversion=100000005`,
  false,
)

test('only reconfig transactions of a captured connection are read as configurations', () => {
  const name = 'quorum-6-reconfig-as-follower-removed-leader.s2c.bin'
  const url = new URL(`../../../lib/wire/testdata/${name}`, import.meta.url)
  const stream = new PacketStream(1 << 20)
  stream.push(new Uint8Array(readFileSync(url)))
  let proposals = 0
  const versions: string[] = []
  for (let packet = stream.next(); packet !== undefined; packet = stream.next()) {
    if (packet.type !== PacketType.proposal) continue
    proposals++
    const config = configOfTxn(packet.data!)
    if (config === undefined) continue
    assert.equal(config.version, packet.zxid, 'the version is the zxid')
    versions.push(config.version.toString(16))
  }
  assert.ok(proposals > 3)
  assert.deepEqual(versions, ['100000003', '100000008', '10000000a'])
})

test('invalid configurations are ignored', () => {
  assert.equal(parseConfig('server.1=nonsense'), undefined)
  assert.equal(parseConfig(''), undefined)
  assert.equal(parseConfig('version=1'), undefined)
  assert.equal(configOfTxn(new Uint8Array(10)), undefined)
  const broken = new Uint8Array(40)
  new DataView(broken.buffer).setInt32(28, OpCode.reconfig)
  assert.equal(configOfTxn(broken), undefined)
})

test('while a newer configuration is proposed, decisions need a quorum of both, and all their voters vote', () => {
  const members = new MembershipTracker(THREE, THREE, true)
  assert.equal(members.rules.length, 1)
  assert.ok(members.see(FOUR))
  assert.equal(members.rules.length, 2)
  assert.deepEqual(members.voters, [1, 2, 3, 4])
  assert.ok(members.isVoter(4) && !members.isCommittedVoter(4))
  assert.equal(members.isObserver(3), false)
  assert.equal(members.activate(FOUR), true)
  assert.deepEqual(members.voters, [1, 2, 4])
  assert.equal(members.isObserver(3), true)
  assert.equal(members.isObserver(9), undefined)
  assert.equal(members.activate(THREE), false, 'an older version is ignored')
  assert.equal(members.activate({ ...FOUR, version: 0x200000001n }), true)
})

// In ZOOKEEPER-3829, 3814, 3830 and 3842, configurations from other members or from an old file
// were used although reconfig was disabled.
test('with reconfig disabled, configurations from other members are ignored (3829)', () => {
  const members = new MembershipTracker(THREE, THREE, false)
  assert.ok(!members.see(FOUR))
  assert.equal(members.activate(FOUR), false)
  assert.deepEqual(members.voters, [1, 2, 3])
})

test('with reconfig disabled, a proposal that was left behind in a file is ignored', () => {
  const members = new MembershipTracker(THREE, FOUR, false)
  assert.equal(members.rules.length, 1, 'no second quorum is needed')
  assert.deepEqual(members.voters, [1, 2, 3])
  assert.equal(members.lastSeen, THREE)
})

test('a configuration learned from another member applies until a leader confirms or replaces it', () => {
  const members = new MembershipTracker(THREE, THREE, true)
  assert.equal(members.hear(FOUR), 'members')
  assert.deepEqual([members.committed, members.lastSeen, members.proven], [FOUR, FOUR, THREE])
  assert.equal(
    members.rules.length,
    1,
    'decisions do not need the former configuration, which may have lost its quorum',
  )
  assert.equal(members.rulesOfOthers.length, 2, 'the former configuration may still have a leader')
  assert.deepEqual(members.voters, [1, 2, 3, 4])
  assert.equal(members.hear(THREE), 'nothing')
  assert.equal(members.activate(THREE), true, 'the leader does not have the learned configuration')
  assert.deepEqual([members.committed, members.lastSeen], [THREE, THREE])
  members.hear(FOUR)
  assert.equal(members.activate(FOUR), true, 'the leader has confirmed it, so it must be written')
  assert.equal(members.proven, FOUR)
  assert.deepEqual(members.voters, [1, 2, 4])
})

test("a proposal in the member's own log stays when a learned configuration is replaced", () => {
  const members = new MembershipTracker(THREE, FOUR, true)
  members.hear({ ...THREE, version: FOUR.version + 1n })
  assert.equal(members.rules.length, 1)
  assert.equal(members.activate(THREE), true)
  assert.equal(members.proposed, FOUR)
  assert.equal(members.rules.length, 2)
})

test('an older configuration changes nothing, wherever it comes from', () => {
  const [older, present] = [
    { ...membership(5, 0), version: 3n },
    { ...membership(3, 0), version: 5n },
  ]
  const members = new MembershipTracker(present, present, true)
  assert.deepEqual(
    [members.hear(older), members.see(older), members.activate(older)],
    ['nothing', false, false],
  )
  members.hear({ ...older, version: 7n })
  members.activate(older)
  assert.equal(members.committed, present)
})

test('members stay known while their removal is hearsay, and a recovery ends all that is open', () => {
  const members = new MembershipTracker(membership(3, 0), membership(3, 0), true)
  members.hear({ ...membership(2, 0), version: 5n })
  assert.deepEqual(
    [members.isListed(3), members.isVoter(3), members.mayLead(3), members.hasUnprovenVoters],
    [true, true, false, true],
  )
  members.see({ ...membership(4, 0), version: 6n })
  assert.deepEqual(
    [members.isListed(4), members.mayLead(4), members.isCommittedVoter(4)],
    [true, true, false],
  )
  members.impose(membership(1, 2))
  assert.deepEqual(members.voters, [1])
})
