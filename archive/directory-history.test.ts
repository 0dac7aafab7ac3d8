/** A data directory gives the true state of a moment, or an error. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { createRecord } from '../lib/wire/records/create.ts'
import { OPEN_ACL } from '../lib/wire/records/data.ts'
import { type Txn, type TxnBody, writeTxn } from '../lib/wire/records/txn.ts'
import { Writer } from '../lib/wire/writer.ts'
import { logName, snapshotName } from '../node/storage/file-names.ts'
import { MemoryDisk } from '../node/storage/memory-disk.ts'
import { DiskRecords, printZxidNote } from '../node/storage/metadata/disk-records.ts'
import { noCompression, RecordingLog, txnOf } from '../node/storage/testing/fixtures.ts'
import type { Database } from '../node/tree/database.ts'
import { DirectoryHistory } from './directory-history.ts'
import { ArchiveError } from './errors.ts'
import { newDatabase } from './replay.ts'
import { TreeScope, WHOLE_TREE } from './scope.ts'
import { SegmentLog } from './segment-log.ts'
import { snapshotBytes } from './snapshot-bytes.ts'
import { NEWEST_TARGET, type RestoreTarget } from './target.ts'

function create(path: string): TxnBody {
  const fields = { data: null, acl: OPEN_ACL, ephemeral: false, parentCVersion: -1, ttlMs: 0 }
  return createRecord({ type: OpCode.create, path, ...fields })
}

/** Two transactions make a log file, and four an epoch. */
const BODIES: readonly TxnBody[] = [
  ...['/app', '/other', '/app/a', '/apple'].map(create),
  ...['/other/x', '/app/a/b', '/app/c'].map(create),
  { type: OpCode.delete, path: '/app/a/b' },
  { type: OpCode.createSession, timeoutMs: 4000 },
  create('/app/d'),
]
const FILES = BODIES.length / 2

function treeAfter(txns: readonly Txn[]): Database {
  const database = newDatabase()
  for (const txn of txns) database.apply(txn)
  return database
}

/** `variants` says for each epoch in which charset its leader hashes paths. 0 is UTF-8. */
function txnsOf(bodies: readonly TxnBody[], variants: readonly number[]): readonly Txn[] {
  const bare = bodies.map((body, i) => ({
    ...txnOf(makeZxid(1 + (i >> 2), 1 + (i & 3)), body),
    timeMs: 10 * (i + 1),
  }))
  return bare.map((txn, i) => {
    const { digests } = treeAfter(bare.slice(0, i + 1)).tree
    const treeDigest = BigInt.asIntN(64, digests.variants[variants[i >> 2]!]!)
    return { ...txn, digest: { version: 2, treeDigest } }
  })
}

const TXNS = txnsOf(BODIES, [0, 0, 0])

/** `logs` has a bit for each log file. `snapshots` are numbers of transactions. */
async function directory(logs: number, snapshots: readonly number[], txns = TXNS) {
  const disk = new MemoryDisk()
  const write = (name: string, bytes: Uint8Array) =>
    disk.writeFile(`/d/${name}`, bytes, { sync: true })
  for (let file = 0; file < FILES; file++) {
    const log = new SegmentLog(NO_ZXID)
    for (const txn of txns.slice(2 * file, 2 * file + 2)) {
      const writer = new Writer()
      writeTxn(writer, txn)
      log.add(txn.zxid, writer.written())
    }
    if (logs & (1 << file)) await write(logName(TXNS[2 * file]!.zxid), log.bytes)
  }
  for (const count of snapshots) {
    const database = treeAfter(txns.slice(0, count))
    const bytes = Uint8Array.from([...snapshotBytes(database)].flatMap(chunk => [...chunk]))
    await write(snapshotName(database.lastZxid, 'plain'), bytes)
  }
  const warnings: string[] = []
  const places = { snapshots: '/d', logs: '/d', warn: (line: string) => void warnings.push(line) }
  return {
    disk,
    write,
    warnings,
    history: new DirectoryHistory({ disk, compression: noCompression, ...places }),
  }
}

function statsOf({ tree }: Database) {
  const ids = ['/app', '/app/a', '/app/a/b', '/app/c', '/app/d'].map(path => tree.find(path))
  return ids.map(id => (id < 0 ? undefined : tree.stat(id)))
}

const APP = new TreeScope(['/app'], 'subtree')
const ALL_LOGS = 0b11111

test('whichever log file or epoch is lost, no moment gives another state', {
  tags: ['slow'],
}, async () => {
  const moments = TXNS.flatMap(({ zxid, timeMs }, i): [RestoreTarget, number][] => [
    [{ kind: 'before', zxid }, i],
    [{ kind: 'zxid', zxid }, i + 1],
    [{ kind: 'time', timeMs: timeMs + 5 }, i + 1],
  ]).map(([target, count]) => ({ target, count, stats: statsOf(treeAfter(TXNS.slice(0, count))) }))
  for (const logs of [ALL_LOGS, 0b11110, 0b11101, 0b11011, 0b10111, 0b11100, 0b10011]) {
    for (const snapshots of [[0], [0, 6]]) {
      const { history } = await directory(logs, snapshots)
      for (const { target, count, stats } of moments) {
        for (const scope of [WHOLE_TREE, APP]) {
          const state = await history.stateAt(target, scope).catch((error: unknown) => {
            if (logs === ALL_LOGS || !(error instanceof ArchiveError)) throw error
          })
          const what = `logs ${logs.toString(2)}, ${target.kind} ${count}, whole ${scope.isWhole}`
          if (state !== undefined) deepEqual(statsOf(state.database), stats, what)
        }
      }
    }
  }
})

test('the moments beside a hole can be read', async () => {
  const { history } = await directory(0b11001, [0, 6])
  await rejects(history.stateAt({ kind: 'time', timeMs: 45 }), /missing .* --at 0x100000002$/)
  for (const { zxid } of [TXNS[1]!, TXNS[5]!, TXNS[9]!]) {
    equal((await history.stateAt({ kind: 'zxid', zxid })).database.lastZxid, zxid)
  }
})

test('the newest state needs the end of the log', async () => {
  await rejects(
    (await directory(0, [6])).history.stateAt(NEWEST_TARGET),
    /no transaction log; --logs/,
  )
  await rejects((await directory(1, [6])).history.stateAt(NEWEST_TARGET), /before snapshot.*--logs/)
  const { disk, history } = await directory(0b01111, [6])
  const records = await DiskRecords.load(disk, '/d', new RecordingLog())
  records.remember(TXNS[9]!.zxid)
  await records.sync()
  await rejects(history.stateAt(NEWEST_TARGET), /has committed 0x300000002.* --at 0x200000004$/)
})

test("the newest state needs a standalone server's last write", async () => {
  const { disk, history } = await directory(0b01111, [6])
  disk.poke('/d/lastLogged', printZxidNote(TXNS[7]!.zxid))
  await history.stateAt(NEWEST_TARGET)
  disk.poke('/d/lastLogged', printZxidNote(TXNS[8]!.zxid))
  await rejects(history.stateAt(NEWEST_TARGET), /has committed .* --at 0x200000004$/)
})

test('a scope holds no other znodes, from the snapshot or from the log', async () => {
  for (const count of [0, 6]) {
    const { history } = await directory(ALL_LOGS, [count])
    const { tree } = (await history.stateAt(NEWEST_TARGET, APP)).database
    ok(tree.find('/app/d') >= 0)
    for (const path of ['/other', '/apple']) ok(tree.find(path) < 0, path)
  }
})

test('a snapshot that contradicts the log is not passed over for the empty one', async () => {
  const { disk, history } = await directory(ALL_LOGS, [0])
  const other = treeAfter([txnOf(TXNS[5]!.zxid, create('/foreign'))])
  const bytes = Uint8Array.from([...snapshotBytes(other)].flatMap(chunk => [...chunk]))
  await disk.writeFile(`/d/${snapshotName(other.lastZxid, 'plain')}`, bytes, { sync: true })
  for (const scope of [WHOLE_TREE, APP])
    await rejects(history.stateAt(NEWEST_TARGET, scope), /move that snapshot away/)
})

test('a time gives the last transaction until then, and warns if it is after the log', async () => {
  const { history, warnings } = await directory(ALL_LOGS, [0, 6])
  for (const [timeMs, count] of [
    [10, 1],
    [59, 5],
    [60, 6],
    [999, 10],
  ] as const) {
    equal(warnings.length, 0)
    const state = await history.stateAt({ kind: 'time', timeMs })
    deepEqual(
      [state.database.lastZxid, statsOf(state.database)],
      [TXNS[count - 1]!.zxid, statsOf(treeAfter(TXNS.slice(0, count)))],
    )
  }
  match(warnings.join(), /later writes are missing/)
  await rejects(history.stateAt({ kind: 'time', timeMs: 9 }), /outside the window/)
  deepEqual(await history.end(), { zxid: makeZxid(3, 2), untilMs: 100 })
})

test('a reader is told where the log begins again after a hole', async () => {
  const { history } = await directory(0b01001, [0])
  const seen: unknown[] = []
  await history.read({ begin: after => seen.push(after), take: txn => seen.push(txn.timeMs) })
  deepEqual(seen, [makeZxid(1, 0), 10, 20, makeZxid(2, 2), 70, 80])
})

test('the lost end of an epoch is noticed, also by a reader of other znodes', async () => {
  const { history } = await directory(0b11101, [0])
  await rejects(
    history.stateAt(NEWEST_TARGET, new TreeScope(['/other'], 'znode')),
    /missing between/,
  )
  await rejects(history.stateAt({ kind: 'time', timeMs: 45 }), /missing between/)
})

test('leaders that hash paths in different charsets cause no error, and hide no hole', async () => {
  const bodies = BODIES.with(1, create('/größe')).with(4, create('/größe/日本'))
  for (const variants of [
    [1, 1, 1],
    [1, 0, 2],
    [0, 1, 0],
  ]) {
    const txns = txnsOf(bodies, variants)
    for (const scope of [WHOLE_TREE, APP]) {
      for (const snapshot of [0, 2, 6]) {
        const { history, warnings } = await directory(ALL_LOGS, [snapshot], txns)
        for (const count of [8, 10]) {
          const target = { kind: 'before', zxid: txns[count]?.zxid ?? NO_ZXID } as const
          const { database } = await history.stateAt(count < 10 ? target : NEWEST_TARGET, scope)
          deepEqual(statsOf(database), statsOf(treeAfter(txns.slice(0, count))))
        }
        deepEqual(warnings, [])
      }
      const { history } = await directory(0b11101, [0], txns)
      await rejects(history.stateAt(NEWEST_TARGET, scope), /missing between|has the digest/)
    }
  }
})

test('signs of a bad copy cause a warning', async () => {
  for (const [snapshot, name, text, warning] of [
    [6, 'acceptedEpoch', '3', /^$/],
    [6, 'acceptedEpoch', '2', /two ensembles/],
    [10, 'acceptedEpoch', '3', /no log follows/],
    [6, 'snapshot.200000004', 'garbage', /snapshot.200000002 was used/],
  ] as const) {
    const { history, write, warnings } = await directory(ALL_LOGS, [snapshot])
    await write(name, Buffer.from(text))
    equal((await history.stateAt(NEWEST_TARGET)).database.lastZxid, makeZxid(3, 2))
    match(warnings.join(), warning)
  }
})
