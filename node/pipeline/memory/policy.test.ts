import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { memoryShares } from '../../config/memory.ts'
import { testConfig } from '../testing/member.ts'
import {
  CLIENT_STALLED_MS,
  decideOnMemory,
  type MemoryDecision,
  type MemoryMeasurements,
  type MemoryUsage,
  SMALL_OUTPUT_BYTES,
} from './policy.ts'

const MIB = 1 << 20
const SEEDS = 1500
const BYSTANDER: MemoryUsage = {
  address: 'bystander',
  hasSession: true,
  baseBytes: 10 << 10,
  watchBytes: 1000,
  requestBytes: 100,
  replyBytes: 1000,
  kernelBytes: 0,
  stillMs: 0,
  reader: 'unknown',
}

const retained = (each: MemoryUsage) => each.baseBytes + each.watchBytes
const output = (each: MemoryUsage) => each.replyBytes + each.kernelBytes
const held = (each: MemoryUsage) => retained(each) + each.requestBytes + output(each)
const sum = (all: readonly MemoryUsage[], of: (each: MemoryUsage) => number) =>
  all.reduce((bytes, each) => bytes + of(each), 0)

/** A few groups of similar clients, with sizes of every order of magnitude. */
function anyMeasurements(random: TestRandom): MemoryMeasurements<MemoryUsage> {
  const shares = memoryShares(testConfig(), random.pick([256, 512, 1024]) * MIB)
  const size = () => (random.oneIn(2) ? 1 : 2 ** (8 + random.int(16)))
  const clients = [BYSTANDER]
  for (let groups = 1 + random.int(3); groups > 0; groups--) {
    const most = { watch: size(), request: size(), reply: size(), kernel: size() }
    const addresses = random.pick([1, 20])
    const reader = random.pick(['reading', 'stalled', 'unknown'] as const)
    for (let count = random.pick([1, 5, 40, 200]); count > 0; count--) {
      clients.push({
        address: `10.0.0.${random.int(addresses)}`,
        hasSession: !random.oneIn(4),
        baseBytes: random.pick([10, 64]) << 10,
        watchBytes: random.int(most.watch),
        requestBytes: random.int(most.request),
        replyBytes: random.int(most.reply),
        kernelBytes: random.int(most.kernel),
        stillMs: random.int(CLIENT_STALLED_MS) + (reader === 'stalled' ? CLIENT_STALLED_MS : 0),
        reader,
      })
    }
  }
  return {
    shares,
    unreadMaxBytes: shares.limitBytes / 8,
    dataBytes: random.pick([0, random.int(shares.dataBytes), shares.dataBytes]),
    feedBytes: 0,
    excessBytes: random.oneIn(4) ? random.int(96 * MIB) - 48 * MIB : -shares.safeBytes,
    pinnedBytes: random.oneIn(5) ? size() : 0,
    clients: Object.freeze(clients.map(each => Object.freeze(each))),
  }
}

interface Case extends MemoryDecision<MemoryUsage> {
  readonly measured: MemoryMeasurements<MemoryUsage>
  readonly left: readonly MemoryUsage[]
}

const CASES = Array.from({ length: SEEDS }, (_, i): Case => {
  const measured = anyMeasurements(new TestRandom(i + 1))
  const decision = decideOnMemory(measured)
  const dropped = new Set(decision.drops.map(({ client }) => client))
  return { ...decision, measured, left: measured.clients.filter(each => !dropped.has(each)) }
})

/** Also fails if the random cases hardly ever meet the condition. */
function property(name: string, when: (each: Case) => boolean, holds: (each: Case) => boolean) {
  test(name, () => {
    for (const [i, each] of CASES.entries()) assert.ok(!when(each) || holds(each), `seed ${i + 1}`)
    assert.ok(CASES.filter(when).length >= 20, 'too few cases')
  })
}

property(
  'the remaining clients fit, and no client is dropped twice',
  () => true,
  ({ drops, left, maxBytes, measured, usedBytes }) =>
    usedBytes === sum(left, held) &&
    usedBytes <= maxBytes &&
    sum(left, retained) <= maxBytes * 0.75 &&
    left.length + drops.length === measured.clients.length,
)

property(
  'a small client keeps its connection and gets watches, sessions and small replies',
  ({ drops }) => drops.length > 0,
  ({ admission, allowanceBytes, left }) =>
    left.includes(BYSTANDER) &&
    allowanceBytes >= SMALL_OUTPUT_BYTES &&
    admission.clientWatchesMaxBytes >= 160 << 10 &&
    !admission.refusedSessions.has(BYSTANDER.address) &&
    !admission.refusedConnections.has(BYSTANDER.address),
)

property(
  'while memory is free, a client that reads is not dropped, however much is unread',
  ({ isCritical, maxBytes, measured: { clients, unreadMaxBytes } }) =>
    !isCritical &&
    sum(clients, held) <= maxBytes &&
    sum(clients, retained) <= maxBytes * 0.75 &&
    sum(clients, output) > unreadMaxBytes,
  ({ drops }) => drops.every(({ client }) => client.reader !== 'reading'),
)

property(
  'far from the limits, nothing is dropped, delayed or refused',
  ({ isCritical, maxBytes, measured: { clients, pinnedBytes, unreadMaxBytes } }) =>
    !isCritical && sum(clients, held) + pinnedBytes < Math.min(maxBytes, unreadMaxBytes) / 8,
  ({ admission, allowanceBytes, drops, largeReads }) =>
    largeReads === 'served' &&
    allowanceBytes > MIB &&
    drops.length + admission.refusedSessions.size + admission.refusedConnections.size === 0,
)

property(
  'the replies that a decision admits cannot lead to a disconnection',
  ({ drops, largeReads, left, maxBytes }) =>
    drops.length === 0 &&
    largeReads !== 'stopped' &&
    sum(left, held) - sum(left, output) <= maxBytes * 0.75 &&
    left.every(({ reader }) => reader !== 'stalled'),
  ({ allowanceBytes, creditBytes, isCritical, measured }) => {
    const reply = { ...BYSTANDER, baseBytes: 0, replyBytes: allowanceBytes + creditBytes }
    const next = decideOnMemory({ ...measured, clients: [...measured.clients, reply] })
    return creditBytes > 0 && (isCritical || next.drops.length === 0)
  },
)

property(
  'stalled clients cannot keep large reads waiting',
  ({ largeReads }) => largeReads !== 'served',
  ({ measured }) => {
    const stalled = measured.clients.map(
      (each): MemoryUsage => ({ ...each, reader: 'stalled', stillMs: CLIENT_STALLED_MS }),
    )
    let clients = stalled
    for (;;) {
      const { drops, largeReads } = decideOnMemory({ ...measured, clients, pinnedBytes: 0 })
      if (drops.length === 0) return largeReads === 'served'
      const dropped = new Set(drops.map(({ client }) => client))
      clients = clients.filter(each => !dropped.has(each))
    }
  },
)

/** Beside the full tree, clients have 8 MiB. The process should stay 16 MiB below its limit. */
function decided(
  clients: readonly Partial<MemoryUsage>[],
  more: Partial<MemoryMeasurements<MemoryUsage>> = {},
) {
  const none = { ...BYSTANDER, baseBytes: 0, watchBytes: 0, requestBytes: 0, replyBytes: 0 }
  return decideOnMemory({
    shares: memoryShares(testConfig(), 64 * MIB),
    unreadMaxBytes: 8 * MIB,
    dataBytes: 8 * MIB,
    excessBytes: -48 * MIB,
    pinnedBytes: 0,
    feedBytes: 0,
    ...more,
    clients: clients.map((each, i) => ({ ...none, address: `${i}`, ...each, i })),
  })
}

test('events in feeds count towards the limit for unread output', () => {
  const clients = [{ replyBytes: 0.9 * MIB }, { replyBytes: 0.8 * MIB }]
  const dropped = (feedBytes: number) =>
    decided(clients, { feedBytes, unreadMaxBytes: 2 * MIB }).drops.map(({ client }) => client.i)
  assert.deepEqual([dropped(0), dropped(MIB / 2)], [[], [0]])
})

test('clients get what the tree and the process leave, and at least half of their share', () => {
  const maxMib = (more: Partial<MemoryMeasurements<MemoryUsage>>) =>
    decided([{ baseBytes: MIB }], more).maxBytes / MIB
  assert.equal(maxMib({ dataBytes: 3 * MIB }), 13)
  assert.equal(maxMib({ dataBytes: 15 * MIB }), 4)
  assert.equal(maxMib({ excessBytes: -4 * MIB, pinnedBytes: 2 * MIB }), 7)
  assert.deepEqual(
    [8, 9].map(mib => decided([], { excessBytes: mib * MIB }).isCritical),
    [false, true],
  )
})

test('growing output is streamed, then delayed, then stopped, wherever it waits', () => {
  for (const [mib, ...expected] of [
    [1, MIB, 'served', true],
    [3, SMALL_OUTPUT_BYTES, 'served', true],
    [5, SMALL_OUTPUT_BYTES, 'delayed', false],
    [7, SMALL_OUTPUT_BYTES, 'stopped', false],
  ] as const) {
    for (const each of [
      decided([{ replyBytes: mib * MIB, reader: 'reading' }]),
      decided([{ kernelBytes: mib * MIB }]),
      decided([], { pinnedBytes: mib * MIB }),
    ]) {
      assert.deepEqual([each.allowanceBytes, each.largeReads, each.mayReadAhead], expected)
    }
  }
  assert.equal(decided([{ watchBytes: 4 * MIB }]).replyMaxBytes, MIB)
})

const crowd = (mib: number, more: Partial<MemoryUsage> = {}) =>
  Array.from({ length: mib }, () => ({ address: 'crowd', baseBytes: MIB, ...more }))

const DROPS: Record<
  string,
  readonly [Partial<MemoryUsage>[], dropped: number[], Partial<MemoryMeasurements<MemoryUsage>>?]
> = {
  'the largest holder of watches': [[{ watchBytes: 3 * MIB }, { watchBytes: 4 * MIB }], [1]],
  'the newest of a crowd, until there is some slack': [
    [...crowd(7), { baseBytes: 9 }],
    [6, 5],
  ],
  'a crowd before a cache that is minor beside it': [[...crowd(6), { watchBytes: MIB / 4 }], [5]],
  'a large session before a crowd': [[...crowd(5), { watchBytes: 2 * MIB }], [5]],
  'no stalled client that holds little': [[{ replyBytes: MIB, reader: 'stalled' }], []],
  'a stalled client before a larger one that reads': [
    [
      { replyBytes: 4 * MIB, reader: 'reading' },
      { replyBytes: 3 * MIB, reader: 'stalled' },
    ],
    [1],
  ],
  'giant watches before a new request': [[{ requestBytes: 6 * MIB }, { watchBytes: 3 * MIB }], [1]],
  'all but one client above the limit of unread output': [
    [{ replyBytes: 2 * MIB }, { replyBytes: 3 * MIB }],
    [1],
    { unreadMaxBytes: MIB },
  ],
  'buffers earlier when the process is about to be killed': [
    [{ requestBytes: 2 * MIB }],
    [0],
    { excessBytes: 9 * MIB },
  ],
}

for (const [name, [clients, dropped, more]] of Object.entries(DROPS)) {
  test(`the policy drops ${name}`, () => {
    assert.deepEqual(
      decided(clients, more).drops.map(({ client }) => client.i),
      dropped,
    )
  })
}

test('only the cause of a shortage is refused watches, sessions or connections', () => {
  const { admission } = decided([...crowd(1), { watchBytes: 4 * MIB }, { watchBytes: MIB / 2 }])
  assert.deepEqual(
    [admission.watchesMaxBytes, admission.clientWatchesMaxBytes],
    [4 * MIB, 3.5 * MIB],
  )
  assert.deepEqual([...admission.exemptFromWatchLimit], ['crowd'])
  assert.equal(admission.wantedBytes, 1.6 * MIB)
  assert.equal(decided(crowd(5)).admission.watchesMaxBytes, MIB)
  const refused = (clients: Partial<MemoryUsage>[]) => {
    const { refusedSessions, refusedConnections } = decided(clients).admission
    return [refusedSessions.has('crowd'), refusedConnections.has('crowd')]
  }
  assert.deepEqual(refused(crowd(4, { hasSession: false })), [false, false])
  assert.deepEqual(refused(crowd(5)), [true, false])
  assert.deepEqual(refused(crowd(5, { hasSession: false })), [true, true])
  assert.deepEqual(refused([...crowd(3), { watchBytes: 3 * MIB }]), [false, false])
})
