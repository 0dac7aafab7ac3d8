import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  NO_LEADER_CONTACT_REPORT,
  type Notification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import { NO_ZXID } from '../../../lib/wire/ids.ts'
import { PeerCore } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { emptyState } from '../testing/state.ts'
import { SplitBrainMonitor } from './split-monitor.ts'

const [OURS, FOREIGN] = [0xabn, 0xcdn]
const OPTIONS = { ...DEFAULT_ZAB_OPTIONS, me: 1, initLimitTicks: 10, syncLimitTicks: 5 }

function monitorOf(leader: number): SplitBrainMonitor {
  const config = membership(3, 1)
  return new SplitBrainMonitor(
    new PeerCore(OPTIONS, { ...emptyState(1), ensembleId: OURS }, config, config),
    leader,
  )
}

function following(leader: bigint, ensembleId: bigint): Notification {
  const vote = { leader, zxid: NO_ZXID, round: 1n, peerEpoch: 1n }
  return { ...vote, state: SenderState.following, version: 2, config: undefined, ensembleId }
}

const SERVED = { stance: { ...NO_LEADER_CONTACT_REPORT, isServed: true } }

/** Member 2 is a learner, and member 3 gives this answer. Returns the members that were asked. */
function pass(monitor: SplitBrainMonitor, ticks: number, answer?: Notification): readonly number[] {
  const asked = Array.from({ length: 2 * ticks }, () => {
    const ids = monitor.onHalfTick([2])
    if (answer !== undefined && ids.includes(3)) monitor.hear(3, answer)
    return ids
  })
  return [...new Set(asked.flat())]
}

test('only a leader asks, and only the members that it does not serve', () => {
  assert.deepEqual([pass(monitorOf(1), 2), pass(monitorOf(2), 2)], [[3, 4], []])
})

test('another leader is a split soon with another identity, and otherwise after the limits', () => {
  const [foreign, late] = [monitorOf(1), monitorOf(1)]
  pass(foreign, 4, following(4n, FOREIGN))
  pass(late, 16, { ...following(4n, OURS), ...SERVED })
  assert.deepEqual([foreign.rivals, late.rivals], [[3], []])
  pass(late, 2, { ...following(4n, OURS), ...SERVED })
  assert.match(
    late.description?.text ?? '',
    /Member 1 leads here, and member 4 leads the other one/,
  )
})

test('a member of this ensemble that lags behind is no split, however long it takes', () => {
  const config = membership(3, 1)
  const rivals = [false, true].map(hasOracle => {
    const state = { ...emptyState(1), ensembleId: OURS, acceptedEpoch: 2, currentEpoch: 2 }
    const monitor = new SplitBrainMonitor(
      new PeerCore({ ...OPTIONS, hasOracle }, state, config, config),
      1,
    )
    pass(monitor, 100, following(4n, OURS))
    return monitor.rivals
  })
  assert.deepEqual(rivals, [[], [3]], 'only an oracle lets a former leader continue')
})

test('a member that is still trying to join another leader is no split, until it has joined', () => {
  for (const ensembleId of [OURS, FOREIGN]) {
    const monitor = monitorOf(1)
    const rivals = [false, true].map(isServed => {
      const stance = { ...NO_LEADER_CONTACT_REPORT, isServed }
      pass(monitor, 100, { ...following(4n, ensembleId), stance })
      return monitor.rivals
    })
    assert.deepEqual(rivals, [[], [3]])
  }
})

test('an Apache member also gets the time that connecting to a former leader may take', () => {
  const monitor = monitorOf(1)
  pass(monitor, 26, following(4n, 0n))
  assert.deepEqual(monitor.rivals, [])
  pass(monitor, 2, following(4n, 0n))
  assert.deepEqual(monitor.rivals, [3])
})

test('an old vote that is repeated before the next question is no split', () => {
  const monitor = monitorOf(2)
  monitor.hear(3, following(4n, FOREIGN))
  pass(monitor, 1)
  monitor.hear(3, following(4n, FOREIGN))
  assert.deepEqual(monitor.rivals, [])
  pass(monitor, 1, following(4n, FOREIGN))
  assert.deepEqual(monitor.rivals, [3])
})

test('a split ends when the rival follows this leader, or falls silent', () => {
  for (const [ticks, answer] of [
    [2, following(1n, OURS)],
    [9, undefined],
  ] as const) {
    const monitor = monitorOf(1)
    pass(monitor, 4, following(4n, FOREIGN))
    pass(monitor, ticks, answer)
    assert.equal(monitor.description?.text, undefined)
  }
})

test('an observer that a master serves in this epoch may name a former leader', () => {
  const config = membership(3, 1)
  const options = { ...OPTIONS, hasObserverMasters: true }
  const rivals = [1n, 2n].map(peerEpoch => {
    const state = { ...emptyState(1), ensembleId: OURS }
    const monitor = new SplitBrainMonitor(new PeerCore(options, state, config, config), 1)
    pass(monitor, 20, {
      ...following(2n, OURS),
      ...SERVED,
      state: SenderState.observing,
      peerEpoch,
    })
    return monitor.rivals
  })
  assert.deepEqual(rivals, [[], [3]])
})

function besideLookingApacheObserver(leader: number) {
  const config = membership(3, 1)
  const core = new PeerCore({ ...OPTIONS, tickTimeMs: 2000 }, emptyState(1), config, config)
  const vote = { ...following(4n, 0n), state: SenderState.looking }
  core.contacts.hear(4, vote)
  const monitor = new SplitBrainMonitor(core, leader)
  return Array.from({ length: 240 }, (_, i) => i + 1).filter(second => {
    const isAddressed = monitor.onHalfTick([2, 3]).includes(4)
    if (isAddressed && second > 1) monitor.hear(4, vote)
    return isAddressed
  })
}

test('questions leave a looking Apache member the quiet minute after which it repeats its vote', () => {
  assert.deepEqual(besideLookingApacheObserver(1), [1, 4, 12, 32, 92, 160, 228])
})

test('a follower tells an Apache observer of its new leader once', () => {
  assert.deepEqual(besideLookingApacheObserver(2), [1])
})
