import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { PARTS_OF_FIELDS } from '../../api/fields-in-use.ts'
import { canonicalJson, type JsonObject, objectKeyOf } from '../../api/manifest.ts'
import { buildDesiredState } from '../../desired/desired.ts'
import { testCluster, testInput } from '../../desired/testing/input.ts'
import { partOf } from './held-parts.ts'

const backup = { destination: { url: 's3://backups/zk' } }

/** A value for each field that claims to leave some objects alone, and can change others. */
const SAMPLES: JsonObject = {
  observers: { replicas: 2 },
  image: 'other',
  imagePullPolicy: 'Always',
  imagePullSecrets: [{ name: 'pull' }],
  maxBufferBytes: 4_194_304,
  logLevel: 'debug',
  storage: { log: { size: '4Gi' }, whenDeleted: 'Delete' },
  backup: { destination: { claimName: 'archive' }, intervalSeconds: 9 },
  resources: { limits: { memory: '3Gi' } },
  placement: { nodeSelector: { disk: 'ssd' }, priorityClassName: 'high' },
  clientService: { type: 'NodePort' },
  memberServices: { type: 'NodePort' },
  headlessService: { ipFamilyPolicy: 'RequireDualStack' },
  extraServices: [{ name: 'old' }],
  networkPolicy: { clients: 'Labelled' },
  tenants: [{ namespace: 'a' }],
  probes: { liveness: { periodSeconds: 77 } },
  pod: { labels: { a: 'b' }, serviceAccountAnnotations: { c: 'd' } },
  update: { canarySeconds: 9, order: 3 },
  rebalanceClients: true,
}

function objectsByPart(spec: JsonObject): readonly (readonly [string, string])[] {
  const desired = buildDesiredState(testInput(testCluster({ backup, ...spec })))
  const { foundation, extras, later, extraServices, archiver } = desired
  return [
    ...foundation,
    ...extras,
    ...later,
    ...extraServices,
    ...archiver,
    desired.voterSet(3),
  ].map(object => [partOf('zk', objectKeyOf(object)) ?? 'members', canonicalJson(object)])
}

test('each field lists all the objects that it changes', () => {
  const plain = objectsByPart({}).map(([, text]) => text)
  const unlisted = Object.entries(PARTS_OF_FIELDS).flatMap(([field, parts]) => {
    const value = SAMPLES[field]
    const objects = value === undefined ? [] : objectsByPart({ [field]: value })
    return objects
      .filter(([part, text]) => !plain.includes(text) && !parts.some(each => each === part))
      .map(([part]) => `${field} changes ${part}`)
  })
  deepEqual(unlisted, [])
})
