/** From the state of consensus to what the operator, `zk` and monitoring read. */
import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { type DiskReport, parseDiskReport } from '../../lib/wire/disk-report.ts'
import { makeZxid, zxid } from '../../lib/wire/ids.ts'
import {
  type AdminAnswer,
  readDisks,
  readObservers,
  unlistedObservers,
} from '../../lib/wire/status/admin-answers.ts'
import { readMemberReport } from '../../lib/wire/status/member-report.ts'
import { testConfig } from '../pipeline/testing/member.ts'
import type { PeerDescription } from '../zab/peer-description.ts'
import { runCommand } from './commands.ts'
import { readStateGauges } from './own-metrics.ts'
import { quorumView } from './quorum-view.ts'
import { FAKE_QUORUM, fakeView } from './testing/view.ts'
import type { AdminView } from './view.ts'

const MEMBERS = parseMembership(
  'server.1=a:1:2\nserver.2=b:3:4;b:5\nserver.3=c:1:2\nserver.4=d:1:2:observer\nversion=a',
  false,
)

/** By default member 2 follows member 3. */
function viewOf(peer: Partial<PeerDescription>, changes: Partial<AdminView> = {}): AdminView {
  const ensemble = {
    join: {},
    describe: () => ({
      id: 2,
      role: 'following',
      phase: 'serving',
      leader: 3,
      learners: [],
      committedConfig: MEMBERS,
      lastSeenConfig: { ...MEMBERS, version: 11n },
      ...peer,
    }),
    roleSinceMs: 100,
    admin: { recoveryRefusal: () => 'it has no data' },
    observers: () => FAKE_QUORUM.observers,
  } as unknown as Parameters<typeof quorumView>[1]
  const quorum = quorumView(testConfig({}, 2).quorum!, ensemble, 9, 350)
  return fakeView({ quorum: () => quorum, ...changes })
}

const ask = (name: string, view: AdminView) =>
  JSON.parse([...runCommand(name, view, new Map())].join('')) as AdminAnswer

test('a follower names its leader, its own addresses and the committed members', () => {
  const view = viewOf({ isAppointed: true })
  partialDeepStrictEqual(view.quorum(), {
    initLimit: 10,
    syncLimit: 5,
    lastSeenVersion: 11n,
    isObserverByConfiguration: false,
    leader: undefined,
    observerMasterId: undefined,
  })
  partialDeepStrictEqual(ask('leader', view), { is_leader: false, leader_id: 3, leader_ip: 'c' })
  partialDeepStrictEqual(ask('zabstate', view), {
    is_leader: false,
    appointed: true,
    quorum_address: { one: 'b:3' },
    election_address: { one: 'b:4' },
    client_address: 'b:5',
  })
  partialDeepStrictEqual(ask('voting_view', view), {
    current_config: { 2: { server_addresses: ['b:3'], election_addresses: ['b:4'] } },
  })
  partialDeepStrictEqual(Object.fromEntries(readStateGauges(view)), {
    zkcluster_config_version: 10,
    zkcluster_split: 0,
    zkcluster_refused: 0,
  })
  equal(ask('monitor', view)['synced_observers'], 1)
})

test('an observer has no vote, and names the member that serves it', () => {
  for (const [observerMaster, expected] of [
    [undefined, 3],
    [1, 1],
  ]) {
    const view = viewOf({ id: 4, role: 'observing', observerMaster })
    equal(view.quorum()?.observerMasterId, expected)
    partialDeepStrictEqual(readMemberReport(ask('zabstate', view)), {
      id: 4,
      isBroadcasting: true,
      isVoting: false,
      epoch: 6,
    })
  }
})

test('a leader counts only synchronised learners, and only voters as followers', () => {
  const learners = [1, 3, 4, 5, 6, 7, 8].map(id => ({
    id,
    link: id,
    isSynced: id !== 8,
    isObserver: [3, 4, 5].includes(id),
    hasSpace: true,
    acked: zxid(0n),
  }))
  partialDeepStrictEqual(ask('monitor', viewOf({ role: 'leading', learners })), {
    learners: 7,
    synced_followers: 1,
    synced_non_voting_followers: 2,
    synced_observers: 3,
    pending_syncs: 9,
    leader_uptime: 250,
    quorum_size: 3,
  })
})

test('a member serves and leads only in the broadcast phase', () => {
  for (const [expected, ...phases] of [
    ['election', 'stopped', 'settling', 'looking'],
    ['discovery', 'discovery', 'accepting', 'promises', 'connecting', 'promised'],
    ['synchronization', 'entering', 'synchronisation', 'syncing', 'acked', 'delivering'],
    ['broadcast', 'established', 'handingOver', 'serving'],
  ] as const) {
    for (const phase of phases) {
      const view = viewOf({ role: 'leading', phase })
      const { isServing, isLeader } = readDisks(ask('disks', view))
      const isUp = expected === 'broadcast'
      deepEqual([view.quorum()?.phase, isServing, isLeader], [expected, isUp, isUp], phase)
    }
  }
})

test('a member that does not serve names its problems, and a duplicate id needs no recovery', () => {
  for (const kind of ['stays out', 'id is in use'] as const) {
    const view = viewOf(
      { question: { kind, text: 'why' }, split: 'two', isChosen: true },
      {
        isServing: () => false,
        disk: () => ({ logWriteMs: 1500, setAside: ['/aside'], problem: 'full' }),
        lostFiles: 'deleted',
        memory: () => ({ ...fakeView().memory(), problem: 'short' }),
      },
    )
    const both = { split: 'two', setAside: ['/aside'] }
    const state = readMemberReport(ask('zabstate', view))
    partialDeepStrictEqual(state, {
      isBroadcasting: false,
      refusal: 'why',
      troubles: {
        ...both,
        diskTroubleKind: 'lostFiles',
        diskTrouble: 'deleted',
        memoryTrouble: 'short',
      },
    })
    equal(typeof state.decision, 'string')
    partialDeepStrictEqual(readDisks(ask('disks', view)), {
      ...both,
      isConflict: kind === 'stays out',
      isChosen: true,
      recoveryRefusal: 'it has no data',
    })
    partialDeepStrictEqual(Object.fromEntries(readStateGauges(view)), {
      zkcluster_refused: 1,
      zkcluster_split: 1,
      zkcluster_set_aside_folders: 1,
      zkcluster_log_write_stalled_seconds: 1.5,
    })
  }
})

test('disks has the whole report of each member, and the recovery of its own', () => {
  const scope = { cutOffAt: zxid(-1n), closings: 2, heard: 1 }
  const own: DiskReport = {
    ensembleId: 0xabn,
    acceptedEpoch: 9,
    last: makeZxid(8, 7),
    committed: makeZxid(8, 6),
    lastWrite: makeZxid(8, 5),
    lastWriteMs: 1000,
    znodes: 4,
    differsFrom: [3],
    isStarting: true,
    staysOut: false,
    terms: [{ last: makeZxid(8, 7), timeMs: 1, headerChecksum: 3 }],
    recovery: { epoch: 8, timeMs: 5, replaced: [1n], voters: [2], observers: [1], scope },
  }
  const empty = { ...own, last: zxid(-1n), recovery: undefined }
  const answer = readDisks(
    ask(
      'disks',
      viewOf(
        {},
        {
          disks: () =>
            new Map([
              [2, own],
              [3, empty],
            ]),
        },
      ),
    ),
  )
  deepEqual(
    [answer.id, answer.isLeader, answer.voters, answer.epochRecovered],
    [2, false, [1, 2, 3], 8],
  )
  partialDeepStrictEqual(answer.disks, [
    { member: 2, znodes: 4, zxid: '0x800000007', ensembleId: '0xab' },
    { member: 3, zxid: '0x0' },
  ])
  deepEqual(
    answer.disks.map(disk => parseDiskReport(disk.report)),
    [own, empty],
  )
})

test('observers without a server line are listed once, and archivers are not among them', () => {
  deepEqual(readObservers(ask('observers', viewOf({}))), [{ id: 4, host: '127.0.0.1' }])
  const connected = [20, 4, -5, 0, 20].map(id => ({ id, host: 'h' }))
  deepEqual(
    unlistedObservers(connected, MEMBERS.members).map(({ id }) => id),
    [0, 20],
  )
})
