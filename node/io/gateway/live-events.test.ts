import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { Role } from '../../../lib/wire/status/live.ts'
import { silentMember } from '../../../lib/wire/status/live-member.ts'
import { FAKE_QUORUM } from '../../admin/testing/view.ts'
import { ensembleEvents, eventsBetween } from './live-events.ts'

const KNOWN = { id: 2, isVoter: true, address: 'b:2181', admin: 'http://b:8080' }

test('changes of a member become events', () => {
  const synced = (role: Role) => ({ ...silentMember(KNOWN, role, null), isSynced: true })
  const [follows, leads] = [synced('following'), synced('leading')]
  const down = silentMember(KNOWN, 'down', null)
  const refused = silentMember(KNOWN, 'looking', 'its data is newer')
  const syncs = { ...follows, isSynced: false }
  const table = [
    [follows, follows, []],
    [follows, leads, []],
    [leads, down, ['down']],
    [down, leads, ['up']],
    [down, follows, ['up', 'sync']],
    [down, syncs, ['up']],
    [leads, follows, ['role']],
    [follows, refused, ['role', 'refused']],
    [syncs, follows, ['sync']],
  ] as const
  for (const [before, after, kinds] of table) {
    deepEqual(
      [...eventsBetween(before, after, 1)].map(({ kind }) => kind),
      kinds,
    )
  }
})

test('a follower whose AdminServer answers late stays in sync', () => {
  const late = silentMember(KNOWN, 'following', 'its AdminServer does not answer')
  deepEqual([late.isSynced, silentMember(KNOWN, 'looking', null).isSynced], [true, false])
  deepEqual([...eventsBetween(late, { ...late, isSynced: true, refusal: null }, 1)], [])
})

test('a new epoch tells who leads, and whether there was an election', () => {
  const texts = (after: Partial<typeof FAKE_QUORUM>): readonly string[] => {
    return [...ensembleEvents(FAKE_QUORUM, { ...FAKE_QUORUM, ...after }, 1)].map(({ text }) => text)
  }
  // The same leader may be elected again.
  deepEqual(texts({ epoch: 7 }), ['member 1 was elected leader'])
  deepEqual(texts({ epoch: 7, leaderId: 4, isAppointed: true }), [
    'leadership was handed over to member 4',
  ])
  deepEqual(texts({}), [])
})

test('changes of the configuration become events', () => {
  const listed = (id: number, isParticipant = true, port = 2888) => {
    const quorumAddresses = [{ host: 'a', port }]
    return { id, isParticipant, quorumAddresses, electionAddresses: [], clientAddress: undefined }
  }
  const before = { ...FAKE_QUORUM, members: [listed(1), listed(2), listed(3), listed(4)] }
  const members = [listed(1), listed(3, false), listed(4, true, 2889), listed(5, false)]
  deepEqual(
    [...ensembleEvents(before, { ...before, members }, 1)].map(
      ({ kind, text }) => `${kind}: ${text}`,
    ),
    [
      'reconfig: member 2 was removed',
      'reconfig: member 3 became an observer',
      'reconfig: member 4 changed its addresses',
      'reconfig: member 5 was added as an observer',
    ],
  )
})
