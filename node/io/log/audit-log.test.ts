import assert from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { type AuditEvent, formatAuditEvent, NO_AUDIT } from '../../../lib/base/audit.ts'
import { LineLog } from '../../../lib/base/line-log.ts'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { AuditFile, AuditLog, LoggedAudit, PENDING_BYTES_MAX } from './audit-log.ts'

const CLOCK: Clock = {
  wallMs: () => Date.UTC(2026, 10, 22, 12, 23, 23, 7),
  monotonicMs: () => 0,
}

const CREATE: AuditEvent = {
  session: 0x100001cb1e80001n,
  user: '127.0.0.1',
  ip: '127.0.0.1',
  operation: 'create',
  znode: '/v234',
  znodeType: 'persistent',
  result: 'success',
}

function recordingLog(): { log: Log; errors: string[] } {
  const errors: string[] = []
  const ignore = (): void => {}
  const error = (event: string): number => errors.push(event)
  return { log: { trace: ignore, debug: ignore, info: ignore, warn: ignore, error }, errors }
}

async function makeDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'audit-'))
  t.after(() => rm(directory, { recursive: true }))
  return directory
}

test('events are lines of key=value joined by tabs, without missing fields', () => {
  assert.equal(
    formatAuditEvent(CREATE),
    'session=0x100001cb1e80001\tuser=127.0.0.1\tip=127.0.0.1\toperation=create\tznode=/v234\t' +
      'znode_type=persistent\tresult=success',
  )
  assert.equal(
    formatAuditEvent({ user: 'root', operation: 'serverStart', result: 'success' }),
    'user=root\toperation=serverStart\tresult=success',
  )
})

test('a path cannot forge a line or a field', () => {
  const znode = '/a\tresult=success\nuser=root'
  const line = formatAuditEvent({ operation: 'delete', znode, result: 'failure' })
  assert.equal(line, 'operation=delete\tznode=/a result=success user=root\tresult=failure')
})

test('failures are errors, everything else is information', () => {
  const lines: string[] = []
  const write = (line: string): number => lines.push(line)
  const audit = new AuditLog(CLOCK, { write, close: () => Promise.resolve() }, 'root')
  audit.record({ user: 'bob', operation: 'multiOperation', result: 'failure' })
  audit.record({ operation: 'serverStop', result: 'invoked' })
  const at = '2026-11-22 12:23:23,007'
  assert.deepEqual(lines, [
    `${at} ERROR audit.Slf4jAuditLogger: user=bob\toperation=multiOperation\tresult=failure\n`,
    `${at} INFO audit.Slf4jAuditLogger: user=root\toperation=serverStop\tresult=invoked\n`,
  ])
})

test('without a file, events are lines of the log whatever its level is', () => {
  const lines: string[] = []
  const write = (line: string): number => lines.push(line)
  const wallMs = (): number => 0
  const log = new LineLog({ level: 'error', isTerminal: false, write, wallMs, facts: {} })
  new LoggedAudit(log, 'root').record(CREATE)
  new LoggedAudit(log, 'root').record({ operation: 'serverStart', result: 'success' })
  const [created, started] = lines.map(line => JSON.parse(line) as Record<string, unknown>)
  assert.equal(created?.['event'], 'audit')
  assert.equal(created?.['session'], '0x100001cb1e80001')
  assert.equal(created?.['znode_type'], 'persistent')
  assert.deepEqual([started?.['user'], started?.['operation']], ['root', 'serverStart'])
})

test('disabled auditing creates no events', () => {
  assert.equal(NO_AUDIT.isEnabled, false)
})

test('every line is appended to the file in order', async t => {
  const directory = await makeDirectory(t)
  const path = join(directory, 'audit.log')
  await writeFile(path, 'before\n')
  const { log, errors } = recordingLog()
  const file = new AuditFile({ path, sizeBytesMax: 1_000_000, backupCount: 2, log })
  const expected = Array.from({ length: 500 }, (_, n) => `line ${n}\n`)
  for (const line of expected) file.write(line)
  await file.close()
  assert.equal(await readFile(path, 'utf8'), `before\n${expected.join('')}`)
  assert.deepEqual(errors, [])
})

test('a full file is rolled, and the oldest is removed', async t => {
  const directory = await makeDirectory(t)
  const path = join(directory, 'audit.log')
  const { log } = recordingLog()
  const file = new AuditFile({ path, sizeBytesMax: 8, backupCount: 2, log })
  for (const name of ['one', 'two', 'three', 'four']) {
    file.write(`${name}\n`)
    await file.close()
  }
  assert.deepEqual((await readdir(directory)).sort(), ['audit.log', 'audit.log.1', 'audit.log.2'])
  assert.equal(await readFile(path, 'utf8'), 'four\n')
  assert.equal(await readFile(`${path}.1`, 'utf8'), 'three\n')
  assert.equal(await readFile(`${path}.2`, 'utf8'), 'one\ntwo\n')
})

test('a file that cannot be written and lines that were dropped are reported', async t => {
  const directory = await makeDirectory(t)
  const { log, errors } = recordingLog()
  const options = { path: directory, sizeBytesMax: 8, backupCount: 0, log }
  const file = new AuditFile(options)
  file.write('x'.repeat(PENDING_BYTES_MAX))
  file.write('one too many\n')
  await file.close()
  assert.deepEqual(errors, ['audit log cannot be written', 'audit events dropped'])
  file.write('not again within a minute\n')
  await file.close()
  assert.equal(errors.length, 2)
})

test('the log continues if a full file was removed just before it would be rolled', async t => {
  const path = join(await makeDirectory(t), 'audit.log')
  const { log, errors } = recordingLog()
  const file = new AuditFile({ path, sizeBytesMax: 4, backupCount: 2, log })
  file.write('one\n')
  await file.close()
  await rm(path)
  file.write('two\n')
  await file.close()
  assert.deepEqual([errors, await readFile(path, 'utf8')], [[], 'two\n'])
})

test('the size of a file from an earlier start counts, and a new file begins at 0', async t => {
  const path = join(await makeDirectory(t), 'audit.log')
  await writeFile(path, 'old\n')
  const file = new AuditFile({ path, sizeBytesMax: 4, backupCount: 2, log: recordingLog().log })
  for (const line of ['a\n', 'b\n']) {
    file.write(line)
    await file.close()
  }
  assert.deepEqual(
    [await readFile(`${path}.1`, 'utf8'), await readFile(path, 'utf8')],
    ['old\n', 'a\nb\n'],
  )
})
