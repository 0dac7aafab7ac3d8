import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { runCleanup } from './cleanup.ts'

/** The end of a complete snapshot. */
const COMPLETE = Uint8Array.from([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x2f])
const KEPT = ['snapshot.30', 'snapshot.40', 'snapshot.50', 'log.21', 'log.31', 'log.41', 'log.51']

function installation(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'zk-cleanup-'))
  t.after(() => rmSync(root, { recursive: true }))
  const [data, logs, zooCfg] = [join(root, 'data'), join(root, 'logs'), join(root, 'zoo.cfg')]
  for (const folder of [data, logs]) mkdirSync(join(folder, 'version-2'), { recursive: true })
  for (const i of [1, 2, 3, 4, 5]) {
    writeFileSync(join(data, 'version-2', `snapshot.${i}0`), COMPLETE)
    writeFileSync(join(logs, 'version-2', `log.${i}1`), '')
  }
  writeFileSync(zooCfg, `clientPort=2181\ndataDir=${data}\ndataLogDir=${logs}\n`)
  const clean = (...words: readonly string[]): Promise<number> =>
    runCleanup(words, { print: () => {} }, { ZK_CLEANUP_CONFIG: zooCfg })
  const left = () => [data, logs].flatMap(folder => readdirSync(join(folder, 'version-2')).sort())
  return { data, logs, clean, left }
}

void test('zkCleanup.sh keeps the newest snapshots and their logs in the folders of zoo.cfg', async t => {
  const { clean, left } = installation(t)
  assert.equal(await clean('-n', '3'), 0)
  assert.deepEqual(left(), KEPT)
})

void test("zkCleanup.sh takes folders in Apache's order", async t => {
  const { data, logs, clean, left } = installation(t)
  await clean(logs, data, '-n', '3')
  assert.deepEqual(left(), KEPT)
})

void test('zkCleanup.sh deletes nothing if an argument is wrong', async t => {
  const { data, clean, left } = installation(t)
  for (const line of ['', '3', '-n', '-n 2', '-n 3x', 'a b c -n 3']) {
    await assert.rejects(clean(...line.split(' ')), /Usage/)
  }
  await assert.rejects(clean(join(data, 'typo'), data, '-n', '3'), /typo.version-2 is missing/)
  assert.equal(left().length, 10)
})
