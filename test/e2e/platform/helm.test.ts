/** What platforms expect: Helm 4 waits, the standard roles apply, and operators have a budget. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { until } from '../../interop/harness/wait.ts'
import {
  type Cluster,
  command,
  condition,
  isReady,
  kubectl,
  type Pod,
  read,
} from '../harness/kube.ts'
import { kept, removeEnsemble, STEP_MS, uids } from '../harness/members.ts'
import {
  installOperator,
  members,
  NAME,
  OPERATOR_NAMESPACE,
  ready,
} from '../harness/scenario-setup.ts'

const VALUES = [
  `fullnameOverride=${NAME}`,
  'updateStrategy.minReadySeconds=1',
  'serviceAccount.name=members',
  'serviceAccount.annotations.team=orders',
  'automountServiceAccountToken=true',
  'extraEnvVarsCM=variables',
]

function release(values: string, ...flags: readonly string[]): Promise<string> {
  const how = ['--set', [...VALUES, values].join(','), '--wait', '--timeout=4m', ...flags]
  return command('helm', 'upgrade', '--install', NAME, 'charts/zk-cluster', ...how)
}

/** Without waiting: helm has done that. */
async function assertReady(voters: number): Promise<void> {
  assert.equal((await members()).filter(isReady).length, voters)
  const cluster = await read<Cluster>('zk', NAME)
  assert.equal(cluster.status?.observedGeneration, cluster.metadata.generation)
  assert.equal(condition(cluster, 'Ready'), 'True')
}

const inMember = (script: string): Promise<string> =>
  kubectl('exec', `${NAME}-0`, '--', 'node', '-e', script)

void describe('Helm 4', () => {
  before(async () => {
    assert.match(await command('helm', 'version', '--short'), /^v4\./)
    await installOperator('replicaCount=2', 'guardPods=true')
    // A digest that would replace the operator's, and with it the right to reconfigure.
    const digest = '-Dzookeeper.DigestAuthenticationProvider.superDigest=super:other'
    const variables = ['SERVER_JVMFLAGS=-Dzookeeper.maxCnxns=77', `JVMFLAGS=${digest}`]
    const literals = variables.map(each => `--from-literal=${each}`)
    await kubectl('create', 'configmap', 'variables', ...literals)
  })

  after(async () => {
    await command('helm', 'uninstall', NAME, '--ignore-not-found')
    await removeEnsemble()
    await kubectl('delete', 'configmap', 'variables')
    await kubectl('delete', 'rolebinding', 'view', 'edit', '--ignore-not-found')
  })

  void test('two operators run on two nodes, and a drain may stop one', async () => {
    const here = ['-n', OPERATOR_NAMESPACE]
    const isAllowed = '--for=jsonpath={.status.disruptionsAllowed}=1'
    await kubectl(...here, 'wait', isAllowed, 'pdb/zk-operator', '--timeout=60s')
    const { items } = await read<{ readonly items: readonly Pod[] }>('pods', ...here)
    const running = items.filter(pod => isReady(pod) && !pod.metadata.deletionTimestamp)
    assert.equal(new Set(running.map(pod => pod.spec.nodeName)).size, 2)
  })

  void test('install --wait waits for the members', async () => {
    await release('replicaCount=1')
    await assertReady(1)
  })

  void test('members get their ServiceAccount and the variables of a ConfigMap', async () => {
    const token = "fs.readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8')"
    const claims = await inMember(`console.log(atob(${token}.split('.')[1]))`)
    assert.match(claims, /"system:serviceaccount:default:members"/)
    assert.match(await inMember('console.log(process.env.SERVER_JVMFLAGS)'), /maxCnxns=77/)
  })

  void test('the roles view and edit include the kinds', async () => {
    const may = (user: string, ...what: readonly string[]): Promise<boolean> =>
      kubectl('auth', 'can-i', `--as=${user}`, ...what).then(
        () => true,
        () => false,
      )
    for (const role of ['view', 'edit']) {
      await kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, `--user=${role}`)
    }
    await until('the binding counts', () => may('edit', 'create', 'zkbackups'), STEP_MS, 500)
    assert.match(await kubectl('--as=view', 'get', 'zk,zkobservers,zkbackups'), /demo/)
    assert.equal(await may('view', 'patch', 'zkclusters'), false)
    assert.equal(await may('edit', 'patch', 'zkclusters', '--subresource=status'), false)
  })

  void test('after kubectl scale, an upgrade needs the number, or none', async () => {
    await kubectl('--as=edit', 'scale', 'zk', NAME, '--replicas=3')
    await assert.rejects(release('replicaCount=1'), /conflict with "kubectl" with subresource/)
    await release('replicaCount=3')
    await assertReady(3)
    await release('replicaCount=null')
    await assertReady(3)
  })

  void test('upgrade --wait waits for the restarts', async () => {
    const old = await uids()
    await release('replicaCount=null,maxClientCnxns=300')
    assert.equal(await kept(old), 0)
    await assertReady(3)
  })

  void test('--force-conflicts gives the number back to Helm', async () => {
    await release('replicaCount=1,maxClientCnxns=300', '--force-conflicts')
    await ready(1)
  })

  void test('upgrade --wait waits for a stop and a start', async () => {
    await release('replicaCount=1,stopped=true')
    await assertReady(0)
    await release('replicaCount=1')
    await assertReady(1)
  })
})
