import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { formatTime, parseTime } from '../../api/time.ts'
import { testCluster, testPool } from '../../desired/testing/input.ts'
import type { MemberAnswer } from '../../ports/ensemble-api.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { autoscalingStatus, dueScalingStep } from './autoscale.ts'

const NOW_MS = 1_795_000_000_000

interface Load {
  readonly replicas: number
  /** Undefined: the member runs but does not answer. */
  readonly connections: readonly (number | undefined)[]
  readonly latencyMs?: number
  readonly lowForSeconds?: number
  readonly limits?: Readonly<Record<string, number>>
}

function verdict({ replicas, connections, latencyMs, lowForSeconds, limits }: Load) {
  const autoscaling = { maxReplicas: 6, connectionsPerObserver: 100, ...limits }
  const { resource } = testPool('p', { replicas, autoscaling }, 20)
  const lowSince =
    lowForSeconds === undefined ? {} : { lowSince: formatTime(NOW_MS - lowForSeconds * 1000) }
  const pool = {
    ...resource,
    status: {
      autoscaling: {
        wantedReplicas: 1,
        connections: 0,
        ...lowSince,
        highSince: formatTime(NOW_MS - 30_000),
      },
    },
  }
  const pods = connections.map((count, ordinal): ObservedPod => {
    const answer: MemberAnswer | undefined =
      count === undefined
        ? undefined
        : {
            id: 20 + ordinal,
            role: 'observer',
            isServing: true,
            isVoting: false,
            zxid: 0n as Zxid,
            version: '',
            membership: undefined,
            lastSeenConfig: undefined,
            leader: undefined,
            connections: count,
            readLatencyMs: latencyMs,
            settings: undefined,
            space: undefined,
            refusal: undefined,
            setAside: [],
          }
    return {
      name: `p-observers-${ordinal}`,
      uid: String(ordinal),
      set: 'p-observers',
      ordinal,
      id: 20 + ordinal,
      isVoter: false,
      isReady: true,
      changedMs: 0,
      isTerminating: false,
      revision: undefined,
      address: `10.0.0.${ordinal}`,
      node: undefined,
      isNodeClosed: undefined,
      nodeAddress: undefined,
      image: undefined,
      restartedAt: undefined,
      restartAsked: undefined,
      problem: undefined,
      configMaps: [],
      memberTls: undefined,
      clientTls: undefined,
      credentialsUid: undefined,
      answer,
    }
  })
  const observed: ObservedState = {
    nowMs: NOW_MS,
    cluster: testCluster(),
    pools: [pool],
    backups: { requests: [] },
    objects: new Map(),
    sets: new Map(),
    pods,
    services: new Map(),
    keptConfigMaps: new Set(),
    inherited: new Set(),
    refusedPods: new Map(),
    claims: [],
    secrets: new Map(),
    credentialsUid: undefined,
    startList: undefined,
    firstStartUntil: undefined,
    sameNamed: new Map(),
    committed: undefined,
  }
  const status = autoscalingStatus(observed, pool)
  const step = dueScalingStep(observed, pool) ?? status?.lastStep
  return { replicas: step?.to ?? replicas, lowSinceMs: parseTime(status?.lowSince) }
}

test('connections add all the observers that they need at once', () => {
  equal(verdict({ replicas: 2, connections: [300, 150] }).replicas, 5)
  equal(verdict({ replicas: 2, connections: [900, 900] }).replicas, 6)
})

test('slow reads add one observer, and the next only after the first took effect', () => {
  const limits = { readLatencyMs: 50 }
  equal(verdict({ replicas: 2, connections: [10, 10], latencyMs: 80, limits }).replicas, 3)
  equal(verdict({ replicas: 3, connections: [10, 10], latencyMs: 80, limits }).replicas, 3)
})

test('slow reads add no observer while the last one has no clients', () => {
  const limits = { readLatencyMs: 15 }
  equal(verdict({ replicas: 3, connections: [10, 10, 0], latencyMs: 80, limits }).replicas, 3)
})

test('one observer is removed after a smaller pool would have sufficed for a while', () => {
  const calm = { replicas: 3, connections: [10, 10, 10] }
  const first = verdict(calm)
  equal(first.replicas, 3)
  equal(first.lowSinceMs, NOW_MS)
  equal(verdict({ ...calm, lowForSeconds: 299 }).replicas, 3)
  const later = verdict({ ...calm, lowForSeconds: 300 })
  equal(later.replicas, 2)
  // The next scale-down has to wait as long again.
  equal(later.lowSinceMs, undefined)
})

test('latency near its limit keeps all observers', () => {
  const limits = { readLatencyMs: 50 }
  const load = { replicas: 3, connections: [1, 1, 1], latencyMs: 40, limits, lowForSeconds: 900 }
  equal(verdict(load).replicas, 3)
  equal(verdict({ ...load, latencyMs: 20 }).replicas, 2)
})

test('a pool that does not answer never shrinks, and the limits always apply', () => {
  const silent = [1, undefined, undefined]
  equal(verdict({ replicas: 3, connections: silent, lowForSeconds: 900 }).replicas, 3)
  equal(verdict({ replicas: 3, connections: [], lowForSeconds: 900 }).replicas, 3)
  equal(verdict({ replicas: 9, connections: [1], lowForSeconds: 900 }).replicas, 6)
  equal(verdict({ replicas: 0, connections: [] }).replicas, 1)
})

test('observers that never started do not prevent a scale-down', () => {
  equal(verdict({ replicas: 5, connections: [1, 1, 1], lowForSeconds: 900 }).replicas, 4)
  const limits = { readLatencyMs: 50 }
  const slow = { replicas: 4, connections: [1, 1, 1], latencyMs: 80, limits, lowForSeconds: 900 }
  equal(verdict(slow).replicas, 4, 'another one would not start either')
})
