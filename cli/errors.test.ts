import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ZkError } from '../client/errors.ts'
import { commandError, errorText } from './errors.ts'

test("only zkCli.sh has Apache's words for a refused write", () => {
  const error = commandError(new ZkError('notReadOnly', { operation: 'create', path: '/a' }))
  assert.equal(errorText(error, 'classic'), 'Not a read-only call: /a')
  assert.match(errorText(error, 'plain'), /^The server refuses the write: \/a\n.*memory/)
})

test('a refused reconfig names the setting that allows a single voter', () => {
  const error = new ZkError('badArguments', { operation: 'reconfig', path: undefined })
  assert.match(errorText(commandError(error), 'plain'), /standaloneEnabled=false/)
})
