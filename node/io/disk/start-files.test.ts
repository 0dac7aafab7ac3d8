import assert from 'node:assert/strict'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { FileDisk } from './file-disk.ts'
import { LOG_MARK, StartFiles } from './start-files.ts'

void test("a pod's marker files come back, and a file that an administrator has changed stays", async t => {
  const root = mkdtempSync(join(tmpdir(), 'start-files-'))
  t.after(() => rmSync(root, { recursive: true }))
  const needed = ['data/conf/wiped-at', 'data/conf/zoo.cfg', 'data/myid', `log/${LOG_MARK}`]
  for (const dir of ['data/conf', 'log']) mkdirSync(join(root, dir), { recursive: true })
  for (const name of [...needed, 'data/conf/zoo.cfg.dynamic.next']) {
    writeFileSync(join(root, name), name)
  }
  const [dataDir, dataLogDir] = [join(root, 'data'), join(root, 'log')]
  const configPath = join(dataDir, 'conf', 'zoo.cfg')
  const files = new StartFiles({ dataDir, dataLogDir, configPath }, true)
  await files.remember()
  for (const dir of [join(dataDir, 'conf'), dataLogDir]) rmSync(dir, { recursive: true })
  writeFileSync(join(dataDir, 'myid'), 'changed')
  await files.remember()
  writeFileSync(join(dataDir, 'myid'), 'changed again')
  await files.putBack(new FileDisk())
  const found = globSync(['data/myid', 'data/conf/*', 'log/*'], { cwd: root }).sort()
  assert.deepEqual(
    found.map(name => readFileSync(join(root, name), 'utf8')),
    needed.with(2, 'changed again'),
  )
})
