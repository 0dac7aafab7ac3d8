import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ZkError } from '../client/errors.ts'
import { commandError, errorText, errorWithOutcome, stoppedError } from './errors.ts'

test("only zkCli.sh has Apache's words for a refused write", () => {
  const error = commandError(new ZkError('notReadOnly', { operation: 'create', path: '/a' }))
  assert.equal(errorText(error, 'classic'), 'Not a read-only call: /a')
  assert.match(errorText(error, 'plain'), /^The server refuses the write: \/a\n.*memory/)
})

test('a refused reconfig names the setting that allows a single voter', () => {
  const error = new ZkError('badArguments', { operation: 'reconfig', path: undefined })
  assert.match(errorText(commandError(error), 'plain'), /standaloneEnabled=false/)
})

test('scripts find the sentences of zkCli.sh, and the code and path in JSON', () => {
  for (const [code, sentence] of [
    ['nodeExists', 'Node already exists: '],
    ['noChildrenForEphemerals', 'Ephemerals cannot have children: '],
    ['badVersion', 'version No is not valid : '],
    ['quotaExceeded', 'Quota has exceeded : '],
  ] as const) {
    const error = errorWithOutcome(
      new ZkError(code, { operation: 'create', path: '/a' }),
      'half done',
    )
    assert.partialDeepStrictEqual(JSON.parse(errorText(error, 'json')), {
      error: `${sentence}/a; half done`,
      code,
      path: '/a',
      exitCode: 1,
    })
  }
  const { exitCode, advice } = errorWithOutcome(stoppedError('wait'), 'half done', 'repeat')
  assert.deepEqual([exitCode, advice], [130, 'wait; then repeat'])
})
