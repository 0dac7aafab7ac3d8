import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { NO_LEADER_CONTACT_REPORT } from '../../../lib/wire/frames/notification.ts'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { withPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, ProtocolFeature } from '../../../lib/wire/records/quorum.ts'
import { quorumPacket } from '../core.ts'
import { membership } from '../testing/configs.ts'
import { coreOf, Driver, TXN, voteFor } from '../testing/driver.ts'
import { LeaderMonitor } from './leader-monitor.ts'

const LEADER = 2
const PING = withPingNotes(quorumPacket(PacketType.ping), { 'leader-timeout': 4000 })
const STUCK = withPingNotes(PING, { stuck: 1 })
const stance = (doubts: boolean) => ({
  stance: { ...NO_LEADER_CONTACT_REPORT, isServed: true, doubts },
})
const TRUSTS = voteFor(LEADER, 'following', stance(false))
const DOUBTS = voteFor(LEADER, 'following', stance(true))
const LOOKS = voteFor(3, 'looking', stance(false))

/** Member 1 follows member 2, and has just had a ping. */
function watching({ ping = PING, voters = 3, options = {} } = {}) {
  const core = coreOf({ features: ProtocolFeature.ancestry, ...options }, membership(voters, 0))
  const driver = new Driver(core, { on: () => {} })
  const no = (): boolean => false
  const learner = { isBusy: no, isConnecting: no, hasMaster: no, probe: () => {} }
  const watch = new LeaderMonitor(core, LEADER, learner)
  watch.onPacket(ping)
  watch.onServed()
  watch.onAlarm()
  /** The silence after which the member leaves. `meanwhile` is called before each check. */
  const leavesAfterMs = (meanwhile: (ms: number) => unknown): number | undefined => {
    driver.during(() => watch.start())
    for (let ms = 0; ms < 60_000; ) {
      if (meanwhile(ms) === true) return ms
      ms += driver.last('setAlarm').afterMs
      let isGivenUp = false
      driver.during(() => {
        isGivenUp = watch.onAlarm()
      })
      if (isGivenUp) return ms
    }
    return undefined
  }
  return { core, learner, leavesAfterMs, watch }
}

test('a follower gives up a silent leader at the timeout, but only with a quorum', () => {
  const after = (answer: typeof TRUSTS | undefined, voters = 3) => {
    const { leavesAfterMs, watch } = watching({ voters })
    return leavesAfterMs(() => answer !== undefined && watch.onNotification(3, answer))
  }
  deepEqual([after(DOUBTS), after(LOOKS)], [4000, 4000])
  deepEqual([after(TRUSTS), after(undefined), after(DOUBTS, 5)], [undefined, undefined, undefined])
})

test('a follower that doubts the leader leaves together with a voter that has given it up', () => {
  const after = (leavesAtMs: number) => {
    const { leavesAfterMs, watch } = watching()
    return leavesAfterMs(ms => watch.onNotification(3, ms < leavesAtMs ? DOUBTS : LOOKS))
  }
  deepEqual([after(2500), after(1000)], [2500, 4000])
})

test('a leader that only wakes for a moment gets less time, unlike one that has recovered', () => {
  const after = (pingsAtMs: readonly number[]) => {
    const { leavesAfterMs, watch } = watching()
    return leavesAfterMs(ms => {
      if (pingsAtMs.includes(ms)) watch.onPacket(PING)
      return watch.onNotification(3, DOUBTS)
    })
  }
  deepEqual([after([3000]), after([3000, 4000])], [3500 + 2500, 4500 + 4000])
})

test("the leader's own timeout counts, because it pings for that one", () => {
  const { leavesAfterMs, watch } = watching({ options: { leaderTimeoutMs: 1000 } })
  equal(
    leavesAfterMs(() => watch.onNotification(3, DOUBTS)),
    4000,
  )
})

test('after an outage of the whole network, the leader gets as long again to recover', () => {
  const after = (answer: typeof TRUSTS) => {
    const { leavesAfterMs, watch } = watching()
    return leavesAfterMs(ms => ms >= 8000 && watch.onNotification(3, answer))
  }
  deepEqual([after(DOUBTS), after(LOOKS)], [18_000, 8000])
})

test('the same holds for an outage that delays the first answer by only half a second', () => {
  const after = (answersFromMs: number) => {
    const { leavesAfterMs, watch } = watching()
    return leavesAfterMs(ms => ms >= answersFromMs && watch.onNotification(3, DOUBTS))
  }
  deepEqual([after(2000), after(2500)], [4000, 7000])
})

test('so does a leader that answers on the election connection while its link is silent', () => {
  const { leavesAfterMs, watch } = watching()
  const answers = (): boolean =>
    watch.onNotification(LEADER, voteFor(LEADER, 'leading')) || watch.onNotification(3, DOUBTS)
  equal(
    leavesAfterMs(ms => ms >= 2000 && answers()),
    6000,
  )
})

test("a member that has heard from the leader after an outage doesn't urge others to leave", () => {
  const doubtsFromMs = (doesLeaderAnswer: boolean) => {
    const { leavesAfterMs, watch } = watching()
    return leavesAfterMs(ms => {
      if (ms < 3000) return false
      if (doesLeaderAnswer) watch.onNotification(LEADER, voteFor(LEADER, 'leading'))
      watch.onNotification(3, DOUBTS)
      return watch.doubts
    })
  }
  deepEqual([doubtsFromMs(true), doubtsFromMs(false)], [6000, 3000])
})

test('the pings of a stuck leader count only if it commits, or waits for this disk', () => {
  const after = (proposals: 'none' | 'durable' | 'unwritten' | 'committed') => {
    const { core, leavesAfterMs, watch } = watching({ ping: proposals === 'none' ? PING : STUCK })
    let counter = 2
    return leavesAfterMs(() => {
      const zxid = makeZxid(1, ++counter)
      if (proposals !== 'none') core.history.append({ zxid, bytes: TXN })
      if (proposals === 'durable') watch.onDurable(zxid)
      if (proposals === 'committed') core.history.deliverTo(zxid)
      watch.onPacket(proposals === 'none' ? PING : STUCK)
      return watch.onNotification(3, DOUBTS)
    })
  }
  equal(after('durable'), 3500)
  deepEqual([after('none'), after('committed'), after('unwritten')], Array(3).fill(undefined))
})

test('an Apache leader is kept for as long as its machine accepts connections', () => {
  const after = (isReachable: boolean) => {
    const { learner, leavesAfterMs, watch } = watching({ ping: quorumPacket(PacketType.ping) })
    let isProbed = false
    learner.probe = () => {
      isProbed = true
    }
    return leavesAfterMs(() => {
      if (isProbed && isReachable) watch.onReached()
      isProbed = false
      return watch.onNotification(3, DOUBTS)
    })
  }
  deepEqual([after(true), after(false)], [undefined, 4000])
})

test('an Apache leader that pings but commits nothing is given up after syncLimit', () => {
  const ping = quorumPacket(PacketType.ping)
  const { core, leavesAfterMs, watch } = watching({ ping, options: { syncLimitTicks: 10 } })
  core.history.append({ zxid: makeZxid(1, 3), bytes: TXN })
  watch.onDurable(makeZxid(1, 3))
  const pingsOn = (): boolean => {
    watch.onPacket(ping)
    return watch.onNotification(3, DOUBTS)
  }
  equal(leavesAfterMs(pingsOn), 10_000)
})

test('one of two voters needs no second opinion if an oracle decides', () => {
  const after = (hasOracle: boolean) =>
    watching({ voters: 2, options: { hasOracle } }).leavesAfterMs(() => false)
  deepEqual([after(true), after(false)], [4000, undefined])
})
