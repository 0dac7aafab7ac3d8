import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { LogWriter } from '../../storage/log/log-writer.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { createTxn, frozenClock, recoveryOptions, settle } from '../../storage/testing/fixtures.ts'
import type { LogSlice } from '../../zab/inputs.ts'
import { DiskDiffs, type LogRequest } from './disk-diffs.ts'

const LINK = 3

class Shell {
  readonly disk: MemoryDisk = new MemoryDisk()
  readonly answers: (LogSlice | undefined)[] = []
  readonly waits: (() => void)[] = []
  queuedBytes: number | undefined = 0
  readonly feeds: DiskDiffs
  readonly #writer: LogWriter

  constructor(treeBytes: number) {
    const recovery = recoveryOptions(this.disk)
    const after = (_ms: number, callback: () => void): { cancel: () => void } => {
      this.waits.push(callback)
      return { cancel: () => undefined }
    }
    this.feeds = new DiskDiffs({
      recovery: { ...recovery, timers: { ...recovery.timers, after } },
      snapshotSizeFactor: 0.5,
      treeBytes: () => treeBytes,
      queuedBytes: link => (link === LINK ? this.queuedBytes : undefined),
      answer: (_token, slice) => this.answers.push(slice),
    })
    this.#writer = new LogWriter({
      disk: this.disk,
      dir: recovery.dirs.logs,
      lastZxid: zxid(0n),
      preAllocSizeBytes: 0,
      txnLogSizeLimitBytes: 0,
      forceSync: true,
      clock: frozenClock,
      onDurable: () => undefined,
      onFailure: error => {
        throw error
      },
    })
  }

  async append(from: number, to: number): Promise<void> {
    for (let i = from; i <= to; i++) this.#writer.append(createTxn(i, `/${i}`))
    this.#writer.flush()
    await settle()
  }

  async read(after: Zxid, upTo: Zxid, more: Partial<LogRequest> = {}): Promise<void> {
    const limits = { isLimited: true, maxEntries: 10, maxBytes: 100_000 }
    this.feeds.read({ do: 'readLog', token: 1, link: LINK, after, upTo, ...limits, ...more })
    for (let i = 0; i < 20; i++) await settle()
  }
}

test('a learner continues its own read of the log, and the next learner starts a new one', async () => {
  const shell = new Shell(1 << 20)
  await shell.append(1, 50)
  await shell.read(makeZxid(1, 20), makeZxid(1, 40))
  await shell.read(makeZxid(1, 30), makeZxid(1, 40), { isLimited: false })
  await shell.read(makeZxid(1, 5), makeZxid(1, 40), { token: 2 })
  const bases = shell.answers.map(slice => slice?.base)
  assert.deepEqual(bases, [makeZxid(1, 20), makeZxid(1, 30), makeZxid(1, 5)])
  assert.equal(shell.answers[1]?.entries.length, 10)
})

test('the log is not read if a snapshot is cheaper, unless the read has no limit', async () => {
  const shell = new Shell(1000)
  await shell.append(1, 50)
  await shell.read(makeZxid(1, 20), makeZxid(1, 40))
  await shell.read(makeZxid(1, 20), makeZxid(1, 40), { isLimited: false })
  assert.equal(shell.answers[0], undefined)
  assert.equal(shell.answers[1]?.entries.length, 10)
})

test('the log is not read for a link with a full queue, nor for a closed link', async () => {
  const shell = new Shell(1 << 20)
  await shell.append(1, 50)
  shell.queuedBytes = 2 << 20
  await shell.read(makeZxid(1, 20), makeZxid(1, 40))
  assert.deepEqual([shell.answers.length, shell.waits.length], [0, 1])
  shell.queuedBytes = 0
  shell.waits.shift()!()
  for (let i = 0; i < 20; i++) await settle()
  assert.equal(shell.answers.length, 1)
  shell.queuedBytes = undefined
  await shell.read(makeZxid(1, 30), makeZxid(1, 40))
  assert.equal(shell.answers.length, 1)
})

test('a learner that met a gap in the log is not sent there again', async () => {
  const shell = new Shell(1 << 20)
  await shell.append(1, 30)
  await shell.append(32, 50)
  await shell.read(makeZxid(1, 25), makeZxid(1, 40), { maxEntries: 2 })
  assert.equal(shell.answers[0]?.entries.length, 2)
  await shell.read(makeZxid(1, 27), makeZxid(1, 40), { isLimited: false })
  assert.equal(shell.answers[1], undefined, 'the hole')
  await shell.read(makeZxid(1, 25), makeZxid(1, 40), { token: 2, maxEntries: 2 })
  assert.equal(shell.answers[2], undefined, 'the DIFF would end at the same gap')
  await shell.read(makeZxid(1, 35), makeZxid(1, 40), { token: 3 })
  assert.equal(shell.answers[3]?.entries.length, 5)
  await shell.read(makeZxid(1, 25), makeZxid(1, 28), { token: 4, isLimited: false })
  assert.equal(shell.answers[4]?.entries.length, 3, 'a DIFF that has begun goes on')
})

test('a log that cannot be read is an answer too', async () => {
  const shell = new Shell(1 << 20)
  shell.disk.list = () => Promise.reject(new Error('EIO'))
  await shell.read(makeZxid(1, 20), makeZxid(1, 40))
  assert.deepEqual(shell.answers, [undefined])
})
