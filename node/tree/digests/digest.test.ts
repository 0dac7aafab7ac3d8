import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { DataTree, ROOT } from '../data-tree.ts'

const OPTIONS = { extendedTypes: true, emulate353: false, digestEnabled: true, hashSeed: 1 }

test('a tree has the same digest with an external CRC-32', () => {
  let calls = 0
  const counted = (bytes: Uint8Array, before: number): number => {
    calls++
    return crc32(bytes, before)
  }
  const own = new DataTree(OPTIONS)
  const other = new DataTree({ ...OPTIONS, crc32: counted })
  for (const length of [0, 1, 100, 511, 512, 513, 10_000]) {
    const data = Uint8Array.from({ length }, (_, i) => i * 31)
    for (const tree of [own, other])
      tree.create(ROOT, pathAndData(`/n${length}`, data), OPEN_ACL, 0, 0)
    strictEqual(other.digest, own.digest)
  }
  strictEqual(calls, 3)
})
