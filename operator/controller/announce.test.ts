/** Each change is announced once. */

import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import {
  type Condition,
  type RebalanceStatus,
  type ZkClusterStatus,
  type ZkObserversStatus,
} from '../api/types.ts'
import {
  type Announcement,
  conditionAnnouncements,
  poolAnnouncements,
  rebalanceAnnouncements,
  roomAnnouncements,
  scalingAnnouncements,
} from './announce.ts'

const told = (events: readonly Announcement[]) =>
  events.map(each => `${each.type} ${each.reason}`).join()

function parsed(type: string, text: string): Condition[] {
  const [status, reason] = text.split(' ') as [Condition['status'], string]
  return [{ type, status, reason, message: '', lastTransitionTime: '', observedGeneration: 1 }]
}

test('a condition is announced when it turns bad, changes its reason or recovers', () => {
  for (const [type, before, now, expected] of [
    ['Degraded', 'False A', 'True B', 'Warning B'],
    ['Degraded', 'True A', 'True A', ''],
    ['Degraded', 'True A', 'True B', 'Warning B'],
    ['Degraded', 'True A', 'False B', 'Normal B'],
    ['Degraded', 'False A', 'False B', ''],
    ['QuorumAvailable', 'True A', 'False Electing', ''],
    ['QuorumAvailable', 'False Electing', 'True B', ''],
    ['QuorumAvailable', 'False Electing', 'False B', 'Warning B'],
    ['DataAtRisk', 'False A', 'True B', 'Warning B'],
    ['DataSetAside', 'False A', 'True B', 'Warning B'],
    ['MemoryShort', 'False A', 'True B', 'Warning B'],
    ['BackupHealthy', 'True A', 'False B', 'Warning B'],
    ['Ready', 'True A', 'False B', ''],
  ] as const) {
    equal(
      told(conditionAnnouncements(parsed(type, now), parsed(type, before))),
      expected,
      `${type}: ${before}, then ${now}`,
    )
  }
})

test('a pool warns only if it cannot be managed', () => {
  deepEqual(
    ['NoFreeIds', 'ClusterNotFound', 'Restarting'].map(reason =>
      told(poolAnnouncements(parsed('Ready', `False ${reason}`), [])),
    ),
    ['Warning NoFreeIds', 'Warning ClusterNotFound', ''],
  )
})

/** Each entry is the next status, with the events that it causes. */
function assertHistory<Status>(
  announce: (now: Partial<Status>, before: Partial<Status>) => readonly Announcement[],
  history: readonly (readonly [Status, string])[],
): void {
  deepEqual(
    history.map(([now], i) => told(announce(now, history[i - 1]?.[0] ?? {}))),
    history.map(([, events]) => events),
  )
}

test('each pod that stops for a voter is announced, also in a second attempt', () => {
  const room = { voter: 'zk-1', situation: '', since: '', time: '' }
  assertHistory<ZkClusterStatus>(roomAnnouncements, [
    [{ room: { ...room, limits: [] } }, ''],
    [{ room: { ...room, limits: [], lastStopped: 'a' } }, 'Warning MakingRoom'],
    [{ room: { ...room, limits: [], lastStopped: 'a' } }, ''],
    [{ room: { ...room, lastStopped: 'a' } }, ''],
    [{ room: { ...room, limits: [], lastStopped: 'a' } }, 'Warning MakingRoom'],
  ])
})

test('a rebalancing announces its first round and its end, for its own Service', () => {
  const quiet = { service: 'zk', podsHash: '', message: '', time: '', state: 'Balanced' }
  const at = (state: string) => ({
    rebalance: [
      quiet,
      {
        ...quiet,
        service: 'p',
        state,
        ...(state === 'Moving' && { progress: {} }),
      } as RebalanceStatus,
    ],
  })
  assertHistory<ZkClusterStatus>(rebalanceAnnouncements, [
    [at('Balanced'), ''],
    [at('Moving'), 'Normal Rebalancing'],
    [at('Moving'), ''],
    [at('Balanced'), 'Normal Rebalanced'],
    [at('Moving'), 'Normal Rebalancing'],
    [at('NoEffect'), 'Warning RebalanceStopped'],
  ])
})

test('the autoscaler announces each step and each new obstacle', () => {
  const at = (reason: string, time: string) => ({
    autoscaling: {
      wantedReplicas: 1,
      connections: 0,
      reason,
      lastStep: { time, from: 1, to: 2, generation: 1, message: '' },
    },
  })
  assertHistory<ZkObserversStatus>(scalingAnnouncements, [
    [at('Settling', '1'), 'Normal ObserversScaled'],
    [at('HighLoad', '1'), ''],
    [at('NoRoom', '1'), 'Warning ScalingLimited'],
    [at('NoRoom', '1'), ''],
    [at('Settling', '2'), 'Normal ObserversScaled'],
  ])
})
