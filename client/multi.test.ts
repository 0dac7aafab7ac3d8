import { deepEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { Chroot } from './chroot.ts'
import { multiResultsOf, op } from './multi.ts'

const ROOT = new Chroot('')

test('a multi fails with the operation that the server refused', () => {
  const ops = [op.check('/a', 1), op.delete('/b'), op.delete('/c')]
  const results = [ErrorCode.ok, ErrorCode.noNode, ErrorCode.runtimeInconsistency].map(err => {
    return { type: OpCode.error, err }
  })
  throws(() => multiResultsOf(ops, results, ROOT), { code: 'noNode', path: '/b', index: 1 })
})

test('a result of another type is an error of the server', () => {
  const results = [{ type: OpCode.delete }]
  throws(() => multiResultsOf([op.create('/a')], results, ROOT), {
    code: 'marshallingError',
    mayHaveHappened: true,
  })
  deepEqual(multiResultsOf([op.delete('/a')], [{ type: OpCode.delete }], ROOT), [undefined])
})
