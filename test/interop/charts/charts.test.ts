/** Helm itself renders the charts, and the operator must understand the result. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { objectAt, textAt } from '../../../operator/api/read.ts'
import { installFiles } from '../../../tools/generators/gen-install.ts'
import { capture } from '../peers/command.ts'
import { installHelm } from '../peers/helm.ts'
import { only, type Rendered, render } from './render.ts'

test('both charts pass lint', async () => {
  const helm = await installHelm()
  const { code, stdout, stderr } = await capture(helm, [
    'lint',
    '--strict',
    'charts/zk-operator',
    'charts/zk-cluster',
  ])
  equal(code, 0, stdout + stderr)
})

test("a release creates a ZkCluster with the release's name", async () => {
  const cluster = only(await render('orders', 'zk-cluster'), 'ZkCluster')
  equal(cluster.metadata.name, 'orders-zookeeper')
  const { voters, image, observers, storage } = cluster.spec ?? {}
  deepEqual([voters, image, observers], [3, undefined, undefined])
  deepEqual(storage, {
    ephemeral: false,
    whenDeleted: 'Retain',
    whenScaled: 'Retain',
  })
})

test('values of the other chart become fields of the spec', async () => {
  const objects = await render('zookeeper', 'zk-cluster', [
    'replicaCount=5',
    'maxClientCnxns=300',
    'fourlwCommandsWhitelist=srvr\\, mntr',
    'config.jute\\.custom=x',
    'image.repository=example/zk',
    'image.tag=v1',
    'global.imageRegistry=registry.example',
    'persistence.restoreFrom=nightly',
    'persistence.dataLogDir.size=4Gi',
    'persistence.dataLogDir.restoreFrom=nightly-log',
    'podAntiAffinityPreset=hard',
    'networkPolicy.allowExternal=false',
    'updateStrategy.type=OnDelete',
    'observers.enabled=true',
    'observers.autoscaling.enabled=true',
    'observers.autoscaling.readLatencyMs=50',
    'service.type=NodePort',
    'service.nodePorts.client=30181',
  ])
  const { metadata, spec = {} } = only(objects, 'ZkCluster')
  equal(metadata.name, 'zookeeper')
  equal(spec['voters'], 5)
  equal(spec['image'], 'registry.example/example/zk:v1')
  const config = spec['config'] as Record<string, string>
  equal(config['maxClientCnxns'], '300')
  equal(config['snapCount'], '100000')
  equal(config['4lw.commands.whitelist'], 'srvr,mntr')
  equal(config['jute.custom'], 'x')
  const { data, log } = spec['storage'] as Record<string, unknown>
  deepEqual(data, { restoreFrom: 'nightly' })
  deepEqual(log, { size: '4Gi', restoreFrom: 'nightly-log' })
  deepEqual(spec['placement'], { separateNodes: 'Required' })
  deepEqual(spec['networkPolicy'], { enabled: true, clients: 'Labelled' })
  equal((spec['update'] as Record<string, unknown>)['strategy'], 'OnDelete')
  deepEqual(spec['clientService'], { type: 'NodePort', nodePort: 30181 })
  const observers = spec['observers'] as Record<string, unknown>
  equal(observers['replicas'], undefined)
  deepEqual(observers['autoscaling'], {
    minReplicas: 1,
    maxReplicas: 5,
    readLatencyMs: 50,
    scaleDownAfterSeconds: 300,
  })
})

test('a registry without an image name changes only the registry of the default image', async () => {
  const objects = await render('zk', 'zk-cluster', ['global.imageRegistry=registry.example'])
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
  const image = `registry.example/zkcluster-node:${version}`
  equal(only(objects, 'ZkCluster').spec?.['image'], image)
  equal(testImage(objects), image)
  equal(testImage(await render('zk', 'zk-cluster', ['test.image=example/own:1'])), 'example/own:1')
})

function testImage(objects: readonly Rendered[]): string | undefined {
  const { containers } = only(objects, 'Pod').spec as { containers: { image: string }[] }
  return containers[0]?.image
}

test('a value that does not exist is refused', async () => {
  const helm = await installHelm()
  const args = ['template', 'zk', 'charts/zk-cluster', '--kube-version=1.33.0']
  const { code, stderr } = await capture(helm, [...args, '--set', 'replicas=3'])
  equal(code, 1)
  match(stderr, /replicas/)
})

test('the alerts of the charts have their thresholds filled in', async () => {
  const settings = ['metrics.prometheusRule.enabled=true']
  for (const chart of ['zk-cluster', 'zk-operator']) {
    const rule = only(await render('zk', chart, settings), 'PrometheusRule')
    const text = JSON.stringify(rule.spec)
    ok(text.includes('Zk'), text.slice(0, 200))
    equal(/%\w+%/.exec(text), null)
  }
})

test('the alerts of a release are about its own members', async () => {
  const settings = ['metrics.prometheusRule.enabled=true', 'fullnameOverride=orders']
  const { spec } = only(await render('x', 'zk-cluster', settings), 'PrometheusRule')
  const { groups } = spec as { groups: { rules: { alert: string; expr: string }[] }[] }
  const rules = groups.flatMap(group => group.rules)
  ok(rules.length > 30, 'the check found nothing to check')
  for (const { alert, expr } of rules) {
    ok(expr.includes('{namespace="default",zk_cluster="orders"'), `${alert}: ${expr}`)
    equal(expr.includes('zk_cluster!='), false, alert)
  }
})

test('an alert reports a missing operator, even if others run', async () => {
  const settings = ['metrics.prometheusRule.enabled=true']
  const objects = await render('op', 'zk-operator', settings, ['--namespace=team'])
  const text = JSON.stringify(only(objects, 'PrometheusRule').spec)
  ok(text.includes(String.raw`leading{namespace=\"team\",pod=~\"op-[^-]+-[^-]+\"} == 1`), text)
})

test('an operator of a few namespaces has no rights in others', async () => {
  const objects = await render('op', 'zk-operator', ['watchNamespaces={a,b}', 'crds.install=false'])
  const roles = objects
    .filter(object => object.kind === 'Role')
    .map(role => role.metadata.namespace)
  deepEqual(new Set(roles), new Set(['a', 'b', 'default']))
  const clusterRoles = objects.filter(object => object.kind === 'ClusterRole')
  deepEqual(
    clusterRoles.flatMap(role => role.rules ?? []).flatMap(rule => rule.resources),
    ['nodes', 'persistentvolumes', 'storageclasses'],
  )
})

test('a release without RBAC objects still has a ServiceAccount', async () => {
  const objects = await render('op', 'zk-operator', ['rbac.create=false'])
  equal(only(objects, 'ServiceAccount').metadata.name, 'op')
  equal(objects.filter(object => /Role/.test(object.kind)).length, 0)
})

test('releases with the same name in two namespaces share no objects', async () => {
  const rolesIn = async (namespace: string): Promise<readonly string[]> => {
    const settings = [`watchNamespaces={${namespace}}`]
    const objects = await render('op', 'zk-operator', settings, [`--namespace=${namespace}`])
    const roles = objects.filter(object => /Role/.test(object.kind))
    return roles.map(({ kind, metadata: { name, namespace = '' } }) =>
      [kind, namespace, name].join(),
    )
  }
  const roles = [...(await rolesIn('a')), ...(await rolesIn('b'))]
  ok(roles.length > 10, 'the check found nothing to check')
  equal(new Set(roles).size, roles.length)
})

test('releases in one namespace have a Lease each', async () => {
  const leases: string[] = []
  for (const release of ['zk-operator', 'second']) {
    const text = JSON.stringify(only(await render(release, 'zk-operator'), 'Deployment').spec)
    leases.push(/"ZKCLUSTER_LEASE","value":"([^"]+)"/.exec(text)?.[1] ?? '')
  }
  deepEqual(leases, ['zkcluster-operator', 'zkcluster-operator-second'])
})

test('no role has wildcard permissions', async () => {
  const objects = await render('op', 'zk-operator')
  const rules = objects.flatMap(object => object.rules ?? [])
  ok(rules.length > 8)
  for (const rule of rules) {
    equal(rule.verbs.includes('*'), false)
    equal(rule.resources.includes('*'), false)
    if (rule.resources.includes('secrets')) deepEqual(rule.verbs, ['get', 'create', 'patch'])
  }
})

test('watchSecrets both allows the watch and turns it on', async () => {
  const objects = await render('op', 'zk-operator', ['watchSecrets=true,watchNamespaces={apps}'])
  const rules = objects.flatMap(object => object.rules ?? [])
  const rule = rules.find(({ resources }) => resources.includes('secrets'))
  deepEqual(rule?.verbs, ['get', 'create', 'patch', 'list', 'watch'])
  ok(JSON.stringify(only(objects, 'Deployment')).includes('ZKCLUSTER_WATCHES_SECRETS'))
})

test('install.yaml and rbac.yaml match the chart; run node tools/generators/gen-install.ts', async () => {
  for (const [path, text] of installFiles(await installHelm())) {
    deepEqual(text.split('\n'), readFileSync(path, 'utf8').split('\n'), path)
  }
})

test('every RBAC rule of the operator has a comment', () => {
  const text = readFileSync('charts/zk-operator/templates/rbac.yaml', 'utf8')
  const [rules = ''] = text.split('{{- end -}}')
  const lines = rules.split('\n')
  const begins = lines.flatMap((line, i) => (line.startsWith('- apiGroups') ? [i] : []))
  ok(begins.length > 10, 'the check found nothing to check')
  for (const i of begins) match(lines[i - 1] ?? '', /^# .*\.$/)
})

test('the dashboard is off by default, and takes its password from a Secret', async () => {
  const off = only(await render('zookeeper', 'zk-cluster'), 'ZkCluster')
  equal(off.spec?.['dashboard'], undefined)
  const values = ['dashboard.enabled=true', 'dashboard.service.type=NodePort']
  await rejects(render('zookeeper', 'zk-cluster', values), /dashboard.existingSecret/)
  const more = ['dashboard.existingSecret=page', 'dashboard.service.nodePort=30080']
  const on = only(await render('zookeeper', 'zk-cluster', [...values, ...more]), 'ZkCluster')
  deepEqual(on.spec?.['dashboard'], {
    secretName: 'page',
    writable: false,
    service: { type: 'NodePort', nodePort: 30080 },
  })
})

test('Kerberos takes a Secret, krb5.conf and the principal of members', async () => {
  const values = ['kerberos.quorumPrincipal=zkquorum/zk', 'kerberos.existingSecret=keytab']
  await rejects(render('zookeeper', 'zk-cluster', values), /only with kerberos.enabled/)
  values.push('kerberos.enabled=true')
  await rejects(render('zookeeper', 'zk-cluster', values), /kerberos.krb5Conf: expected/)
  const on = only(
    await render('zookeeper', 'zk-cluster', [...values, 'kerberos.krb5Conf=[realms]\n"A"']),
    'ZkCluster',
  )
  deepEqual(on.spec?.['kerberos'], {
    secretName: 'keytab',
    krb5Conf: '[realms]\n"A"',
    members: { principal: 'zkquorum/zk' },
  })
})

test('migrateFrom reaches the spec once it names servers', async () => {
  const values = ['migrateFrom.stage=Shadow', 'migrateFrom.accept={SkipAcl}']
  const specWith = async (...more: readonly string[]): Promise<unknown> => {
    const cluster = only(await render('zookeeper', 'zk-cluster', [...values, ...more]), 'ZkCluster')
    return (cluster['spec'] as Readonly<Record<string, unknown>>)['migrateFrom']
  }
  equal(await specWith(), undefined)
  const expected = { servers: 'old:2181', stage: 'Shadow', accept: ['SkipAcl'], adminPort: 8080 }
  deepEqual(await specWith('migrateFrom.servers=old:2181'), expected)
})

test('commonLabels reach every object of both charts, the ensemble and the Lease', async () => {
  const values = ['commonLabels.team=search', 'metrics.podMonitor.enabled=true']
  const cluster = await render('zk', 'zk-cluster', [...values, 'metrics.enabled=true'])
  const operator = await render('zk-operator', 'zk-operator', values)
  const all = [...cluster, ...operator]
  deepEqual(
    all.filter(each => textAt(each, 'metadata', 'labels', 'team') !== 'search').map(o => o.kind),
    [],
  )
  deepEqual(objectAt(only(cluster, 'ZkCluster'), 'spec', 'labels'), { team: 'search' })
  const template = objectAt(only(operator, 'Deployment'), 'spec', 'template')
  equal(textAt(template, 'metadata', 'labels', 'team'), 'search')
  match(JSON.stringify(template), /"ZKCLUSTER_LEASE_LABELS","value":"team=search"/)
})

test("the archiver's PriorityClass can be empty, and memberLabels reach the spec", async () => {
  const values = ['backup.enabled=true', 'backup.destination.claimName=a', 'memberLabels.app=b']
  const specOf = async (...more: string[]) =>
    objectAt(only(await render('zk', 'zk-cluster', [...values, ...more]), 'ZkCluster'), 'spec')
  const [plain, empty] = [await specOf(), await specOf('backup.priorityClassName=')]
  deepEqual(
    [plain, empty].map(spec => textAt(spec, 'backup', 'priorityClassName')),
    [undefined, ''],
  )
  deepEqual(objectAt(plain, 'pod', 'memberLabels'), { app: 'b' })
})
