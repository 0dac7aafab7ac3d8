/** Common ways to use any chart: as a subchart, with a private registry, with zeros as values. */
import { deepEqual, equal } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { CHARTS } from '../../../tools/generators/gen-charts.ts'
import { only, render } from './render.ts'

test('both charts work as subcharts, with global values', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-chart-'))
  t.after(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'charts'))
  for (const name of CHARTS) symlinkSync(resolve('charts', name), join(folder, 'charts', name))
  const dependencies = CHARTS.map(name => ({ name, version: '*', condition: `${name}.enabled` }))
  const chart = { apiVersion: 'v2', name: 'platform', version: '1.0.0', dependencies }
  const values = {
    global: { team: 'orders' },
    'zk-cluster': { enabled: true },
    'zk-operator': { fullnameOverride: 'zk-operator' },
  }
  writeFileSync(join(folder, 'Chart.yaml'), stringify(chart))
  writeFileSync(join(folder, 'values.yaml'), stringify(values))
  const objects = await render('platform', folder)
  only(objects, 'ZkCluster')
  equal(only(objects, 'Deployment').metadata.name, 'zk-operator')
})

test('imagePullSecrets are names, or objects as in a pod', async () => {
  for (const setting of ['image.pullSecrets={registry}', 'image.pullSecrets[0].name=registry']) {
    const cluster = await render('zk', 'zk-cluster', [setting])
    const operator = await render('op', 'zk-operator', [setting])
    const { template } = only(operator, 'Deployment').spec as {
      template: { spec: Readonly<Record<string, unknown>> }
    }
    const tests = [only(cluster, 'Pod').spec, only(operator, 'Pod').spec]
    for (const spec of [only(cluster, 'ZkCluster').spec, template.spec, ...tests]) {
      deepEqual(spec?.['imagePullSecrets'], [{ name: 'registry' }])
    }
  }
})

test('keys of zoo.cfg keep their values: zeros, fractions and large numbers', async () => {
  const values = { maxClientCnxns: 0, connectionFreezeTime: -1, dropIncrease: 0.02, large: 4194304 }
  const more = ['--set-json', `config=${JSON.stringify(values)}`]
  const { spec } = only(await render('zk', 'zk-cluster', [], more), 'ZkCluster')
  const config = spec?.['config'] as Readonly<Record<string, string>>
  for (const [key, value] of Object.entries(values)) equal(config[key], String(value), key)
})

test('extra objects are maps or strings, and may be templates', async () => {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: '{{ .Release.Name }}' } }
  for (const given of [object, stringify(object)]) {
    const more = ['--set-json', `extraDeploy=${JSON.stringify([given])}`]
    const objects = await render('orders', 'zk-cluster', [], more)
    equal(only(objects, 'ConfigMap').metadata.name, 'orders')
  }
})

test('snapshot names may consist of digits, and a storage class may be empty', async () => {
  const dataOf = async (persistence: object): Promise<unknown> => {
    const more = ['--set-json', `persistence=${JSON.stringify(persistence)}`]
    const { spec = {} } = only(await render('zk', 'zk-cluster', [], more), 'ZkCluster')
    return (spec['storage'] as Readonly<Record<string, unknown>>)['data']
  }
  const [size, restoreFrom] = ['8589934592', '20261221']
  const expected = { size, storageClassName: '1', restoreFrom }
  deepEqual(await dataOf({ size, storageClass: '1', restoreFrom }), expected)
  deepEqual(await dataOf({ storageClass: '-' }), { storageClassName: '' })
})

test('on OpenShift, pods set no user ids unless the values do', async () => {
  const there = ['--api-versions=security.openshift.io/v1']
  const users = { runAsUser: null, runAsGroup: null, fsGroup: null }
  const contextOf = async (
    settings: readonly string[],
    more: readonly string[],
  ): Promise<unknown> => {
    const { spec = {} } = only(await render('zk', 'zk-cluster', settings, more), 'ZkCluster')
    return (spec['pod'] as Record<string, unknown>)['securityContext']
  }
  const adapt = 'global.compatibility.openshift.adaptSecurityContext'
  equal(await contextOf([], []), undefined)
  deepEqual(await contextOf([`${adapt}=force`], []), users)
  deepEqual(await contextOf(['podSecurityContext.fsGroup=1001'], there), users)
  deepEqual(await contextOf(['podSecurityContext.fsGroup=1001', `${adapt}=disabled`], there), {
    fsGroup: 1001,
  })
  const operator = only(await render('zk', 'zk-operator', [], there), 'Deployment')
  const { template } = operator.spec as { readonly template: unknown }
  const { spec } = template as {
    spec: { securityContext: object; containers: [{ env: { name: string; value?: string }[] }] }
  }
  deepEqual(Object.keys(spec.securityContext), ['runAsNonRoot', 'seccompProfile'])
  const told = spec.containers[0].env.find(each => each.name === 'ZKCLUSTER_GIVES_USERS')
  equal(told?.value, 'true')
})

test('backups and a restore from them are a few values', async () => {
  const on = ['backup.enabled=true', 'backup.destination.url=s3://b/zk', 'restore.enabled=true']
  const specOf = async (...more: readonly string[]) =>
    only(await render('zk', 'zk-cluster', [...on, ...more]), 'ZkCluster').spec ?? {}
  const { backup, restore } = await specOf()
  const destination = { url: 's3://b/zk' }
  deepEqual(backup, { destination, schedule: '0 0 * * *', retention: '7d', intervalSeconds: 5 })
  deepEqual(restore, {})
  deepEqual((await specOf('restore.before=0x100000a2f'))['restore'], { before: '0x100000a2f' })
})
