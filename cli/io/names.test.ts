import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { COMMAND_NAMES } from './session.ts'
import { typed } from './testing/run.ts'

test('the documentation lists every command', () => {
  const page = join(import.meta.dirname, '..', '..', 'docs', 'user', 'zk.md')
  const [, list = ''] = readFileSync(page, 'utf8').split('## All commands\n')
  const named = [...list.matchAll(/`([\w-]+)`/g)].map(([, name = '']) => name)
  assert.deepEqual(named, COMMAND_NAMES)
})

test('help describes one command, without a connection', async () => {
  for (const line of ['help cp', 'cp --help', 'cp /a --help']) {
    const { out, exitCode } = await typed('', [line])
    assert.match(out, /^\tcp \[--dry-run\] .*\n\t\tcopies a subtree.*\n$/, line)
    assert.equal(exitCode, 0)
  }
  const unknown = await typed('', ['help fly'])
  assert.match(unknown.err, /^Command not found: fly\n/)
})
