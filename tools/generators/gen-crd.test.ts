import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import { openApi, renderCrd } from '../../operator/api/crd.ts'
import { withDefaults } from '../../operator/api/defaults.ts'
import { REFUSED_CONFIG_KEYS } from '../../operator/api/limits.ts'
import type { Schema } from '../../operator/api/schema.ts'
import type { ZkClusterSpec } from '../../operator/api/types.ts'
import { ZK_CLUSTER } from '../../operator/api/zk-cluster.ts'
import { ZK_OBSERVERS } from '../../operator/api/zk-observers.ts'
import { generatedFiles, printYaml, staleFiles } from './gen-crd.ts'

test('CRDs, types and docs match the schema; run npm run generate', () => {
  const files = generatedFiles()
  ok(files.size >= 4, 'the check found nothing to check')
  deepEqual(staleFiles(files), [])
})

test('the YAML parses to the CRD, in the version 1.1 that kubectl and Helm read', () => {
  for (const resource of [ZK_CLUSTER, ZK_OBSERVERS]) {
    deepEqual(parse(printYaml(renderCrd(resource)), { version: '1.1' }), renderCrd(resource))
  }
})

/** Yields every schema below this one, with its path. */
function* walk(schema: Schema, path: string): Generator<[string, Schema]> {
  yield [path, schema]
  if (schema.kind === 'list') yield* walk(schema.items, `${path}[]`)
  if (schema.kind !== 'object') return
  for (const [name, field] of Object.entries(schema.fields)) yield* walk(field, `${path}.${name}`)
}

test('every field is described, bounded, and its default is valid', () => {
  let seen = 0
  for (const resource of [ZK_CLUSTER, ZK_OBSERVERS]) {
    for (const part of [resource.spec, resource.status]) {
      for (const [path, schema] of walk(part, resource.kind)) {
        seen++
        ok(schema.description.endsWith('.'), `the description of ${path} ends with a period`)
        if (schema.kind === 'integer' && schema.default !== undefined) {
          ok(schema.default >= schema.minimum && schema.default <= schema.maximum, path)
        }
        if (schema.kind === 'string') {
          ok(schema.enum !== undefined || schema.maxLength !== undefined || isShort(schema), path)
          if (schema.default !== undefined && schema.enum !== undefined) {
            ok(schema.enum.includes(schema.default), path)
          }
          if (schema.default !== undefined && schema.pattern !== undefined) {
            ok(new RegExp(schema.pattern).test(schema.default), path)
          }
        }
      }
    }
  }
  ok(seen > 100, 'the check found nothing to check')
})

function isShort(schema: Schema): boolean {
  return schema.kind === 'string' && (schema.format !== undefined || schema.pattern !== undefined)
}

test('an empty spec gives a safe ensemble of three voters', () => {
  const spec = withDefaults(ZK_CLUSTER.spec, {}) as unknown as ZkClusterSpec
  equal(spec.voters, 3)
  equal(spec.storage.whenDeleted, 'Retain')
  equal(spec.storage.whenScaled, 'Retain')
  equal(spec.storage.data.size, undefined, 'a default would make existing volumes grow')
  equal(spec.networkPolicy.enabled, true)
  equal(spec.update.strategy, 'Rolling')
  equal(spec.observers, undefined)
  deepEqual(spec.probes.readiness, { periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 2 })
})

test('the rule for refused configuration keys covers all of them', () => {
  const schema = JSON.stringify(openApi(ZK_CLUSTER.spec))
  for (const key of REFUSED_CONFIG_KEYS) ok(schema.includes(`'${key}'`), key)
  for (const key of ['leaderServes', 'sessionRequireClientSASLAuth']) {
    ok(REFUSED_CONFIG_KEYS.includes(key), `${key} would lock the operator out of the leader`)
  }
})

test('enforced authentication must admit the operator', () => {
  const { config } = ZK_CLUSTER.spec.fields
  const rule = config?.rules?.find(each => each.rule.includes('enforce.auth.schemes'))
  const pattern = /matches\('(.*)'\)$/.exec(rule?.rule ?? '')?.[1]
  ok(pattern !== undefined)
  const isValid = (schemes: string): boolean => new RegExp(pattern).test(schemes)
  deepEqual(['digest', 'x509,digest', 'digest , sasl'].map(isValid), [true, true, true])
  deepEqual(['sasl', 'x509,mydigest', ''].map(isValid), [false, false, false])
})

test('transition rules refuse changes that would lose data or have no effect', () => {
  const rules: string[] = []
  const all = [['', ZK_CLUSTER] as const, ...walk(ZK_CLUSTER.spec, 'spec')]
  for (const [path, schema] of all) {
    for (const rule of schema.rules ?? []) if (rule.rule.includes('oldSelf')) rules.push(path)
  }
  deepEqual(rules.sort(), [
    '',
    '',
    'spec',
    'spec',
    'spec.config',
    'spec.kerberos.members.principal',
    'spec.memberServices',
    'spec.observers.memberServices',
    'spec.storage',
    'spec.storage.data',
    'spec.storage.ephemeral',
    'spec.storage.log',
    'spec.tls.members',
    'spec.tls.members.secretName',
  ])
})
