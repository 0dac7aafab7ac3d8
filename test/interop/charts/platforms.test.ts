/** Values and files for platforms: ServiceAccounts, several operators, roles and Argo CD. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { listAt, objectAt } from '../../../operator/api/read.ts'
import { settled } from '../../../operator/controller/testing/scenario-helpers.ts'
import { TestWorld } from '../../../operator/controller/testing/simulated-cluster.ts'
import { needProgram, run } from '../peers/command.ts'
import { only, render } from './render.ts'

test('the ServiceAccount comes from the operator, from the chart, or exists', async () => {
  const account = async (...settings: readonly string[]): Promise<readonly unknown[]> => {
    const values = [...settings, 'annotations.a=b'].map(each => `serviceAccount.${each}`)
    const objects = await render('zookeeper', 'zk-cluster', values)
    const pod = only(objects, 'ZkCluster').spec?.['pod'] as Readonly<Record<string, unknown>>
    const made = objects.find(object => object.kind === 'ServiceAccount')
    return [pod['serviceAccountName'], pod['serviceAccountAnnotations'], made?.metadata.name]
  }
  deepEqual(await account(), [undefined, { a: 'b' }, undefined])
  deepEqual(await account('name=zookeeper'), [undefined, { a: 'b' }, undefined])
  deepEqual(await account('name=own'), ['own', undefined, 'own'])
  deepEqual(await account('name=zookeeper', 'create=false'), ['zookeeper', undefined, undefined])
})

test('clients are rebalanced only if a value asks for it', async () => {
  const field = async (...values: readonly string[]): Promise<unknown> =>
    only(await render('zk', 'zk-cluster', values), 'ZkCluster').spec?.['rebalanceClients']
  deepEqual([await field(), await field('rebalanceClients=true')], [undefined, true])
})

test('variables, annotations of claims and a mesh become fields, and no number none', async () => {
  const values =
    'extraEnvVarsCM=a extraEnvVarsSecret=b persistence.annotations.c=d replicaCount=null'
  const settings = [...values.split(' '), 'networkPolicy.mesh=IstioAmbient']
  const { spec } = only(await render('zk', 'zk-cluster', settings), 'ZkCluster')
  const { pod, storage, networkPolicy, ...rest } = spec as Record<string, Record<string, unknown>>
  deepEqual(pod?.['envFrom'], [{ configMapRef: { name: 'a' } }, { secretRef: { name: 'b' } }])
  deepEqual(storage?.['annotations'], { c: 'd' })
  equal(networkPolicy?.['mesh'], 'IstioAmbient')
  equal('voters' in rest || 'stopped' in rest, false)
})

test('a second operator stands by unless you turn it off', async () => {
  const objects = await render('op', 'zk-operator', ['crds.install=false'])
  equal(objects.find(({ kind }) => kind === 'Deployment')?.spec?.['replicas'], 2)
})

test('only several operators get a budget and are spread', async () => {
  for (const count of [1, 2]) {
    const text = JSON.stringify(
      await render('op', 'zk-operator', [`replicaCount=${count}`, 'crds.install=false']),
    )
    for (const word of ['PodDisruptionBudget', 'podAntiAffinity', 'topologySpreadConstraints']) {
      equal(text.includes(`"${word}"`), count > 1, word)
    }
  }
})

test('an operator avoids the nodes of its own version, but not those of the previous one', async () => {
  const objects = await render('op', 'zk-operator', ['crds.install=false,podLabels.team=a'])
  const pod = objectAt(only(objects, 'Deployment').spec, 'template')
  const antiAffinity = objectAt(pod, 'spec', 'affinity', 'podAntiAffinity')
  const [term] = listAt(antiAffinity, 'preferredDuringSchedulingIgnoredDuringExecution')
  const avoided = objectAt(term, 'podAffinityTerm', 'labelSelector', 'matchLabels')
  deepEqual(avoided, objectAt(pod, 'metadata', 'labels'))
  ok('app.kubernetes.io/version' in avoided)
})

test('the standard roles get all kinds, and write no status', async () => {
  const objects = await render('op', 'zk-operator')
  const resources = (role: string): readonly string[] =>
    objects
      .filter(({ metadata }) => metadata.name === `default-op-${role}`)
      .flatMap(({ rules = [] }) => rules.flatMap(rule => rule.resources))
  for (const file of readdirSync('manifests/crd')) {
    const plural = file.replace('.yaml', '')
    ok(resources('view').includes(plural) && resources('edit').includes(plural), plural)
    equal(resources('edit').includes(`${plural}/status`), false)
  }
})

function inLua(value: unknown): string {
  if (typeof value === 'string') return `[==[${value}]==]`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'nil'
  if (Array.isArray(value)) return `{${value.map(inLua).join(',')}}`
  const fields = Object.entries(value).map(([key, inner]) => `[ ${inLua(key)} ]=${inLua(inner)}`)
  return `{${fields.join(',')}}`
}

/** Argo CD runs Lua 5.1, without the library for strings. */
async function health(object: { readonly kind: string }): Promise<string> {
  await needProgram('lua5.1', ['lua5.1'])
  const patch = readFileSync('manifests/argocd/argocd-cm.yaml', 'utf8')
  const { data } = parse(patch) as { readonly data: Readonly<Record<string, string>> }
  const input = `
    local check = assert(loadstring(${inLua(data[`resource.customizations.health.zkcluster.dev_${object.kind}`])}))
    local result = setfenv(check, { obj = ${inLua(object)}, ipairs = ipairs })()
    io.write(assert(result.message) and result.status)`
  return run('lua5.1', ['-'], { input })
}

test("Argo CD's health check follows a cluster through its changes", async () => {
  equal(await health(new TestWorld(1).cluster), 'Progressing')
  const world = await settled({ voters: 1, observers: { replicas: 1 } })
  const after = async (passes: number): Promise<string> => {
    await world.settle(passes)
    return health(world.cluster)
  }
  equal(await after(0), 'Healthy')
  equal(await health(world.kube.find('ZkObservers', 'zk')!), 'Healthy')
  world.edit({ image: 'node:bad' })
  equal(await after(0), 'Progressing')
  equal(await after(2), 'Progressing')
  equal(await health(world.kube.find('ZkObservers', 'zk')!), 'Progressing')
  equal(await after(30), 'Degraded')
  world.edit({ stopped: true })
  equal(await after(20), 'Suspended')
})
