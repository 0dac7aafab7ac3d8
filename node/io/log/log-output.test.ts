import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { test } from 'node:test'
import { lineWriter } from './log-output.ts'

test('unread log lines are dropped above a limit', () => {
  const line = `${'x'.repeat(999_999)}\n`
  let read = (): void => {}
  const pipe = new Writable({ write: (_chunk, _encoding, done) => (read = done) })
  const lost: number[] = []
  const write = lineWriter(pipe, count => lost.push(count))
  for (let i = 0; i < 100; i++) write(line)
  const kept = pipe.writableLength / line.length
  assert.ok(kept < 20)
  read()
  write(line)
  write(line)
  assert.deepEqual(lost, [100 - kept])
})

test('the log continues once there is disk space, and reports the number of lost lines', t => {
  const folder = mkdtempSync(join(tmpdir(), 'log-output-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'log')
  const program = `import { fstatSync, ftruncateSync } from 'node:fs'
    const { lineWriter, standardOutput } = await import(${JSON.stringify(join(import.meta.dirname, 'log-output.ts'))})
    const write = lineWriter(standardOutput(), lost => write(' ' + (lost + begun)))
    for (let i = 0; i < 100; i++) write('x'.repeat(99) + '\\n')
    const begun = Math.ceil(fstatSync(1).size / 100)
    ftruncateSync(1)
    write('again')`
  // Limits the size of files to a few blocks.
  const limited = 'ulimit -f 2 && exec "$@" >> "$0"'
  const node = [process.execPath, '--input-type=module', '-e', program]
  // That limit would cut off the child's coverage file, and with it the whole report.
  const env = { ...process.env, NODE_V8_COVERAGE: '' }
  const { stderr } = spawnSync('sh', ['-c', limited, file, ...node], { encoding: 'utf8', env })
  assert.deepEqual([stderr, readFileSync(file, 'utf8')], ['', 'again 100'])
})
