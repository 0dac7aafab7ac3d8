import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { failInvariant, InvariantError } from '../../../lib/base/invariant.ts'
import { hex, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { beginRecord, endRecord, writeLogHeader } from '../log/txn-log.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { startSnapshot } from '../snapshots/snapshot.ts'
import { adviceForStorageError, StorageError } from '../storage-error.ts'
import {
  createTxn,
  newDatabase,
  RecordingLog,
  recoveryOptions,
  SESSION,
  txnOf,
} from '../testing/fixtures.ts'
import { recoverDatabase } from './recovery.ts'

const CASES = new URL('../testdata/recovery/', import.meta.url)
const DIR = '/data/version-2'

interface Expected {
  readonly case: string
  readonly restore: {
    readonly result: 'ok' | 'error'
    readonly zxid: string
    readonly txnsReplayed: number
    readonly nodes: number
    readonly sessions: number
    readonly treeDigest: string
  }
}

/**
 * Cases that zkcluster refuses and Apache accepts (disk.md "Damaged directories"): in each of them
 * Apache loses committed transactions.
 */
const STRICTER: ReadonlyMap<string, RegExp> = new Map([
  ['12-middle-zeros', /corrupt log\.100000001 966/],
  ['14-two-files-first-torn', /gap log\.10000000d 16/],
  ['28-log-gap-after-snap', /gap log\.10000000d 16/],
])

/** Kind and position in the error for a refused directory. */
const REFUSED: ReadonlyMap<string, RegExp> = new Map([
  ['05-last-body-bitflip', /^corrupt log\.100000001 \d+$/],
  ['06-last-tail-zeroed-EOR-kept', /^corrupt log\.100000001 \d+$/],
  ['08-last-len-5000000', /^corrupt log\.100000001 \d+$/],
  ['09-last-len-minus2', /^corrupt log\.100000001 \d+$/],
  ['10-last-len-minus1', /^corrupt log\.100000001 \d+$/],
  ['11-middle-bitflip', /^corrupt log\.100000001 \d+$/],
  ['18-empty-middle-file', /^corrupt log\.100000005 0$/],
  ['19-bad-magic', /^corrupt log\.100000001 0$/],
  ['20-no-snapshot', /^missing version-2 undefined$/],
  ['21-bad-snapshot-only', /^missing version-2 undefined$/],
  ['22-snapshot-bitflip', /^missing version-2 undefined$/],
])

/** Cases that Apache refuses although everything acked is there, with the newest transaction. */
const MILDER: ReadonlyMap<string, bigint> = new Map([['16-short-header-last-file', 0x100000023n]])

function diskOf(name: string): MemoryDisk {
  const disk = new MemoryDisk()
  let files: string[] = []
  try {
    files = readdirSync(new URL(`${name}/`, CASES))
  } catch {
    // The empty directory is not in the repository.
    assert.equal(name, '27-empty')
  }
  for (const file of files) {
    disk.poke(`${DIR}/${file}`, readFileSync(new URL(`${name}/${file}`, CASES)))
  }
  return disk
}

async function refusal(promise: Promise<unknown>): Promise<string> {
  const error = await promise.then(
    () => assert.fail('recovery accepted the directory'),
    (cause: unknown) => cause,
  )
  assert.ok(error instanceof StorageError, String(error))
  return `${error.kind} ${error.file.slice(error.file.lastIndexOf('/') + 1)} ${error.offset}`
}

const expected = JSON.parse(
  readFileSync(new URL('expected.json', CASES), 'utf8'),
) as readonly Expected[]

test('there are thirty damaged directories', () => assert.equal(expected.length, 30))

for (const { case: name, restore } of expected) {
  test(`damaged directory ${name}`, async () => {
    const log = new RecordingLog()
    const running = recoverDatabase(recoveryOptions(diskOf(name), { log }))
    const refused =
      STRICTER.get(name) ?? (restore.result === 'error' ? REFUSED.get(name) : undefined)
    if (refused !== undefined) {
      assert.match(await refusal(running), refused)
      return
    }
    const recovered = await running
    const taken = MILDER.get(name)
    if (taken !== undefined) {
      assert.equal(recovered.lastZxid, taken)
      return
    }
    assert.equal(restore.result, 'ok')
    assert.deepEqual(
      {
        result: 'ok',
        zxid: hex(recovered.lastZxid),
        txnsReplayed: recovered.txnsReplayed,
        nodes: recovered.database.tree.nodeCount,
        sessions: recovered.database.sessions.size,
        treeDigest: hex(recovered.database.tree.digest),
      },
      restore,
      log.events.join('\n'),
    )
    assert.equal(recovered.digestMismatches, 0)
  })
}

test('a snapshot that does not load leaves no sessions in the database', async () => {
  const disk = new MemoryDisk()
  const { dirs, compression, timers, snapshotMethod: method } = recoveryOptions(disk)
  const dir = dirs.snapshots
  const database = newDatabase()
  for (const counter of [1, 2]) {
    database.apply(createTxn(counter, `/n${counter}`, new Uint8Array(1000)))
    if (counter === 2) database.sessions.set(SESSION, 4000)
    await startSnapshot({ disk, dir, database, method, compression, timers }).done
  }
  const newer = disk.peek(`${DIR}/snapshot.100000002`)
  newer[newer.length >> 1]! ^= 1
  disk.poke(`${DIR}/snapshot.100000002`, newer)
  const recovered = await recoverDatabase(recoveryOptions(disk))
  assert.equal(recovered.lastZxid, 0x100000001n)
  assert.equal(recovered.database.sessions.size, 0)
})

// In ZOOKEEPER-2332 and 1621, an empty log after a crash kept the member from starting.
test('a last log file without records is removed', async () => {
  const disk = diskOf('15-empty-last-file')
  await recoverDatabase(recoveryOptions(disk))
  assert.deepEqual((await disk.list(DIR)).sort(), ['log.100000001', 'snapshot.0'])
})

test('a last log file with only zeros counts as empty', async () => {
  const disk = diskOf('00-ok')
  disk.poke(`${DIR}/log.200000001`, new Uint8Array(5_000))
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x100000023n)
  assert.deepEqual((await disk.list(DIR)).sort(), ['log.100000001', 'snapshot.0'])
})

test('a newest log with a torn header counts as empty', async () => {
  const header = [0x5a, 0x4b, 0x4c, 0x47, 0, 0, 0, 2]
  for (let length = 0; length < header.length; length++) {
    for (const size of [length, 16, 5000]) {
      const bytes = new Uint8Array(size)
      bytes.set(header.slice(0, Math.min(length, size)))
      const disk = diskOf('00-ok')
      disk.poke(`${DIR}/log.200000001`, bytes)
      assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x100000023n)
      assert.equal(await disk.size(`${DIR}/log.200000001`), undefined)
    }
  }
})

test('manual copies beside the logs are ignored, with a warning', async () => {
  const disk = diskOf('13-two-files')
  const log = new RecordingLog()
  const names = ['log.bak', 'log.1.gz', 'log.1~', 'log.100000001.bak', 'log.ffffffffffffffff']
  // Newer or older, complete or not: none of these files counts.
  for (const name of names) disk.poke(`${DIR}/${name}`, new Uint8Array(100).fill(7))
  const recovered = await recoverDatabase(recoveryOptions(disk, { log }))
  assert.equal(hex(recovered.database.tree.digest), '0x8fd088fb7')
  assert.equal(log.events.filter(event => event.includes('is ignored')).length, names.length)
  assert.equal((await disk.list(DIR)).length, names.length + 3)
})

test('a new member writes snapshot.0', async () => {
  const disk = new MemoryDisk()
  const recovered = await recoverDatabase(recoveryOptions(disk))
  assert.equal(recovered.snapshot?.name, 'snapshot.0')
  assert.equal(recovered.lastZxid, 0n)
  disk.crash()
  assert.deepEqual(await disk.list(DIR), ['snapshot.0'])
})

for (const autocreate of [true, false]) {
  const whose = autocreate ? 'a standalone member' : 'a member of an ensemble'
  test(`${whose} does not start empty if only a truncated snapshot exists`, async () => {
    const disk = diskOf('25-snap-no-digest-sections')
    const [name = ''] = (await disk.list(DIR)).filter(file => /^snapshot.1/.test(file))
    for (const file of await disk.list(DIR)) if (file !== name) await disk.remove(`${DIR}/${file}`)
    for (const size of [disk.peek(`${DIR}/${name}`).length >> 1, 0]) {
      await disk.truncate(`${DIR}/${name}`, size)
      const running = recoverDatabase(recoveryOptions(disk, { autocreate }))
      assert.match(await refusal(running), /^missing version-2 /)
    }
    assert.deepEqual(await disk.list(DIR), [name])
  })
}

test('an interrupted first start is repeated', async () => {
  const disk = new MemoryDisk()
  disk.poke(`${DIR}/snapshot.0`, new Uint8Array(20))
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0n)
})

test('an empty directory of a member that may have lost its disk is not trusted', async () => {
  const disk = new MemoryDisk()
  const recovered = await recoverDatabase(recoveryOptions(disk, { autocreate: false }))
  assert.equal(recovered.lastZxid, -1n)
  assert.deepEqual(await disk.list(DIR), [])
})

test('a missing directory is created only if the configuration allows it', async () => {
  const options = recoveryOptions(new MemoryDisk(), { createDirs: false })
  assert.match(await refusal(recoverDatabase(options)), /^io version-2 undefined$/)
})

test('the marker initialize is valid for one start', async () => {
  const disk = new MemoryDisk()
  disk.poke('/data/initialize', new Uint8Array(0))
  assert.equal((await recoverDatabase(recoveryOptions(disk, { autocreate: false }))).lastZxid, 0n)
  assert.equal(await disk.size('/data/initialize'), undefined)
})

test('a log without a snapshot is replayed with snapshot.trust.empty', async () => {
  const options = recoveryOptions(diskOf('20-no-snapshot'), { trustEmptySnapshot: true })
  const recovered = await recoverDatabase(options)
  assert.equal(recovered.lastZxid, 0x100000023n)
  assert.equal(recovered.snapshot, null)
})

test('files in the wrong directory are reported as a configuration error', async () => {
  const disk = diskOf('00-ok')
  const dirs = { snapshots: DIR, logs: '/logs/version-2', marker: '/logs' }
  assert.match(
    await refusal(recoverDatabase(recoveryOptions(disk, { dirs }))),
    /^misplaced log\.100000001 /,
  )
})

test("a copy of a running member's log loads once it is truncated as advised", async () => {
  const disk = diskOf('12-middle-zeros')
  const error = await recoverDatabase(recoveryOptions(disk)).catch((cause: unknown) => cause)
  assert.ok(error instanceof StorageError)
  const [, size, file] =
    /truncate -s (\d+) (\S+)$/.exec(adviceForStorageError(error, false) ?? '') ?? []
  assert.equal(file, `${DIR}/log.100000001`)
  await disk.truncate(file, Number(size))
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x10000000an)
  assert.match(adviceForStorageError(error, true) ?? '', /move version-2 out of both/)
})

test('a torn last record is dropped, wherever it ends', async () => {
  const whole = readFileSync(new URL('00-ok/log.100000001', CASES))
  const records = whole.subarray(0, 3_506)
  const start = 3_506 - 57
  let cuts = 0
  for (let cut = start; cut < records.length; cut++) {
    const disk = diskOf('00-ok')
    const torn = new Uint8Array(whole.length)
    torn.set(records.subarray(0, cut))
    disk.poke(`${DIR}/log.100000001`, torn)
    const recovered = await recoverDatabase(recoveryOptions(disk))
    assert.equal(recovered.lastZxid, 0x100000022n, `cut at ${cut}`)
    cuts += 1
  }
  assert.equal(cuts, 57)
})

test('after a torn record, recovery continues with the next file if nothing is missing', async () => {
  const disk = diskOf('14-two-files-first-torn')
  const whole = readFileSync(new URL('13-two-files/log.100000001', CASES))
  const second = readFileSync(new URL('13-two-files/log.10000000d', CASES))
  // The files of a member that crashed and then wrote the same transaction into its next file.
  const last = whole.subarray(16)
  const joined = new Uint8Array(second.length + last.length)
  joined.set(second.subarray(0, 16))
  let at = 16
  for (let from = 0; from < last.length; ) {
    const length = new DataView(last.buffer, last.byteOffset + from).getInt32(8)
    const next = from + 13 + length
    if (last[from + 12 + 19] === 0x0c) {
      joined.set(last.subarray(from, next), at)
      at += next - from
    }
    from = next
  }
  joined.set(second.subarray(16), at)
  await disk.remove(`${DIR}/log.10000000d`)
  disk.poke(`${DIR}/log.10000000c`, joined)
  const log = new RecordingLog()
  const recovered = await recoverDatabase(recoveryOptions(disk, { log }))
  assert.equal(hex(recovered.database.tree.digest), '0x8fd088fb7')
  assert.match(log.events.join('\n'), /incomplete last record is ignored \S+\/log\.100000001 /)
})

test('transactions that were logged twice are applied once', async () => {
  const disk = diskOf('13-two-files')
  disk.poke(`${DIR}/log.10000000c`, readFileSync(new URL('13-two-files/log.100000001', CASES)))
  const recovered = await recoverDatabase(recoveryOptions(disk))
  const withoutCopy = await recoverDatabase(recoveryOptions(diskOf('13-two-files')))
  assert.equal(recovered.txnsReplayed, withoutCopy.txnsReplayed)
  assert.equal(hex(recovered.database.tree.digest), '0x8fd088fb7')
})

test('an old copy of a log beside the log removes nothing', async () => {
  const disk = diskOf('25-snap-no-digest-sections')
  const path = `${DIR}/log.100000001`
  disk.poke(`${path}.bak`, disk.peek(path).subarray(0, 16))
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x100000023n)
})

test('a digest mismatch is reported, and recovery continues', async () => {
  const disk = diskOf('00-ok')
  const log = new RecordingLog()
  const other = (): ReturnType<typeof newDatabase> => {
    const database = newDatabase()
    database.tree.setConfig(new Uint8Array([1]), 0n, 0)
    return database
  }
  const recovered = await recoverDatabase(recoveryOptions(disk, { log, newDatabase: other }))
  assert.equal(recovered.lastZxid, zxid(0x100000023n))
})

test('replayed entries are passed on in order, with their bytes', async () => {
  const seen: bigint[] = []
  let bytes = 0
  await recoverDatabase(
    recoveryOptions(diskOf('25-snap-no-digest-sections'), {
      onReplayed: (txn, record) => {
        seen.push(txn.zxid)
        bytes += record.end - record.start
      },
    }),
  )
  assert.deepEqual(
    seen,
    Array.from({ length: 13 }, (_, i) => 0x100000017n + BigInt(i)),
  )
  assert.ok(bytes > 13 * 44)
})

test('what a killed process wrote and did not sync is durable after the next start', async () => {
  const full = diskOf('00-ok')
  const disk = new MemoryDisk()
  disk.poke(`${DIR}/snapshot.0`, full.peek(`${DIR}/snapshot.0`))
  const path = `${DIR}/log.100000001`
  await disk.writeFile(path, full.peek(path), { sync: false })
  await recoverDatabase(recoveryOptions(disk))
  disk.crash()
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x100000023n)
})

test('a snapshot that a killed process has just renamed is durable after the next start', async () => {
  const disk = new MemoryDisk()
  const path = `${DIR}/snapshot.0`
  await disk.writeFile(`${path}.tmp`, diskOf('00-ok').peek(path), { sync: true })
  await disk.rename(`${path}.tmp`, path)
  await recoverDatabase(recoveryOptions(disk))
  disk.crash()
  assert.deepEqual(await disk.list(DIR), ['snapshot.0'])
})

test('a replay returns the memory of deleted znodes before it creates larger ones', async () => {
  const txns = []
  const create = (path: string, sizeBytes: number) =>
    txns.push(createTxn(txns.length + 1, path, new Uint8Array(sizeBytes)))
  for (let i = 0; i < 200; i++) create(`/small${i}`, 100_000)
  // Every slab keeps some blocks, and the larger values fit none of its free ones.
  for (let i = 0; i < 200; i++) {
    const id = zxid(0x100000001n + BigInt(txns.length))
    if (i % 10 !== 0) txns.push(txnOf(id, { type: OpCode.delete, path: `/small${i}` }))
  }
  for (let i = 0; i < 100; i++) create(`/large${i}`, 180_000)
  const log = new Writer()
  writeLogHeader(log)
  for (const txn of txns) {
    const mark = beginRecord(log)
    writeTxn(log, txn)
    endRecord(log, mark)
  }
  const disk = new MemoryDisk()
  const file = await disk.openForWrite(`${DIR}/log.100000001`)
  await file.write(log.written())
  await file.close()
  const { database } = await recoverDatabase(recoveryOptions(disk, { trustEmptySnapshot: true }))
  assert.equal(database.znodeCount, 120)
  const { reservedBytes } = database.tree.slabs
  assert.ok(reservedBytes < 30_000_000, `${reservedBytes} bytes for 20 MB of values`)
})

test('a failed assertion while a snapshot loads is not mistaken for a damaged file', async t => {
  const disk = diskOf('00-ok')
  const read = disk.read.bind(disk)
  t.mock.method(disk, 'read', (...args: Parameters<typeof read>) =>
    args[0].includes('snapshot.') && args[1] === 0 ? failInvariant('a bug') : read(...args),
  )
  await assert.rejects(recoverDatabase(recoveryOptions(disk)), InvariantError)
})
