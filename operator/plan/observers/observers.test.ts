/** Pools: their size and restarts, the moves of their clients, and the room that they take. */

import { deepEqual, equal, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type Zxid } from '../../../lib/wire/ids.ts'
import { type JsonObject } from '../../api/crd.ts'
import type { DrainStatus } from '../../api/types.ts'
import { type AutoscalingStatus } from '../../api/types.ts'
import { testPool } from '../../desired/testing/input.ts'
import type { MemberLoad } from '../../ports/ensemble-api.ts'
import type { ObservedState, UnscheduledVoter } from '../../ports/observed.ts'
import { planRebalancing } from '../clients/rebalance.ts'
import { waitingForRoom } from '../placement/no-room.ts'
import { awaitRoom, roomStatus } from '../placement/room.ts'
import {
  APPLIED,
  ago,
  all,
  answer,
  archiverWith,
  assertCases,
  config,
  down,
  type Edit,
  HEALTHY,
  inputOf,
  load,
  msAgo,
  NO_CPU,
  NOTHING,
  noPod,
  ON_DELETE,
  PAUSED,
  planOf,
  pod,
  pool,
  seen,
  set,
  spec,
  status,
  stepOf,
} from '../testing/cases.ts'
import { reportHeldObservers, rollingRestart } from '../updates/rolling-restart.ts'
import { autoscalingStatus, nextAutoscaleCheckMs } from './autoscale.ts'
import { clientGroups } from './demand.ts'
import { keptReplicas, planObserverDrain } from './drain-observers.ts'
import { applyObserverPools, autoscale, dynamicObservers } from './observers.ts'

const DYNAMIC = { membership: 'Dynamic' }
const IDLE = all(load('all', {}), answer('all', { connections: 0 }))
const MI = 2 ** 20
const unscheduled = (place: number, more: Partial<UnscheduledVoter> = {}) => {
  const usual = { isNominated: false, isStranded: false, isConfined: false }
  return pod(place, { unscheduled: { ...usual, ...more } })
}
const noRoom = (place: number) =>
  all(
    down(place),
    pod(place, { problem: NO_CPU, node: undefined, address: undefined }),
    unscheduled(place),
  )
const noQuota = (place: number) =>
  all(noRoom(place), pod(place, { problem: 'pods "zk" is forbidden: exceeded quota' }))
const leaderAt = (utilizationPercent: number, treeBytes: number) =>
  load(0, { utilizationPercent, treeBytes })
const run = (replicas: number) => `run ${replicas} of p-observers`
const ROOM = { voter: 'zk-2', situation: '', since: ago(0), time: ago(0) }

test('a busy leader gets only a few new observers at a time', () => {
  assertCases(stepOf(applyObserverPools), [pool(1, { replicas: 9 }), IDLE], {
    'an idle leader': [run(9), leaderAt(49, 32 * MI)],
    'a busy leader': [run(3), leaderAt(50, 32 * MI)],
    'a large tree': [run(2), leaderAt(50, 900 * MI)],
    'one is starting': [run(2), leaderAt(50, 32 * MI), down(3)],
    'a silent leader': [run(2), down(0), load(1, { treeBytes: 900 * MI })],
    'a voter needs room': [run(0), status({ room: { ...ROOM, limits: [] } })],
  })
})

test('observers stop after they have lost their clients and their entries', () => {
  assertCases(stepOf(applyObserverPools), [pool(3, { replicas: 1 }), IDLE], {
    unused: [run(1)],
    'with a client': [run(2), answer(4, { connections: 1 })],
    listed: [run(3), config([1, 2, 3], [22])],
    'no leader': [run(3), seen({ committed: undefined })],
  })
})

test('the configuration lists the dynamic observers that serve', () => {
  assertCases(stepOf(dynamicObservers), [], {
    'one of two serves': ['20 becomes observer', pool(2, DYNAMIC), down(4)],
    pinned: [NOTHING, pool(1, { membership: 'Pinned' })],
    unwanted: ['21 leaves', pool(1, DYNAMIC), config([1, 2, 3], [20, 21])],
    'not restarted as pinned yet': [
      NOTHING,
      pool(1, { membership: 'Pinned' }),
      config([1, 2, 3], [20]),
      pod(3, { revision: 'old' }),
    ],
    'a voter is down': [NOTHING, pool(1, DYNAMIC), down(1)],
  })
})

const rolling = (maxUnavailable: string) =>
  all(pool(4, { maxUnavailable }), pod('all', { revision: 'old' }))
const renewed = (place: number, seconds: number = 0) =>
  all(down(place, seconds), pod(place, { revision: HEALTHY.pods[0]!.revision }))
const footprint = (cpu: number) => ({
  footprint: { nodeChoice: '', amounts: new Map([['requests.cpu', cpu]]) },
})
const CROWDED = all(renewed(6), noRoom(6), pod('all', footprint(1)))
test('observers restart first, within maxUnavailable', () => {
  assertCases(stepOf(rollingRestart), [rolling('1')], {
    'the first': ['restart p-observers-0'],
    'a broken one first': ['restart p-observers-2', down(5)],
    'one is starting': ['wait ObserverStarting', renewed(3)],
    'one is stopping': ['wait ObserverStarting', pod(3, { isTerminating: true })],
    'one is missing': ['wait ObserverStarting', noPod(3)],
    'one of two': ['restart p-observers-1', rolling('50%'), renewed(3)],
    'two of two': ['wait ObserverStarting', rolling('50%'), renewed(3), renewed(4)],
    'one has failed': ['refused ObserverNotReady', rolling('50%'), renewed(3, 9000)],
    'no room, and the same size': [
      'restart p-observers-0',
      CROWDED,
      set(footprint(1), 'p-observers'),
    ],
    'no room for larger pods': ['restart zk-1', CROWDED, set(footprint(2), 'p-observers')],
  })
})

const leaving = (connections: number, drain?: Partial<DrainStatus>) =>
  all(
    pool(
      2,
      { replicas: 1 },
      drain && { drain: { replicas: 1, roundsLeft: 4, since: ago(44), time: ago(4), ...drain } },
    ),
    IDLE,
    answer('all', { connections }),
  )
const UNREADY = pod(4, { isReady: false })
function drainRound(observed: ObservedState): string | undefined {
  const found = planObserverDrain(observed, observed.pools[0]!)
  return found?.sheds
    ?.map(each => `${each.percentage}% of ${each.pod}, ${found.status.roundsLeft} left`)
    .join()
}
test('an observer leaves its Services, and then sheds its clients in rounds', () => {
  assertCases(drainRound, [], {
    'few clients': ['0% of p-observers-1, 3 left', leaving(25)],
    more: ['0% of p-observers-1, 8 left', leaving(900)],
    'very many': ['0% of p-observers-1, 10 left', leaving(5000)],
    'still in the Service': ['0% of p-observers-1, 4 left', leaving(90, {})],
    'for too long': ['25% of p-observers-1, 3 left', leaving(90, { since: ago(45) })],
    'out of the Service': ['25% of p-observers-1, 3 left', leaving(90, {}), UNREADY],
    'one of two is still in the Service': [
      '0% of p-observers-0, 4 left,0% of p-observers-1, 4 left',
      pool(
        2,
        { replicas: 0 },
        { drain: { replicas: 0, roundsLeft: 4, since: ago(9), time: ago(4) } },
      ),
      IDLE,
      answer('all', { connections: 90 }),
      UNREADY,
    ],
    'between rounds': [NOTHING, leaving(90, { time: ago(3) }), UNREADY],
    'the last round': ['100% of p-observers-1, 0 left', leaving(90, { roundsLeft: 1 }), UNREADY],
    'after it': [NOTHING, leaving(90, { roundsLeft: 0 })],
    'an earlier drain': [
      '0% of p-observers-1, 8 left',
      leaving(90, { replicas: 2, roundsLeft: 0 }),
    ],
    paused: [NOTHING, leaving(90), PAUSED],
  })
})

const AUTOSCALED = pool(
  2,
  { autoscaling: { minReplicas: 0, maxReplicas: 9, targetUtilizationPercent: 60 } },
  { autoscaling: { wantedReplicas: 2, connections: 0, highSince: ago(9000), lowSince: ago(9000) } },
)
const busy = (more: Partial<MemberLoad> = {}) => load('all', { utilizationPercent: 95, ...more })
const EXEMPT = spec({ rebalanceClients: true, rebalanceExempt: 'EphemeralOwners' })
function scaling(observed: ObservedState): unknown {
  const found = autoscalingStatus(observed, observed.pools[0]!)
  return found?.lastStep?.to ?? found?.reason
}
test('a shared pool follows the load of all members, when that can help', () => {
  assertCases(scaling, [AUTOSCALED, IDLE, answer('all', { connections: 100 })], {
    'five saturated members': [7, busy()],
    'only the voters are saturated': [7, busy(), load(3, {}), load(4, {})],
    paused: ['Inactive', busy(), PAUSED],
    stopped: ['Inactive', busy(), spec({ stopped: true })],
    'an observer is starting': ['Settling', busy(), down(4)],
    'an observer has no room': ['NoRoom', busy(), noRoom(4)],
    'a voter needs room': ['Settling', busy(), status({ room: { ...ROOM, limits: [] } })],
    'clients are moving': [
      'Settling',
      busy(),
      status({
        rebalance: [{ service: 'zk', podsHash: '', state: 'Moving', message: '', time: ago(0) }],
      }),
    ],
    'an observer has few clients': ['ClientsNotMoving', busy(), answer(4, { connections: 49 })],
    'mostly exempt clients': ['ClientsExempt', busy({ ownerRequestPercent: 76 }), EXEMPT],
    'fewer of them': [7, busy({ ownerRequestPercent: 75 }), EXEMPT],
    idle: [1],
    'idle with a silent voter': ['Settling', down(1)],
    'slow disks': ['SlowDisk', load('all', { utilizationPercent: 45, flushMs: 501 })],
    'slow flushes for lack of CPU': [
      'Steady',
      load('all', { utilizationPercent: 45, flushMs: 501, cpuPressurePercent: 50 }),
    ],
  })
})

const recorded = (generation: number) =>
  pool(
    2,
    { autoscaling: { maxReplicas: 9 } },
    {
      autoscaling: {
        wantedReplicas: 5,
        connections: 0,
        lastStep: { time: ago(0), from: 2, to: 5, generation, message: '' },
      },
    },
  )
test('a recorded step is carried out once', () => {
  assertCases(stepOf(autoscale), [], {
    due: ['scale p to 5', recorded(1)],
    'from an earlier generation': [NOTHING, recorded(0)],
  })
})

const rebalancing = (observed: ObservedState) => planRebalancing(observed, planOf(observed))?.[0]
const begun =
  (seconds: number, state: string = 'Waiting'): Edit =>
  observed =>
    status({ rebalance: [{ ...rebalancing(observed)!.status, state, time: ago(seconds) }] })(
      observed,
    )
test('a settled ensemble rebalances once after its pods have changed', () => {
  assertCases(
    observed => rebalancing(observed)?.sheds?.map(each => [each.pod, each.exemptsOwners]),
    [spec({ rebalanceClients: true }), IDLE, answer(1, { connections: 300 }), begun(4)],
    {
      due: [[['zk-1', false]]],
      'with exempt owners': [[['zk-1', true]], EXEMPT],
      'all clients are exempt': [NOTHING, EXEMPT, load(1, { ephemeralOwners: 300 })],
      'switched off': [NOTHING, spec({ rebalanceClients: false })],
      'too early': [NOTHING, begun(3)],
      ended: [NOTHING, begun(9000, 'Balanced')],
      'a container has restarted': [NOTHING, pod(2, { changedMs: msAgo(100) })],
      'during a rollout': [NOTHING, pod(2, { revision: 'old' })],
      paused: [NOTHING, PAUSED],
    },
  )
})

/** Records the next `status.room`, and lets time pass. */
const after =
  (seconds: number): Edit =>
  observed =>
    all(
      status({ room: roomStatus(observed)! }),
      seen({ nowMs: observed.nowMs + seconds * 1000 }),
    )(observed)
const ARCHIVER = {
  pods: [{ name: 'a', uid: 'a', node: 'n', isTerminating: false }],
  image: 'zk',
  address: undefined,
  answer: undefined,
  problem: undefined,
}
const OBSERVERS_GONE = all(after(15), noPod(5), after(15), noPod(4))
test('autoscaled observers, and then the archiver, make room for a voter in a quota', () => {
  assertCases(
    observed => roomStatus(observed)?.limits?.map(each => each.replicas),
    [
      pool(3, { autoscaling: { minReplicas: 1, maxReplicas: 9 } }),
      seen({ backups: { requests: [], archiver: ARCHIVER } }),
      pod('all', { node: 'n' }),
      noQuota(2),
    ],
    {
      'the last observer': [[2, 1]],
      'a waiting observer goes before a running one': [[2, 1], noRoom(5)],
      'a pause': [[2, 1], after(14), noPod(5)],
      'a pod that is slow to stop': [[2, 1], after(59)],
      'the next observer': [[1, 1], after(15), noPod(5)],
      'minReplicas stay': [[1, 0], OBSERVERS_GONE],
      'a failed attempt ends': [NOTHING, OBSERVERS_GONE, after(60)],
      'no early retry': [NOTHING, OBSERVERS_GONE, after(60), after(299)],
      'a retry': [[3, 0], OBSERVERS_GONE, after(60), after(300)],
      'the voter has a node': [NOTHING, after(1), pod(2, { node: 'n' })],
      'another problem': [
        NOTHING,
        pod(2, { problem: 'Unschedulable: 3 node(s) had untolerated taint' }),
      ],
      'full nodes': [NOTHING, noRoom(2)],
      'full nodes and a waiting observer': [[2, 1], noRoom(2), noRoom(5)],
      'full nodes and a deleted observer': [[2, 1], noRoom(2), pod(5, { isTerminating: true })],
      paused: [NOTHING, PAUSED],
    },
  )
})

test('only pods that are really starting hold back new observers', () => {
  assertCases(stepOf(applyObserverPools), [pool(1, { replicas: 9 }), IDLE, leaderAt(50, 32 * MI)], {
    'not created yet': [run(2), noPod(3)],
    'without room': [run(3), noRoom(3)],
    late: [run(3), down(3, 9000)],
    'a voter': [run(3), down(1)],
    'a set that is being deleted': [NOTHING, set({ isDeleting: true }, 'p-observers')],
  })
})

test('an observer that cannot be drained stops at once', () => {
  assertCases(observed => keptReplicas(observed, observed.pools[0]!), [leaving(9)], {
    'just after the last round': [2, leaving(9, { roundsLeft: 0, time: ago(3) })],
    'not serving': [1, answer(4, { isServing: false })],
    stopping: [1, pod(4, { isTerminating: true })],
  })
})

test('a draining observer leaves its Services, but stays in the configuration', () => {
  const observed = all(
    pool(2, { ...DYNAMIC, replicas: 1 }),
    IDLE,
    answer(4, { connections: 1 }),
    config([1, 2, 3], [20, 21]),
  )(HEALTHY)
  equal(stepOf(dynamicObservers)(observed), NOTHING)
  partialDeepStrictEqual(planObserverDrain(observed, observed.pools[0]!), {
    isActive: true,
    sheds: [{ unreadySeconds: 30 }],
  })
})

test('observers hold up a restart only for a reason, which is reported', () => {
  const elsewhere = { footprint: { ...footprint(1).footprint, nodeChoice: 'other' } }
  assertCases(
    stepOf(world => rollingRestart(world) ?? reportHeldObservers(world)),
    [pool(4, { maxUnavailable: '1' }), pod(3, { revision: 'old' })],
    {
      'one never stops': [
        'refused ObserverNotReady',
        down(3, 9000),
        pod(3, { isTerminating: true }),
      ],
      'an old one has long been broken': ['restart p-observers-0', down(3, 9000), noPod(6)],
      'a pod is refused': [
        'refused ObserverRefused',
        noPod(6),
        seen({ refusedPods: new Map([['p-observers-3', 'no']]) }),
      ],
      'no room on other nodes': [
        'refused ObserverNotReady',
        CROWDED,
        set(elsewhere, 'p-observers'),
      ],
      'no room with OnDelete': [NOTHING, CROWDED, ON_DELETE],
      'nothing is left to restart': [NOTHING, renewed(3)],
    },
  )
})

test('missing pods behind one that a quota refuses wait for room too', () => {
  assertCases(
    observed => waitingForRoom(observed, 'p-observers'),
    [pool(1), set({ replicas: 4 }, 'p-observers')],
    {
      'a quota': [
        ['p-observers-2', 'p-observers-3'],
        seen({
          refusedPods: new Map([['p-observers-2', 'pods "p" is forbidden: exceeded quota']]),
        }),
      ],
      'full nodes': [['p-observers-0'], pod(3, { problem: 'Unschedulable: 3 Too many pods' })],
    },
  )
})

test('a dedicated pool shares its clients with no other member', () => {
  assertCases(
    observed =>
      clientGroups(observed).map(each => `${each.service}: ${each.pods.length} of ${each.size}`),
    [],
    {
      shared: [['zk: 4 of 5'], pool(1, { replicas: 2 })],
      dedicated: [['zk: 3 of 3', 'p-observers: 1 of 2'], pool(1, { replicas: 2, dedicated: true })],
    },
  )
})

const scaled = (targets: JsonObject, before: Partial<AutoscalingStatus> = {}) =>
  all(
    pool(
      2,
      { autoscaling: { minReplicas: 0, maxReplicas: 9, ...targets } },
      { autoscaling: { wantedReplicas: 2, connections: 0, ...before } },
    ),
    IDLE,
    answer('all', { connections: 100 }),
  )
const CPU = { targetUtilizationPercent: 60 }
const BASELINE = { members: 4, utilizationPercent: 95, readsPerSecond: 5000 }
const JUDGING = scaled(CPU, { highSince: ago(900), baseline: BASELINE })

test('the autoscaler judges its last step before it takes the next', () => {
  const slow = (seconds: number) =>
    all(
      scaled({ readLatencyMs: 10 }, { highSince: ago(seconds), baseline: BASELINE }),
      answer('all', { readLatencyMs: 11 }),
    )
  assertCases(scaling, [JUDGING], {
    'the same load': ['NoEffect', busy({ readsPerSecond: 1000 })],
    'the same with a silent voter': [
      7,
      busy({ readsPerSecond: 1100 }),
      pod(1, { answer: undefined }),
    ],
    'another kind of load': [7, busy({ readsPerSecond: 500 })],
    'lower utilization': [4, busy({ readsPerSecond: 1000, utilizationPercent: 80 })],
    'latency from before the step': ['HighLoad', slow(59), busy()],
    'latency from after it': [3, slow(60), busy()],
    'slow reads of idle observers': ['NotBusy', slow(60)],
    'one slow disk': ['NotBusy', slow(60), load(0, { flushMs: 11 })],
    'a quorum of slow disks': [
      'SlowDisk',
      slow(60),
      load(0, { flushMs: 11 }),
      load(1, { flushMs: 11 }),
    ],
    'nearly only writes': ['WriteHeavy', busy({ writePercent: 90 })],
    'exempt clients of older members': ['ClientsExempt', busy({ ephemeralOwners: 76 }), EXEMPT],
    'owners that may move': [7, busy({ ephemeralOwners: 76 }), spec({ rebalanceClients: true })],
    'an observer is leaving': ['Settling', busy(), pod(4, { ordinal: 2 })],
    'an unneeded observer without room': ['LowLoad', noRoom(4)],
  })
})

test('the baseline lasts from a step until its observers serve a calm load', () => {
  const calm = busy({ utilizationPercent: 65 })
  assertCases(observed => autoscalingStatus(observed, observed.pools[0]!)?.baseline, [JUDGING], {
    'a step': [
      { members: 5, utilizationPercent: 95, readsPerSecond: 50 },
      busy({ readsPerSecond: 10 }),
    ],
    starting: [BASELINE, calm, down(4)],
    calm: [NOTHING, calm],
  })
})

test('the autoscaler keeps its timers from pass to pass', () => {
  const timers = (observed: ObservedState) => {
    const found = autoscalingStatus(observed, observed.pools[0]!)
    return [found?.highSince, found?.lowSince]
  }
  assertCases(timers, [scaled(CPU, { highSince: ago(1), lowSince: ago(2) })], {
    high: [[ago(1), NOTHING], busy()],
    low: [[NOTHING, ago(2)]],
  })
})

test('the autoscaler looks again the sooner, the nearer its next step is', () => {
  assertCases(
    observed => String(nextAutoscaleCheckMs(observed, observed.pools[0]!)),
    [scaled(CPU)],
    {
      'a step': ['100', JUDGING, busy()],
      'high load': ['5000', busy()],
      idle: ['10000'],
      paused: ['Infinity', PAUSED],
    },
  )
})

test('a new pool begins with minReplicas', () => {
  assertCases(stepOf(autoscale), [pool(1, { autoscaling: { minReplicas: 0, maxReplicas: 9 } })], {
    new: ['scale p to 0', seen({ sets: HEALTHY.sets })],
    running: [NOTHING],
  })
})

test('overloaded members rebalance although they lag, and again after ten minutes', () => {
  const lagging = answer(0, { zxid: ((1n << 48n) + 1n) as Zxid })
  const skewed = all(
    spec({ rebalanceClients: true }),
    scaled(CPU),
    answer(1, { connections: 900 }),
    APPLIED,
    begun(4),
  )
  assertCases(observed => rebalancing(observed)?.status.state, [seen(skewed(HEALTHY))], {
    'lag without load': ['Waiting', lagging],
    'lag under load': ['Moving', lagging, busy()],
    'the same during a rollout': ['Waiting', lagging, busy(), pod(1, { revision: 'old' })],
    'an observer without room': ['Moving', down(4), pod(4, { problem: 'ErrImagePull' }), begun(4)],
    'an observer is starting': ['Waiting', down(4), begun(4)],
    'an observer is leaving': ['Waiting', pod(4, { ordinal: 2 })],
    even: ['Balanced', answer(1, { connections: 100 })],
    'ended a short time ago': ['Balanced', busy(), begun(599, 'Balanced')],
    'ended long ago': ['Moving', busy(), status({ rebalance: [] }), begun(600, 'Balanced')],
  })
})

test('a rebalancing keeps its progress through an interruption', () => {
  const due = all(
    spec({ rebalanceClients: true }),
    IDLE,
    answer(1, { connections: 300 }),
    begun(4),
  )(HEALTHY)
  const first = rebalancing(due)!.status
  ok(first.progress)
  deepEqual(
    rebalancing(all(status({ rebalance: [first] }), PAUSED)(due))?.status.progress,
    first.progress,
  )
})

test('only pods whose place a voter could take give way', () => {
  const stopping = pod(2, { isTerminating: true, node: 'n' })
  const crowded = all(
    pool(2, { autoscaling: { minReplicas: 0, maxReplicas: 9 } }),
    archiverWith({}),
    pod(3, { node: 'a' }),
    pod(4, { node: 'b' }),
    noQuota(2),
  )
  const dedicatedFirst: Edit = observed => ({
    ...set({ replicas: 7 }, 'a-observers')(observed),
    pools: [testPool('a', { dedicated: true }, 40).resource, ...observed.pools],
  })
  assertCases(observed => roomStatus(observed)?.limits?.map(each => each.replicas), [crowded], {
    "the voter's zone is lost": [NOTHING, noRoom(4), unscheduled(2, { isStranded: true })],
    'a waiting archiver': [[2, 0], archiverWith({ problem: NO_CPU })],
    'a restart beside running pods': [NOTHING, stopping],
    'a restart beside waiting pods': [[0, 1], stopping, noRoom(3), noRoom(4)],
    'the second waiting voter lacks room': [[1, 1], noPod(1)],
    'a new pod of the voter gets its own time': [[1, 1], after(900), pod(2, { uid: 'next' })],
    'a dedicated pool comes last': [[1, 7, 1], dedicatedFirst],
  })
  equal(stepOf(awaitRoom)(crowded(HEALTHY)), 'wait MakingRoom')
  assertCases(observed => inputOf(observed).facts.isArchiverDisplaced, [crowded], {
    spared: [false, after(0)],
    displaced: [true, archiverWith({ problem: NO_CPU }), after(0)],
  })
})

test('a group at most doubles in one step, and a restart adds no observer', () => {
  assertCases(scaling, [scaled({ targetUtilizationPercent: 20 }, { highSince: ago(900) })], {
    'four times the target': [7, busy({ utilizationPercent: 80 })],
    'four members carry the load of five': ['Settling', busy({ utilizationPercent: 25 }), down(1)],
  })
})

test('the pause between attempts to make room grows with the time spent, up to six hours', () => {
  const failed =
    (triedSeconds: number, pausedSeconds: number): Edit =>
    observed =>
      status({
        room: {
          ...ROOM,
          situation: roomStatus(observed)!.situation,
          lastStopped: 'a',
          since: ago(triedSeconds + pausedSeconds),
          time: ago(pausedSeconds),
        },
      })(observed)
  assertCases(
    observed => roomStatus(observed)?.limits !== undefined,
    [archiverWith({}), noQuota(2)],
    {
      early: [false, failed(900, 899)],
      due: [true, failed(900, 900)],
      'after days': [true, failed(900_000, 6 * 3600)],
      'a new pod': [true, failed(900, 1), pod(2, { uid: 'next' })],
    },
  )
})
