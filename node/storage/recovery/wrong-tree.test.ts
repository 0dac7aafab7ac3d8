import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_ZXID } from '../../../lib/wire/ids.ts'
import type { MemoryDisk } from '../memory-disk.ts'
import { startSnapshot } from '../snapshots/snapshot.ts'
import { newDatabase, recoveryOptions } from '../testing/fixtures.ts'
import { at, crashEverywhere, DIR, memberWith } from '../testing/members.ts'
import { PLANTED, withPlantedZnode } from '../testing/wrong-snapshot.ts'
import { writeFirstSnapshot } from './recovery.ts'
import { loadDatabaseAt } from './truncate.ts'
import { recoverRightTree } from './wrong-tree.ts'

/** Nine transactions, with a snapshot and a new log after the third and after the sixth. */
async function diskWith(...wrong: number[]) {
  const ends = [at(3), at(6)]
  const zxids = Array.from({ length: 9 }, (_, i) => at(i + 1))
  const disk = await memberWith({ zxids, rolls: ends, snapshots: ends, digestAt: (_, it) => it })
  for (const counter of wrong) await plant(disk, counter)
  return disk
}

async function plant(disk: MemoryDisk, counter: number) {
  const path = `${DIR}/snapshot.10000000${counter}`
  disk.poke(path, await withPlantedZnode(disk.peek(path)))
}

async function start(disk: MemoryDisk, changes = {}) {
  const found = await recoverRightTree(() => recoveryOptions(disk, changes))
  const isPlanted = found.database.tree.find(PLANTED) >= 0
  return [found.digestVerdict, found.lastZxid, isPlanted]
}

test('an older snapshot replaces a wrong one, also after a power loss at any step', async () => {
  const crashes = await crashEverywhere(await diskWith(6), start, async disk => {
    assert.deepEqual(await start(disk), ['right', at(9), false])
    const [folder, ...others] = await disk.listDirs('/data/set-aside')
    assert.deepEqual(others, [])
    const aside = await disk.list(`/data/set-aside/${folder}/version-2`)
    assert.ok(aside.includes('snapshot.100000006'))
    assert.ok(!(await disk.list(DIR)).includes('snapshot.100000006'))
  })
  assert.ok(crashes > 3)
})

for (const [what, wrong, removed] of [
  ['is wrong too', [3, 6], []],
  ['lacks a part of its log', [6], ['log.100000004']],
  ['is missing', [6], ['snapshot.100000003']],
] as const) {
  test(`if the older snapshot ${what}, the tree is wrong and the files stay`, async () => {
    const disk = await diskWith(...wrong)
    for (const name of removed) await disk.remove(`${DIR}/${name}`)
    const before = disk.paths
    assert.deepEqual(await start(disk), ['wrong', at(9), true])
    assert.deepEqual(disk.paths, before)
  })
}

test('an older snapshot whose log ends early does not count, although it passes its digest', async () => {
  const disk = await diskWith()
  // Only its own digest shows that the newest snapshot is wrong.
  const options = recoveryOptions(disk)
  const database = (await loadDatabaseAt(options, at(9)))!
  Object.defineProperty(database.tree, 'digest', { value: 1n })
  await startSnapshot({ ...options, dir: DIR, method: 'plain', database }).done
  await disk.remove(`${DIR}/log.100000007`)
  assert.deepEqual(await start(disk), ['wrong', at(9), false])
})

test("a leader's snapshot is judged only if the member has served with it", async () => {
  const disk = await diskWith()
  const options = recoveryOptions(disk)
  await writeFirstSnapshot(options, (await loadDatabaseAt(options, at(6)))!)
  await disk.remove(`${DIR}/snapshot.100000003`)
  assert.equal((await start(disk, { servedZxid: at(9) }))[0], 'right')
  await plant(disk, 6)
  for (const [served, verdict] of [
    [6, 'unknown'],
    [7, 'wrong'],
    [9, 'wrong'],
  ] as const) {
    assert.equal((await start(disk, { servedZxid: at(served) }))[0], verdict, `served ${served}`)
  }
})

test('with digests disabled, the tree is used as it is', async () => {
  const found = await start(await diskWith(3, 6), { newDatabase: () => newDatabase(false) })
  assert.deepEqual(found, ['unknown', at(9), true])
})

test('a truncation does not go back to a wrong tree', async () => {
  assert.equal(await loadDatabaseAt(recoveryOptions(await diskWith(6)), at(8)), undefined)
})

test('digests can be enabled again after writes without them', async () => {
  const zxids = Array.from({ length: 200 }, (_, i) => at(i + 1))
  const digestAt = (id: bigint, digest: bigint) => {
    if (id === at(200)) return null
    return id < at(3) ? digest : digest + 1n
  }
  const disk = await memberWith({ zxids, rolls: [], snapshots: [NO_ZXID], digestAt })
  assert.deepEqual(await start(disk), ['unknown', at(200), false])
})
