/** Single objects and files: segments, snapshots, a restored data directory and a zoo.cfg. */

import assert from 'node:assert/strict'
import {
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import { txnHeaderOf } from '../../lib/wire/records/txn-identity.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { snapshotName } from '../../node/storage/file-names.ts'
import { RecordingLog } from '../../node/storage/testing/fixtures.ts'
import { create, Ledger, minute } from '../testing/ledger.ts'
import { earlierRestore, hasData, isInsideDataDir, writeDataDirectory } from './data-directory.ts'
import { FolderStore } from './folder-store.ts'
import { memberAccessFromZooCfg } from './member-access.ts'
import { matchesPredecessor, sha256 } from './objects.ts'
import { openStore } from './open-store.ts'
import { readSnapshotObject } from './snapshot-object.ts'

function deletion(timeMs: bigint) {
  const header = new Writer().long(1n).int(2).long(3n).long(timeMs).int(OpCode.delete)
  return header.string('/a').int(2).long(77n).copy()
}

void test('a segment may follow another form of its predecessor, but no other transaction', () => {
  const withoutDigest = deletion(4n).subarray(0, -12)
  const older = { transactions: 1, sha256: '', afterSha256: sha256(withoutDigest) }
  for (const fields of [
    older,
    { ...older, afterHeaderSha256: sha256(txnHeaderOf(withoutDigest)) },
  ]) {
    assert.ok(matchesPredecessor(fields, deletion(4n)))
    assert.ok(!matchesPredecessor(fields, deletion(5n)))
  }
})

const newFolder = () => mkdtempDisposableSync(join(tmpdir(), 'zkcluster-objects-'))
const noWarning = (line: string) => assert.fail(line)

test('a restored directory has a new epoch, no server lines, and sessions only on request', async () => {
  const session = { type: OpCode.createSession, timeoutMs: 4000 } as const
  for (const [bodies, keepsSessions] of [
    [[session], false],
    [[create('/lock', true)], false],
    [[session, create('/lock', true)], true],
  ] as const) {
    using folder = newFolder()
    const dir = join(folder.path, 'data')
    const original = new Ledger([create('/app'), ...bodies]).treeAt(3)
    original.tree.setConfig(Buffer.from('server.1=old:1:2'), 1n, 1)
    assert.equal(await hasData(dir), false)
    const restored = await writeDataDirectory(
      dir,
      { database: original, timeMs: minute(3), timeline: 'a' },
      { keepsSessions, myid: 2 },
    )
    const { epoch, closedSessions } = restored
    const key = `version-2/${snapshotName(makeZxid(epoch, 0), 'plain')}`
    const { tree, sessions, lastZxid } = (
      await readSnapshotObject(new FolderStore(dir), key, noWarning)
    ).database
    assert.ok(epoch > 10_000 && (await hasData(dir)) && tree.find('/app') >= 0)
    assert.deepEqual(
      [tree.find('/lock') >= 0, [...sessions.keys()].length, closedSessions],
      keepsSessions ? [true, 1, 0] : [false, 0, 1],
    )
    assert.deepEqual(
      [lastZxid, tree.stat(tree.find(CONFIG_PATH)).dataLength],
      [makeZxid(epoch, 0), 0],
    )
    assert.deepEqual(
      ['myid', 'version-2/acceptedEpoch', 'version-2/currentEpoch'].map(name =>
        Number(readFileSync(join(dir, name), 'utf8')),
      ),
      [2, epoch, epoch],
    )
    for (const name of [key, 'version-2']) assert.equal(statSync(join(dir, name)).mode & 0o7, 0)
    assert.deepEqual(await earlierRestore(dir), restored)
    renameSync(join(dir, key), join(dir, 'version-2/snapshot.100000001'))
    assert.equal(await earlierRestore(dir), undefined)
  }
  assert.deepEqual(['/a/version-2/', '/version-2/a'].map(isInsideDataDir), [true, false])
})

test('a folder lists only finished objects, and removes only uploads that were abandoned', async () => {
  using folder = newFolder()
  const store = await openStore(folder.path, {})
  const [old, recent] = ['x.00000000.unfinished', 'y.00000000.unfinished']
  await store.write('t/a', [Buffer.from('a')])
  for (const name of [old, recent]) writeFileSync(join(folder.path, 't', name), '')
  for (const name of [old, 'a']) utimesSync(join(folder.path, 't', name), 7, 7)
  assert.deepEqual(await store.list('t/'), [
    { key: 't/a', bytes: 1, writtenMs: 7000, isCold: false },
  ])
  await store.write('t/b.snapshot.gz', [])
  function* failing() {
    yield Buffer.from('half')
    throw new Error('broken')
  }
  await assert.rejects(store.write('t/c', failing()), { kind: 'store' })
  await store.remove('t/timeline.json')
  assert.deepEqual(readdirSync(join(folder.path, 't')).sort(), ['a', 'b.snapshot.gz', recent])
  assert.deepEqual(
    (await store.list('t/', 't/a')).map(({ key }) => key),
    ['t/b.snapshot.gz'],
  )
  assert.equal(statSync(join(folder.path, 't/a')).mode & 0o7, 0)
  await assert.rejects(readSnapshotObject(store, 't/a', noWarning), /no whole snapshot/)
  await assert.rejects(readSnapshotObject(store, 't/c', noWarning), { kind: 'damaged' })
})

test('a volume that is not mounted, or an unknown URL, is no empty archive', async () => {
  using folder = newFolder()
  const store = new FolderStore(join(folder.path, 'missing'))
  await assert.rejects(store.list('t/'), /no such folder/)
  await assert.rejects(store.write('t/a', []), /no such folder/)
  for (const location of [
    '',
    'ftp://b',
    's3://',
    'gs://',
    'azure://account',
    'azure://a.example/b',
  ])
    await assert.rejects(openStore(location, {}), /is no archive/)
})

test('the quorum ports follow the dynamic configuration file, and outlast its replacement', async () => {
  using folder = newFolder()
  const [zooCfg, dynamic] = [join(folder.path, 'zoo.cfg'), join(folder.path, 'dynamic')]
  const base = `dataDir=${folder.path}\ntickTime=100\ninitLimit=7\nsyncLimit=3\nclientPort=13\n`
  writeFileSync(zooCfg, base)
  await assert.rejects(memberAccessFromZooCfg(zooCfg, {}, new RecordingLog()), /standalone/)
  writeFileSync(zooCfg, `${base}dynamicConfigFile=${dynamic}\n`)
  writeFileSync(dynamic, 'server.1=a:11:12;13\nserver.2=b:21:22;23\n')
  const { addresses, silentMs } = await memberAccessFromZooCfg(zooCfg, {}, new RecordingLog())
  const ports = () => addresses().map(({ port }) => port)
  assert.deepEqual([silentMs, ports()], [300, [11, 21]])
  writeFileSync(dynamic, 'server.3=c:31:32;33\n')
  assert.deepEqual(ports(), [31])
  renameSync(dynamic, `${dynamic}.old`)
  assert.deepEqual(ports(), [31])
})
