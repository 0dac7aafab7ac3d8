/**
 * An ensemble in a namespace with a label policy, injected sidecars and another chart's objects.
 *
 * Add-ons: nodes, netpol.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { CLUSTER_NAME_MAX } from '../../../operator/api/limits.ts'
import { listAt, textAt } from '../../../operator/api/read.ts'
import type { ZkClusterStatus } from '../../../operator/api/types.ts'
import { clustersIn, has, isArchiving } from '../harness/backups.ts'
import { apply, command, kubectl, read } from '../harness/kube.ts'
import { zkIn } from '../harness/members.ts'
import { installOperator } from '../harness/scenario-setup.ts'
import { injectSidecars } from '../harness/sidecar-injector.ts'

const NAMESPACE = 'other-clusters'
const LONG_NAME = 'restored-'.padEnd(CLUSTER_NAME_MAX, 'x')
const { awaitStatus, create } = clustersIn(NAMESPACE)
const here = (...args: readonly string[]) => kubectl('-n', NAMESPACE, ...args)

const destination = { claimName: 'archive' }
const PULSAR = { app: 'pulsar', component: 'zookeeper' }
const COMMON = {
  labels: { team: 'search' },
  resources: { requests: { cpu: '50m' }, limits: { memory: '512Mi' } },
  update: { minReadySeconds: 1 },
}
const onLinux = {
  matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }],
}
const nodeAffinity = {
  requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [onLinux] },
}

/** Kubernetes creates a ConfigMap and a ServiceAccount in every namespace, without labels. */
async function requireTeamLabel(): Promise<void> {
  const apiVersion = 'admissionregistration.k8s.io/v1'
  const metadata = { name: NAMESPACE }
  const rule = { apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE'], resources: ['*'] }
  const expression =
    "request.kind.kind == 'Event' || object.metadata.name in ['default', 'kube-root-ca.crt'] || " +
    "request.kind.group == 'zkcluster.dev' && request.kind.kind != 'ZkObservers' || " +
    "has(object.metadata.labels) && 'team' in object.metadata.labels"
  const matchConstraints = {
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': NAMESPACE } },
    resourceRules: [{ ...rule, scope: 'Namespaced' }],
  }
  const policy = { matchConstraints, validations: [{ expression, message: 'team is missing' }] }
  await apply({ apiVersion, kind: 'ValidatingAdmissionPolicy', metadata, spec: policy })
  const binding = { policyName: NAMESPACE, validationActions: ['Deny'] }
  await apply({ apiVersion, kind: 'ValidatingAdmissionPolicyBinding', metadata, spec: binding })
}

function add(apiVersion: string, kind: string, name: string, spec: object): Promise<void> {
  const metadata = { name, namespace: NAMESPACE, labels: COMMON.labels }
  return apply({ apiVersion, kind, metadata, spec })
}

function messageOf({ conditions = [] }: ZkClusterStatus, type: string): string {
  return conditions.find(each => each.type === type)?.message ?? ''
}

void describe("other people's clusters", () => {
  let stopInjecting: () => Promise<void>

  before(async () => {
    await installOperator()
    await kubectl('create', 'namespace', NAMESPACE)
    await requireTeamLabel()
    stopInjecting = await injectSidecars(NAMESPACE)
    await add('v1', 'PersistentVolumeClaim', 'archive', {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
    })
  })

  after(async () => {
    await stopInjecting()
    await kubectl('delete', 'validatingadmissionpolicy,validatingadmissionpolicybinding', NAMESPACE)
    await kubectl('delete', 'namespace', NAMESPACE, '--wait=false')
  })

  void test('an ensemble starts under the policy, with sidecars and a node affinity', async () => {
    await create('zk', {
      ...COMMON,
      placement: { separateNodes: 'Required', affinity: { nodeAffinity } },
      pod: { memberLabels: PULSAR },
      tls: { members: {} },
      backup: { destination, intervalSeconds: 1 },
      restore: {},
    })
    await awaitStatus('zk', isArchiving)
    await assert.rejects(here('create', 'configmap', 'plain'), /team is missing/)
    const pods = listAt(await read('-n', NAMESPACE, 'pods', '-l', 'app=pulsar'), 'items')
    assert.equal(pods.length, 3)
    assert.equal(new Set(pods.map(pod => textAt(pod, 'spec', 'nodeName'))).size, 3)
    assert.equal(listAt(pods[0], 'spec', 'containers').length, 2)
  })

  void test('a restore finishes despite its sidecar, into the longest name', async () => {
    await zkIn(NAMESPACE, 'zk-0', 'create', '/greeting', 'hello')
    await clustersIn(NAMESPACE).takeCopy('now')
    await create(LONG_NAME, { ...COMMON, voters: 1, restore: { source: destination } })
    await awaitStatus(LONG_NAME, status => has(status, 'Ready', 'Settled'))
    assert.match(await zkIn(NAMESPACE, `${LONG_NAME}-0`, 'get', '/greeting'), /hello/)
    await here('delete', 'zkcluster', LONG_NAME, '--wait=false')
  })

  void test('a second disruption budget is reported', async () => {
    const spec = { maxUnavailable: 1, selector: { matchLabels: PULSAR } }
    await add('policy/v1', 'PodDisruptionBudget', 'pulsar-zookeeper', spec)
    const status = await awaitStatus('zk', now => has(now, 'BudgetConflict', 'SecondBudget'))
    assert.match(messageOf(status, 'BudgetConflict'), /Delete pulsar-zookeeper/)
    await here('delete', 'pdb', 'pulsar-zookeeper')
  })

  void test('the status explains a volume on a lost node, and its command repairs it', async () => {
    const volume = await here('get', 'pvc', 'data-zk-2', '-o=jsonpath={.spec.volumeName}')
    const gone = { key: 'kubernetes.io/hostname', operator: 'In', values: ['replaced'] }
    const required = { nodeSelectorTerms: [{ matchExpressions: [gone] }] }
    const patch = JSON.stringify({ spec: { nodeAffinity: { required } } })
    await kubectl('patch', 'pv', volume, '-p', patch)
    await here('delete', 'pod', 'zk-2')
    const remedy = /node replaced, which no longer exists.*: (kubectl .*)$/
    const status = await awaitStatus('zk', now => remedy.test(messageOf(now, 'Ready')))
    await command('sh', '-ec', remedy.exec(messageOf(status, 'Ready'))![1]!)
    await awaitStatus('zk', now => has(now, 'Ready', 'Settled'))
  })

  void test('the status names DNS when the quorum is lost without it', async () => {
    await add('networking.k8s.io/v1', 'NetworkPolicy', 'no-dns', {
      podSelector: {},
      policyTypes: ['Egress'],
      egress: [{ to: [{ podSelector: {} }] }],
    })
    await here('delete', 'pod', 'zk-0', 'zk-1')
    await awaitStatus('zk', now => /in DNS .*port 53/.test(messageOf(now, 'QuorumAvailable')))
    await here('delete', 'networkpolicy', 'no-dns')
    await awaitStatus('zk', now => has(now, 'QuorumAvailable', 'LeaderServes'))
  })
})
