import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import {
  PacketType,
  ProtocolFeature,
  packetName,
  readAncestry,
} from '../../../lib/wire/records/quorum.ts'
import { headerChecksumOf } from '../../../lib/wire/records/txn-identity.ts'
import { PeerCore } from '../core.ts'
import type { Effect } from '../effects.ts'
import type { TxnEntry } from '../inputs.ts'
import type { LearnerHandle } from '../leading/learner-handle.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { promisedHandle } from '../testing/handles.ts'
import { emptyState } from '../testing/state.ts'
import { LearnerSync } from './leader-sync.ts'

const BASE = zxid(0n)
const EPOCH = 2

function entry(counter: number): TxnEntry {
  return { zxid: makeZxid(1, counter), bytes: new Uint8Array(10) }
}

/** A leader's history of `count` transactions, of which the last `open` are not committed. */
class Source {
  readonly core: PeerCore
  readonly handles = new Map<number, LearnerHandle>()
  readonly sync: LearnerSync
  readonly closed: string[] = []
  readonly counts: Extract<Effect, { do: 'count' }>[] = []
  committedTo: Zxid | undefined = undefined
  /** The token of the latest `readLog`. */
  token = -1

  constructor(count: number, open: number, options: Partial<ZabOptions>) {
    const all = { ...DEFAULT_ZAB_OPTIONS, features: 0, historyMaxBytes: 0, ...options, me: 1 }
    const config = membership(3, 0)
    this.core = new PeerCore(all, emptyState(1), config, config)
    for (let i = 1; i <= count; i++) {
      this.core.history.append(entry(i))
      if (i <= count - open) this.core.history.deliverNext()
    }
    this.sync = new LearnerSync(this.core, this.handles, {
      epoch: () => EPOCH,
      committedTo: () => this.committedTo ?? this.core.history.delivered,
      close: (handle, reason, lag) => {
        this.closed.push(lag === undefined ? reason : `lag: ${reason}`)
        this.handles.delete(handle.link)
      },
      onSyncing: () => undefined,
    })
  }

  learner(link: number, last: Zxid, isObserver = false, features = 0): LearnerHandle {
    const handle = promisedHandle(link, { last, isObserver, features })
    this.handles.set(link, handle)
    return handle
  }

  commit(count: number): void {
    const { history } = this.core
    const last = Number(history.last & 0xffff_ffffn)
    for (let i = 1; i <= count; i++) {
      history.append(entry(last + i))
      history.deliverNext()
    }
  }

  effects(act: () => void): Effect[] {
    const effects = this.core.beginStep()
    act()
    this.token = effects.find(effect => effect.do === 'readLog')?.token ?? this.token
    this.counts.push(...effects.filter(effect => effect.do === 'count'))
    return effects.filter(effect => effect.do !== 'count')
  }

  /** Names of the packets that `act` sends. */
  sent(act: () => void): string[] {
    return this.effects(act).flatMap(effect =>
      effect.do === 'send' ? effect.packets.map(({ type }) => packetName(type)) : [],
    )
  }
}

function countOf(names: readonly string[], type: PacketType): number {
  return names.filter(name => name === packetName(type)).length
}

test('a long DIFF is sent in slices, and the last one also has open proposals and NEWLEADER', () => {
  const source = new Source(1200, 3, { sliceCount: 500, historyCount: 5000 })
  const handle = source.learner(7, BASE)
  const first = source.sent(() => source.sync.begin(handle))
  assert.equal(first[0], 'DIFF')
  assert.equal(countOf(first, PacketType.proposal), 500)
  assert.equal(countOf(first, PacketType.commit), 500)
  assert.equal(handle.phase, 'catchingUp')
  // Another transaction is committed meanwhile, so the DIFF includes it.
  source.core.history.deliverNext()
  const rest: string[][] = []
  while (handle.phase === 'catchingUp') rest.push(source.sent(() => source.sync.onCatchUp()))
  assert.equal(rest.length, 2)
  const last = rest[1]!
  assert.equal(countOf(last, PacketType.commit), 1198 - 1000)
  assert.equal(countOf(last, PacketType.proposal), 1200 - 1000)
  assert.equal(last.at(-1), 'NEWLEADER')
  assert.equal(handle.phase, 'syncing')
})

test('a learner that received a long history may stay silent longer, with a limit', () => {
  const ticksOf = (count: number, bytes: number): number => {
    const source = new Source(0, 0, { historyCount: 100, initLimitTicks: 10 })
    const handle = source.learner(7, BASE)
    for (let i = 1; i <= count; i++) {
      source.core.history.append({ zxid: makeZxid(1, i), bytes: new Uint8Array(bytes) })
      source.core.history.deliverNext()
    }
    source.sent(() => source.sync.begin(handle))
    while (handle.phase === 'catchingUp') source.sent(() => source.sync.onCatchUp())
    let halfTicks = 1
    while (!handle.silence.tick()) halfTicks++
    return Math.floor(halfTicks / 2)
  }
  assert.equal(ticksOf(20, 100), 10)
  assert.equal(ticksOf(4, 1 << 20), 10 + 4 * 4)
})

test('if the log on disk is disabled, a learner that falls behind the history in memory must reconnect', () => {
  const source = new Source(40, 0, { sliceCount: 10, historyCount: 40, isLogSynced: false })
  const handle = source.learner(7, BASE)
  source.sent(() => source.sync.begin(handle))
  source.commit(60)
  const sent = source.sent(() => source.sync.onCatchUp())
  assert.deepEqual(sent, [], 'nothing is sent after a gap')
  assert.deepEqual(source.closed, ['lag: is slower than history is forgotten'])
})

test('a learner that falls behind the history in memory gets the rest from the log on disk', () => {
  const source = new Source(40, 0, { sliceCount: 10, historyCount: 40 })
  const handle = source.learner(7, BASE)
  source.sent(() => source.sync.begin(handle))
  source.commit(60)
  const [request] = source.effects(() => source.sync.onCatchUp())
  assert.ok(request?.do === 'readLog')
  assert.deepEqual([request.after, request.upTo], [makeZxid(1, 10), makeZxid(1, 60)])
  assert.equal(request.isLimited, false, 'no size limit applies, because the DIFF has begun')
})

test('a learner that missed more than the leader keeps in memory gets the log on disk first', () => {
  const source = new Source(100, 2, { sliceCount: 10, historyCount: 20 })
  assert.equal(source.core.history.base, makeZxid(1, 78))
  const handle = source.learner(7, makeZxid(1, 60))
  const [request] = source.effects(() => source.sync.begin(handle))
  assert.ok(request?.do === 'readLog' && request.isLimited)
  assert.deepEqual(
    source.sent(() => source.sync.onCatchUp()),
    [],
    'nothing is sent until the log is read',
  )
  const read = (from: number, to: number): Effect[] =>
    source.effects(() => {
      const entries = Array.from({ length: to - from }, (_, i) => entry(from + i + 1))
      source.sync.onLogRead(request.token, { base: makeZxid(1, from), entries })
    })
  const names = (effects: Effect[]): string[] =>
    effects.flatMap(each =>
      each.do === 'send' ? each.packets.map(({ type }) => packetName(type)) : [each.do],
    )
  const first = names(read(60, 70))
  assert.deepEqual(first.slice(0, 3), ['DIFF', 'note', 'PROPOSAL'])
  assert.equal(first.at(-1), 'readLog')
  assert.equal(countOf(first, PacketType.commit), 10)
  const second = names(read(70, 78))
  assert.equal(countOf(second, PacketType.commit), 18, 'a slice of the log and one from memory')
  const third = source.sent(() => source.sync.onCatchUp())
  assert.equal(countOf(third, PacketType.commit), 10)
  assert.equal(countOf(third, PacketType.proposal), 12)
  assert.equal(third.at(-1), 'NEWLEADER')
})

test('a DIFF from the log on disk begins with the checksum of the common transaction', () => {
  const source = new Source(100, 2, { historyCount: 20, features: ProtocolFeature.ancestry })
  const base = makeZxid(1, 60)
  const handle = source.learner(7, base, false, ProtocolFeature.ancestry)
  const [request] = source.effects(() => source.sync.begin(handle))
  assert.ok(request?.do === 'readLog')
  const slice = { base, baseEntry: entry(60).bytes, entries: [entry(61)] }
  const [first] = source.effects(() => source.sync.onLogRead(request.token, slice))
  assert.ok(first?.do === 'send')
  const { zxid, data } = first.packets[0]!
  assert.deepEqual([zxid, readAncestry(data!).checksum], [base, headerChecksumOf(entry(60).bytes)])
})

test('if the log cannot be read, the learner gets a SNAP, or must reconnect if the DIFF has begun', () => {
  const source = new Source(100, 0, { sliceCount: 10, historyCount: 20 })
  const refused = source.learner(7, makeZxid(1, 60))
  const other = source.learner(8, makeZxid(1, 60))
  source.effects(() => source.sync.begin(refused))
  const snapshot = source.effects(() => source.sync.onLogRead(source.token, undefined))
  assert.equal(snapshot[0]?.do, 'sendSnapshot')
  source.effects(() => source.sync.begin(other))
  const slice = { base: makeZxid(1, 60), entries: [entry(61)] }
  source.effects(() => source.sync.onLogRead(source.token, slice))
  assert.deepEqual(
    source.sent(() => source.sync.onLogRead(source.token, undefined)),
    [],
  )
  assert.deepEqual(source.closed, ['the log behind what it was sent cannot be read'])
  const third = source.learner(9, makeZxid(1, 60))
  source.effects(() => source.sync.begin(third))
  source.effects(() => source.sync.onLogRead(source.token, slice))
  const hole = { base: makeZxid(1, 62), entries: [entry(63)] }
  assert.deepEqual(
    source.sent(() => source.sync.onLogRead(source.token, hole)),
    [],
  )
  assert.equal(source.closed.length, 2, 'entries behind a gap are not sent')
  const again = source.effects(() => source.sync.begin(source.learner(8, makeZxid(1, 60))))
  assert.equal(again[0]?.do, 'sendSnapshot', 'this part of the log is not tried again')
})

test('a learner whose last transaction is not in the log gets a SNAP', () => {
  const source = new Source(100, 0, { historyCount: 20 })
  const slice = { base: makeZxid(1, 60), entries: [entry(61)] }
  for (const [last, kind] of [
    [makeZxid(1, 62), 'sendSnapshot'],
    [makeZxid(1, 60), 'send'],
  ] as const) {
    const handle = source.learner(7, last)
    const [request] = source.effects(() => source.sync.begin(handle))
    assert.ok(request?.do === 'readLog')
    const [effect] = source.effects(() => source.sync.onLogRead(request.token, slice))
    assert.equal(effect?.do, kind)
  }
})

test('above the limit of concurrent syncs, observers must reconnect and voters are served', () => {
  for (const [options, last] of [
    [{ snapSyncsMax: 2, isSnapshotForced: true }, BASE],
    [{ diffSyncsMax: 2 }, makeZxid(1, 90)],
  ] as const) {
    const source = new Source(100, 0, { historyCount: 20, ...options })
    source.effects(() => source.sync.begin(source.learner(1, last, true)))
    source.effects(() => source.sync.begin(source.learner(2, last, false)))
    source.effects(() => source.sync.begin(source.learner(3, last, true)))
    source.effects(() => source.sync.begin(source.learner(4, last, false)))
    assert.deepEqual([...source.handles.keys()], [1, 2, 4])
    assert.deepEqual(
      source.counts.map(count => count.running),
      [1, 2, 3],
    )
    for (const link of [1, 2]) source.sync.onSynced(source.handles.get(link)!)
    source.effects(() => source.sync.begin(source.learner(5, last, true)))
    assert.ok(source.handles.has(5))
  }
})

test('before it is established, a leader applies its whole history and then sends the SNAP', () => {
  const source = new Source(30, 5, { historyCount: 10, isLogSynced: false })
  source.committedTo = source.core.history.last
  const effects = source.effects(() => source.sync.begin(source.learner(7, BASE)))
  const kinds = effects.map(effect => effect.do)
  assert.deepEqual(kinds, ['deliverEarly', 'sendSnapshot', 'note', 'send'])
  const snapshot = effects[1]!
  assert.ok(snapshot.do === 'sendSnapshot' && snapshot.zxid === makeZxid(1, 30))
})
