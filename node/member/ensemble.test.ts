import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isCollected } from '../../lib/base/io/testing/garbage.ts'
import { makeMetrics } from '../../lib/base/metrics.ts'
import type { Timers } from '../../lib/base/ports.ts'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { encodeNotification, SenderState } from '../../lib/wire/frames/notification.ts'
import { makeZxid, NO_ZXID, zxid } from '../../lib/wire/ids.ts'
import { type Keys, NO_LOG, TestClock, TestMember } from '../pipeline/testing/member.ts'
import { promptTimers } from '../storage/testing/fixtures.ts'
import type { Effect } from '../zab/effects.ts'
import type { TxnEntry } from '../zab/inputs.ts'
import { DEFAULT_ZAB_OPTIONS } from '../zab/options.ts'
import { emptyState } from '../zab/testing/state.ts'
import type { DiskTasks } from './consensus/disk-tasks.ts'
import { Ensemble, type EnsembleOptions } from './ensemble.ts'
import { SessionPasswords } from './passwords/session-passwords.ts'
import type { Network, NetworkEvents } from './ports.ts'
import { CheckExchange } from './self-check/exchange.ts'

/** What leaves this member, in order. */
type Left = 'to members' | 'to members, soon' | 'to a client'

const NOTHING = (): void => undefined

/** The only voter, which leads. Its disk completes writes when `settle` is called. */
function leader(
  options: Partial<EnsembleOptions> = {},
  config: Keys = {},
): {
  readonly shell: Ensemble
  readonly links: NetworkEvents
  readonly member: TestMember
  readonly left: Left[]
  readonly settle: () => void
} {
  const left: Left[] = []
  const done: (() => void)[] = []
  let links: NetworkEvents | undefined
  const network = {
    start: async (events: NetworkEvents) => {
      links = events
    },
    listen: NOTHING,
    reconfigure: NOTHING,
    notify: NOTHING,
    answerChecks: NOTHING,
    takeMovedBytes: () => 0,
    flush: (isUrgent: boolean) => left.push(isUrgent ? 'to members' : 'to members, soon'),
  }
  const membership = parseMembership('server.1=127.0.0.1:1:2:participant', true)
  const shell = new Ensemble({
    zab: { ...DEFAULT_ZAB_OPTIONS, me: 1 },
    state: emptyState(0),
    committed: membership,
    lastSeen: membership,
    network: network as unknown as Network,
    freshId: () => 2n,
    passwords: new SessionPasswords({} as never, '/data'),
    random: { int: () => 0 },
    askOracle: () => Promise.resolve(false),
    clock: new TestClock(),
    timers: promptTimers,
    log: NO_LOG,
    metrics: makeMetrics(),
    onServe: NOTHING,
    onLooking: NOTHING,
    onFatal: error => assert.fail(error),
    isLowOnSpace: () => false,
    onSnapshotTurn: NOTHING,
    mayHandOver: true,
    moveClients: NOTHING,
    writingForMs: () => 0,
    ...options,
  })
  const disk = {
    flush: NOTHING,
    remember: () => undefined,
    serveWith: NOTHING,
    append: ({ entries }: Extract<Effect, { do: 'append' }>) =>
      done.push(() => shell.durable(entries.at(-1)!.zxid, [], true)),
    persist: (token: number) => done.push(() => shell.persisted(token, [])),
    settle: (generation: number) => done.push(() => shell.settled(generation, emptyState(0))),
  }
  const member = new TestMember({ config, serverId: 1, ports: { ensemble: shell } })
  Object.assign(member.log, {
    propose: shell.propose.bind(shell),
    flush: shell.flush.bind(shell),
  })
  member.pipeline.onFlushed = () => left.push('to a client')
  shell.connect(member.pipeline, disk as unknown as DiskTasks, new CheckExchange({} as never))
  void shell.start()
  const settle = (): void => {
    for (let next = done.shift(); next !== undefined; next = done.shift()) next()
  }
  assert.ok(links !== undefined)
  return { shell, links, member, left, settle }
}

test("a commit is sent to the other members before the leader's client gets its reply", async () => {
  const { member, left, settle } = leader()
  await Promise.resolve()
  settle()
  assert.equal(member.pipeline.role, 'leader')
  const client = member.open()
  client.attach({ timeOut: 10_000 })
  left.length = 0
  settle()
  assert.ok(client.session !== undefined)
  assert.deepEqual(left, ['to members', 'to a client'])
})

test('a snapshot states no digest while a role is not established yet', async () => {
  const { shell, settle } = leader()
  await Promise.resolve()
  // A SNAP that arrived now would show more than its zxid says.
  assert.deepEqual([shell.describe().role, shell.isExact], ['leading', false])
  settle()
  assert.equal(shell.isExact, true)
})

test('a member with data of another ensemble does not serve read-only', async () => {
  const tickTime = 12_345
  const ids = [1, 2, 3]
  const lines = ids.map(id => `server.${id}=127.0.0.1:${id}:${id + 10}:participant`)
  const committed = parseMembership(lines.join('\n'), true)
  let wait = NOTHING
  const timers: Timers = {
    ...promptTimers,
    after: (ms, callback) => {
      if (ms === tickTime) wait = callback
      return { cancel: NOTHING }
    },
  }
  const state = { ...emptyState(1), ensembleId: 0xa1n }
  const { links, member } = leader(
    { committed, lastSeen: committed, state, timers },
    { tickTime, 'readonlymode.enabled': true },
  )
  await Promise.resolve()
  wait()
  assert.deepEqual([member.pipeline.role, member.pipeline.isServing], ['readOnly', true])
  const vote = { leader: 2n, zxid: zxid(0n), round: 1n, peerEpoch: 1n }
  const notification = { ...vote, version: 2, config: undefined, ensembleId: 0xb1n }
  links.onNotification(2, encodeNotification({ ...notification, state: SenderState.leading }))
  assert.equal(member.pipeline.isServing, false)
  wait()
  assert.equal(member.pipeline.isServing, false)
})

test('a member with a full disk leaves its role, and its clients look for another member', async () => {
  const { shell, member, settle } = leader()
  await Promise.resolve()
  settle()
  const client = member.open()
  client.attach({ timeOut: 10_000 })
  settle()
  shell.diskIsFull()
  const { role, phase } = shell.describe()
  assert.deepEqual([role, phase, member.pipeline.connections.size], ['looking', 'settling', 0])
})

/** A member that has started with one entry of the log, and that entry. */
function started(): { readonly shell: Ensemble; readonly entry: WeakRef<TxnEntry> } {
  const entry = { zxid: makeZxid(1, 1), bytes: new Uint8Array(100) }
  const recent = { base: NO_ZXID, entries: [entry] }
  const state = { ...emptyState(1), lastLogged: entry.zxid, delivered: entry.zxid, recent }
  return { shell: leader({ state }).shell, entry: new WeakRef(entry) }
}

test('the entries that a start has read from the log do not stay in memory', async () => {
  const { shell, entry } = started()
  assert.ok(await isCollected(entry))
  assert.equal(shell.describe().lastLogged, makeZxid(1, 1))
})
