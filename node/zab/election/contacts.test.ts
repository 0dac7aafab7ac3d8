import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Notification } from '../../../lib/wire/frames/notification.ts'
import { SenderState } from '../../../lib/wire/frames/notification.ts'
import { NO_ZXID } from '../../../lib/wire/ids.ts'
import { quorumRule } from '../../../lib/wire/quorum-rule.ts'
import { membership } from '../testing/configs.ts'
import { diskOf } from '../testing/disks.ts'
import { voteFor } from '../testing/driver.ts'
import { PeerContacts } from './contacts.ts'

const RULES = [quorumRule(membership(3, 0))]
const VOTE = { leader: 3n, zxid: NO_ZXID, round: 1n, peerEpoch: 1n }
const APACHE = { ...VOTE, state: SenderState.following, version: 2, config: '', ensembleId: 0n }

test('Apache members count as a quorum only by themselves, and only while they answer', () => {
  const contacts = new PeerContacts()
  contacts.hear(2, { ...APACHE, disk: diskOf('1a:9') })
  contacts.hear(3, APACHE)
  assert.equal(contacts.apacheQuorum(RULES), undefined)
  contacts.hear(2, APACHE)
  assert.deepEqual([contacts.apacheQuorum(RULES), contacts.isCutOff], [[2, 3], false])
  for (let turn = 0; turn < 3; turn++) contacts.onVoteRepeated()
  assert.deepEqual([contacts.apacheQuorum(RULES), contacts.isCutOff], [undefined, true])
})

test('a member that has just started is not cut off', () => {
  assert.equal(new PeerContacts().isCutOff, false)
})

const OF_APACHE = { state: SenderState.looking } as Notification
const OF_OURS = { ...OF_APACHE, disk: {} } as Notification

test('a closed election connection means an exit only for a zkcluster member', () => {
  const contacts = new PeerContacts()
  const exited = () => [1, 2, 3].filter(id => contacts.hasExited(id))
  contacts.hear(1, OF_OURS)
  contacts.hear(2, OF_APACHE)
  for (const id of [1, 1, 2, 3]) contacts.onPeerDown(id)
  assert.deepEqual(exited(), [1])
  contacts.onPeerUp(1)
  assert.deepEqual(exited(), [])
  contacts.hear(1, OF_APACHE)
  contacts.onPeerDown(1)
  assert.deepEqual(exited(), [])
})

test('a member is cut off if it hears only members that have no leader either', () => {
  for (const state of ['looking', 'following'] as const) {
    const contacts = new PeerContacts()
    for (let i = 0; i < 3; i++) contacts.onVoteRepeated()
    contacts.hear(2, voteFor(3, state))
    assert.equal(contacts.isCutOff, state === 'looking')
  }
})
