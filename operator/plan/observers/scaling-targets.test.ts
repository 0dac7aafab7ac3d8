import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { formatTime } from '../../api/time.ts'
import type { AutoscalingStatus } from '../../api/types.ts'
import { testPool } from '../../desired/testing/input.ts'
import type { MemberLoad } from '../../ports/ensemble-api.ts'
import { observedWhenSettled } from '../testing/observed.ts'
import { autoscalingStatus } from './autoscale.ts'
import { replicaNeedsOf } from './scaling-targets.ts'

type Figures = Partial<MemberLoad> & { connections?: number; readLatencyMs?: number }

const healthy = await observedWhenSettled()
const template = healthy.pods[0]!
const REPLICAS = 10
const IDLE: MemberLoad = {
  utilizationPercent: 0,
  writePercent: 0,
  readsPerSecond: 1000,
  busiestClientPercent: 1,
  ephemeralOwners: 0,
  flushMs: 1,
  treeBytes: 1000,
}

/** A dedicated pool, all of whose observers report these figures. */
function poolWith(targets: JsonObject, { connections = 0, readLatencyMs, ...load }: Figures) {
  const autoscaling = { maxReplicas: 30, ...targets }
  const pool = testPool('p', { replicas: REPLICAS, dedicated: true, autoscaling }, 20).resource
  const answer = { ...template.answer!, connections, readLatencyMs, load: { ...IDLE, ...load } }
  const pods = Array.from({ length: REPLICAS }, () => ({
    ...template,
    set: 'p-observers',
    isVoter: false,
    answer,
  }))
  return { pool, pods }
}

function needed(targets: JsonObject, figures: Figures) {
  const { pool, pods } = poolWith(targets, figures)
  return replicaNeedsOf({ service: 'p', pools: [pool], pods, size: REPLICAS }, pool)[0]?.replicas
}

const CPU = { targetUtilizationPercent: 60 }
const MEMBER = { connectionsPerMember: 100 }
const OWN = { connectionsPerObserver: 100 }
const LATENCY = { readLatencyMs: 10 }
const BUSY = { utilizationPercent: 50 }

const CASES: readonly [string, JsonObject, Figures, number][] = [
  ['utilization within a tenth of the target', CPU, { utilizationPercent: 66 }, 10],
  ['higher utilization', CPU, { utilizationPercent: 67 }, 12],
  ['saturation, which hides the demand', CPU, { utilizationPercent: 95 }, 20],
  ['utilization within the margin against flapping', CPU, { utilizationPercent: 46 }, 10],
  ['lower utilization', CPU, { utilizationPercent: 45 }, 9],
  ['writes, which every observer applies', CPU, { utilizationPercent: 80, writePercent: 20 }, 15],
  ['nearly only writes', CPU, { utilizationPercent: 80, writePercent: 70 }, 0],
  ['one hot client each', CPU, { utilizationPercent: 95, busiestClientPercent: 90 }, 10],
  ['connections at the target', MEMBER, { connections: 100 }, 10],
  ['more connections', MEMBER, { connections: 101 }, 11],
  ['connections within the margin against flapping', MEMBER, { connections: 77 }, 10],
  ['fewer connections', MEMBER, { connections: 76 }, 9],
  ['too many connections per observer', OWN, { connections: 121 }, 13],
  ['connections that fit one observer', OWN, { connections: 10 }, 0],
  ['slow reads', LATENCY, { ...BUSY, readLatencyMs: 11 }, 11],
  ['reads near the limit', LATENCY, { ...BUSY, readLatencyMs: 6 }, 10],
  ['fast reads', LATENCY, { ...BUSY, readLatencyMs: 5 }, 0],
  ['slow reads on idle members', LATENCY, { readLatencyMs: 11 }, 0],
  ['two targets that disagree', { ...CPU, ...MEMBER }, { ...BUSY, connections: 150 }, 15],
]

for (const [name, targets, figures, replicas] of CASES) {
  test(`a pool of ${REPLICAS} observers needs ${replicas} with ${name}`, () => {
    equal(needed(targets, figures), replicas)
  })
}

test('of two pools that follow the same load, only the first one grows', () => {
  const spec = { replicas: 0, autoscaling: { minReplicas: 0, maxReplicas: 30, ...MEMBER } }
  const pools = [testPool('a', spec, 20).resource, testPool('b', spec, 60).resource]
  const pods = healthy.pods.map(pod => ({ ...pod, answer: { ...pod.answer!, connections: 200 } }))
  const steps = pools.map(pool => autoscalingStatus({ ...healthy, pods, pools }, pool)?.lastStep)
  deepEqual(
    steps.map(step => step?.to),
    [3, undefined],
  )
})

const ago = (seconds: number) => formatTime(healthy.nowMs - seconds * 1000)
const HIGH = { utilizationPercent: 95, connections: 50 }
const DUE = { highSince: ago(40), lowSince: ago(200) }
const BASELINE = { members: 5, utilizationPercent: 95, readsPerSecond: 10_000 }

/** The last column is the new size of the pool, or the reason why it keeps its size. */
const STEPS: readonly [string, JsonObject, Figures, Partial<AutoscalingStatus>, number | string][] =
  [
    ['a new peak', {}, HIGH, {}, 'HighLoad'],
    ['a short peak', {}, HIGH, { highSince: ago(38) }, 'HighLoad'],
    ['a lasting peak', {}, HIGH, DUE, 20],
    ['a need above maxReplicas', { maxReplicas: 12 }, HIGH, DUE, 12],
    ['a pool at maxReplicas', { maxReplicas: 10 }, HIGH, DUE, 'AtMaximum'],
    ['many writes', {}, { ...HIGH, writePercent: 50 }, DUE, 'WriteHeavy'],
    ['hot clients', {}, { ...HIGH, busiestClientPercent: 90 }, DUE, 'HotClient'],
    ['no clients to move', {}, { ...HIGH, connections: 0 }, DUE, 'ClientsNotMoving'],
    ['a useless last step', {}, HIGH, { ...DUE, baseline: BASELINE }, 'NoEffect'],
    [
      'a useful last step',
      {},
      { ...HIGH, readsPerSecond: 2000 },
      { ...DUE, baseline: BASELINE },
      20,
    ],
    ['a short lull', {}, {}, { lowSince: ago(198) }, 'LowLoad'],
    ['a lasting lull', {}, {}, DUE, 9],
    ['a pool at minReplicas', { minReplicas: 10 }, {}, DUE, 'Steady'],
  ]

for (const [name, limits, figures, before, expected] of STEPS) {
  test(`with ${name}, the autoscaler decides on ${expected}`, () => {
    const delays = { scaleUpAfterSeconds: 40, scaleDownAfterSeconds: 200 }
    const { pool: fresh, pods } = poolWith({ ...CPU, ...delays, ...limits }, figures)
    const autoscaling = { wantedReplicas: REPLICAS, connections: 0, ...before }
    const pool = { ...fresh, status: { autoscaling } }
    const status = autoscalingStatus({ ...healthy, pods, pools: [pool] }, pool)
    equal(status?.lastStep?.to ?? status?.reason, expected)
  })
}
