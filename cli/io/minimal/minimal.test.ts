import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

const run = (name: string, ...args: readonly string[]) =>
  spawnSync(process.execPath, [join(import.meta.dirname, `${name}.ts`), ...args], {
    maxBuffer: 1 << 26,
  })

test("the system's tar unpacks what ours has packed", t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-tar-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const deep = join(folder, 'data', 'set-aside', 'ä'.repeat(40), 'version-2')
  for (const each of [deep, join(folder, 'data', 'empty')]) mkdirSync(each, { recursive: true })
  writeFileSync(join(deep, 'log.100000001'), randomBytes(2_500_001))
  writeFileSync(join(folder, 'data', 'myid'), '')
  for (const [letters, unpack, args, root] of [
    ['cf', '-xf', [join(folder, 'data')], folder],
    ['-czf', '-xzf', ['-C', folder, 'data'], ''],
  ] as const) {
    const copy = mkdtempSync(join(folder, 'copy-'))
    execFileSync('tar', [unpack, '-', '-C', copy], {
      input: run('tar', letters, '-', ...args).stdout,
    })
    assert.equal(
      spawnSync('diff', ['-r', join(folder, 'data'), join(copy, root, 'data')]).status,
      0,
    )
  }
  assert.match(String(run('tar', '-xmf', '-').stderr), /this image has only/)
  assert.equal(run('tar', 'cf', '-', join(folder, 'none')).status, 2)
})

test('env sets variables, and the command takes its place', () => {
  const { stdout, status } = run('env', 'A=b=c', 'sh', '-c', 'echo "$A $0"; exit 3', 'x=y')
  assert.deepEqual([String(stdout), status], ['b=c x=y\n', 3])
  assert.equal(run('env', 'no-such-program').status, 127)
})
