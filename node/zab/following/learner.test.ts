import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  ok,
  partialDeepStrictEqual,
} from 'node:assert/strict'
import { test } from 'node:test'
import { printMembership } from '../../../lib/wire/config-string.ts'
import { makeZxid, NO_ZXID, sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import {
  encodeAncestry,
  encodeDesignatedLeader,
  encodeLeaderInfo,
  encodeRevalidate,
  PacketType,
  ProtocolFeature,
  readAckEpoch,
  readDesignatedLeader,
  readLearnerInfo,
} from '../../../lib/wire/records/quorum.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { quorumPacket } from '../core.ts'
import { membership, reconfigTxn } from '../testing/configs.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { coreOf, Driver, infoOf, TXN, voteFor } from '../testing/driver.ts'
import { Learner } from './learner.ts'
import type { LearnerPhase } from './learner-phase.ts'

const [LAST, EPOCH, FIRST, SECOND] = [
  makeZxid(1, 2),
  makeZxid(2, 0),
  makeZxid(2, 1),
  makeZxid(2, 2),
]
/** The id of the leader, and the link to it. */
const LEADER = 2

class TestLearner extends Driver<Learner> {
  constructor(core = coreOf(), isEstablished = true, round = 1n) {
    const decision = {
      leader: 2n,
      zxid: LAST,
      round,
      peerEpoch: 2n,
      ensembleId: 0n,
      isEstablished,
    }
    core.voting.decide(decision)
    super(core, new Learner(core, decision))
    this.during(() => this.role.start())
  }

  connected(link = LEADER): string {
    return this.on({ on: 'connected', attempt: this.last('connect').attempt, link })
  }

  refused(): string {
    return this.on({ on: 'connectFailed', attempt: this.last('connect').attempt })
  }

  offered(features: number = ProtocolFeature.handOver): string {
    return this.from(LEADER, 'leaderInfo', EPOCH, encodeLeaderInfo(features))
  }

  reach(phase: LearnerPhase): this {
    const steps: Partial<Record<LearnerPhase, () => string>> = {
      connecting: () => this.connected(),
      registered: () => this.offered(),
      promising: () => this.persisted(),
      promised: () => this.from(LEADER, 'diff', LAST),
      syncing: () => this.from(LEADER, 'newLeader', EPOCH),
      logging: () => this.persisted(),
      acked: () => this.from(LEADER, 'upToDate'),
    }
    for (const [from, step] of Object.entries(steps))
      if (this.role.phase === from && from !== phase) step()
    equal(this.role.phase, phase)
    return this
  }

  introduce(link: number, info = infoOf(link)): string {
    this.on({ on: 'accepted', link })
    return this.from(link, 'observerInfo', EPOCH, info)
  }
}

test('a learner leaves a leader whose packet is out of place, and writes nothing', () => {
  for (const [phase, type, at, data] of [
    ['registered', 'diff', LAST, TXN],
    ['registered', 'leaderInfo', EPOCH, Uint8Array.of(1)],
    ['promised', 'newLeader', EPOCH, TXN],
    ['promised', 'trunc', makeZxid(1, 3), TXN],
    ['promised', 'trunc', zxid(-1n), TXN],
    ['syncing', 'newLeader', makeZxid(3, 0), undefined],
    ['syncing', 'proposal', SECOND, TXN],
    ['syncing', 'proposal', FIRST, undefined],
    ['syncing', 'inform', SECOND, TXN],
    ['syncing', 'commit', FIRST, TXN],
    ['acked', 'commit', FIRST, TXN],
    ['serving', 'proposal', SECOND, TXN],
  ] as const)
    equal(new TestLearner().reach(phase).from(LEADER, type, at, data), 'leave', `${phase} ${type}`)
  const snapshot = { on: 'snapshot', link: LEADER, zxid: FIRST, continues: 'yes' } as const
  equal(new TestLearner().reach('serving').on(snapshot), 'leave')
  equal(new TestLearner().reach('registered').from(LEADER, 'idInUse'), 'endReadOnly, leave')
})

test('a promise counts once: for an epoch that it has accepted before, a learner states -1', () => {
  const learner = new TestLearner(coreOf({}, undefined, { acceptedEpoch: 2 })).reach('registered')
  equal(learner.last('send').packets[0]!.zxid, EPOCH)
  equal(learner.offered(), 'ACKEPOCH 1:2 to 2')
  equal(readAckEpoch(learner.last('send').packets[0]!.data!), -1)
})

test('an early UPTODATE waits for the disk, and open proposals are acknowledged but not delivered', () => {
  const learner = new TestLearner().reach('syncing')
  for (const at of [FIRST, FIRST, SECOND]) equal(learner.from(LEADER, 'proposal', at, TXN), '')
  for (const at of [FIRST, LAST]) learner.from(LEADER, 'commit', at)
  equal(
    learner.from(LEADER, 'newLeader', EPOCH),
    'write append currentEpoch then ACK 2:0 then ACK 2:2',
  )
  equal(learner.from(LEADER, 'upToDate'), '')
  equal(learner.on({ on: 'persisted', token: 999 }), '')
  equal(learner.on({ on: 'forward', packets: [quorumPacket(PacketType.request)] }), '')
  equal(learner.persisted(), 'ACK 2:0 to 2, deliver 2:1, serve')
  deepEqual(
    [learner.from(LEADER, 'proposal', SECOND, TXN), learner.from(LEADER, 'commit', FIRST)],
    ['', ''],
  )
  equal(learner.alarm('tick'), 'remember')
  learner.from(LEADER, 'commit', SECOND)
  equal(
    learner.during(() => learner.role.stop()),
    'remember, close 2',
  )
})

test('a learner waits for a paused leader as long as the limit of its phase allows', () => {
  for (const [phase, ticks] of [
    ['registered', 10.5],
    ['logging', 10.5],
    ['acked', 5.5],
    ['serving', 5.5],
  ] as const) {
    const learner = new TestLearner(coreOf({ connectLimitTicks: 3 })).reach(phase)
    equal(
      learner.ticksUntil('leave', () => equal(learner.connected(9), 'close 9')),
      ticks,
      phase,
    )
  }
  equal(new TestLearner(coreOf({ connectLimitTicks: 3 })).ticksUntil('leave'), 3.5)
  equal(new TestLearner().ticksUntil('leave'), 10.5)
  const learner = new TestLearner().reach('promised')
  equal(
    learner.ticksUntil('leave', () => learner.on({ on: 'progress', link: LEADER })),
    undefined,
  )
})

test('a connecting learner leaves a leader that has moved on to another election', () => {
  const learner = new TestLearner()
  const hear = (round: bigint) =>
    learner.during(() => learner.role.onNotification(LEADER, voteFor(2, 'looking', { round })))
  deepEqual([hear(1n), hear(2n)], ['', 'leave'])
  ok(learner.core.failedLeaders.has(LEADER))
})

test('a connecting learner gives a leader that has changed its own vote a moment to lead', () => {
  const learner = new TestLearner()
  learner.during(() => learner.role.onNotification(LEADER, voteFor(3, 'looking', { round: 1n })))
  deepEqual(learner.last('setAlarm'), { do: 'setAlarm', name: 'handOver', afterMs: 1000 })
  equal(learner.alarm('handOver'), 'leave')
  ok(!learner.core.failedLeaders.has(LEADER))
})

test('a connecting learner leaves a leader that follows another member', () => {
  const learner = new TestLearner()
  const vote = voteFor(3, 'following', { round: 1n })
  equal(
    learner.during(() => learner.role.onNotification(LEADER, vote)),
    'leave',
  )
})

test('a link that breaks before the first answer is opened again, a limited number of times', () => {
  const learner = new TestLearner(coreOf({ connectRetryMs: [5] })).reach('registered')
  equal(learner.on({ on: 'linkDown', link: LEADER }), '')
  deepEqual([learner.alarm('connect'), learner.refused()], ['connect 2 quorum', 'leave'])
})

test('a leader that closes the link to begin a later epoch is called again', () => {
  const features = ProtocolFeature.ancestry
  const afterOffer = (acceptedEpoch: number, offered: number) => {
    const core = coreOf({ features, connectRetryMs: [5] }, undefined, { acceptedEpoch })
    const learner = new TestLearner(core, false).reach('registered')
    learner.offered(offered)
    return learner.reach('promised')
  }
  const closed = { on: 'linkDown', link: LEADER } as const
  equal(afterOffer(1, features).on(closed), 'leave', 'the promise has counted')
  equal(afterOffer(2, 0).on(closed), 'leave', 'Apache never begins again')
  const learner = afterOffer(2, features)
  deepEqual([learner.on(closed), learner.alarm('connect')], ['', 'connect 2 quorum'])
  learner.reach('registered').offered(features)
  equal(learner.on(closed), 'leave', 'the attempts are limited')
})

test('a learner tells a zkcluster leader that it is writing, as long as its disk makes progress', () => {
  for (const features of [0, ProtocolFeature.handOver]) {
    const learner = new TestLearner().reach('registered')
    learner.offered(features)
    learner.reach('logging').on({ on: 'persisting' })
    equal(learner.alarm('tick'), features === 0 ? '' : 'PING to 2')
    doesNotMatch(learner.alarm('tick'), /PING/)
  }
})

test('after a failed truncation, a learner accepts only a snapshot or an empty history', () => {
  const again = (features: number = ProtocolFeature.handOver, promise = 'ACKEPOCH 1:2 to 2') => {
    const first = new TestLearner().reach('logging')
    equal(first.on({ on: 'notTruncated', token: first.last('persist').token }), 'reload, leave')
    const learner = new TestLearner(first.core).reach('registered')
    ok(
      readLearnerInfo(learner.last('send').packets[0]!.data!).features &
        ProtocolFeature.snapshotOnly,
    )
    equal(learner.offered(features), promise)
    return learner
  }
  // Only that zxid makes an Apache leader send a snapshot.
  again(0, 'ACKEPOCH 0:0 to 2')
  for (const type of ['diff', 'trunc'] as const) equal(again().from(LEADER, type, LAST), 'leave')
  const learner = again()
  learner.from(LEADER, 'diff', NO_ZXID)
  equal(learner.from(LEADER, 'newLeader', EPOCH), 'write setAside reset currentEpoch then ACK 2:0')
  learner.persisted()
  deepEqual([learner.core.disk.resync, learner.core.history.last], [undefined, NO_ZXID])
})

test('a wrong tree is repaired once in an epoch', () => {
  const learner = new TestLearner().reach('serving')
  deepEqual([learner.on({ on: 'wrongTree' }), learner.on({ on: 'wrongTree' })], ['leave', ''])
})

test('a voter that has promised a later epoch observes, until its vote is needed or counts again', () => {
  const core = coreOf({}, undefined, { acceptedEpoch: 3 })
  equal(new TestLearner(core, false).reach('registered').offered(), 'leave')
  equal(core.disk.observedEpoch, undefined)
  equal(new TestLearner(core).reach('registered').offered(), 'leave')
  equal(new TestLearner(core, false).role.isObserving, false)
  const learner = new TestLearner(core).reach('serving')
  equal(learner.last('serve').role, 'observing')
  for (const [id, expected] of [
    [4, ''],
    [3, 'leave'],
  ] as const) {
    core.contacts.onPeerDown(id)
    equal(
      learner.during(() => learner.role.onPeerDown()),
      expected,
    )
  }
  equal(
    new TestLearner(core).reach('registered').from(LEADER, 'leaderInfo', makeZxid(4, 0)),
    'leave',
  )
  equal(new TestLearner(core).role.isObserving, false)
})

test('the configuration of a reconfig is stored before its transaction', () => {
  for (const seen of [0n, SECOND]) {
    const learner = new TestLearner(coreOf({ me: 4, isReconfigEnabled: true })).reach('syncing')
    const promoted = { ...membership(4, 0), version: FIRST }
    const txn = reconfigTxn(promoted)
    learner.core.members.see({ ...promoted, version: seen })
    learner.from(LEADER, 'informAndActivate', FIRST, encodeDesignatedLeader(LEADER, txn))
    match(
      learner.from(LEADER, 'newLeader', EPOCH, utf8Bytes(printMembership(promoted))),
      /config append/,
    )
    match(
      learner.reach('acked').from(LEADER, 'upToDate'),
      /deliver 2:1, activate, write config, leave for 2$/,
    )
    deepEqual([...learner.last('deliver').entries[0]!.bytes], [...txn])
  }
})

test('an observer skips a repeated transaction, and leaves at a gap', () => {
  const learner = new TestLearner(coreOf({ me: 4 })).reach('serving')
  deepEqual(
    [FIRST, FIRST, makeZxid(2, 3)].map(at => learner.from(LEADER, 'inform', at, TXN)),
    ['append 2:1, deliver 2:1', '', 'leave'],
  )
})

/** A follower that serves the observers 4 and 5. */
function master(): TestLearner {
  const options = {
    hasObserverMasters: true,
    isReconfigEnabled: true,
    features: ProtocolFeature.runs,
  }
  const learner = new TestLearner(coreOf(options)).reach('registered')
  learner.offered(ProtocolFeature.runs)
  learner.reach('serving')
  for (const link of [4, 5]) {
    learner.introduce(link)
    learner.from(link, 'ackEpoch', LAST)
    equal(learner.from(link, 'ack', EPOCH), `UPTODATE to ${link}`)
  }
  return learner
}

const request = (opcode: number) => new Writer().long(1n).int(1).int(opcode).copy()
const revalidate = (isMove: boolean) =>
  encodeRevalidate({ session: sessionId(1n), timeoutMs: 4000, isMove })

test('an observer master passes on every commit of a run, and reconfigs with their leader', () => {
  const learner = master()
  learner.introduce(6)
  for (const at of [FIRST, SECOND]) learner.from(LEADER, 'proposal', at, TXN)
  equal(
    learner.from(LEADER, 'commit', SECOND),
    'deliver 2:1 2:2, INFORM 2:1 to 4 5, INFORM 2:2 to 4 5',
  )
  const version = makeZxid(2, 3)
  equal(
    learner.from(LEADER, 'proposal', version, reconfigTxn({ ...membership(3, 2), version })),
    'write config, append 2:3',
  )
  match(
    learner.from(LEADER, 'commitAndActivate', version, encodeDesignatedLeader(3, undefined)),
    /INFORMANDACTIVATE 2:3 to 4 5/,
  )
  equal(readDesignatedLeader(learner.last('send').packets[0]!.data!), 3)
  match(
    learner.during(() => learner.role.stop()),
    /close 2, close 4, close 5, close 6/,
  )
})

test('an observer master returns each answer to the member that asked', () => {
  const learner = master()
  learner.from(5, 'request', LAST, request(OpCode.sync))
  learner.on({
    on: 'forward',
    packets: [quorumPacket(PacketType.request, LAST, request(OpCode.sync))],
  })
  learner.from(4, 'request', LAST, request(OpCode.sync))
  learner.from(4, 'revalidate', LAST, revalidate(true))
  learner.on({ on: 'linkDown', link: 5 })
  deepEqual(
    (['revalidate', 'sync', 'sync', 'sync'] as const).map(type => learner.from(LEADER, type)),
    ['REVALIDATE to 4', '', 'answered', 'SYNC to 4'],
  )
})

test('an observer master drops the writes of a session from an observer that its client has left', () => {
  const learner = master()
  const writers = () =>
    [4, 5].filter(link => learner.from(link, 'request', LAST, request(OpCode.setData)) !== '')
  learner.from(4, 'request', LAST, request(OpCode.createSession))
  learner.from(5, 'revalidate', LAST, revalidate(false))
  deepEqual(writers(), [4])
  learner.from(5, 'revalidate', LAST, revalidate(true))
  deepEqual(writers(), [5])
})

test('an observer master pings its observers, reports their sessions and drops the silent ones', () => {
  const learner = master()
  const others = () => {
    learner.from(LEADER, 'ping')
    learner.on({ on: 'progress', link: 7 })
    equal(learner.from(5, 'ping', LAST, TXN), 'touch 5')
  }
  for (const link of [6, 7]) learner.introduce(link)
  deepEqual(
    ['close 4, PING 1:2 to 5', 'close 6', 'close'].map(each => learner.ticksUntil(each, others)),
    [5.5, 5, undefined],
  )
})

test('an observer master refuses observers that know more than it does, or that misbehave', () => {
  const learner = master()
  equal(learner.introduce(6, infoOf(6, { configVersion: FIRST })), 'close 6')
  equal(learner.introduce(7, Uint8Array.of(1)), 'close 7')
  equal(learner.introduce(8, infoOf(4, { processId: 7n })), 'close 8')
  learner.from(4, 'ping')
  match(learner.introduce(18, infoOf(4, { processId: 7n })), /to 18, close 18$/)
  equal(learner.introduce(9, infoOf(4)), 'close 4, LEADERINFO 2:0 to 9')
  equal(learner.from(9, 'request', LAST, request(OpCode.setData)), '')
  learner.from(LEADER, 'proposal', FIRST, TXN)
  equal(learner.from(9, 'ackEpoch', FIRST), 'close 9')
  learner.introduce(10)
  equal(learner.from(10, 'ackEpoch', makeZxid(1, 3)), 'TRUNC 1:2 to 10, NEWLEADER 2:0 to 10')
  for (const type of ['observerInfo', 'ackEpoch', 'followerInfo'] as const)
    equal(master().from(5, type), 'close 5')
})

test('the configuration of NEWLEADER comes into force unless it is open or has been superseded', () => {
  for (const [named, committed, expected] of [
    [EPOCH, LAST, EPOCH],
    [FIRST, LAST, 0n],
    [EPOCH, SECOND, SECOND],
    [SECOND, FIRST, FIRST],
  ] as const) {
    const learner = new TestLearner(coreOf({ isReconfigEnabled: true })).reach('syncing')
    const config = membership(3, 2)
    learner.from(
      LEADER,
      'newLeader',
      EPOCH,
      utf8Bytes(printMembership({ ...config, version: named })),
    )
    learner.persisted()
    for (const version of [named, committed].includes(SECOND) ? [FIRST, SECOND] : [FIRST])
      learner.from(LEADER, 'proposal', version, reconfigTxn({ ...config, version }))
    learner.from(LEADER, 'commitAndActivate', committed)
    equal(learner.reach('serving').core.members.committed.version, expected)
  }
})

test('a second reconfig puts the first into force, even before the learner serves', () => {
  const first = { ...membership(4, 0), version: FIRST }
  const second = { ...membership(5, 0), version: SECOND }
  const named = (config: typeof first) => utf8Bytes(printMembership(config))
  const syncing = (me: number) => {
    const learner = new TestLearner(coreOf({ me, isReconfigEnabled: true })).reach('syncing')
    learner.from(LEADER, 'proposal', FIRST, reconfigTxn(first))
    return learner
  }

  const early = syncing(1)
  early.from(LEADER, 'proposal', SECOND, reconfigTxn(second))
  match(early.from(LEADER, 'newLeader', EPOCH, named(second)), /^activate, write config/)
  equal(early.core.members.proven.version, FIRST)

  const late = syncing(1)
  doesNotMatch(late.from(LEADER, 'newLeader', EPOCH, named(first)), /activate/)
  match(late.from(LEADER, 'proposal', SECOND, reconfigTxn(second)), /^activate, write config/)
  equal(late.core.members.proven.version, FIRST)

  const promoted = syncing(4)
  match(promoted.from(LEADER, 'newLeader', EPOCH, named(second)), /^activate, write config/)
  match(promoted.reach('acked').from(LEADER, 'upToDate'), /leave for 2$/)

  const informed = syncing(1)
  informed.core.hear(second)
  informed.from(LEADER, 'newLeader', EPOCH, named(second))
  equal(informed.core.members.proven.version, FIRST)
})

test('a learner takes identity, terms and recovered roles from its leader', () => {
  const learner = new TestLearner(
    coreOf({}, undefined, { recent: { base: LAST, entries: [] } }),
  ).reach('promised')
  const recovery = { epoch: 1, timeMs: 9, replaced: [], voters: [1, 2], observers: [3] }
  learner.from(
    LEADER,
    'ancestry',
    LAST,
    encodeAncestry({ ensembleId: 6n, checksum: 0, disk: diskOf('1a:2', { recovery }) }),
  )
  const { disk, history, members, survey } = learner.reach('acked').core
  equal(disk.ensembleId, 6n)
  equal(learner.from(LEADER, 'upToDate'), 'ACK 2:0 to 2, write ensembleId, activate, serve')
  deepEqual(
    [
      disk.ensembleId,
      members.voters,
      history.terms,
      survey.hasSameDisk(3),
      survey.standing.isStarting,
    ],
    [7n, [1, 2], termsOf('1a:2'), true, false],
  )
  equal(
    new TestLearner(coreOf({}, undefined, { ensembleId: 6n })).reach('serving').core.disk
      .ensembleId,
    6n,
    'Apache confirms no identity',
  )
})

test('a learner states the configuration that it has proof of, and no epoch during a trial', () => {
  for (const isOnTrial of [true, false]) {
    const core = coreOf(
      { isReconfigEnabled: true, features: ProtocolFeature.ancestry, freshId: 9n },
      undefined,
      { ensembleId: 7n },
    )
    core.hear({ ...membership(3, 1), version: FIRST })
    core.disk.requireSnapshot({ isOnTrial, setAside: undefined })
    const learner = new TestLearner(core).reach('registered')
    partialDeepStrictEqual(readLearnerInfo(learner.last('send').packets[0]!.data!), {
      configVersion: 0n,
      ensembleId: 7n,
      processId: 9n,
    })
    equal(
      readAckEpoch(learner.reach('promising').last('persist').thenSend[0]!.packet.data!),
      isOnTrial ? 0 : 1,
    )
  }
})

test('a learner gives up at once on a leader whose process has ended', () => {
  for (const disk of [diskOf('1a:2'), undefined]) {
    const core = coreOf()
    core.contacts.hear(LEADER, voteFor(LEADER, 'looking', { disk }))
    core.contacts.onPeerDown(LEADER)
    equal(new TestLearner(core).refused(), disk === undefined ? '' : 'leave')
    core.contacts.onPeerUp(LEADER)
    equal(new TestLearner(core).refused(), '')
  }
  deepEqual(
    [new TestLearner().alarm('handOver'), new TestLearner().reach('registered').alarm('handOver')],
    ['leave', ''],
  )
})

test('only an Apache member that a reconfig has appointed gets seconds to open its port', () => {
  for (const [disk, round, expected] of [
    [undefined, -1n, [5000, 20]],
    [undefined, 1n, [500, 2]],
    [diskOf('1a:2'), -1n, [500, 2]],
  ] as const) {
    const core = coreOf({ features: ProtocolFeature.ancestry })
    core.hearReport(LEADER, disk)
    core.contacts.hear(LEADER, voteFor(LEADER, 'looking', { disk }))
    const learner = new TestLearner(core, false, round)
    learner.during(() => learner.role.expectSignOfLife(1))
    const deadlineMs = learner.last('setAlarm').afterMs
    learner.refused()
    deepEqual([deadlineMs, learner.last('setAlarm').afterMs], expected)
  }
})

test('an observer takes the followers in turn, and probes its master instead of the leader', () => {
  const core = coreOf({ me: 4, hasObserverMasters: true, connectRetryMs: [1] })
  for (const id of [1, 3, 1]) {
    const learner = new TestLearner(core).reach('serving')
    const reactions = Array.from({ length: 5 }, () => learner.alarm('leaderCheck'))
    match(reactions.join(), new RegExp(`probe ${id} observerMaster`))
  }
})

test('an observer master sends a long history in slices', () => {
  const learner = new TestLearner(coreOf({ hasObserverMasters: true, sliceCount: 1 })).reach(
    'serving',
  )
  learner.introduce(4)
  match(learner.from(4, 'ackEpoch', NO_ZXID), /COMMIT 1:1 to 4$/)
  match(learner.alarm('catchUp'), /COMMIT 1:2 to 4, NEWLEADER/)
})

/** Member 4 observes leader 2 of epoch 2 through a follower. */
function observerOfMaster(): TestLearner {
  const state = { ensembleId: 0xabn, committed: LAST, acceptedEpoch: 2, currentEpoch: 2 }
  const features = ProtocolFeature.ancestry
  const learner = new TestLearner(
    coreOf({ me: 4, hasObserverMasters: true, features }, undefined, state),
  )
  learner.connected()
  return learner
}

test('an observer tries another master if its master still follows an earlier leader', () => {
  const learner = observerOfMaster()
  const stale = learner.role.observerMaster
  equal(learner.from(LEADER, 'leaderInfo', makeZxid(1, 0), encodeLeaderInfo(0)), 'close 2')
  match(learner.alarm('connect'), /^connect \d observerMaster/)
  ok(learner.role.observerMaster !== stale)
  deepEqual([learner.core.survey.question, learner.core.disk.resync], [undefined, undefined])
})

test("an observer doesn't blame the leader for what its master lacks, and asks the leader", () => {
  const learner = observerOfMaster()
  learner.offered(ProtocolFeature.ancestry)
  const ancestry = encodeAncestry({ ensembleId: 0xabn, checksum: 0, disk: diskOf('1a:1') })
  equal(learner.from(LEADER, 'ancestry', makeZxid(1, 1), ancestry), 'leave')
  deepEqual([learner.core.survey.question, learner.core.report().staysOut], [undefined, false])
  equal(new TestLearner(learner.core).last('connect').port, 'quorum')
})
