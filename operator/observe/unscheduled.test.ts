import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject } from '../api/manifest.ts'
import { TestKube } from '../controller/testing/kube.ts'
import { ZONE_LABEL } from '../desired/labels.ts'
import { HEALTHY } from '../plan/testing/cases.ts'
import { withUnscheduled } from './unscheduled.ts'

interface Situation {
  readonly node?: JsonObject
  readonly voter?: JsonObject
  readonly volumeZones?: string
}

/** Whether a Pending voter could use the node of an observer, which is in the zone `a`. */
async function isUsable({ node = {}, voter = {}, volumeZones = 'a' }: Situation) {
  const kube = new TestKube(new TestRandom(1))
  const inZone = (name: string, zone: string) => ({
    metadata: { name, namespace: '', labels: { [ZONE_LABEL]: zone } },
  })
  kube.create({ ...KINDS.node, ...inZone('n', 'a'), ...node })
  kube.create({ ...KINDS.volume, ...inZone('pv', volumeZones) })
  const metadata = { name: 'zk-0', namespace: 'apps' }
  const claim = kube.create({ ...KINDS.claim, metadata, spec: { volumeName: 'pv' } })
  const status = { conditions: [{ type: 'PodScheduled', status: 'False' }] }
  const pod = kube.create({ ...KINDS.pod, metadata, spec: voter, status })
  const first = HEALTHY.pods[0]!
  const observed = {
    ...HEALTHY,
    pods: [
      { ...first, uid: pod.metadata.uid },
      { ...first, isVoter: false, node: 'n' },
    ],
    claims: [{ ...HEALTHY.claims[0]!, uid: claim.metadata.uid }],
  }
  const { pods } = await withUnscheduled(kube, observed, [pod], [claim])
  return pods[0]?.unscheduled?.usableNodes.has('n')
}

const tainted = (effect: string) => ({ spec: { taints: [{ key: 'gpu', value: 'a', effect }] } })
const tolerating = (toleration: JsonObject) => ({
  node: tainted('NoSchedule'),
  voter: { tolerations: [toleration] },
})
const notInA = { matchExpressions: [{ key: ZONE_LABEL, operator: 'NotIn', values: ['a'] }] }
const nodeAffinity = {
  requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [notInA] },
}

const CASES: Readonly<Record<string, readonly [boolean, Situation]>> = {
  'an ordinary node': [true, {}],
  'a volume in another zone': [false, { volumeZones: 'b' }],
  'a regional volume': [true, { volumeZones: 'b__a' }],
  'a cordoned node': [false, { node: { spec: { unschedulable: true } } }],
  'a failed node': [
    false,
    { node: { status: { conditions: [{ type: 'Ready', status: 'False' }] } } },
  ],
  'a taint': [false, { node: tainted('NoSchedule') }],
  'a taint that is only a preference': [true, { node: tainted('PreferNoSchedule') }],
  'a tolerated taint': [true, tolerating({ key: 'gpu', value: 'a' })],
  'a toleration for everything': [true, tolerating({ operator: 'Exists' })],
  'a toleration for another value': [false, tolerating({ key: 'gpu', value: 'b' })],
  'a node selector': [false, { voter: { nodeSelector: { disk: 'ssd' } } }],
  'a node affinity': [false, { voter: { affinity: { nodeAffinity } } }],
}

test('a node is usable only if nothing but room keeps the voter from it', async () => {
  for (const [name, [expected, situation]] of Object.entries(CASES)) {
    deepEqual([name, await isUsable(situation)], [name, expected])
  }
})
