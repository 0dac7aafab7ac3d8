import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../api/manifest.ts'
import { buildDesiredState } from './desired.ts'
import { podViolation, secretsUsedByPod } from './pod-guard.ts'
import { testCluster, testInput } from './testing/input.ts'

function podOf(spec: JsonObject): JsonObject {
  const set = buildDesiredState(testInput(testCluster(spec))).voterSet(3)
  const { template } = set['spec'] as { readonly template: { readonly spec: JsonObject } }
  return template.spec
}

test("the operator's own pods pass the guard", () => {
  for (const storage of [{}, { log: { size: '1Gi' } }, { ephemeral: true }]) {
    const tls = { clients: { secretName: 'server', clientAuth: 'none', plaintext: true } }
    const pod = podOf({ storage, tls })
    equal(podViolation(pod), undefined)
    deepEqual([...secretsUsedByPod(pod)].sort(), ['server', 'zk-operator'])
  }
})

const sidecar = (rest: JsonObject): JsonObject => ({ sidecars: [{ name: 'x', ...rest }] })

/** A new volume with the content of another claim. */
function copyOf(claim: string): JsonObject {
  const dataSource = { kind: 'PersistentVolumeClaim', name: claim }
  return { volumeClaimTemplate: { spec: { accessModes: ['ReadWriteOnce'], dataSource } } }
}

const FORBIDDEN: readonly (readonly [pod: JsonObject, message: RegExp])[] = [
  [{ volumes: [{ name: 'v', hostPath: { path: '/' } }] }, /^volume v is a hostPath; expected/],
  [{ volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'x' } }] }, /persistentVolumeCl/],
  [{ volumes: [{ name: 'v', ephemeral: copyOf('x') }] }, /^volume v has a dataSource; expected/],
  [{ securityContext: { runAsUser: 0 } }, /^the pod has runAsUser: 0/],
  [{ securityContext: { runAsNonRoot: null } }, /^the pod has no runAsNonRoot/],
  [sidecar({ securityContext: { privileged: true } }), /^container x has privileged: true/],
  [sidecar({ securityContext: { runAsNonRoot: false } }), /^container x has no runAsNonRoot/],
  [sidecar({ securityContext: { runAsUser: 0 } }), /^container x has runAsUser: 0/],
  [sidecar({ securityContext: { capabilities: { add: ['SYS_ADMIN'] } } }), /SYS_ADMIN/],
  [sidecar({ ports: [{ containerPort: 80, hostPort: 80 }] }), /^container x has hostPort 80/],
  [{ initContainers: [{ name: 'i', securityContext: { privileged: true } }] }, /^container i has/],
]

test('access outside the pod is refused, with field, value and what is valid', () => {
  for (const [pod, message] of FORBIDDEN) match(podViolation(podOf({ pod })) ?? 'allowed', message)
  equal(podViolation(podOf({ pod: sidecar({ image: 'a', env: [] }) })), undefined)
})

test('Secrets are found wherever a pod may name them', () => {
  const valueFrom = { secretKeyRef: { name: 'a', key: 'k' } }
  const pod = podOf({
    pod: {
      env: [{ name: 'A', valueFrom }],
      volumes: [
        { name: 'v', secret: { secretName: 'b' } },
        { name: 'w', projected: { sources: [{ secret: { name: 'c' } }] } },
      ],
      ...sidecar({ envFrom: [{ secretRef: { name: 'd' } }] }),
      initContainers: [
        { name: 'i', env: [{ name: 'E', valueFrom: { secretKeyRef: { name: 'e', key: 'k' } } }] },
      ],
    },
  })
  deepEqual([...secretsUsedByPod(pod)].sort(), ['a', 'b', 'c', 'd', 'e', 'zk-operator'])
})

test('the guard knows each way to name an existing disk, and to gain privileges', () => {
  for (const field of ['dataSourceRef', 'volumeName']) {
    const volumes = [{ name: 'v', ephemeral: { volumeClaimTemplate: { spec: { [field]: 'x' } } } }]
    match(podViolation(podOf({ pod: { volumes } })) ?? '', new RegExp(`has a ${field};`))
  }
  const escalating = sidecar({ securityContext: { allowPrivilegeEscalation: true } })
  match(podViolation(podOf({ pod: escalating })) ?? '', /allowPrivilegeEscalation/)
})
