/** Work that needs many requests, while other clients write or ACLs are in the way. */

import { deepEqual, equal, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { startServer } from '../../node/io/dev/testing.ts'
import { oldMemberQueries } from '../migration/io/questions.ts'
import { parseServerAddresses } from '../migration/survey.ts'
import { countDeletable, deleteSubtree, deleteUnchanged } from '../subtree/delete.ts'
import { printExport } from '../subtree/export-file.ts'
import { listedPaths, readSubtree, subtreePaths } from '../subtree/paths.ts'
import { readZnodes } from '../subtree/read.ts'
import { BATCH_BYTES, mapConcurrently, splitIntoBatches } from '../subtree/requests.ts'
import { lowestCounterAfter, raiseSequenceCounters } from '../subtree/sequence.ts'
import { connect, digestAcl, OPEN, op, Perms, ZkError } from './index.ts'

const server = await startServer()
const root = await connect(server.connectString)
after(async () => {
  await root.close()
  await server.stop()
})

/** A client with a new chroot that has these znodes. */
async function tree(...paths: readonly string[]) {
  const zk = root.withChroot((await root.create('/tree', null, { sequential: true })).path)
  await zk.multi(paths.map(path => op.create(path)))
  return zk
}

const without = (perms: number) => [{ perms: Perms.all & ~perms, scheme: 'world', id: 'anyone' }]

test('a subtree is listed in order, down to the given depth', async () => {
  const zk = await tree('/b', '/b/x', '/a', '/a/y', '/a/y/z')
  deepEqual(listedPaths(await readSubtree({ zk }, '/')), [
    '/',
    '/a',
    '/b',
    '/a/y',
    '/a/y/z',
    '/b/x',
  ])
  deepEqual(subtreePaths(await readSubtree({ zk }, '/', { depth: 1 })), ['/', '/a', '/b'])
  await rejects(readSubtree({ zk }, '/missing'), { code: 'noNode' })
})

test('nothing is deleted unless the user may delete everything, and confirms it', async () => {
  for (const [path, lacking] of [
    ['/', Perms.delete],
    ['/t/b', Perms.delete],
    ['/t/b', Perms.read],
  ] as const) {
    const zk = await tree('/t', '/t/a', '/t/b', '/t/b/c')
    await rejects(
      deleteSubtree({ zk }, '/t', { confirm: count => Promise.reject(new Error(`not ${count}`)) }),
      /not 4/,
    )
    await zk.setAcl(path, without(lacking))
    await rejects(deleteSubtree({ zk }, '/t', { batchSize: 1 }), /nothing was deleted/)
    equal(await zk.getAllChildrenNumber('/'), 4)
  }
  for (const top of ['/', '/quota', '/config'])
    await rejects(countDeletable({ zk: root.withChroot('/zookeeper') }, top), /cannot be deleted/)
})

test('a deletion reaches long lists, long paths and unreadable leaves, in batches', async t => {
  const long = Array.from({ length: 5 }, (_, i) => `/t/${String(i).repeat(4000)}`)
  const zk = await tree('/t', '/t/secret', ...long, `${long[0]}/a`, `${long[0]}/a/b`)
  await zk.setAcl('/t/secret', without(Perms.read))
  const multi = t.mock.method(zk, 'multi').mock
  equal(
    await deleteSubtree({ zk }, '/t', { batchSize: 4, confirm: async () => multi.resetCalls() }),
    9,
  )
  deepEqual(
    multi.calls.map(call => call.arguments[0].length),
    [4, 4, 1],
  )
})

test('a deletion outlasts the changes of others, and admits that an answer was lost', async t => {
  const zk = await tree('/t', '/t/taken', '/u')
  const other = root.withChroot(zk.chroot)
  const multi = t.mock.method(zk, 'multi').mock
  multi.mockImplementationOnce(async ops => {
    await other.multi([op.delete('/t/taken'), op.create('/t/new')])
    return await other.multi(ops)
  })
  deepEqual([await deleteSubtree({ zk }, '/t'), await zk.exists('/t')], [2, undefined])
  multi.mockImplementationOnce(() =>
    Promise.reject(
      new ZkError(
        'connectionLoss',
        { operation: 'multi', path: undefined },
        { mayHaveHappened: true },
      ),
    ),
  )
  await rejects(deleteSubtree({ zk }, '/u'), /at least 0 of 1/)
})

test('another version protects a subtree', async () => {
  const zk = await tree('/t', '/t/a')
  const remove = (version: number) =>
    deleteUnchanged(
      { zk },
      [
        { path: '/t', version },
        { path: '/t/a', version: 0 },
      ],
      String,
      '',
    )
  await rejects(zk.delete('/t', { recursive: true, version: 1 }), { code: 'badVersion' })
  await rejects(remove(1), /Another client has changed \/t;/)
  await remove(0)
  equal(await zk.exists('/t'), undefined)
})

test('an export has data, ACLs, counters and quotas, and reports what it leaves out', async () => {
  const zk = await tree('/t', '/t/denied', '/t/hidden', '/t/hidden/child')
  await zk.create('/t/bytes', Uint8Array.of(255), { acl: without(Perms.write) })
  await zk.create('/t/lock', null, { mode: 'ephemeral' })
  await zk.setAcl('/t/denied', without(Perms.read))
  await zk.setAcl('/t/hidden', [...without(Perms.admin), digestAcl('a', 'b')])
  await zk.setQuota('/t/bytes', { count: 7 })
  const leftOut: string[] = []
  const skip = (line: string) => void leftOut.push(line)
  const read = (top: string) =>
    json(printExport(top, readZnodes({ zk, skip, note: skip, progress: () => {} }, top, skip)))
  const acl = (perms: string) => [{ scheme: 'world', id: 'anyone', perms }]
  deepEqual(await read('/t'), {
    format: 'zk-export-1',
    path: '/t',
    znodes: [
      { path: '/', data: null, acl: acl('cdrwa'), sequence: 4 },
      { path: '/bytes', base64: '/w==', acl: acl('cdra'), quota: { count: 7 } },
    ],
  })
  deepEqual(leftOut, ['/t/denied', '/t/hidden', '/t/lock'])
  await rejects(read('/t/hidden'), /partly hidden/)
})

test('a sequence counter is raised exactly, never lowered, and leaves no child', async () => {
  const zk = await tree('/a')
  for (const wanted of [5, 2]) await raiseSequenceCounters({ zk }, new Map([['/', wanted]]))
  await zk.create('/n', null, { sequential: true })
  deepEqual((await zk.getChildren('/')).children.toSorted(), ['a', 'n0000000005'])
  deepEqual(['/n0000000005', '/1700000000', '/n5'].map(lowestCounterAfter), [6, 0, 0])
})

test('batches respect both limits, and keep every item in order', async () => {
  deepEqual(
    splitIntoBatches([1, 1, 1, 9, 6, 5, 20], 2, n => (n * BATCH_BYTES) / 10),
    [[1, 1], [1, 9], [6], [5], [20]],
  )
  const items = Array.from({ length: 401 }, (_, i) => i)
  deepEqual(await mapConcurrently(items, async i => i), items)
})

test('a quota is replaced as a whole, and deleted without its neighbour', async () => {
  const zk = await tree('/a', '/b')
  for (const path of ['/a', '/b']) await zk.setQuota(path, { count: 5 })
  const limits = { bytes: 0, countHardLimit: 2, byteHardLimit: 3 }
  await zk.setQuota('/b', limits)
  await zk.deleteQuota('/a')
  deepEqual(
    [await zk.getQuota('/a'), await zk.getQuota('/b')],
    [undefined, { limits, usage: { count: 1, bytes: 0 } }],
  )
  await zk.deleteQuota('/b')
  equal(await root.exists(`/zookeeper/quota${zk.chroot}`), undefined)
})

test('an update begins again if another client creates, changes or deletes the znode', async () => {
  const zk = await tree('/t')
  const rivals = [op.create('/a', 'created'), op.setData('/a', 'changed'), op.delete('/a')]
  const seen: unknown[] = []
  const acl = without(Perms.admin)
  await zk.update(
    '/a',
    async current => {
      seen.push(current?.text)
      if (rivals.length > 0) await zk.multi(rivals.splice(0, 1))
      return 'own'
    },
    { acl },
  )
  deepEqual(
    [seen, (await zk.getAcl('/a')).acl],
    [[undefined, 'created', 'changed', undefined], acl],
  )
})

test('all missing parents get the ACL, unless it permits no children', async () => {
  for (const lacking of [Perms.write, Perms.create]) {
    const zk = await tree('/t')
    const acl = without(lacking)
    await zk.createOrSet('/a/b/c', null, { parents: true, acl })
    deepEqual(
      [(await zk.getAcl('/a')).acl, (await zk.getAcl('/a/b/c')).acl],
      [lacking === Perms.create ? OPEN : acl, acl],
    )
  }
})

test('a migration finds out permissions and settings without changing the configuration', async t => {
  const answers: Record<string, object> = {
    '/commands/initial_configuration': { initial_configuration: ' a.b = 1 \n#c=2\nd=3' },
    '/commands/system_properties': { 'zookeeper.d': '4' },
    '/commands/configuration': {},
  }
  const admin = createServer(({ url = '' }, response) => response.end(JSON.stringify(answers[url])))
  await once(admin.listen(0, '127.0.0.1'), 'listening')
  t.after(() => admin.close())
  const skipping = await startServer({
    config: {
      skipACL: 'yes',
      tickTime: 500,
      maxSessionTimeout: 70_000,
      '4lw.commands.whitelist': 'conf',
    },
  })
  t.after(() => skipping.stop())
  const ask = oldMemberQueries({})
  const settingsOf = ({ connectString }: typeof server) =>
    ask.settings(parseServerAddresses(connectString)[0]!, (admin.address() as AddressInfo).port)
  deepEqual(await settingsOf(skipping), {
    mayReconfig: true,
    skipsAcl: true,
    isOfPravega: false,
    tickTimeMs: 500,
    hasAllKeys: true,
    keys: new Map(Object.entries({ 'a.b': '1', d: '4' })),
    moreKeys: new Map(Object.entries({ maxClientCnxns: '0', minSessionTimeout: '1000' })),
  })
  deepEqual(await ask.session(parseServerAddresses(skipping.connectString)[0]!), {
    config: '',
    maxSessionTimeoutMs: 70_000,
  })
  await using zk = await connect(skipping.connectString)
  equal((await zk.getConfig()).stat.mzxid, 0n)
  await root.create('/zookeeper-operator')
  const { mayReconfig, skipsAcl, isOfPravega } = await settingsOf(server)
  deepEqual([mayReconfig, skipsAcl, isOfPravega], [false, false, true])
})
