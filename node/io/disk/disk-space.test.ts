import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { diskSpace, diskSpaceFromStatfs } from './disk-space.ts'

test('the report contains the free space and the size of the largest snapshot', t => {
  const directory = mkdtempSync(join(tmpdir(), 'space-'))
  t.after(() => rmSync(directory, { recursive: true }))
  equal(diskSpace(directory, directory)?.snapshotBytes, 0)
  writeFileSync(join(directory, 'snapshot.1'), 'x'.repeat(300))
  writeFileSync(join(directory, 'snapshot.2.gz'), 'x'.repeat(500))
  writeFileSync(join(directory, 'log.3'), 'x'.repeat(900))
  const space = diskSpace(directory, directory)
  equal(space?.snapshotBytes, 500)
  const { bavail, bsize, blocks } = statfsSync(directory)
  ok(space !== undefined && space.freeBytes > 0 && space.freeBytes < blocks * bsize)
  // Other processes write meanwhile.
  ok(Math.abs(space.freeBytes - bavail * bsize) < (blocks * bsize) / 100)
  equal(space.logFreeBytes, undefined, 'the logs are on the same volume')
  equal(typeof diskSpace(directory, '/dev')?.logFreeBytes, 'number')
  equal(diskSpace(join(directory, 'missing'), directory), undefined)
})

test('blocks count in frsize, which on virtiofs is far below bsize', () => {
  const counts = { blocks: 1000, bavail: 10 }
  const space = { sizeBytes: 4_096_000, freeBytes: 40_960 }
  deepEqual(diskSpaceFromStatfs({ ...counts, bsize: 1 << 20, frsize: 4096 }), space)
  deepEqual(diskSpaceFromStatfs({ ...counts, bsize: 4096 }), space)
})
