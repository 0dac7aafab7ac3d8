/** Promises of the format. Every later release must read testdata/format-1, which never changes. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Log } from '../../lib/base/ports.ts'
import { makeZxid } from '../../lib/wire/ids.ts'
import { objectKeyOf } from '../object-names.ts'
import { newDatabase } from '../replay.ts'
import { NEWEST_TARGET } from '../target.ts'
import { windowForTarget } from '../timeline-choice.ts'
import { ArchiveHistory, verifyChain } from './archive-history.ts'
import { FolderStore } from './folder-store.ts'
import { sha256 } from './objects.ts'
import { readCatalog } from './read-catalog.ts'
import { Stage } from './testing/archiver-setup.ts'
import { TimelineWriter } from './timeline-writer.ts'
import { UploadQueue } from './upload-queue.ts'

const FORMAT_1 = join(import.meta.dirname, 'testdata', 'format-1')

test('an archive of format 1 gives each of its states', async () => {
  const store = new FolderStore(FORMAT_1)
  const history = new ArchiveHistory(store, {}, message => equal(message, ''))
  for (const [i, value] of ['one', 'two', 'three'].entries()) {
    const { tree } = (await history.stateAt({ kind: 'zxid', zxid: makeZxid(1, i + 2) })).database
    equal(Buffer.from(tree.data(tree.find('/app')) ?? []).toString(), value)
  }
  const window = windowForTarget(await readCatalog(store), NEWEST_TARGET)
  equal(window.copies.length, 2)
  for (const copy of window.copies) await verifyChain(store, window, copy)
})

test("a wrong transaction with a right checksum is noticed by the leader's digest", async () => {
  await using stage = new Stage()
  cpSync(FORMAT_1, stage.folder, { recursive: true })
  const { segments } = windowForTarget(await readCatalog(stage.store), NEWEST_TARGET)
  const file = join(stage.folder, objectKeyOf(segments.at(-1)!))
  const text = gunzipSync(readFileSync(file)).toString('latin1').replace('three', 'THREE')
  const sum = sha256(Buffer.from(text.slice(text.indexOf('\n') + 1), 'latin1'))
  writeFileSync(
    file,
    gzipSync(Buffer.from(text.replace(/"sha256":"\w+"/, `"sha256":"${sum}"`), 'latin1')),
  )
  await rejects(
    stage.history.stateAt(NEWEST_TARGET),
    /segments\/.*: the tree at 0x100000004 has the digest/,
  )
})

test('what a leader sends before it has a quorum never reaches the store', async () => {
  await using stage = new Stage()
  const silent = (): void => {}
  const log: Log = { trace: silent, debug: silent, info: silent, warn: silent, error: silent }
  const outbox = new UploadQueue(log, new AbortController().signal)
  const [name, header] = ['20261125T140500Z-00000001', { cause: 'first', began: '' } as const]
  const tree = { database: newDatabase(), timeMs: 0 }
  const writer = TimelineWriter.begin(
    { store: stage.store, outbox },
    name,
    undefined,
    tree,
    async () => header,
  )
  for (const epoch of [1, 2]) {
    writer.add(makeZxid(epoch, 1), new Uint8Array(32))
    writer.seal()
    if (epoch === 2) writer.commit()
    writer.endLink()
  }
  await outbox.drained()
  const { segments } = windowForTarget(await readCatalog(stage.store), NEWEST_TARGET)
  deepEqual(
    segments.map(({ after, last }) => [after, last]),
    [[0n, makeZxid(2, 1)]],
  )
})
