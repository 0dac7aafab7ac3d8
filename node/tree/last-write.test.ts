import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { createTxn, newDatabase } from '../storage/testing/world.ts'
import { newestTrace } from './last-write.ts'

test('the newest zxid of a tree is found, wherever its znode is', () => {
  for (const newest of [makeZxid(1, 0x8000_0000), makeZxid(2, 1)]) {
    for (const parent of ['/a', '/b', '/c']) {
      const database = newDatabase()
      for (const [i, path] of ['/a', '/b', '/c'].entries()) {
        database.apply({ ...createTxn(i + 1, path), zxid: makeZxid(1, i + 1) })
      }
      database.apply({ ...createTxn(4, `${parent}/new`), zxid: newest })
      assert.equal(newestTrace(database.tree)[0], newest, parent)
    }
  }
})
