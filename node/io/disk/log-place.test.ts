import assert from 'node:assert/strict'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { LogPlace } from './log-place.ts'

const [EXT4, NFS] = [0xef53, 0x6969]

async function placeOn(t: TestContext, type: number) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'log-place-'))
  const path = join(folder, 'log.1')
  fs.writeFileSync(path, 'entry')
  const fd = fs.openSync(path, 'r')
  t.after(() => [fs.closeSync(fd), fs.rmSync(folder, { recursive: true })])
  t.mock.method(fs.promises, 'statfs', async () => ({ type }))
  const place = await LogPlace.of(path)
  const holds = (size: number) => new Promise(resolve => place.holds(size, resolve))
  return { path, holds }
}

for (const [name, type] of Object.entries({ ext4: EXT4, NFS })) {
  test(`a log on ${name} that is truncated, deleted or replaced is noticed`, async t => {
    const { path, holds } = await placeOn(t, type)
    assert.deepEqual([await holds(5), await holds(6)], [true, false])
    fs.rmSync(path)
    assert.equal(await holds(5), false)
    fs.writeFileSync(path, 'entry')
    assert.equal(await holds(5), false)
  })

  test(`on ${name}, the check runs on the event loop only if it cannot block`, async t => {
    const { holds } = await placeOn(t, type)
    const { mock } = t.mock.method(fs, 'statSync')
    assert.equal(await holds(5), true)
    assert.equal(mock.callCount(), type === EXT4 && process.platform === 'linux' ? 1 : 0)
  })
}

test('inode numbers are compared exactly, however large they are', async t => {
  let ino = 2n ** 60n
  const stats = (_path: string, { bigint }: { bigint: boolean }) =>
    bigint ? { dev: 1n, ino, size: 5n } : { dev: 1, ino: Number(ino), size: 5 }
  t.mock.method(fs.promises, 'stat', async () => stats('', { bigint: true }))
  t.mock.method(fs, 'statSync', stats)
  const place = await LogPlace.of('/log.1')
  assert.equal(place.holdsNow(5), true)
  ino++
  assert.equal(place.holdsNow(5), false)
})
