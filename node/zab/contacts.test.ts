import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_ZXID } from '../../lib/wire/ids.ts'
import { SenderState } from '../../lib/wire/notification.ts'
import { Contacts } from './contacts.ts'
import { quorumRule } from './quorum.ts'
import { membership } from './testing/configs.ts'
import { diskOf } from './testing/disks.ts'

const RULES = [quorumRule(membership(3, 0))]
const VOTE = { leader: 3n, zxid: NO_ZXID, round: 1n, peerEpoch: 1n }
const APACHE = { ...VOTE, state: SenderState.following, version: 2, config: '', ensembleId: 0n }

test('Apache members count as a quorum only by themselves, and only while they answer', () => {
  const contacts = new Contacts()
  contacts.hear(2, { ...APACHE, disk: diskOf('1a:9') })
  contacts.hear(3, APACHE)
  assert.equal(contacts.apacheQuorum(RULES), undefined)
  contacts.hear(2, APACHE)
  assert.deepEqual([contacts.apacheQuorum(RULES), contacts.isCutOff], [[2, 3], false])
  for (let turn = 0; turn < 3; turn++) contacts.onVoteRepeated()
  assert.deepEqual([contacts.apacheQuorum(RULES), contacts.isCutOff], [undefined, true])
})

test('a member that has just started is not cut off', () => {
  assert.equal(new Contacts().isCutOff, false)
})
