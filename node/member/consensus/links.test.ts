/** What a member sends to the others, and what their packets change, with a scripted network. */

import { deepEqual, equal, match, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { mock, test } from 'node:test'
import { makeMetrics } from '../../../lib/base/metrics.ts'
import type { Timers } from '../../../lib/base/ports.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import { printMembership } from '../../../lib/wire/config-string.ts'
import type { Notification } from '../../../lib/wire/frames/notification.ts'
import {
  encodeNotification,
  readNotification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import { makeZxid, NO_ZXID, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import type { PingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PingNotice, readPingNotes, withPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import type { QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import {
  encodeAckEpoch,
  encodeDesignatedLeader,
  encodeLeaderInfo,
  encodeRevalidated,
  encodeSessionTouches,
  isLowOnSpace,
  PacketType,
  ProtocolFeature,
  readSessionTouches,
} from '../../../lib/wire/records/quorum.ts'
import { readTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { Connection } from '../../pipeline/connections/connection.ts'
import { NO_LOG, TestClock, TestMember } from '../../pipeline/testing/member.ts'
import { newDatabase, promptTimers, SESSION, settle } from '../../storage/testing/fixtures.ts'
import { ackPacket, quorumPacket } from '../../zab/core.ts'
import type { ZabOptions } from '../../zab/options.ts'
import { DEFAULT_ZAB_OPTIONS } from '../../zab/options.ts'
import { membership, reconfigTxn } from '../../zab/testing/configs.ts'
import { infoOf, voteFor } from '../../zab/testing/driver.ts'
import { emptyState } from '../../zab/testing/state.ts'
import { Ensemble } from '../ensemble.ts'
import { SessionPasswords } from '../passwords/session-passwords.ts'
import type { Network } from '../ports.ts'
import { CheckExchange } from '../self-check/exchange.ts'
import { DiskTasks } from './disk-tasks.ts'

const EPOCH = makeZxid(1, 0)
const EMPTY = { zxid: NO_ZXID, peerEpoch: 0n }
const NOTHING = (): void => undefined
const TOUCHES = [{ session: SESSION, timeoutMs: 4000 }]
const LEASE_MS = 11_000

/** Member 1. A link has the id of the member at its other end. */
async function start(zab: Partial<ZabOptions> = {}, config = membership(3, 1)) {
  const sent = new Map<number, QuorumPacket[]>()
  const alarms = new Set<{ readonly ms: number; readonly ring: () => void }>()
  const done: (() => void)[] = []
  const state = { isLowOnSpace: false, mayLeadAlone: true }
  const network = {
    start: mock.fn<Network['start']>(),
    connect: mock.fn<Network['connect']>(),
    listen: mock.fn<Network['listen']>(),
    close: mock.fn<Network['close']>(),
    reconfigure: mock.fn<Network['reconfigure']>(),
    sendSnapshot: mock.fn<Network['sendSnapshot']>(),
    send: (link: number, packets: QuorumPacket[]) =>
      sent.set(link, [...(sent.get(link) ?? []), ...packets]),
    traffic: () => ({ queuedBytes: 77 }),
    notify: NOTHING,
    tell: NOTHING,
    keepOpen: NOTHING,
    answerChecks: NOTHING,
    takeMovedBytes: () => 0,
    flush: NOTHING,
    stop: mock.fn(),
  }
  const disk = {
    staged: undefined,
    flush: NOTHING,
    append: NOTHING,
    remember: mock.fn<DiskTasks['remember']>(),
    serveWith: NOTHING,
    settle: mock.fn<DiskTasks['settle']>(),
    replace: mock.fn<DiskTasks['replace']>(),
    releaseTreeFor: mock.fn<DiskTasks['releaseTreeFor']>(),
    isLarge: mock.fn<DiskTasks['isLarge']>(() => true),
    stop: mock.fn(),
    persist: mock.fn<DiskTasks['persist']>((token, _, thenSend) => {
      done.push(() => shell.persisted(token, thenSend))
    }),
  }
  const clock = new TestClock()
  const after: Timers['after'] = (ms, ring) => {
    const alarm = { ms, ring }
    alarms.add(alarm)
    return { cancel: () => void alarms.delete(alarm) }
  }
  const shell: Ensemble = new Ensemble({
    zab: { ...DEFAULT_ZAB_OPTIONS, me: 1, isEmptyTrusted: true, ...zab },
    state: emptyState(0),
    committed: config,
    lastSeen: config,
    network: network as unknown as Network,
    freshId: () => 2n,
    passwords: new SessionPasswords({} as never, '/data'),
    random: { int: () => 0 },
    askOracle: async () => state.mayLeadAlone,
    isLowOnSpace: () => state.isLowOnSpace,
    clock,
    timers: { ...promptTimers, after },
    log: NO_LOG,
    metrics: makeMetrics(),
    onServe: NOTHING,
    onLooking: NOTHING,
    onFatal: NOTHING,
    onSnapshotTurn: NOTHING,
    mayHandOver: true,
    moveClients: NOTHING,
    writingForMs: () => 0,
  })
  const member = new TestMember({ serverId: 1, ports: { ensemble: shell } })
  Object.assign(member.log, { propose: shell.propose.bind(shell), flush: shell.flush.bind(shell) })
  shell.connect(member.pipeline, disk as unknown as DiskTasks, new CheckExchange({} as never))
  await shell.start()
  const [links] = network.start.mock.calls[0]!.arguments
  const write = () => {
    for (let next = done.shift(); next !== undefined; next = done.shift()) next()
  }
  const receive = (link: number, each: QuorumPacket, notes: PingNotes = {}) => {
    links.onPackets(link, [withPingNotes(each, notes)])
    write()
  }
  const last = (link: number) => sent.get(link)!.at(-1)!
  return {
    alarms,
    clock,
    disk,
    last,
    links,
    network,
    receive,
    shell,
    state,
    write,
    pipeline: member.pipeline,
    member,
    notes: (link: number) => readPingNotes(last(link).authinfo),
    hear: (from: number, vote: Notification) =>
      links.onNotification(from, encodeNotification(vote)),
    /** Rings the alarms that were set for this duration. */
    ring: (ms: number) => {
      clock.nowMs += ms
      for (const alarm of [...alarms].filter(each => each.ms === ms))
        if (alarms.delete(alarm)) alarm.ring()
    },
    join: (id: number, features: number = ProtocolFeature.handOver) => {
      const type = id === 4 ? PacketType.observerInfo : PacketType.followerInfo
      links.onAccepted(id)
      receive(id, quorumPacket(type, NO_ZXID, infoOf(id, { features })), {
        clock: clock.nowMs,
        notices: 1,
      })
      receive(id, quorumPacket(PacketType.ackEpoch, NO_ZXID, encodeAckEpoch(0)))
      receive(id, ackPacket(EPOCH))
    },
  }
}

async function leader(zab: Partial<ZabOptions> = {}, config?: Membership) {
  const member = await start(zab, config)
  for (const id of [2, 3]) member.hear(id, voteFor(1, 'looking', EMPTY))
  member.join(2)
  return member
}

async function promised(zab: Partial<ZabOptions> = {}) {
  const member = await start(zab)
  member.hear(9, voteFor(2, 'looking', EMPTY))
  member.hear(2, voteFor(2, 'leading', EMPTY))
  member.hear(3, voteFor(2, 'following', EMPTY))
  member.links.onConnected(member.network.connect.mock.calls[0]!.arguments[0].attempt, 2)
  const introduction = member.notes(2)
  member.receive(
    2,
    quorumPacket(PacketType.leaderInfo, EPOCH, encodeLeaderInfo(ProtocolFeature.handOver)),
  )
  return { ...member, introduction }
}

async function follower(zab: Partial<ZabOptions> = {}) {
  const member = await promised(zab)
  member.receive(2, quorumPacket(PacketType.diff, NO_ZXID))
  member.receive(2, quorumPacket(PacketType.newLeader, EPOCH), { 'lease-length': LEASE_MS })
  member.receive(2, quorumPacket(PacketType.upToDate), {
    'lease-end': member.clock.nowMs + LEASE_MS,
  })
  return member
}

test('only a leader and an observer master accept links', async () => {
  const masters = { hasObserverMasters: true }
  for (const [{ network, shell }, port] of [
    [await leader(masters), 'quorum'],
    [await follower(masters), 'observerMaster'],
    [await follower(), undefined],
  ] as const) {
    deepEqual(
      [network.listen.mock.calls.at(-1)!.arguments[0], shell.observers()],
      [port, port && []],
    )
    shell.diskIsFull()
    deepEqual(network.listen.mock.calls.at(-1)!.arguments, [undefined])
    deepEqual(network.close.mock.calls[0]!.arguments, [2])
  }
})

test('a leader tells its voters from observers and from learners that are still joining', async () => {
  const { join, links, receive, shell } = await leader()
  join(4, 0)
  links.onAccepted(9)
  receive(9, quorumPacket(PacketType.followerInfo, NO_ZXID, infoOf(3, { features: 0 })))
  deepEqual([shell.isQuorumWithoutThis, shell.hasApacheFollower], [false, false])
  deepEqual([[...shell.state().synced], shell.observers()?.map(({ id }) => id)], [[1, 2, 4], [4]])
  join(3, 0)
  deepEqual([shell.isQuorumWithoutThis, shell.hasApacheFollower], [true, true])
  links.onLinkDown(3, 'closed')
  deepEqual([shell.isQuorumWithoutThis, shell.queuedBytes(2)], [false, 77])
})

test('the answer to a ping has the sessions, the clock, the memory and the state of the disk', async () => {
  const { clock, join, last, notes, pipeline, receive, state } = await follower({
    hasObserverMasters: true,
  })
  join(4)
  partialDeepStrictEqual(notes(2), { notice: PingNotice.observerJoined, joined: [4] })
  receive(4, quorumPacket(PacketType.ping, NO_ZXID, encodeSessionTouches(TOUCHES)))
  receive(2, quorumPacket(PacketType.ping), { 'tree-limit': 1234, 'snapshot-turn': 0 })
  deepEqual(
    [readSessionTouches(last(2).data!), isLowOnSpace(last(2)), pipeline.memory.tree.bytes],
    [TOUCHES, false, 1234],
  )
  partialDeepStrictEqual(notes(2), {
    clock: clock.nowMs,
    observer: [4],
    'tree-room': pipeline.memory.tree.ownBytes,
  })
  state.isLowOnSpace = true
  receive(2, quorumPacket(PacketType.ping))
  ok(isLowOnSpace(last(2)))
})

test('a ping grants a lease and states the limit of the smallest voter', async () => {
  const { clock, notes, receive, ring } = await leader()
  ring(1000)
  const endMs = clock.nowMs + LEASE_MS
  receive(2, quorumPacket(PacketType.ping), { clock: clock.nowMs, 'tree-room': 1234 })
  ring(1000)
  partialDeepStrictEqual(notes(2), { 'lease-end': endMs, 'tree-limit': 1234 })
})

test('a notice reports sessions, but does not count as the answer to a ping', async () => {
  const { last, links, pipeline, receive, shell } = await leader()
  const session = pipeline.sessions.global.add(SESSION, 9000, 0)
  const report = quorumPacket(PacketType.ping, NO_ZXID, encodeSessionTouches(TOUCHES))
  shell.sync(1, 2)
  for (const link of [9, 2]) receive(link, report, { notice: PingNotice.observerJoined })
  deepEqual([last(2).type, session.links], [PacketType.ping, [2]])
  links.onPackets(2, [withPingNotes(report, { notice: PingNotice.observerJoined }), report])
  equal(last(2).type, PacketType.sync)
  links.onLinkDown(2, 'closed')
  deepEqual([session.links, session.lostLeases.length], [[], 1])
})

test('a follower tells its leader of a member without a server line that has asked it', async () => {
  equal((await promised()).introduction['unlisted-lease'], 20_000 + LEASE_MS)
})

test('a stopping follower hands its lease back, records its commit and takes no more input', async () => {
  const { alarms, disk, network, notes, receive, shell } = await follower()
  await shell.stop()
  receive(2, quorumPacket(PacketType.ping))
  deepEqual([notes(2).notice, alarms.size], [PingNotice.leaseReturned, 0])
  deepEqual(
    [disk.remember, disk.stop, network.stop].map(each => each.mock.callCount()),
    [1, 1, 1],
  )
  const joining = await promised()
  await joining.shell.stop()
  equal(joining.disk.remember.mock.callCount(), 0)
})

function storedVersions({ persist }: Awaited<ReturnType<typeof start>>['disk']): bigint[] {
  const steps = persist.mock.calls.flatMap(call => call.arguments[1])
  return steps.flatMap(step => (step.step === 'config' ? [step.committed.version] : []))
}

test('a follower that a reconfig sends to another leader stores it, and hands its lease back', async () => {
  const { disk, notes, receive } = await follower({ isReconfigEnabled: true })
  const version = makeZxid(1, 1)
  receive(
    2,
    quorumPacket(PacketType.proposal, version, reconfigTxn({ ...membership(4, 0), version })),
  )
  receive(
    2,
    quorumPacket(PacketType.commitAndActivate, version, encodeDesignatedLeader(3, undefined)),
  )
  deepEqual([storedVersions(disk).at(-1), notes(2).notice], [version, PingNotice.leaseReturned])
})

test('a configuration from a vote changes the addresses, but not the files', async () => {
  const { disk, hear, network } = await start({ isReconfigEnabled: true })
  hear(2, voteFor(2, 'looking', { config: printMembership({ ...membership(5, 0), version: 7n }) }))
  deepEqual([network.reconfigure.mock.callCount(), storedVersions(disk)], [1, []])
})

test('only a leader hands over, and it blocks writes until its successor has everything', async () => {
  const { receive, shell } = await leader()
  receive(
    2,
    quorumPacket(
      PacketType.request,
      NO_ZXID,
      new Writer().long(SESSION).int(0).int(OpCode.createSession).int(4000).copy(),
    ),
  )
  deepEqual([shell.handOver(2), shell.lacksLeader], [true, false])
  receive(2, quorumPacket(PacketType.ping))
  deepEqual([shell.handOver(2), shell.lacksLeader], [false, true])
  const other = (await follower()).shell
  deepEqual([other.handOver(2), other.lacksLeader], [false, false])
})

test('writers are slowed down only if the link of a voter broke because of its backlog', async () => {
  for (const kind of ['notReading', 'backlogFull'] as const) {
    const { links, pipeline } = await leader()
    links.onLinkDown(2, 'stuck', { kind })
    equal(pipeline.limits.pace.bytesPerSecond > 0, kind === 'backlogFull')
  }
})

test('the turn to write a snapshot passes on when either side closes the link', async () => {
  for (const isOwn of [true, false]) {
    const { links, receive, shell } = await leader()
    receive(2, quorumPacket(PacketType.ping), { 'snapshot-ticket': 1 })
    equal(shell.shared.ask(), false)
    if (isOwn) receive(2, quorumPacket(PacketType.commit))
    else links.onLinkDown(2, 'closed')
    equal(shell.shared.ask(), true)
  }
})

test('a snapshot is compressed only for a learner that can read that', async () => {
  const { join, network } = await leader({ isSnapshotForced: true })
  join(3, ProtocolFeature.compressedSnap)
  deepEqual(
    network.sendSnapshot.mock.calls.map(({ arguments: [link, , , isCompressed] }) => [
      link,
      isCompressed,
    ]),
    [
      [2, false],
      [3, true],
    ],
  )
})

test('a tree is given up once for an expected snapshot, and only if both are large', async () => {
  const incoming = newDatabase()
  const { disk, links, pipeline, shell } = await promised()
  for (const [small, releases] of [
    [incoming, 0],
    [pipeline.database, 0],
    [undefined, 1],
    [undefined, 1],
  ] as const) {
    disk.isLarge.mock.mockImplementation(database => database !== small)
    links.onProgress(2, incoming)
    equal(disk.releaseTreeFor.mock.callCount(), releases)
  }
  links.onSnapshot(2, EPOCH, incoming)
  deepEqual(
    [disk.staged === incoming, incoming.lastZxid, shell.describe().phase],
    [true, EPOCH, 'syncing'],
  )
  const serving = await follower()
  serving.links.onProgress(2, incoming)
  equal(serving.disk.releaseTreeFor.mock.callCount(), 0)
})

test('the oracle renews the lease of a leader that is alone, or ends its role', async () => {
  const { links, ring, shell, state } = await leader({ hasOracle: true }, membership(2, 0))
  links.onLinkDown(2, 'closed')
  for (const mayLeadAlone of [true, true, true, false]) {
    equal(shell.isLeaseOverdue, false)
    state.mayLeadAlone = mayLeadAlone
    for (const ms of [1000, 1000]) ring(ms)
    await settle()
    equal(shell.describe().isServing, mayLeadAlone)
  }
})

test('the only voter restores a tree under a zxid above its log, and reloads', async () => {
  for (const [given, expected] of [
    [0n, 1n],
    [9n, 9n],
  ] as const) {
    const { disk, shell, write } = await start({}, membership(1, 0))
    ok(shell.admin.restoreRefusal(), 'it does not lead yet')
    write()
    await shell.admin.restore(Object.assign(newDatabase(), { lastZxid: zxid(given) }))
    equal(disk.replace.mock.calls[0]!.arguments[0].lastZxid, expected)
    deepEqual(disk.settle.mock.calls[0]!.arguments, [1, true])
  }
})

test('a follower acknowledges every durable entry', async t => {
  const { network, shell } = await follower()
  const send = t.mock.method(network, 'send')
  const acks = [1, 2].map(n => ({ zxid: makeZxid(1, n), link: 2, isRun: false }))
  shell.durable(makeZxid(1, 2), acks, true)
  deepEqual(
    send.mock.calls.map(call => call.arguments),
    acks.map(ack => [2, [ackPacket(ack.zxid)]]),
  )
})

test('a failed connection is tried again, and an alarm that is set again rings once', async () => {
  const { alarms, hear, links, network, ring } = await start()
  ring(200)
  links.onPeerUp(2)
  deepEqual(
    [...alarms].map(({ ms }) => ms).filter(ms => ms < 900),
    [200],
  )
  for (const id of [2, 3]) hear(id, voteFor(3, 'looking', EMPTY))
  ok(![...alarms].some(({ ms }) => ms === 200))
  links.onConnectFailed(network.connect.mock.calls[0]!.arguments[0].attempt, 'refused')
  ring(2)
  equal(network.connect.mock.callCount(), 2)
})

test('a wrong tree ends the role of a follower', async () => {
  const { shell } = await follower()
  shell.onWrongTree()
  equal(shell.describe().phase, 'settling')
})

test('the limit of the tree no longer depends on a voter that a reconfig has removed', async () => {
  const { join, pipeline, receive, shell } = await leader({ isReconfigEnabled: true })
  join(3)
  receive(3, quorumPacket(PacketType.ping), { 'tree-room': 1234 })
  const version = makeZxid(1, 1)
  const config = { ...membership(2, 0), version }
  const txn = readTxn(new Reader(reconfigTxn(config)))
  shell.propose({ zxid: version, txn } as Parameters<Ensemble['propose']>[0], config)
  deepEqual([shell.state().lastSeen.version, shell.state().committed.version], [version, EPOCH])
  shell.durable(version, [], false)
  receive(2, ackPacket(version))
  equal(pipeline.memory.tree.ofOthers, undefined)
})

test('a returned lease comes with the connected sessions, and with the observers that still serve', async () => {
  const { join, last, notes, pipeline, shell } = await follower({ hasObserverMasters: true })
  join(4)
  const session = pipeline.sessions.global.add(SESSION, 4000, 0)
  pipeline.sessions.attached.set(SESSION, { session } as Connection)
  await shell.stop()
  deepEqual(readSessionTouches(last(2).data!), TOUCHES)
  partialDeepStrictEqual(notes(2), { lost: [4], 'lost-lease': LEASE_MS })
})

test('a learner uses its lease only once it serves, and then every renewal', async t => {
  const { pipeline, receive } = await promised({ syncLimitTicks: 6 })
  const [open, close] = [
    t.mock.method(pipeline.gate, 'openUntil'),
    t.mock.method(pipeline.gate, 'close'),
  ]
  receive(2, quorumPacket(PacketType.diff, NO_ZXID))
  receive(2, quorumPacket(PacketType.newLeader, EPOCH), { 'lease-length': LEASE_MS })
  receive(2, quorumPacket(PacketType.ping), { 'lease-end': 7000 })
  equal(close.mock.callCount(), 1)
  receive(2, quorumPacket(PacketType.upToDate), { 'lease-end': 8000 })
  receive(2, quorumPacket(PacketType.ping), { 'lease-end': 9000 })
  deepEqual(
    open.mock.calls.map(call => call.arguments),
    [
      [8000, true, 10_000],
      [9000, true, 11_000],
    ],
  )
})

test('a long snapshot keeps its link open on both sides', async () => {
  for (const { links, ring, shell } of [await promised(), await leader()]) {
    ring(1500)
    for (let i = 0; i < 25; i++) {
      links.onProgress(2)
      ring(1000)
    }
    ok(shell.describe().role !== 'looking')
  }
})

test('an election does not wait for a voter whose connection has ended', async () => {
  const { hear, links, shell } = await start({ emptyWaitMs: 0 })
  hear(2, voteFor(2, 'looking', EMPTY))
  equal(shell.describe().role, 'looking')
  links.onPeerDown(3)
  equal(shell.describe().role, 'following')
})

test('a leader asks an absent voter for its leader, and reports a second ensemble', async t => {
  const { hear, network, receive, ring, shell } = await leader({ initLimitTicks: 1 })
  const notify = t.mock.method(network as unknown as Network, 'notify')
  for (let i = 0; i < 16; i++) {
    for (const id of [3, 9]) hear(id, voteFor(id, 'leading'))
    receive(2, quorumPacket(PacketType.ping))
    ring(1000)
  }
  const states = notify.mock.calls.flatMap(({ arguments: [to, vote] }) =>
    to === 3 ? readNotification(vote)!.state : [],
  )
  deepEqual(states.slice(0, 2), [SenderState.looking, SenderState.leading])
  match(shell.describe().split ?? '', /heard from member 3\)/)
  match(shell.admin.recoveryRefusal(undefined) ?? '', /stop member 3 first/)
})

test("the sync of a leader's own client is answered once a quorum has confirmed it", async () => {
  const { member, receive, shell } = await leader()
  const client = member.open()
  client.attach()
  member.durableZxid = makeZxid(1, 1)
  shell.durable(member.durableZxid, [], false)
  receive(2, ackPacket(makeZxid(1, 1)))
  client.ask(OpCode.sync, writer => writer.string('/'))
  equal(client.replies.length, 0)
  receive(2, quorumPacket(PacketType.ping))
  equal(client.replies.length, 1)
})

test('a follower asks its leader about a session, and passes the answer on', async () => {
  const { last, member, receive } = await follower()
  const client = member.open()
  client.reattach(SESSION)
  deepEqual([last(2).type, client.isOpen], [PacketType.revalidate, true])
  receive(2, quorumPacket(PacketType.revalidate, NO_ZXID, encodeRevalidated(SESSION, false)))
  equal(client.isOpen, false)
})

test('the only voter leads again after its role has ended, unless it is stopping', async () => {
  for (const isStopping of [false, true]) {
    const { shell } = await start({}, membership(1, 0))
    if (isStopping) shell.prepareToStop()
    shell.diskIsFull()
    shell.settled(1, emptyState(0))
    equal(shell.describe().role, isStopping ? 'looking' : 'leading')
  }
})
