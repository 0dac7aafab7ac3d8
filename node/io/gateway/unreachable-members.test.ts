import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { silentMember } from '../../../lib/wire/status/live-member.ts'
import { SETBACKS_KEPT_MS } from '../../../lib/wire/status/setbacks.ts'
import { FAKE_QUORUM, fakeView } from '../../admin/testing/view.ts'
import { UnreachableMembers } from './unreachable-members.ts'

const KNOWN = { id: 2, isVoter: true, address: null, admin: null }
const DOWN = silentMember(KNOWN, 'down', null)

test('the crashes of a member that is down grow older, until it reports again', () => {
  let nowMs = 0
  const members = new UnreachableMembers(fakeView(), { monotonicMs: () => nowMs })
  const crash = { kind: 'killed', agoMs: 100, wasLeader: false } as const
  const running = silentMember(KNOWN, 'following', null)
  members.complete({ ...running, crashes: [crash] })
  nowMs = 50
  deepEqual(members.complete(DOWN).crashes, [{ ...crash, agoMs: 150 }])
  nowMs = SETBACKS_KEPT_MS
  deepEqual(members.complete(DOWN), DOWN)
  members.complete({ ...running, crashes: [crash] })
  members.complete(running)
  deepEqual(members.complete(DOWN), DOWN)
})

test('an unreachable member leads only while this member follows it and hears it', () => {
  for (const [phase, leaderId, isHeard, expected] of [
    ['broadcast', 2, true, 'leading'],
    ['broadcast', 2, false, undefined],
    ['broadcast', 3, true, undefined],
    ['discovery', 2, true, undefined],
  ] as const) {
    const view = fakeView({ quorum: () => ({ ...FAKE_QUORUM, phase, leaderId }) })
    const members = new UnreachableMembers(view, { monotonicMs: () => 0 })
    equal(members.complete({ ...DOWN, isHeard }).heardAs, expected, `${phase} ${leaderId}`)
  }
})
