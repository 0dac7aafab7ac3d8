/** What we ship and write, against the API server of the oldest Kubernetes that we support. */

import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { parseAllDocuments } from 'yaml'
import type { Manifest } from '../../../operator/api/manifest.ts'
import { listAt, objectAt, textAt } from '../../../operator/api/read.ts'
import { buildDesiredState } from '../../../operator/desired/desired.ts'
import { testCluster, testInput } from '../../../operator/desired/testing/input.ts'
import { type Rendered, render } from '../charts/render.ts'
import { until } from '../harness/wait.ts'
import { ApiServer } from './api-server.ts'
import { checkReport } from './report.ts'

function objectsIn(pattern: string): readonly Manifest[] {
  return globSync(pattern)
    .flatMap(file => parseAllDocuments(readFileSync(file, 'utf8')))
    .flatMap(document => (document.toJSON() as Manifest | null) ?? [])
    .filter(({ apiVersion }) => !apiVersion.startsWith('monitoring.coreos.com'))
    .filter(({ apiVersion }) => !/^(cert-manager|snapshot\.storage\.k8s)\.io/.test(apiVersion))
}

/** The fields that the server has dropped or changed. Tools for GitOps show them as drift. */
function differences(sent: unknown, stored: unknown, path: string): readonly string[] {
  if (typeof sent !== 'object' || sent === null) return sent === stored ? [] : [path]
  if (typeof stored !== 'object' || stored === null) return [path]
  return Object.entries(sent)
    .filter(([key]) => key !== 'stringData')
    .flatMap(([key, value]) => differences(value, Reflect.get(stored, key), `${path}.${key}`))
}

void describe('Kubernetes 1.29', () => {
  const server = new ApiServer()
  const apply = async (items: readonly (Manifest | Rendered)[], flag: string): Promise<void> => {
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
    const line = `apply --server-side --force-conflicts -o json -f - ${flag}`
    const answer: unknown = JSON.parse(await server.kubectl(line, list))
    const stored = items.length === 1 ? [answer] : listAt(answer, 'items')
    ok(items.length > 0)
    const drift = items.flatMap((sent, i) =>
      differences(sent, stored[i], `${sent.kind}/${sent.metadata.name}`),
    )
    deepEqual(drift, [])
  }
  const get = async (what: string): Promise<unknown> =>
    JSON.parse(await server.retry(`get -o json ${what}`))

  before(async () => {
    await server.start(['--enable-admission-plugins=OwnerReferencesPermissionEnforcement'])
    await server.kubectl('create namespace apps')
  })
  after(() => server.stop())

  void test('stores install.yaml unchanged', async () => {
    await apply(objectsIn('manifests/install.yaml'), '--warnings-as-errors')
    await server.retry('wait --for=condition=Established crd --all')
  })

  void test('zk report --cluster names the problems, and hides secrets', () => checkReport(server))

  void test('stores the examples and both charts unchanged', async () => {
    const values = [
      'observers.enabled=true,memberServices.enabled=true,extraServices[0].name=old',
      'auth.client.enabled=true,auth.client.serverUsers=kafka,auth.quorum.enabled=true',
      'auth.client.required=true,tenants[0].namespace=a,tenants[0].confined=true',
      'migrateFrom.servers=old:2181,migrateFrom.accept={MemberDown,MemberDown:2}',
      'service.ipFamilies={IPv6},headlessService.ipFamilyPolicy=PreferDualStack',
    ]
    // helm install asks the server for its version, but helm template has to be told.
    const version = ['--kube-version=1.29.0']
    const objects = [
      ...objectsIn('manifests/examples/*.yaml'),
      ...(await render('zk', 'zk-cluster', values, version)),
      ...(await render('op', 'zk-operator', ['replicaCount=2,crds.install=false'], version)),
    ]
    await apply(objects, '--dry-run=server')
  })

  void test('stores what the operator writes unchanged', () =>
    apply(objectsIn('operator/desired/testdata/*.yaml'), '--dry-run=server'))

  void test('takes the URL of each store, and the fields of S3 only for S3', async () => {
    const create = (destination: object) => {
      const kind = { apiVersion: 'zkcluster.dev/v1alpha1', kind: 'ZkCluster' }
      const cluster = { ...kind, metadata: { name: 'stores' }, spec: { backup: { destination } } }
      return server.kubectl('-n apps create --dry-run=server -f -', JSON.stringify(cluster))
    }
    await create({ url: 's3://bucket', kmsKeyId: 'key' })
    for (const url of ['gs://bucket/zk', 'azure://account/container/zk']) {
      await create({ url })
      await rejects(create({ url, kmsKeyId: 'key' }), /kmsKeyId: only with an s3/)
    }
    await rejects(create({ url: 'azure://container' }), /azure:..account.container.path/)
  })

  void test('a Service that is taken over keeps its type, address and ports', async () => {
    await server.kubectl('-n apps create service loadbalancer old --tcp=2181:1,2888:2')
    const parts = async (): Promise<readonly unknown[]> => {
      const spec = objectAt(await get('-n apps service old'), 'spec')
      const ports = listAt(spec, 'ports').map(port => objectAt(port)['nodePort'])
      return [spec['selector'], spec['type'], spec['clusterIP'], ports]
    }
    const [, ...kept] = await parts()
    const cluster = testCluster({ extraServices: [{ name: 'old' }] })
    await apply(buildDesiredState(testInput(cluster)).extraServices, '--field-manager=operator')
    deepEqual(await parts(), [
      { 'zkcluster.dev/cluster': 'zk', 'zkcluster.dev/serves': 'cluster' },
      ...kept,
    ])
  })

  void test("install.yaml and its operator set no user if the API is OpenShift's", async () => {
    const [group, plural] = ['security.openshift.io', 'securitycontextconstraints']
    const schema = { openAPIV3Schema: { type: 'object' } }
    const constraints = {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${group}` },
      spec: {
        group,
        scope: 'Cluster',
        names: { plural, kind: 'SecurityContextConstraints' },
        versions: [{ name: 'v1', served: true, storage: true, schema }],
      },
    }
    const cluster = {
      apiVersion: 'zkcluster.dev/v1alpha1',
      kind: 'ZkCluster',
      metadata: { name: 'zk' },
      spec: { headlessService: { ipFamilyPolicy: 'RequireDualStack' } },
    }
    await apply([constraints, cluster], '--namespace=apps')
    await server.retry(`get ${plural}`)
    const podOf = async (what: string) => objectAt(await get(what), 'spec', 'template', 'spec')
    const operator = await podOf('-n zk-system deployment zk-operator')
    const variables = listAt(listAt(operator, 'containers')[0], 'env')
    const token = await server.kubectl('-n zk-system create token zk-operator')
    server.spawn(process.execPath, ['operator/main.ts'], {
      ...Object.fromEntries(variables.map(each => [textAt(each, 'name'), textAt(each, 'value')])),
      KUBECONFIG: server.kubeconfigWith(token.trim()),
      POD_NAMESPACE: 'zk-system',
      ZKCLUSTER_HEALTH_PORT: '0',
      ZKCLUSTER_METRICS_PORT: '0',
    })
    const pods = JSON.stringify([operator, await podOf('-n apps statefulset zk')])
    equal(pods.match(/"(runAsUser|runAsGroup|fsGroup)"/g), null)
    const headless = await get('-n apps service zk-headless')
    deepEqual(listAt(headless, 'spec', 'ipFamilies'), ['IPv4', 'IPv6'])
    await server.kubectl('-n apps wait zkcluster/zk --for=condition=Ready=false')
  })

  void test('the operator adopts a Secret whose owner it may not change, as on OpenShift', async () => {
    const patch = JSON.stringify({ metadata: { ownerReferences: null } })
    await server.kubectl(`-n apps patch secret zk-operator --type=merge -p ${patch}`)
    const isAdopted = async (): Promise<boolean> =>
      JSON.stringify(await get('-n apps secret zk-operator')).includes('"ZkCluster/zk/')
    await until('an annotation names the owner', isAdopted, 120_000, 1000)
  })

  void test("the operator issues and replaces the members' certificates", async () => {
    const patch = (members: object): Promise<string> =>
      server.kubectl(
        `-n apps patch zk zk --type=merge -p ${JSON.stringify({ spec: { tls: { members } } })}`,
      )
    const fileOf = async (secret: string, key: string) =>
      textAt(await get(`-n apps secret zk-managed-${secret}`), 'data', key)
    await patch({})
    const first = await fileOf('tls', 'ca.crt')
    await patch({ rotatedAt: '2026-11-25T14:05:59Z' })
    const isReplaced = async (): Promise<boolean> => {
      const trusted = await fileOf('tls', 'ca.crt')
      return trusted !== first && trusted === (await fileOf('ca', 'tls.crt'))
    }
    await until('members trust only a new CA', isReplaced, 120_000, 1000)
    await rejects(patch({ secretName: 'mine', rotatedAt: null }), /cannot be added or removed/)
    await rejects(patch({ secretName: 'zk-managed-tls', rotatedAt: null }), /cannot be added/)
  })
})
