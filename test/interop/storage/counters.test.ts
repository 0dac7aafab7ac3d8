/** Both servers start from a snapshot whose counters are just below their limits. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { acl, Client, ok } from '../harness/client.ts'
import { dumpTree, over } from './disk.ts'
import { aclOf, dataDirWith, type StoredZnode } from './handmade-snapshots.ts'
import { command, WITH_ADMIN } from './remedies.ts'

const INT_MAX = 2 ** 31 - 1

void test('the counters that clients see pass their limits as in Apache', async t => {
  const znodes: readonly StoredZnode[] = [
    { path: '/highest', version: INT_MAX - 1, aversion: INT_MAX - 1, created: INT_MAX - 2 },
    // The cversion that clients see wraps at half of the created children.
    { path: '/around-zero', version: -3, aversion: -3, created: 2 ** 30 - 2 },
  ]
  const play = async (port: number): Promise<readonly string[]> => {
    const client = await Client.connect(port)
    const lines: string[] = []
    for (const { path } of znodes) {
      for (let i = 0; i < 5; i++) {
        const before = ok(await client.exists(path))
        const answers = [
          await client.setData(path, 'x', before.version),
          await client.setAcl(path, [acl(31, 'world', 'anyone')], before.aversion),
          await client.create(`${path}/s-`, { flags: CreateMode.persistentSequential }),
          await client.create(`${path}/${i}`),
          await client.delete(`${path}/${i}`),
        ]
        const { version, aversion, cversion } = ok(await client.exists(path))
        const children = ok(await client.getChildren(path)).toSorted()
        lines.push([answers.map(({ err }) => err), version, aversion, cversion, children].join(' '))
      }
    }
    await client.close()
    return lines
  }
  const ours = await over('ours', dataDirWith(t, znodes), {}, play)
  assert.match(ours.join(), /-2147483648 -2147483648/)
  // Apache disagrees with its own digest once the count of created children has stopped.
  const jvm = { 'zookeeper.digest.enabled': false }
  assert.deepEqual(ours, await over('apache', dataDirWith(t, znodes), { jvm }, play))
})

void test("a standalone server's zxid carries into its upper half, as in Apache", async t => {
  const dataDir = dataDirWith(t, [], 2n ** 32n - 3n)
  await over('ours', dataDir, {}, async port => {
    const client = await Client.connect(port)
    for (const zxid of [2n ** 32n - 1n, 2n ** 32n, 2n ** 32n + 1n]) {
      assert.equal((await client.create(`/${zxid}`)).zxid, zxid)
    }
    await client.close()
  })
  const tree = await over('ours', dataDir, {}, dumpTree)
  assert.equal(tree.filter(line => line.startsWith('/429496729')).length, 3)
  assert.deepEqual(await over('apache', dataDir, {}, dumpTree), tree)
})

void test('znodes keep their ACLs beyond 2^31 ids, through restarts and a return to Apache', async t => {
  const old = [2n ** 31n - 2n, 2n ** 32n - 1n, 2n ** 40n].map(id => ({ path: `/${id}`, aclId: id }))
  const dataDir = dataDirWith(t, old)
  const paths = old.map(({ path }) => path)
  for (const kind of ['apache', 'ours', 'ours', 'apache'] as const) {
    await over(kind, dataDir, { cfg: WITH_ADMIN }, async (port, adminPort) => {
      const client = await Client.connect(port)
      for (let i = 0; i < 3; i++) {
        const path = `/n${paths.length}`
        const list = aclOf(path).map(({ perms, id }) => acl(perms, id.scheme, id.id))
        ok(await client.create(path, { acl: list }))
        paths.push(path)
      }
      for (const path of paths) {
        const ids = ok(await client.getAcl(path)).acl?.map(entry => entry.id)
        assert.deepEqual(ids, ['anyone', `${path}:hash`], `${path} on ${kind}`)
      }
      await client.close()
      if (kind === 'ours')
        assert.equal((await command({ adminPort }, 'snapshot?streaming=false')).status, 200)
    })
  }
})
