/** Keys of zoo.cfg reach the parts of a member, standalone and in an ensemble. */
import { deepEqual, equal, ok, partialDeepStrictEqual, rejects } from 'node:assert/strict'
import { Readable } from 'node:stream'
import { type TestContext, test } from 'node:test'
import { digestId } from '../lib/wire/digest-id.ts'
import { zxid } from '../lib/wire/ids.ts'
import { CreateMode, OpCode, Perms } from '../lib/wire/opcodes.ts'
import { requestOf } from '../lib/wire/records/operations.ts'
import { utf8Bytes } from '../lib/wire/utf8.ts'
import { OWN_COMMANDS } from './admin/own-commands.ts'
import { systemHash } from './io/hash.ts'
import { healthPage } from './io/http/health-pages.ts'
import { configOf, HOST, ONLY_VOTER, openServer, smallDisk, until } from './io/testing/server.ts'
import { TestClient } from './pipeline/testing/client.ts'
import type { Keys, TestMember } from './pipeline/testing/member.ts'
import type { Server } from './server.ts'
import type { MemoryDisk } from './storage/memory-disk.ts'

const JAAS =
  'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="a" user_bob="b"; };'

async function start(t: TestContext, keys: Keys, disk: MemoryDisk = smallDisk()) {
  const server = await openServer(configOf(keys, JAAS), { disk })
  let stopped: Promise<void> | undefined
  const stop = () => {
    for (const connection of server.pipeline.connections) connection.close('the test ends')
    return (stopped ??= server.stop())
  }
  t.after(stop)
  await server.serve()
  const client = await connect(server)
  const files = (prefix: string) => disk.paths.filter(path => path.startsWith(prefix))
  return { server, client, disk, files, stop }
}

async function connect({ pipeline }: Server): Promise<TestClient> {
  await until(() => pipeline.isServing)
  const member = { pipeline, database: pipeline.database, durableZxid: zxid(2n ** 60n) }
  const client = new TestClient(member as unknown as TestMember, HOST, 1, false)
  client.attach({ timeOut: 60_000 })
  await until(() => client.session !== undefined)
  return client
}

async function succeed(client: TestClient, xid: number): Promise<void> {
  await until(() => client.replies.at(-1)?.xid === xid)
  equal(client.last.err, 0)
}

async function write(client: TestClient, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await succeed(client, client.setData('/', new Uint8Array(2000)))
}

function namesOf({ pipeline }: Server): string[] {
  const { tree } = pipeline.database
  return tree
    .childNames(tree.find('/'))
    .filter(name => name !== 'zookeeper')
    .sort()
}

/** A copy, because the member goes on writing to its disk until it is stopped. */
function afterPowerLoss(disk: MemoryDisk): MemoryDisk {
  const copy = smallDisk()
  disk.crash()
  for (const path of disk.paths) copy.poke(path, disk.peek(path))
  return copy
}

for (const [mode, own] of [
  ['standalone', {}],
  ['in an ensemble', ONLY_VOTER],
] as const) {
  const keys = { ...own, dataLogDir: '/log' }

  test(`${mode}, an acknowledged write and its session survive a power loss`, async t => {
    const { client, disk, files } = await start(t, keys)
    await succeed(client, client.create('/lock', null, CreateMode.ephemeral))
    deepEqual([files('/log/version-2/log.').length, files('/data/version-2/log.')], [1, []])
    const { server } = await start(t, keys, afterPowerLoss(disk))
    deepEqual(namesOf(server), ['lock'])
    equal(server.pipeline.sessions.global.get(client.session!)?.timeoutMs, 60_000, 'it can expire')
  })

  test(`${mode}, the log follows forceSync, preAllocSize and txnLogSizeLimitInKb`, async t => {
    const disk = smallDisk()
    const { mock } = t.mock.method(disk, 'openLog')
    const settings = { forceSync: 'no', preAllocSize: 16, txnLogSizeLimitInKb: 20 }
    const { client, files } = await start(t, { ...keys, ...settings }, disk)
    await write(client, 1)
    const [path, flags] = mock.calls[0]!.arguments
    deepEqual([flags.sync, Math.floor(disk.peek(path).length / 1024)], [false, 16])
    await write(client, 13)
    equal(files('/log/version-2/log.').length, 2)
  })

  for (const limit of [{ snapCount: 4 }, { snapSizeLimitInKb: 8 }]) {
    test(`${mode}, ${Object.keys(limit).join()} causes snapshots, which are purged`, async t => {
      const { server, client, files } = await start(t, {
        ...keys,
        ...limit,
        'snapshot.compression.method': 'snappy',
        'autopurge.purgeInterval': 1,
        'autopurge.snapRetainCount': 4,
      })
      for (let i = 0; i < 45; i++) {
        await write(client, 1)
        await until(() => !server.snapshots.isWriting)
      }
      const endings = files('/data/version-2/snapshot.').map(path => path.split('.').at(-1))
      deepEqual(endings, Array(4).fill('snappy'))
      ok([4, 5].includes(files('/log/version-2/log.').length), 'a log for each snapshot')
    })
  }

  test(`${mode}, a restore replaces the tree for good, and zxids go on rising`, async t => {
    const { server, client, disk, stop } = await start(t, keys)
    await succeed(client, client.create('/saved'))
    const backup = disk.peek((await server.snapshots.take()).path)
    await succeed(client, client.create('/dropped'))
    await rejects(server.view.snapshots.restore(Readable.from([backup.subarray(0, 99)])))
    deepEqual(namesOf(server), ['dropped', 'saved'])

    await server.view.snapshots.restore(Readable.from([backup]))
    ok(server.pipeline.database.lastZxid > client.last.zxid)
    equal(client.isOpen, false)
    equal(server.pipeline.sessions.global.get(client.session!), undefined, 'its session has ended')
    const next = await connect(server)
    await succeed(next, next.create('/later'))
    await stop()
    deepEqual(namesOf((await start(t, keys, afterPowerLoss(disk))).server), ['later', 'saved'])
  })

  test(`${mode}, sasl.rootUsers get a new tree, but not one that was used`, async t => {
    const withUsers = {
      ...keys,
      'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'sasl.rootUsers': 'ann,bob',
    }
    const owners = (
      {
        pipeline: {
          database: { tree },
        },
      }: Server,
      path: string,
    ) => tree.acl(tree.find(path)).map(({ id, perms }) => `${id.scheme}:${id.id}:${perms}`)
    const { server } = await start(t, withUsers)
    for (const path of ['/', '/zookeeper', '/zookeeper/quota']) {
      deepEqual(owners(server, path), ['sasl:ann:31', 'sasl:bob:31'])
    }
    const { client, disk, stop } = await start(t, keys)
    client.create('/used')
    await succeed(client, client.delete('/used'))
    await stop()
    deepEqual(owners((await start(t, withUsers, disk)).server, '/'), ['world:anyone:31'])
  })

  test(`${mode}, silent sessions and TTL znodes expire`, async t => {
    const { server, client } = await start(t, {
      ...keys,
      tickTime: 20,
      maxSessionTimeout: 60_000,
      extendedTypesEnabled: true,
      'znode.container.checkIntervalMs': 10,
    })
    const acl = [{ perms: Perms.all, scheme: 'world', id: 'anyone' }]
    const ttl = requestOf('createTtl', { path: '/ttl', data: null, acl, flags: 5, ttl: 1n })
    client.ask(ttl.type, ttl.write)
    client.create('/lock', null, CreateMode.ephemeral)
    await succeed(client, client.create('/kept'))
    new TestClient(client.member, HOST, 2, false).reattach(client.session!, { timeOut: 40 })
    await until(() => namesOf(server).join() === 'kept')
  })

  test(`${mode}, a failed write of the log is fatal and never acknowledged`, async t => {
    const [disk, onFatal] = [smallDisk(), t.mock.fn()]
    const server = await openServer(configOf(keys), { disk, onFatal })
    t.after(() => server.stop().catch(() => undefined))
    await server.serve()
    const client = await connect(server)
    disk.broken.add(disk.paths.find(path => path.includes('/log.'))!)
    client.create('/lost')
    await until(() => onFatal.mock.callCount() > 0)
    client.cut()
    deepEqual([client.replies, namesOf(server)], [[], []])
  })
}

test('a standalone member that has lost its log volume does not start', async t => {
  const { client, disk, stop } = await start(t, { dataLogDir: '/log' })
  await write(client, 1)
  await stop()
  await disk.removeDir('/log')
  await rejects(openServer(configOf({ dataLogDir: '/log' }), { disk }), /0x2 were acknowledged/)
})

test('only the first leader of restored data closes the sessions that it finds', async t => {
  for (const [restoredEpoch, left] of [
    ['1', []],
    ['0', ['lock']],
  ] as const) {
    const { client, disk, stop } = await start(t, ONLY_VOTER)
    await succeed(client, client.create('/lock', null, CreateMode.ephemeral))
    await stop()
    disk.poke('/data/version-2/restoredEpoch', utf8Bytes(restoredEpoch))
    deepEqual(namesOf((await start(t, ONLY_VOTER, disk)).server), left)
  }
})

test('an administrator needs every permission on the root, and from afar a proof', async t => {
  const { server, client } = await start(t, {})
  const verdict = (scheme: string, auth: string, isLocal: boolean) =>
    server.view.authorizeOnRoot(scheme, auth, { address: HOST, port: 1, isLocal })
  equal(verdict('digest', 'ann:right', true), 'authorized')
  equal(verdict('digest', 'ann:right', false), 'unproven')
  equal(verdict('ip', '', false), 'unproven')
  equal(verdict('x509', '', true), 'unauthenticated')

  client.connection.addId({ scheme: 'super', id: '' })
  const id = digestId(systemHash, 'SHA1', utf8Bytes('ann:right'))
  for (const missing of [Perms.read, Perms.write, Perms.create, Perms.delete, Perms.admin, 0]) {
    const acl = [{ scheme: 'digest', id, perms: Perms.all & ~missing }]
    const request = requestOf('setAcl', { path: '/', acl, version: -1 })
    await succeed(client, client.ask(request.type, request.write))
    equal(verdict('digest', 'ann:right', false), missing === 0 ? 'authorized' : 'denied')
  }
  equal(verdict('digest', 'ann:wrong', true), 'denied')
})

test('snapshot and restore are switched off one by one', async () => {
  const names = ['admin.snapshot', 'admin.restore', 'serializeLastProcessedZxid']
  for (const off of names) {
    const keys = { [`${off}.enabled`]: false, 'admin.rateLimiterIntervalInMS': 77 }
    const { snapshots: on } = (await openServer(configOf(keys))).view
    deepEqual(
      [on.isSnapshotEnabled, on.isRestoreEnabled, on.isRestorable, on.rateLimiterIntervalMs],
      [...names.map(name => name !== off), 77],
    )
  }
})

test('a TLS handshake frees its place whether it succeeds or fails', async () => {
  const server = await openServer(configOf({ 'netty.server.outstandingHandshake.limit': 2 }))
  const begin = () => server.beginHandshake({ secure: true }, HOST)
  deepEqual([begin(), begin(), begin()], [true, true, false])
  for (const isAccepted of [true, false]) {
    server.endHandshake(isAccepted)
    deepEqual([begin(), begin()], [true, false])
  }
  equal(server.metrics.unsuccessful_handshake.value, 1)
})

test('a member is ready while it serves, unless it is withdrawn or read-only', async t => {
  const { view, pipeline } = (await start(t, ONLY_VOTER)).server
  const ready = () => healthPage('/ready', view, undefined)?.status
  deepEqual([view.mode(), ready()], ['leader', 200])
  view.withdraw(600_000)
  equal(ready(), 503)
  view.withdraw(0)
  equal(ready(), 200)
  pipeline.role = 'readOnly'
  equal(ready(), 503)
  pipeline.role = 'leader'
  equal(healthPage('/ready', (await openServer(configOf(ONLY_VOTER))).view, undefined)?.status, 503)
})

test('monitoring sees each figure and setting under its own name', async t => {
  const keys = { ...ONLY_VOTER, dataLogDir: '/log', maxClientCnxns: 9, minSessionTimeout: 77 }
  const { server, client } = await start(t, keys)
  const { view } = server
  for (const path of ['/a', '/b']) client.create(path, null, CreateMode.ephemeral)
  for (const path of ['/a', '/b', '/c']) client.read(OpCode.exists, path, true)
  await succeed(client, client.read(OpCode.getChildren, '/', true))
  partialDeepStrictEqual(view.treeCounts(), { nodeCount: 7, ephemeralCount: 2, watchCount: 4 })
  deepEqual(view.watchSummary(), { connectionCount: 1, pathCount: 3, watchCount: 3 })
  deepEqual(view.sessionCounts(), { global: 1, local: 0 })
  deepEqual(
    [view.ephemerals(), view.watchesBySession(), view.childWatchesBySession()].map(groups =>
      [...groups]
        .flatMap(([, paths]) => [...paths])
        .sort()
        .join(),
    ),
    ['/a,/b', '/a,/b,/c', '/'],
  )
  partialDeepStrictEqual(view.outlook(), {
    isPurging: false,
    mostWatches: { count: 4 },
    mostEphemerals: { count: 2 },
  })
  partialDeepStrictEqual(view.configuration(), {
    dataDir: '/data/version-2',
    dataLogDir: '/log/version-2',
    maxClientConnections: 9,
    minSessionTimeoutMs: 77,
    maxSessionTimeoutMs: 60_000,
    serverId: 1,
  })
})

test('recover passes its voters on, but not with a stale token or a malformed list', async t => {
  const { view } = (await start(t, ONLY_VOTER)).server
  const { mock } = t.mock.method(view, 'recover', async () => undefined)
  for (const [query, status] of [
    ['voters=x', 400],
    ['token=stale', 409],
    ['voters=1,3', 200],
  ] as const) {
    const outcome = await OWN_COMMANDS.get('recover')!(view, new Map(new URLSearchParams(query)))
    equal(outcome.status, status, query)
  }
  deepEqual(
    mock.calls.map(call => call.arguments),
    [[[1, 3]]],
  )
})
