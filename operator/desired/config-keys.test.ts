import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { isKeyFamily } from '../../node/config/key.ts'
import { CONFIG_KEYS } from '../../node/config/keys.ts'
import { REFUSED_CONFIG_KEYS } from '../api/limits.ts'
import { hasSameOperatorKeys, isSameConfig, startupProblem, unreadKeys } from './config-keys.ts'
import { testCluster, testInput } from './testing/input.ts'
import { zooCfg } from './zoo-cfg.ts'

type Config = Readonly<Record<string, string>>

function problemWith(config: Config, more: object = {}): string | undefined {
  const input = testInput(testCluster({ config, ...more }))
  return startupProblem(zooCfg(input.cluster.spec, undefined), input)
}

function isRefused(name: string): boolean {
  return REFUSED_CONFIG_KEYS.some(
    key => name === key || (key.endsWith('.') && name.startsWith(key)),
  )
}

test('each default value of a key is valid', () => {
  const keys = CONFIG_KEYS.filter(
    key => key.source !== 'jvm' && !isKeyFamily(key) && !isRefused(key.name),
  )
  // For these two keys, the default means "missing".
  const free = keys.filter(({ name }) => !['initLimit', 'syncLimit'].includes(name))
  ok(free.length > 100, 'the check found nothing to check')
  for (const { name, default: value } of free) {
    equal(problemWith({ [name]: value }), undefined, name)
    deepEqual(unreadKeys({ [name]: value }), [], name)
  }
})

test("an invalid value gets the error of the members' own parser", () => {
  const bad = { maxSessionTimeout: '10' }
  match(problemWith(bad) ?? '', /^minSessionTimeout=4000 with maxSessionTimeout=10: expected/)
  equal(problemWith(bad, { image: 'another:1' }), undefined)
  equal(problemWith(bad, { pod: { env: [{ name: 'JVMFLAGS', value: '-Da=b' }] } }), undefined)
})

test('no spelling of a name sets a key that the API refuses', () => {
  const text = (config: Config): string => zooCfg(testCluster({ config }).spec, undefined)
  for (const name of [' skipACL', 'skipACL ', 'x=1\nskipACL', 'skipACL:', 'skip\\u0041CL']) {
    equal(text({ [name]: 'yes' }), text({}), name)
    equal(unreadKeys({ [name]: 'yes' }).length, 1, name)
  }
})

test('only lines that members read change the configuration', () => {
  const text = (config: Config): string => zooCfg(testCluster({ config }).spec, undefined)
  ok(isSameConfig(text({}), text({ maxClientCnxn: '300' })))
  ok(!isSameConfig(text({}), text({ maxClientCnxns: '300' })))
  ok(hasSameOperatorKeys(text({}), text({ maxClientCnxns: '300' })))
  const { spec } = testCluster({ tls: { clients: { secretName: 'a' } } })
  ok(!hasSameOperatorKeys(text({}), zooCfg(spec, undefined)))
})
