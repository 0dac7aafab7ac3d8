/** The commands of a clone without a build. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { test } from 'node:test'

const PROGRAM = `process.on('SIGTERM', () => process.exit(5))
setTimeout(() => undefined, 30_000)
console.log('ready')`

for (const [name, prelude] of [
  ['with execve', ''],
  ['without execve, as on Node.js 20', 'delete process.execve'],
]) {
  void test(`kill reaches the program, and its exit code is kept, ${name}`, async t => {
    const folder = mkdtempSync(join(tmpdir(), 'zkcluster-launch-'))
    t.after(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'program.mjs'), PROGRAM)
    const source = JSON.stringify(relative('.', join(folder, 'program.mjs')))
    const script = `${prelude}; import('./bin/launch.js').then(m => m.launch('unbuilt', ${source}))`
    const child = spawn(process.execPath, ['-e', script])
    await once(child.stdout, 'data')
    child.kill('SIGTERM')
    assert.deepEqual(await once(child, 'exit'), [5, null])
  })
}
