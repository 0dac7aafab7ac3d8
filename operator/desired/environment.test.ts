/** The environment of members, after Kubernetes has expanded the variables. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { systemPropertiesOf } from '../../node/config/jvm-flags.ts'
import { ConfigFindings } from '../../node/config/problems.ts'
import type { JsonObject } from '../api/manifest.ts'
import { containerEnvironment } from './environment.ts'
import { testCluster, testInput } from './testing/input.ts'

const OPERATOR = '-Dzookeeper.DigestAuthenticationProvider.superDigest=super:x'

interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly secretKeyRef: { readonly name: string } }
}

function variables(env: readonly JsonObject[], spec: JsonObject = {}): readonly Variable[] {
  const input = testInput(testCluster({ ...spec, pod: { env } }))
  const pod = { input, firstId: 1, isVoter: true, isPinned: false }
  return containerEnvironment(pod) as unknown as readonly Variable[]
}

/** Expands variables like a kubelet: in order, and only from earlier entries. */
function expanded(env: readonly JsonObject[], spec: JsonObject = {}): ReadonlyMap<string, string> {
  const values = new Map<string, string>()
  for (const { name, value, valueFrom } of variables(env, spec)) {
    equal(values.has(name), false, `${name} is set twice`)
    const secret = valueFrom?.secretKeyRef?.name
    const text = secret === 'zk-operator' ? OPERATOR : (value ?? `of ${secret}`)
    values.set(
      name,
      text.replaceAll(/\$\((\w+)\)/g, (all, key: string) => values.get(key) ?? all),
    )
  }
  return values
}

test('flags of the spec are joined with those of the operator, which win', () => {
  equal(expanded([]).get('SERVER_JVMFLAGS'), OPERATOR)
  const given = expanded([{ name: 'SERVER_JVMFLAGS', value: '-Xmx1g -Da=b' }])
  equal(given.get('SERVER_JVMFLAGS'), `-Xmx1g -Da=b ${OPERATOR}`)
})

test('flags from a Secret, and flags that refer to other variables', () => {
  const valueFrom = { secretKeyRef: { name: 'flags', key: 'all' } }
  for (const name of ['SERVER_JVMFLAGS', 'JVMFLAGS']) {
    equal(expanded([{ name, valueFrom }]).get(name), `of flags ${OPERATOR}`)
    const value = '-Da=$(A)'
    const both = expanded([
      { name: 'A', value: '1' },
      { name, value },
    ])
    equal(both.get(name), `-Da=1 ${OPERATOR}`)
  }
})

test('JVMFLAGS win over SERVER_JVMFLAGS: another digest there has no effect', () => {
  const value = '-Dzookeeper.DigestAuthenticationProvider.superDigest=super:y'
  equal(expanded([{ name: 'JVMFLAGS', value }]).get('JVMFLAGS'), `${value} ${OPERATOR}`)
})

test('nothing changes for pods whose variables have always worked', () => {
  const own = { name: 'JVMFLAGS', value: '-Djava.security.auth.login.config=/sasl/jaas.conf' }
  const before = variables([])
  deepEqual(variables([own]), [...before, own])
})

test('maxBufferBytes sets jute.maxbuffer, and a flag does so only without the field', () => {
  const limit = (env: readonly JsonObject[], spec: JsonObject) =>
    systemPropertiesOf(expanded(env, spec), new ConfigFindings()).get('jute.maxbuffer')
  equal(limit([], {}), undefined)
  equal(limit([], { maxBufferBytes: 4194304 }), '4194304')
  for (const name of ['SERVER_JVMFLAGS', 'JVMFLAGS']) {
    const env = [{ name, value: '-Djute.maxbuffer=2000000' }]
    equal(limit(env, {}), '2000000', name)
    equal(limit(env, { maxBufferBytes: 4194304 }), '4194304', name)
  }
})
