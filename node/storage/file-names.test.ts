import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { dataDirs, listSnapshots } from './file-names.ts'
import { MemoryDisk } from './memory-disk.ts'

test('superfluous slashes do not change a directory', () => {
  const plain = dataDirs('/data')
  deepEqual(plain, { snapshots: '/data/version-2', logs: '/data/version-2', marker: '/data' })
  deepEqual(dataDirs('/data', '/data/'), plain)
  deepEqual(dataDirs('/data//'), plain)
})

test('snapshots are listed by their zxid, and the suffix names the compression', async () => {
  const disk = new MemoryDisk()
  for (const end of ['f.gz', '10.snappy', '9', '11.tmp'])
    disk.poke(`/d/snapshot.${end}`, Uint8Array.of())
  deepEqual(
    (await listSnapshots(disk, '/d')).map(file => `${file.zxid} ${file.method}`),
    ['16 snappy', '15 gz', '9 plain'],
  )
})
