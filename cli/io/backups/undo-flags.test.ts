/** Each flag of `zk undo` permits one kind of change, and no other. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { Stage } from '../../../archive/io/testing/stage.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { typed } from '../testing/run.ts'

const CASES: readonly [flags: string, data: string, children: readonly string[]][] = [
  ['', 'new', ['deleted', 'newer']],
  ['--yes', 'new', ['deleted', 'newer']],
  ['--overwrite', 'old', ['deleted', 'newer']],
  ['--prune', 'new', ['deleted']],
  ['--overwrite --prune', 'old', ['deleted']],
  ['--overwrite --prune --yes --dry-run', 'new', ['newer']],
]

test('undo changes only what its flags permit, and only in its subtree', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const { client, ensemble } = served
  const running = stage.archive(served, { intervalMs: 200, checkMs: 60_000 })
  await running.reaches(0n)
  // Each path is a prefix of the next one.
  const tops = CASES.map((_, i) => `/a${'a'.repeat(i)}`)
  for (const top of tops) {
    await client.create(top, 'old')
    await client.create(`${top}/deleted`, '')
  }
  const { mzxid } = await client.setData('/', '')
  for (const top of tops) {
    await client.setData(top, 'new')
    await client.delete(`${top}/deleted`)
    await client.create(`${top}/newer`, '')
  }
  await running.reaches(mzxid)
  await running.stop()

  const source = `--to ${hex(mzxid)} --from ${stage.folder}`
  const lines = CASES.map(([flags], i) => `undo ${tops[i]} ${source} ${flags}`)
  const { exitCode, err } = await typed(ensemble.connectString, lines)
  equal(exitCode, 0, err)
  for (const [i, [flags, data, children]] of CASES.entries()) {
    equal((await client.getData(tops[i]!)).text, data, flags)
    deepEqual((await client.getChildren(tops[i]!)).children.toSorted(), children, flags)
  }
})
