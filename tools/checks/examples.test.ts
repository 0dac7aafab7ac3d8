/** Examples must be valid: every field exists, and the schema allows every value. */
import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse, parseAllDocuments } from 'yaml'
import { API_VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import type { Json, JsonObject } from '../../operator/api/crd.ts'
import { isObject } from '../../operator/api/defaults.ts'
import { parseQuantity } from '../../operator/api/quantity.ts'
import type { ResourceDefinition, Schema } from '../../operator/api/schema.ts'
import { ZK_CLUSTER } from '../../operator/api/zk-cluster.ts'
import { ZK_NODE } from '../../operator/api/zk-node.ts'
import { ZK_OBSERVERS } from '../../operator/api/zk-observers.ts'
import { ZK_USER } from '../../operator/api/zk-user.ts'
import { inRepository } from '../generators/gen-crd.ts'
import { commandBlocks } from '../test-helpers/manual.ts'

function problems(schema: Schema, value: Json, path: string): string[] {
  switch (schema.kind) {
    case 'object': {
      if (!isObject(value)) return [`${path} is not an object`]
      const unknown = Object.keys(value).filter(key => schema.fields[key] === undefined)
      const missing = Object.entries(schema.fields)
        .filter(([key, field]) => field.required === true && value[key] === undefined)
        .map(([key]) => `${path}.${key} is missing`)
      const inner = Object.entries(schema.fields).flatMap(([key, field]) => {
        const found = value[key]
        return found === undefined ? [] : problems(field, found, `${path}.${key}`)
      })
      return [...unknown.map(key => `${path}.${key} does not exist`), ...missing, ...inner]
    }
    case 'list':
      if (!Array.isArray(value)) return [`${path} is not a list`]
      return (value as readonly Json[]).flatMap((item, i) =>
        problems(schema.items, item, `${path}[${i}]`),
      )
    case 'map':
      return isObject(value) && Object.values(value).every(each => typeof each === 'string')
        ? []
        : [`${path} is not a map of texts`]
    case 'string':
      if (typeof value !== 'string') return [`${path} is not a text`]
      return schema.enum?.includes(value) === false ? [`${path}: ${value}`] : []
    case 'quantity':
      return typeof value === 'string' && parseQuantity(value) !== undefined
        ? []
        : [`${path} is not a quantity`]
    case 'integer':
      return typeof value === 'number' && value >= schema.minimum && value <= schema.maximum
        ? []
        : [`${path}: ${JSON.stringify(value)}`]
    case 'boolean':
      return typeof value === 'boolean' ? [] : [`${path} is not a boolean`]
    case 'quantities':
    case 'foreign':
      return isObject(value) ? [] : [`${path} is not an object`]
  }
}

const RESOURCES: readonly ResourceDefinition[] = [ZK_CLUSTER, ZK_OBSERVERS, ZK_USER, ZK_NODE]

test('all fields and values of the examples are valid', () => {
  const files = globSync('manifests/examples/*.yaml', { cwd: inRepository('') })
  const wrong: string[] = []
  let seen = 0
  for (const file of files) {
    const text = readFileSync(inRepository(file), 'utf8')
    ok(text.startsWith('# '), `${file} begins with a comment`)
    for (const document of parseAllDocuments(text)) {
      deepEqual(document.errors, [], file)
      const object = document.toJSON() as JsonObject
      const resource = RESOURCES.find(each => each.kind === object['kind'])
      if (resource === undefined) continue
      seen++
      deepEqual(object['apiVersion'], API_VERSION, file)
      wrong.push(...problems(resource.spec, object['spec'] ?? null, `${file} spec`))
    }
  }
  ok(seen > 10, 'the check found nothing to check')
  deepEqual(wrong, [])
})

test('all fields and values of the manifests in the manual are valid', () => {
  const wrong: string[] = []
  let seen = 0
  for (const file of globSync(['README.md', 'docs/**/*.md'], { cwd: inRepository('') })) {
    const blocks = readFileSync(inRepository(file), 'utf8').matchAll(/^```yaml\n(.*?)^```/gms)
    for (const document of [...blocks].flatMap(([, text = '']) => parseAllDocuments(text))) {
      deepEqual(document.errors, [], file)
      // A block with only a spec is a part of a ZkCluster.
      const { kind = ZK_CLUSTER.kind, spec } = document.toJSON() as JsonObject
      const resource = RESOURCES.find(each => each.kind === kind)
      if (resource === undefined || spec === undefined) continue
      seen++
      wrong.push(...problems(resource.spec, spec, `${file} spec`))
    }
  }
  ok(seen > 10, 'the check found nothing to check')
  deepEqual(wrong, [])
})

test('the guides show the files that their commands apply', () => {
  const shown = {
    applications: commandBlocks(
      'kubernetes/authentication.md',
      '2. Create a user and a subtree',
      'yaml',
    ),
    kafka: commandBlocks('start/applications.md', 'Kafka', 'yaml'),
    tls: commandBlocks('kubernetes/tls.md', 'Create the certificates', 'yaml'),
  }
  for (const [name, [block]] of Object.entries(shown)) {
    const text = readFileSync(inRepository(`manifests/examples/${name}.yaml`), 'utf8')
    ok(block !== undefined && text.includes(block), name)
    ok(!text.includes('kind: ZkCluster'), `${name}.yaml would overwrite the reader's ZkCluster`)
  }
})

test('all fields and values of the patches in the manual are valid', () => {
  const patches = globSync(inRepository('docs/**/*.md')).flatMap(file => [
    ...readFileSync(file, 'utf8').matchAll(/patch (?:zk|zkcluster) zk --type=merge -p '([^']+)'/g),
  ])
  ok(patches.length > 10, 'the check found nothing to check')
  const wrong = patches.flatMap(([, text = '']) =>
    problems(ZK_CLUSTER.spec, (parse(text) as JsonObject)['spec'] ?? null, text),
  )
  // A patch leaves out the required fields that the ZkCluster already has.
  deepEqual(
    wrong.filter(problem => !problem.endsWith(' is missing')),
    [],
  )
})
