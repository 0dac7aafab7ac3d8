import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { distinctAddresses, parseAddresses } from './addresses.ts'

test("a member's addresses are parsed, without those that other machines cannot use", () => {
  const far = '10.0.0.7'
  const named = { host: far, port: 3888 }
  deepEqual(parseAddresses('10.0.0.7:3888', far), [named])
  deepEqual(parseAddresses('10.0.0.7:3888|[fd00::7]:3889', far), [
    named,
    { host: 'fd00::7', port: 3889 },
  ])
  // A NUL character in the host name of an unknown peer would make `connect` throw.
  for (const text of [
    '',
    'x',
    'a\0b:3888',
    '0.0.0.0:3888',
    '[::]:3888',
    '127.0.1.1:3888',
    'localhost:3888',
  ]) {
    deepEqual(parseAddresses(text, far), [], text)
  }
  deepEqual(parseAddresses('10.0.0.7:3888|'.repeat(200), far).length, 8)
  for (const near of ['127.0.0.1', '::1', '::ffff:127.0.0.1']) {
    deepEqual(parseAddresses('127.0.1.1:3888', near), [{ host: '127.0.1.1', port: 3888 }], near)
  }
})

test('a set of addresses is tried once, however often it is listed', () => {
  const [here, there] = [[{ host: 'a', port: 1 }], [{ host: 'a', port: 2 }]]
  deepEqual(distinctAddresses([there, here, [], [{ host: 'a', port: 2 }]]), [there, here])
})
