import assert from 'node:assert/strict'
import fs, { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { OpenLog } from './open-log.ts'

const KIB = 1024

/** `asked`: the kilobytes of each call to the system. `takes`: how many bytes the disk accepts. */
async function logOf(t: TestContext, sizeKib: number, takes = (bytes: number) => bytes) {
  const folder = mkdtempSync(join(tmpdir(), 'open-log-'))
  const path = join(folder, 'log.1')
  const log = new OpenLog(openSync(path, 'w'), true)
  t.after(() => log.close().then(() => rmSync(folder, { recursive: true })))
  assert.equal(await new Promise(done => log.extend(sizeKib * KIB, done)), undefined)
  const asked: number[] = []
  const put = (fd: number, parts: Uint8Array[], at: number): number => {
    const bytes = Buffer.concat(parts)
    asked.push(bytes.length / KIB)
    return fs.writeSync(fd, bytes, 0, takes(bytes.length), at)
  }
  t.mock.method(fs, 'writevSync', put)
  type Done = (error: Error | null, written: number) => void
  t.mock.method(fs, 'writev', (fd: number, parts: Uint8Array[], at: number, done: Done) => {
    setImmediate(done, null, put(fd, parts, at))
  })
  return { log, asked, content: () => readFileSync(path) }
}

const WAYS = {
  write: (log: OpenLog, bytes: Uint8Array, at: number) =>
    new Promise<void>((resolve, reject) => {
      log.write(bytes, at, error => (error === undefined ? resolve() : reject(error)))
    }),
  writeNow: async (log: OpenLog, bytes: Uint8Array, at: number) => log.writeNow(bytes, at),
}

for (const [name, write] of Object.entries(WAYS)) {
  test(`${name}: zeros follow a short write that needs new blocks, inside the file`, async t => {
    const { log, asked, content } = await logOf(t, 600)
    const expected = Buffer.alloc(620 * KIB)
    let at = 0
    for (const [i, kib] of [1, 200, 56, 1, 300, 2, 40, 20].entries()) {
      await write(log, Buffer.alloc(kib * KIB, i + 1), at)
      expected.fill(i + 1, at, (at += kib * KIB))
    }
    assert.deepEqual(asked, [257, 200, 56, 257, 300, 42, 40, 20])
    assert.ok(content().equals(expected))
  })

  test(`${name}: a repeated write has no zeros, which could cover later bytes`, async t => {
    const { log, asked } = await logOf(t, 600)
    for (const _ of [1, 2]) await write(log, Buffer.alloc(KIB, 1), 0)
    assert.deepEqual(asked, [257, 1])
  })

  test(`${name}: the bytes are complete although the disk takes a part at a time`, async t => {
    const { log, content } = await logOf(t, 8, bytes => Math.min(bytes, 700))
    const bytes = Buffer.from(Array.from({ length: 2000 }, (_, i) => (i % 251) + 1))
    await write(log, bytes, 0)
    assert.ok(content().equals(Buffer.concat([bytes], 8 * KIB)))
  })
}
