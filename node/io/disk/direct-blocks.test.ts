import assert from 'node:assert/strict'
import fs, { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, type TestContext, test } from 'node:test'
import * as fc from 'fast-check'
import { createLog, type OpenLog } from './open-log.ts'

const { O_CREAT, O_DIRECT, O_DSYNC, O_RDWR } = fs.constants
const KIB = 1024
const root = mkdtempSync(join(tmpdir(), 'direct-'))
after(() => rmSync(root, { recursive: true }))

function skipReason(): string | false {
  if (process.platform !== 'linux') return 'only Linux has O_DIRECT'
  try {
    fs.closeSync(fs.openSync(join(root, 'probe'), O_CREAT | O_RDWR | O_DIRECT))
    return false
  } catch {
    return `${tmpdir()} has no O_DIRECT`
  }
}
const skip = skipReason()

type Disk = (bytes: number) => number

/**
 * Records the way of each call to the system; 'unsynced' is neither of the two. `direct` says how
 * many bytes a direct write takes, or throws its error.
 */
function spy(t: TestContext, direct: Disk = bytes => bytes): string[] {
  const ways: string[] = []
  const { writevSync } = fs
  const put = (fd: number, parts: Uint8Array[], at: number): number => {
    const info = readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8')
    const flags = Number.parseInt(/flags:\s+(\d+)/.exec(info)![1]!, 8)
    const way = flags & O_DIRECT ? 'direct' : 'cached'
    ways.push(flags & O_DSYNC ? way : 'unsynced')
    if (way === 'cached') return writevSync(fd, parts, at)
    const all = parts.reduce((sum, part) => sum + part.length, 0)
    const taken = direct(all)
    return writevSync(fd, taken === all ? parts : [parts[0]!.subarray(0, taken)], at)
  }
  t.mock.method(fs, 'writevSync', put)
  type Done = (error: unknown, written: number) => void
  t.mock.method(fs, 'writev', (fd: number, parts: Uint8Array[], at: number, done: Done) => {
    try {
      setImmediate(done, null, put(fd, parts, at))
    } catch (error) {
      setImmediate(done, error, 0)
    }
  })
  return ways
}

function write(log: OpenLog, bytes: Uint8Array, at: number, isNow: boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    if (isNow) resolve(log.writeNow(bytes, at))
    else log.write(bytes, at, error => (error === undefined ? resolve() : reject(error)))
  })
}

/** Writes as `LogWriter` does: the file is preallocated after the first write. */
async function fill(
  sizeBytes: number,
  writes: readonly (readonly [number, boolean])[],
  flags = { sync: true, direct: true },
): Promise<void> {
  const path = join(root, 'log.1')
  const log = await createLog(path, flags)
  try {
    let expected = Buffer.alloc(0)
    for (const [i, [length, isNow]] of [[100, false] as const, ...writes].entries()) {
      const bytes = Buffer.alloc(length, `write ${i} of ${length}`)
      await write(log, bytes, expected.length, isNow)
      if (i === 0) assert.equal(await new Promise(done => log.extend(sizeBytes, done)), undefined)
      expected = Buffer.concat([expected, bytes])
      // This also fills the page cache with what the next write outdates.
      const padded = Buffer.concat([expected], Math.max(sizeBytes, expected.length))
      assert.ok(readFileSync(path).equals(padded), `the file after write ${i}`)
    }
  } finally {
    await log.close()
  }
}

function failing(code: string): never {
  throw Object.assign(new Error(`${code}: write`), { code })
}

test('direct writes of any length leave their bytes and zeros in the file', { skip }, async t => {
  const ways = spy(t)
  const length = fc.oneof(
    fc.integer({ min: 1, max: 300 }),
    fc.integer({ min: 1, max: 100 * KIB }),
    fc.constantFrom(4 * KIB - 100, 4 * KIB, 8 * KIB),
  )
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(length, fc.boolean()), { maxLength: 8 }), async writes => {
      ways.length = 0
      await fill(1024 * KIB + 16, writes)
      assert.deepEqual(ways, ['cached', ...writes.map(() => 'direct')])
    }),
    { numRuns: 30 },
  )
})

for (const isNow of [false, true]) {
  const name = isNow ? 'writeNow' : 'write'
  const writes = (...lengths: number[]) => lengths.map(length => [length, isNow] as const)

  test(`${name}: a very long write, and one at the end, use the page cache`, { skip }, async t => {
    const ways = spy(t)
    await fill(5000 * KIB + 16, writes(4500 * KIB, 10, 500 * KIB - 105, 50))
    assert.deepEqual(ways, ['cached', 'cached', 'direct', 'cached', 'cached'])
  })

  test(`${name}: a file system that refuses direct writes is asked once`, { skip }, async t => {
    const ways = spy(t, () => failing('EINVAL'))
    await fill(64 * KIB, writes(10, 10))
    assert.deepEqual(ways, ['cached', 'direct', 'cached', 'cached'])
  })

  for (const [what, disk] of [
    ['finds no space', () => failing('ENOSPC')],
    ['ends early', () => 4 * KIB],
  ] as const) {
    test(`${name}: a direct write that ${what} is repeated`, { skip }, async t => {
      let calls = 0
      const ways = spy(t, bytes => (calls++ === 0 ? disk() : bytes))
      await fill(64 * KIB, writes(5 * KIB, 10))
      assert.deepEqual(ways, ['cached', 'direct', 'cached', 'direct'])
    })
  }

  test(`${name}: a fault of the disk is reported, and nothing is repeated`, { skip }, async t => {
    const ways = spy(t, () => failing('EIO'))
    await assert.rejects(fill(64 * KIB, writes(10)), /EIO/)
    assert.deepEqual(ways, ['cached', 'direct'])
  })
}

test('a direct write keeps what a full disk has put into its block before', { skip }, async t => {
  const ways = spy(t)
  const path = join(root, 'log.2')
  const log = await createLog(path, { sync: true, direct: true })
  // On a full disk the preallocation may fail, and the write succeed.
  await write(log, Buffer.from('one,'), 0, false)
  await write(log, Buffer.from('two,'), 4, false)
  assert.equal(await new Promise(done => log.extend(64 * KIB, done)), undefined)
  await write(log, Buffer.from('three'), 8, false)
  await log.close()
  assert.deepEqual(ways, ['cached', 'cached', 'direct'])
  assert.equal(readFileSync(path).toString('latin1', 0, 14), 'one,two,three\0')
})

test('fsync.direct=false and forceSync=no use the page cache', { skip }, async t => {
  const ways = spy(t)
  await fill(64 * KIB, [[10, false]], { sync: true, direct: false })
  await fill(64 * KIB, [[10, false]], { sync: false, direct: true })
  assert.deepEqual(ways, ['cached', 'cached', 'unsynced', 'unsynced'])
})
