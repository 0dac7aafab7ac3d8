/** JavaScript lets callers pass values that TypeScript refuses. */
import { equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { op } from './multi.ts'
import { type AclEntry, buildCreateRequest, type CreateOptions, checkedVersion } from './znodes.ts'

const ASKED = { operation: 'create', path: '/a' }

test('options that mean nothing are refused, and valid ones are named', () => {
  const create = (options: unknown) => () =>
    buildCreateRequest(null, options as CreateOptions, ASKED)
  throws(create({ mode: 'sequential' }), {
    message:
      'create /a: mode is sequential; expected persistent, ephemeral and container (badArguments)',
  })
  throws(create({ acl: 'world:anyone:r' as unknown as AclEntry[] }), /acl is no list of \{ perms/)
})

test('a version that a server would take for another is refused', () => {
  equal(checkedVersion(undefined, ASKED), -1)
  equal(checkedVersion(7, ASKED), 7)
  for (const version of [1.5, Number.NaN, 2 ** 32 - 1, 'a', '', true] as number[]) {
    throws(() => checkedVersion(version, ASKED), /version is .*; expected a whole number/)
    throws(() => op.check('/a', version), { operation: 'check', code: 'badArguments' })
  }
})
