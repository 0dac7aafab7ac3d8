/** A znode got a new ACL while a snapshot was being written, so only the log has that ACL. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { acl, Client, ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { dumpTree, over } from './disk.ts'
import { dataDirWith, writeSnapshot } from './handmade-snapshots.ts'

void test('a snapshot from which Apache cannot start is replaced', async t => {
  const dataDir = dataDirWith(t, [{ path: '/parent' }])
  const expected = await over('apache', dataDir, {}, async port => {
    const client = await Client.connect(port)
    ok(await client.create('/parent/child'))
    ok(await client.setAcl('/parent', [acl(31, 'world', 'anyone'), acl(1, 'digest', 'ann:hash')]))
    await client.close()
    return await dumpTree(port)
  })
  writeSnapshot(dataDir, [{ path: '/parent', aclId: 17n, isAclMissing: true }])
  await assert.rejects(over('apache', dataDir, {}, dumpTree), /Failed to fetch acls for 17/)

  const isNewSnapshot = (name: string) => /^snapshot\.(?!1$)[0-9a-f]+$/.test(name)
  await over('ours', dataDir, {}, async port => {
    assert.deepEqual(await dumpTree(port), expected)
    await until('a new snapshot', () => readdirSync(join(dataDir, 'version-2')).some(isNewSnapshot))
  })
  assert.deepEqual(await over('apache', dataDir, {}, dumpTree), expected)
})
