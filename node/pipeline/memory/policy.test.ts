import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { memoryShares } from '../../config/memory.ts'
import { testConfig } from '../testing/member.ts'
import {
  type Decision,
  decide,
  type Measurements,
  SMALL_OUTPUT_BYTES,
  STALLED_MS,
  type Usage,
} from './policy.ts'

const MIB = 1 << 20
const SEEDS = 1500
const BYSTANDER: Usage = {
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

const retained = (each: Usage) => each.baseBytes + each.watchBytes
const output = (each: Usage) => each.replyBytes + each.kernelBytes
const held = (each: Usage) => retained(each) + each.requestBytes + output(each)
const sum = (all: readonly Usage[], of: (each: Usage) => number) =>
  all.reduce((bytes, each) => bytes + of(each), 0)

/** A few groups of similar clients, with sizes of every order of magnitude. */
function anyMeasurements(random: TestRandom): Measurements<Usage> {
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
        stillMs: random.int(STALLED_MS) + (reader === 'stalled' ? STALLED_MS : 0),
        reader,
      })
    }
  }
  return {
    shares,
    unreadMaxBytes: shares.limitBytes / 8,
    dataBytes: random.pick([0, random.int(shares.dataBytes), shares.dataBytes]),
    excessBytes: random.oneIn(4) ? random.int(96 * MIB) - 48 * MIB : -shares.safeBytes,
    pinnedBytes: random.oneIn(5) ? size() : 0,
    clients: Object.freeze(clients.map(each => Object.freeze(each))),
  }
}

interface Case extends Decision<Usage> {
  readonly measured: Measurements<Usage>
  readonly left: readonly Usage[]
}

const CASES = Array.from({ length: SEEDS }, (_, i): Case => {
  const measured = anyMeasurements(new TestRandom(i + 1))
  const decision = decide(measured)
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
    const next = decide({ ...measured, clients: [...measured.clients, reply] })
    return creditBytes > 0 && (isCritical || next.drops.length === 0)
  },
)

property(
  'stalled clients cannot keep large reads waiting',
  ({ largeReads }) => largeReads !== 'served',
  ({ measured }) => {
    const stalled = measured.clients.map(
      (each): Usage => ({ ...each, reader: 'stalled', stillMs: STALLED_MS }),
    )
    let clients = stalled
    for (;;) {
      const { drops, largeReads } = decide({ ...measured, clients, pinnedBytes: 0 })
      if (drops.length === 0) return largeReads === 'served'
      const dropped = new Set(drops.map(({ client }) => client))
      clients = clients.filter(each => !dropped.has(each))
    }
  },
)
