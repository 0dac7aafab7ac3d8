/** The command that `npm start` prints has to work in a clone that has never been built. */
import { equal, match } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { connectCommand } from './connect-command.ts'

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')

test('npx zk runs the sources before the first build, and the build afterwards', t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-clone-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const clone = join(folder, 'clone')
  for (const name of ['bin', 'package.json']) {
    cpSync(join(REPOSITORY, name), join(clone, name), { recursive: true })
  }
  for (const name of ['cli', 'node_modules/node']) {
    mkdirSync(join(clone, name, '..'), { recursive: true })
    symlinkSync(join(REPOSITORY, name), join(clone, name))
  }
  // npm sets this variable for its scripts.
  process.env['npm_execpath'] ??= 'npm'
  const command = `${connectCommand('127.0.0.1:2181')} --help`
  // Offline, so that npx can't fall back on an unrelated package named zk.
  const env = { PATH: process.env['PATH'], HOME: folder, npm_config_offline: 'true' }
  const run = () => execFileSync('sh', ['-c', command], { cwd: clone, env, encoding: 'utf8' })
  match(run(), /deleteall/)

  mkdirSync(join(clone, 'dist', 'zk'), { recursive: true })
  writeFileSync(join(clone, 'dist', 'zk', 'zk.js'), 'console.log("built")')
  equal(run(), 'built\n')
})
