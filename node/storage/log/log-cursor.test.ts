import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hex, makeZxid, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { createTxn, frozenClock, recoveryOptions, settle } from '../testing/fixtures.ts'
import { LogCursor, maxLogBytesForLearner } from './log-cursor.ts'
import { LogWriter } from './log-writer.ts'

const DIRS = recoveryOptions(new MemoryDisk()).dirs
const ENTRY_BYTES = 3000

class Log {
  readonly disk: MemoryDisk = new MemoryDisk()
  readonly writer: LogWriter

  constructor(preAllocSizeBytes: number = 1 << 20) {
    this.writer = new LogWriter({
      disk: this.disk,
      dir: DIRS.logs,
      lastZxid: zxid(0n),
      preAllocSizeBytes,
      txnLogSizeLimitBytes: 0,
      forceSync: true,
      clock: frozenClock,
      onDurable: () => undefined,
      onFailure: error => {
        throw error
      },
    })
  }

  async append(epoch: number, from: number, to: number): Promise<void> {
    for (let i = from; i <= to; i++) {
      const txn = createTxn(i, `/${epoch}-${i}`, new Uint8Array(ENTRY_BYTES).fill(7))
      this.writer.append({ ...txn, zxid: makeZxid(epoch, i) })
    }
    this.writer.flush()
    await settle()
  }

  feed(after: Zxid, limitBytes?: number): Promise<LogCursor | undefined> {
    return LogCursor.open({ disk: this.disk, dirs: DIRS, after, limitBytes })
  }
}

/** Reads everything up to `upTo` in slices; returns the base of each slice and all zxids. */
async function all(feed: LogCursor, upTo: Zxid): Promise<{ bases: Zxid[]; zxids: Zxid[] }> {
  const bases: Zxid[] = []
  const zxids: Zxid[] = []
  while (zxids.at(-1) !== upTo) {
    const slice = await feed.next(upTo, 7, 5 * ENTRY_BYTES)
    assert.ok(slice !== undefined, `${feed.problem} after ${hex(zxids.at(-1) ?? 0n)}`)
    assert.ok(slice.entries.length >= 1 && slice.entries.length <= 7)
    bases.push(slice.base)
    zxids.push(...slice.entries.map(entry => entry.zxid))
  }
  return { bases, zxids }
}

test("the first slice has the learner's last transaction", async () => {
  const log = new Log()
  await log.append(1, 1, 9)
  const after = async (counter: number) =>
    await (await log.feed(makeZxid(1, counter)))?.next(makeZxid(1, 9), 1, ENTRY_BYTES)
  const bytes = (await after(4))?.entries[0]?.bytes
  assert.ok(bytes !== undefined)
  assert.deepEqual((await after(5))?.baseEntry, bytes)
})

test('slices follow one another over files and epochs, while the log is written', async () => {
  const log = new Log()
  await log.append(1, 1, 400)
  log.writer.roll()
  await log.append(1, 401, 420)
  await log.append(3, 1, 10)
  const feed = await log.feed(makeZxid(1, 5))
  assert.ok(feed !== undefined)
  const first = await all(feed, makeZxid(1, 410))
  assert.equal(first.bases[0], makeZxid(1, 5))
  assert.deepEqual(first.zxids, range(1, 6, 410))
  // The bytes that were read ahead are outdated by now.
  await log.append(3, 11, 30)
  log.writer.roll()
  await log.append(3, 31, 40)
  const second = await all(feed, makeZxid(3, 35))
  assert.equal(second.bases[0], makeZxid(1, 410))
  assert.deepEqual(second.zxids, [...range(1, 411, 420), ...range(3, 1, 35)])
})

test('records after the last durable one are not read', async () => {
  const log = new Log(0)
  await log.append(1, 1, 20)
  const feed = await log.feed(makeZxid(1, 5))
  assert.ok(feed !== undefined)
  const [file] = await log.disk.list(DIRS.logs)
  const path = `${DIRS.logs}/${file}`
  // A record that is still being written.
  log.disk.poke(path, new Uint8Array(40).fill(1), (await log.disk.size(path)) ?? 0)
  assert.deepEqual((await all(feed, makeZxid(1, 20))).zxids, range(1, 6, 20))
  assert.equal(await feed.next(makeZxid(1, 20), 7, 1000), undefined, 'there are no more records')
})

test('the base of a slice skips an epoch without transactions', async () => {
  const log = new Log()
  await log.append(1, 1, 20)
  await log.append(4, 1, 5)
  const feed = await log.feed(makeZxid(3, 0))
  const slice = await feed?.next(makeZxid(4, 5), 100, 1 << 20)
  assert.equal(slice?.base, makeZxid(1, 20))
  assert.equal(slice.entries.length, 5)
})

// In ZOOKEEPER-2846 and 2418, a log with a gap was sent as complete.
test('a gap is refused: at the beginning, within an epoch, and at its end', async () => {
  const late = new Log()
  await late.append(1, 10, 20)
  const begins = await late.feed(makeZxid(1, 5))
  assert.equal(await begins?.next(makeZxid(1, 20), 100, 1 << 20), undefined)
  assert.match(begins?.problem ?? '', /begins with/)

  const torn = new Log()
  await torn.append(1, 1, 10)
  await torn.append(1, 12, 20)
  const inside = await torn.feed(makeZxid(1, 5))
  assert.equal(await inside?.next(makeZxid(1, 20), 100, 1 << 20), undefined)
  assert.match(inside?.problem ?? '', /0x10000000a and 0x10000000c/)

  // A snapshot was received at 1,15; the log before it was never written here.
  const jumped = new Log()
  await jumped.append(1, 1, 10)
  await jumped.append(2, 1, 10)
  const snapshot = `${DIRS.snapshots}/snapshot.10000000f`
  await jumped.disk.writeFile(snapshot, new Uint8Array(10), { sync: true })
  const atEnd = await jumped.feed(makeZxid(1, 5))
  assert.equal(await atEnd?.next(makeZxid(2, 10), 100, 1 << 20), undefined)
  assert.match(atEnd?.problem ?? '', /0x10000000a and 0x200000001/)
  const behind = await jumped.feed(makeZxid(2, 5))
  const slice = await behind?.next(makeZxid(2, 10), 100, 1 << 20)
  assert.equal(slice?.entries.length, 5)
})

test('the log is not read if a snapshot is cheaper; padding does not count', async () => {
  const log = new Log(4 << 20)
  await log.append(1, 1, 100)
  assert.ok((await log.feed(makeZxid(1, 50), 100 * ENTRY_BYTES + (200 << 10))) !== undefined)
  assert.equal(await log.feed(makeZxid(1, 50), 99 * ENTRY_BYTES), undefined)
  assert.equal(await maxLogBytesForLearner(log.disk, DIRS, 0, 100), undefined, '0: no limit')
  assert.equal(await maxLogBytesForLearner(log.disk, DIRS, 0.5, 100), 50)
  const path = `${DIRS.snapshots}/snapshot.100000001`
  await log.disk.writeFile(path, new Uint8Array(400), { sync: true })
  assert.equal(await maxLogBytesForLearner(log.disk, DIRS, 0.5, 100), 200)
})

function range(epoch: number, from: number, to: number): Zxid[] {
  return Array.from({ length: to - from + 1 }, (_, i) => makeZxid(epoch, from + i))
}

test('a slice ends at its limit of entries or of bytes, and only a gap breaks the cursor', async () => {
  const log = new Log(0)
  await log.append(1, 1, 9)
  await log.append(2, 2, 3)
  const feed = (await log.feed(makeZxid(1, 1)))!
  const count = async (entries: number, bytes: number) =>
    (await feed.next(makeZxid(2, 3), entries, bytes))?.entries.length
  assert.deepEqual(
    [await count(3, 1 << 20), await count(99, 2 * ENTRY_BYTES), feed.isBroken],
    [3, 2, false],
  )
  assert.deepEqual(
    [await count(99, 1 << 20), feed.isBroken, feed.last],
    [undefined, true, makeZxid(1, 9)],
  )
})

test('a snapshot at either side of a change of epochs is no gap, and all needed logs count as cost', async () => {
  const log = new Log(0)
  await log.append(1, 1, 3)
  log.writer.roll()
  await log.append(2, 1, 3)
  for (const end of ['100000003', '200000001'])
    log.disk.poke(`${DIRS.snapshots}/snapshot.${end}`, new Uint8Array(10))
  assert.equal((await all((await log.feed(makeZxid(1, 1)))!, makeZxid(2, 3))).zxids.length, 5)
  assert.equal(await log.feed(makeZxid(1, 1), 4 * ENTRY_BYTES), undefined)
  assert.ok(await log.feed(makeZxid(2, 1), 4 * ENTRY_BYTES))
})
