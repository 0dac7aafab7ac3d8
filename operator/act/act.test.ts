import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { encodeBase64 } from '../../lib/wire/base64.ts'
import { TestEnsemble } from '../controller/testing/ensemble.ts'
import { TestKube } from '../controller/testing/kube.ts'
import { TestPki } from '../controller/testing/pki.ts'
import { testCluster } from '../desired/testing/input.ts'
import { TestOldEnsemble } from '../migration/testing/old-ensemble.ts'
import type { PodRef } from '../plan/steps.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { type ActPorts, executeStep } from './act.ts'
import { credentialsManifest, newPassword, readCredentials } from './credentials.ts'

const CLUSTER = testCluster().meta
const HASH = {
  digest: (algorithm: string, bytes: Uint8Array) =>
    createHash(algorithm.toLowerCase()).update(bytes).digest(),
}

function ports(ensemble: Partial<EnsembleApi> = {}): ActPorts & { readonly kube: TestKube } {
  const random = new TestRandom(1)
  const silent: EnsembleApi = {
    shed: () => Promise.resolve(0),
    describe: () => Promise.resolve(undefined),
    describeArchiver: () => Promise.resolve(undefined),
    requestCopy: () => Promise.resolve(undefined),
    examine: () => Promise.resolve(),
    describeDisk: () => Promise.resolve(undefined),
    recover: () => Promise.resolve(undefined),
    reconfig: () => Promise.resolve({ ok: true }),
    handOver: () => Promise.resolve(undefined),
  }
  const old = new TestOldEnsemble(new TestEnsemble(random))
  return {
    kube: new TestKube(random),
    old,
    random,
    hash: HASH,
    pki: new TestPki(),
    ensemble: { ...silent, ...ensemble },
  }
}

async function withCredentials(
  ensemble: Partial<EnsembleApi> = {},
): Promise<ReturnType<typeof ports>> {
  const made = ports(ensemble)
  await executeStep(made, { step: 'createCredentials', isReplacement: false, message: '' }, CLUSTER)
  return made
}

function pod(made: ReturnType<typeof ports>): PodRef {
  const { metadata } = made.kube.create({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'zk-0', namespace: 'apps' },
  })
  return { name: 'zk-0', uid: metadata.uid, address: '10.0.0.1', isReady: true }
}

test('base64 is the standard encoding', () => {
  for (const text of ['', 'a', 'ab', 'abc', 'super:secret\n']) {
    equal(encodeBase64(new TextEncoder().encode(text)), Buffer.from(text).toString('base64'))
  }
})

test('members get the digest of the password that the operator keeps', () => {
  const password = newPassword(new TestRandom(2))
  equal(password.length, 33)
  const secret = credentialsManifest(CLUSTER, password, HASH) as LiveObject
  deepEqual(readCredentials(secret), { digest: `super:${password}` })
  const data = secret['data'] as Record<string, string>
  const flags = Buffer.from(data['server-jvmflags'] ?? '', 'base64').toString()
  const digest = createHash('sha1').update(`super:${password}`).digest('base64')
  equal(flags, `-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`)
})

test('a pod that was replaced in the meantime is not restarted', async () => {
  const made = ports()
  const found = pod(made)
  const step = { step: 'restartPod', reason: 'Changed', message: 'w' } as const
  await rejects(
    executeStep(made, { ...step, pod: { ...found, uid: 'of another' } }, CLUSTER),
    (error: unknown) => error instanceof KubeError && error.reason === 'Conflict',
  )
  equal(made.kube.events.length, 0)
  await executeStep(made, { ...step, pod: found }, CLUSTER)
  equal(made.kube.events[0]?.reason, 'MemberRestartedChanged')
})

test('restarting a pod that no longer exists succeeds', async () => {
  const made = ports()
  const gone = { name: 'zk-0', uid: 'u', isReady: true }
  await executeStep(
    made,
    { step: 'restartPod', pod: gone, reason: 'Changed', message: 'w' },
    CLUSTER,
  )
})

test('a leader that refuses to hand over is restarted only if the step asks for it', async () => {
  const made = await withCredentials({
    handOver: () => Promise.resolve('no voter is synchronised'),
  })
  const from = pod(made)
  const step = { step: 'passLead', from, to: 2, message: 'w' } as const
  await rejects(
    executeStep(made, { ...step, thenRestart: false }, CLUSTER),
    /no voter is synchronised/,
  )
  equal(made.kube.find('Pod', 'zk-0')?.metadata.deletionTimestamp, undefined)
  await executeStep(made, { ...step, thenRestart: true }, CLUSTER)
  match(made.kube.find('Pod', 'zk-0')?.metadata.deletionTimestamp ?? '', /Z$/)
})

test('a refused reconfiguration and one without an outcome have different errors', async () => {
  const step = {
    step: 'reconfig',
    leader: { name: 'zk-0', uid: 'u', address: 'a', isReady: true },
    joining: [],
    leaving: [3],
    ifVersion: 5n,
    message: 'w',
  } as const
  const refusing = await withCredentials({
    reconfig: () => Promise.resolve({ ok: false, reason: 'newConfigNoQuorum' }),
  })
  await rejects(executeStep(refusing, step, CLUSTER), /zk-0 is gone/)
  pod(refusing)
  await rejects(executeStep(refusing, step, CLUSTER), /zk-0 refuses: newConfigNoQuorum/)
  const silent = await withCredentials({ reconfig: () => Promise.reject(new Error('reset')) })
  pod(silent)
  await rejects(executeStep(silent, step, CLUSTER), /outcome unknown/)
})
