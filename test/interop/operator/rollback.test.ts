/** Rollbacks of the operator and of its CRDs, and a late label policy, on a real API server. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { parse } from 'yaml'
import { findAccount } from '../../../lib/kubernetes/io/account.ts'
import { applyAll } from '../../../operator/act/apply.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import type { JsonObject } from '../../../operator/api/manifest.ts'
import { conditionOf, listAt, objectAt, textAt } from '../../../operator/api/read.ts'
import { reconcile } from '../../../operator/controller/reconcile.ts'
import { forgetField } from '../../../operator/controller/testing/older-operator.ts'
import { TestWorld } from '../../../operator/controller/testing/simulated-cluster.ts'
import { buildDesiredState } from '../../../operator/desired/desired.ts'
import { testCluster, testInput } from '../../../operator/desired/testing/input.ts'
import { KubeClient, TIMEOUTS } from '../../../operator/io/kube-client.ts'
import { systemClock } from '../../../operator/io/system-ports.ts'
import { until } from '../harness/wait.ts'
import { ApiServer } from './api-server.ts'

const WAIT_MS = 180_000
const LIMIT = { maxBufferBytes: 4_194_304 }
const POLICIES = 'admissionregistration.k8s.io/v1beta1'

void describe('a rollback', () => {
  const server = new ApiServer()
  let kube: KubeClient

  const get = (kind: (typeof KINDS)[keyof typeof KINDS], name: string) =>
    kube.get({ ...kind, namespace: 'apps', name })

  const edit = (name: string, spec: object): Promise<string> =>
    server.kubectl(`-n apps patch zk ${name} --type=merge -p ${JSON.stringify({ spec })}`)

  /** Installs the CRD of ZkClusters without one field, such as `spec.image`, or with all fields. */
  async function installCrd(without?: readonly [string, string]): Promise<void> {
    const crd: unknown = parse(readFileSync('manifests/crd/zkclusters.yaml', 'utf8'))
    const root = objectAt(listAt(crd, 'spec', 'versions')[0], 'schema', 'openAPIV3Schema')
    if (without !== undefined) {
      Reflect.deleteProperty(objectAt(root, 'properties', without[0], 'properties'), without[1])
    }
    await server.kubectl('apply --server-side -f -', JSON.stringify(crd))
  }

  /** Runs the operator until it has nothing to do but wait for pods, which never start here. */
  async function operate(name: string): Promise<void> {
    const { controller } = new TestWorld(1)
    const real = { ...controller, ports: { ...controller.ports, kube }, clock: systemClock }
    const isDone = async (): Promise<boolean> => !(await reconcile(real, 'apps', name)).hasMore
    await until('the operator waits', isDone, WAIT_MS, 50)
  }

  async function create(name: string, spec: JsonObject): Promise<void> {
    const cluster = JSON.stringify({ ...KINDS.cluster, metadata: { name }, spec })
    await server.kubectl('-n apps create -f -', cluster)
    await operate(name)
  }

  const templateOf = async (name: string): Promise<JsonObject> =>
    objectAt(await get(KINDS.statefulSet, name), 'spec', 'template')

  async function degraded(name: string): Promise<string> {
    const found = conditionOf(await get(KINDS.cluster, name), 'Degraded')
    return ['status', 'reason', 'message'].map(key => textAt(found, key)).join(' ')
  }

  before(async () => {
    await server.start([
      '--feature-gates=ValidatingAdmissionPolicy=true',
      `--runtime-config=${POLICIES}=true`,
    ])
    await server.kubectl('create namespace apps')
    await server.kubectl('apply --server-side -f manifests/crd')
    await server.retry('wait --for=condition=Established crd --all')
    // The Kubernetes library finds the kubeconfig only in the environment of the process.
    process.env['KUBECONFIG'] = server.kubeconfig
    const account = await findAccount(process.env, Date.now)
    const own = await server.kubectl('config view -o=jsonpath={.clusters[0].cluster.server}')
    equal(account.server.origin, own.trim())
    kube = new KubeClient(account, TIMEOUTS)
  })
  after(() => server.stop())

  void test('with the CRDs keeps a setting until its field is applied again', async t => {
    await create('reverted', LIMIT)
    const template = await templateOf('reverted')
    match(JSON.stringify(template), /jute.maxbuffer=4194304/)
    const rollForward = forgetField('maxBufferBytes')
    t.after(rollForward)
    await installCrd(['spec', 'maxBufferBytes'])
    const isHidden = async (): Promise<boolean> =>
      !('maxBufferBytes' in objectAt(await get(KINDS.cluster, 'reverted'), 'spec'))
    await until('the API server hides the field', isHidden, WAIT_MS, 200)
    await operate('reverted')
    match(await degraded('reverted'), /^True FieldsUnknown .* removed spec.maxBufferBytes/)
    deepEqual(await templateOf('reverted'), template)

    rollForward()
    await installCrd()
    await edit('reverted', { rebalanceClients: true })
    await operate('reverted')
    ok(await isHidden(), 'the field is gone for good')
    deepEqual(await templateOf('reverted'), template)
    const isBack = async (): Promise<boolean> => {
      await edit('reverted', LIMIT)
      return !(await isHidden())
    }
    await until('the API server stores the field', isBack, WAIT_MS, 200)
    await operate('reverted')
    match(await degraded('reverted'), /^False/)
    deepEqual(await templateOf('reverted'), template)
  })

  void test('without the CRDs holds changes until the field is removed or given up', async t => {
    const names = ['removed', 'given-up']
    for (const name of names) await create(name, LIMIT)
    t.after(forgetField('maxBufferBytes'))
    for (const name of names) {
      const template = await templateOf(name)
      await edit(name, { pod: { labels: { changed: 'yes' } } })
      await operate(name)
      const problem = await degraded(name)
      match(problem, /^True FieldsUnknown this operator doesn't know spec.maxBufferBytes/)
      deepEqual(await templateOf(name), template)
      if (name === 'removed') await edit(name, { maxBufferBytes: null })
      else await server.kubectl(problem.slice(problem.lastIndexOf('-n apps')))
      await operate(name)
      match(await degraded(name), /^False/)
      equal(textAt(await templateOf(name), 'metadata', 'labels', 'changed'), 'yes')
    }
  })

  void test('of only the CRDs says that rolling restarts wait', async t => {
    t.after(() => installCrd())
    await installCrd(['status', 'observers'])
    await create('old-crds', {})
    const isReported = async (): Promise<boolean> => {
      await edit('old-crds', { restartedAt: new Date().toISOString() })
      await operate('old-crds')
      return /^True KubernetesInvalid .*rolling restarts wait/.test(await degraded('old-crds'))
    }
    await until('the status names the CRDs', isReported, WAIT_MS, 200)
  })

  void test('autoscaled observers get the label of a late policy, and keep their number', async () => {
    const observers = { autoscaling: { minReplicas: 1, maxReplicas: 5 } }
    const applyPool = async (labels: JsonObject): Promise<unknown> => {
      const { later } = buildDesiredState(testInput(testCluster({ observers, labels })))
      await applyAll(kube, { objects: later.filter(({ kind }) => kind === KINDS.pool.kind) })
      const pool = await get(KINDS.pool, 'zk')
      const { team, tier } = pool?.metadata.labels ?? {}
      return [objectAt(pool, 'spec')['replicas'], team, tier]
    }
    await applyPool({})
    await server.kubectl('-n apps scale zkobservers zk --replicas=3')
    const rule = { apiGroups: ['*'], apiVersions: ['*'], operations: ['UPDATE'] }
    const metadata = { name: 'team' }
    const items = [
      {
        kind: 'ValidatingAdmissionPolicy',
        spec: {
          matchConstraints: { resourceRules: [{ ...rule, resources: ['zkobservers'] }] },
          validations: [{ expression: "'team' in object.metadata.labels" }],
        },
      },
      {
        kind: 'ValidatingAdmissionPolicyBinding',
        spec: { policyName: 'team', validationActions: ['Deny'] },
      },
    ].map(each => ({ apiVersion: POLICIES, metadata, ...each }))
    await server.kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
    const isEnforced = (): Promise<boolean> =>
      server.kubectl('-n apps annotate zkobservers zk a=b --dry-run=server').then(
        () => false,
        () => true,
      )
    await until('the policy is enforced', isEnforced, WAIT_MS, 200)
    deepEqual(await applyPool({ team: 'a', tier: 'gold' }), [3, 'a', 'gold'])
    deepEqual(await applyPool({ team: 'b' }), [3, 'b', undefined])
  })
})
