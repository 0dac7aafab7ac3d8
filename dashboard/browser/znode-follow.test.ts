import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { ZkClient } from '../../client/client.ts'
import { ZkError } from '../../client/errors.ts'
import { followZnode } from './znode-follow.ts'

test('a znode that is deleted between two of its reads can come back', async () => {
  const values = [undefined, 'two']
  const access = { acl: [], stat: { mzxid: 1n } }
  const zk = {
    on: () => () => {},
    removeWatches: async () => {},
    exists: async (_: string, { watch }: { watch: () => void }) => watch(),
    getAcl: async () => access,
    getData: async (path: string) => {
      const value = values.shift()
      if (value === undefined) throw new ZkError('noNode', { operation: 'getData', path })
      return value
    },
  }
  const seen: unknown[] = []
  const { signal } = new AbortController()
  for await (const now of followZnode(zk as unknown as ZkClient, '/a', signal)) {
    if (seen.push(now) === 2) break
  }
  deepEqual(seen, [{ exists: false }, { exists: true, znode: 'two', access }])
})
