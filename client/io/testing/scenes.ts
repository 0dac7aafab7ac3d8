/** Typical uses of a client. The same tests run with our members and Apache's. */
import assert from 'node:assert/strict'
import {
  CREATOR_ONLY,
  connect,
  digestAcl,
  MultiError,
  OPEN,
  op,
  Perms,
  type WatchEvent,
  type ZkClient,
  ZkError,
} from '../index.ts'
import { PORTABLE_SCENES } from './portable-scenes.ts'
import { type Connect, fails, type Scenes, type Stage } from './scene-helpers.ts'

async function everyKind({ connect, zk, root }: Stage): Promise<void> {
  const { path, stat } = await zk.create(`${root}/plain`, 'x')
  assert.equal(path, `${root}/plain`)
  assert.equal(stat.dataLength, 1)
  const numbered = await zk.create(`${root}/n-`, null, { sequential: true })
  assert.equal(numbered.path, `${root}/n-0000000001`)
  const nameless = await zk.create(`${root}/`, null, { sequential: true, mode: 'ephemeral' })
  assert.equal(nameless.path, `${root}/0000000002`)
  assert.equal(nameless.stat.ephemeralOwner, zk.session?.id)
  await zk.create(`${root}/container`, null, { mode: 'container' })
  await zk.create(`${root}/ttl`, null, { ttlMs: 100_000 })
  const last = await zk.create(`${root}/ttl-`, null, { ttlMs: 100_000, sequential: true })
  assert.equal(last.path, `${root}/ttl-0000000005`)
  assert.deepEqual(await zk.getEphemerals(), [nameless.path])
  assert.equal(await zk.getAllChildrenNumber(root), 6)
  const wrong = { mode: 'container', sequential: true } as const
  await fails(zk.create(`${root}/x`, null, wrong), 'badArguments')
  await fails(zk.create(`${root}/x`, null, { mode: 'ephemeral', ttlMs: 1 }), 'badArguments')
  await fails(zk.create(`${root}/x`, null, { ttlMs: 0 }), 'badArguments')
  // Ephemeral znodes are deleted with their session.
  const other = await connect()
  await zk.close()
  assert.equal(await other.exists(nameless.path), undefined)
  const { children } = await other.getChildren(root)
  assert.deepEqual([...children].sort(), [
    'container',
    'n-0000000001',
    'plain',
    'ttl',
    'ttl-0000000005',
  ])
}

async function dataAndErrors({ zk, root }: Stage): Promise<void> {
  const path = `${root}/data`
  const text = 'Grüße 😀'
  await zk.create(path, text)
  const first = await zk.getData(path)
  assert.equal(first.text, text)
  assert.deepEqual(first.data, new Uint8Array(new TextEncoder().encode(text)))
  const stat = await zk.setData(path, Uint8Array.of(0, 255), { version: 0 })
  assert.equal(stat.version, 1)
  assert.deepEqual((await zk.getData(path)).data, Uint8Array.of(0, 255))
  await zk.setData(path, null)
  assert.equal((await zk.getData(path)).data, null)
  await zk.setData(path, '')
  assert.deepEqual((await zk.getData(path)).data, new Uint8Array(0))
  const stale = await fails(zk.setData(path, 'x', { version: 1 }), 'badVersion')
  assert.equal(stale.path, path)
  assert.equal(stale.operation, 'setData')
  assert.equal(stale.mayHaveHappened, false)
  assert.equal(
    stale.message,
    `setData ${path}: the version of the znode does not match the expected version (badVersion)`,
  )
  await fails(zk.create(path), 'nodeExists')
  await fails(zk.delete(root), 'notEmpty')
  await fails(zk.delete(path, { version: 7 }), 'badVersion')
  await zk.delete(path)
  await fails(zk.getData(path), 'noNode')
  const orphan = await fails(zk.create(`${path}/b`), 'noNode')
  assert.equal(orphan.message, `create ${path}/b: the parent ${path} does not exist (noNode)`)
  assert.equal(await zk.exists(path), undefined)
  await fails(zk.getData('relative'), 'badArguments')
  await zk.sync(root)
}

async function several({ zk, root }: Stage): Promise<void> {
  const [created, , numbered, stat, gone] = await zk.multi([
    op.create(`${root}/a`, 'x'),
    op.check(`${root}/a`, 0),
    op.create(`${root}/n-`, null, { sequential: true, mode: 'ephemeral' }),
    op.setData(`${root}/a`, 'yy'),
    op.delete(`${root}/n-0000000001`),
  ])
  assert.equal(created.path, `${root}/a`)
  assert.equal(numbered.path, `${root}/n-0000000001`)
  assert.equal(stat.dataLength, 2)
  assert.equal(gone, undefined)
  const error = await fails(
    zk.multi([op.setData(`${root}/a`, 'z'), op.delete(`${root}/none`), op.delete(`${root}/a`)]),
    'noNode',
  )
  assert.ok(error instanceof MultiError)
  assert.deepEqual([error.index, error.operation, error.path], [1, 'delete', `${root}/none`])
  const [data, children, missing] = await zk.multiRead([
    op.getData(`${root}/a`),
    op.getChildren(root),
    op.getData(`${root}/none`),
  ])
  assert.ok(!(data instanceof ZkError) && data.text === 'yy')
  assert.deepEqual(children, ['a'])
  assert.ok(missing instanceof ZkError && missing.code === 'noNode')
  assert.deepEqual(await zk.multi([]), [])
}

async function identities({ connect, zk, root }: Stage): Promise<void> {
  const bob = await connect({ auth: [{ scheme: 'digest', auth: 'bob:secret' }] })
  await bob.create(`${root}/bob`, 'x', { acl: CREATOR_ONLY })
  const refused = await fails(zk.getData(`${root}/bob`), 'noAuth')
  assert.equal(refused.path, `${root}/bob`)
  await zk.addAuth('digest', 'bob:secret')
  const { acl } = await zk.getAcl(`${root}/bob`)
  assert.deepEqual(acl, [digestAcl('bob', 'secret')])
  assert.throws(() => digestAcl('bob', undefined as unknown as string), { code: 'badArguments' })
  const readable = [...acl, { perms: Perms.read, scheme: 'world', id: 'anyone' }]
  const stat = await zk.setAcl(`${root}/bob`, readable, { version: 0 })
  assert.equal(stat.aversion, 1)
  await fails(zk.setAcl(`${root}/bob`, OPEN, { version: 0 }), 'badVersion')
  const users = (await zk.whoAmI()).map(({ scheme, user }) => `${scheme}:${user}`)
  assert.deepEqual(users.sort(), ['digest:bob', 'ip:127.0.0.1'])
}

async function quotas({ zk, root }: Stage): Promise<void> {
  assert.equal(await zk.getQuota(root), undefined)
  await zk.create(`${root}/a`, 'xyz')
  await zk.setQuota(root, { count: 5, byteHardLimit: 100 })
  const quota = { limits: { count: 5, byteHardLimit: 100 }, usage: { count: 2, bytes: 3 } }
  assert.deepEqual(await zk.getQuota(root), quota)
  await zk.setQuota(root, { bytes: 7 })
  assert.deepEqual((await zk.getQuota(root))?.limits, { bytes: 7 })
  await zk.deleteQuota(root)
  assert.equal(await zk.getQuota(root), undefined)
  assert.equal(await zk.exists(`/zookeeper/quota${root}`), undefined)
  await fails(zk.setQuota(`${root}/none`, {}), 'noNode')
}

/** Events in the order of arrival, without the parts that differ between runs. */
class Events {
  readonly seen: string[] = []
  readonly note = ({ type, path }: WatchEvent): void => void this.seen.push(`${type} ${path}`)
}

async function oneShot({ zk, root }: Stage): Promise<void> {
  const events = new Events()
  const path = `${root}/a`
  await zk.exists(path, { watch: events.note })
  await zk.create(path)
  assert.deepEqual(events.seen.splice(0), [`created ${path}`])
  await zk.getData(path, { watch: events.note })
  await zk.getChildren(path, { watch: events.note })
  await zk.create(`${path}/b`)
  await zk.setData(path, 'x')
  await zk.setData(path, 'y')
  assert.deepEqual(events.seen.splice(0), [`childrenChanged ${path}`, `dataChanged ${path}`])
  // A failed request sets no watch.
  await fails(zk.getData(`${root}/none`, { watch: events.note }), 'noNode')
  await zk.create(`${root}/none`)
  assert.deepEqual(events.seen, [])
}

async function persistentWatches({ zk, root }: Stage): Promise<void> {
  const events = new Events()
  const own = await zk.addWatch(root, { watch: events.note })
  const all = await zk.addWatch(root, { recursive: true })
  await zk.create(`${root}/a`)
  await zk.create(`${root}/a/b`)
  await zk.setData(`${root}/a/b`, 'x')
  await zk.delete(`${root}/a/b`)
  const seen: string[] = []
  for await (const { type, path, zxid } of all) {
    assert.ok(zxid === undefined || zxid > 0n)
    if (seen.push(`${type} ${path}`) === 4) break
  }
  const below = `${root}/a/b`
  const events4 = [`created ${root}/a`, `created ${below}`, `dataChanged ${below}`]
  assert.deepEqual(seen, [...events4, `deleted ${below}`])
  assert.deepEqual(events.seen.splice(0), [`childrenChanged ${root}`])
  await own.close()
  await zk.create(`${root}/c`)
  assert.deepEqual(events.seen, [])
  await fails(zk.removeWatches(root, 'any'), 'noWatcher')
  const last = await zk.addWatch(root)
  await zk.removeWatches(root, 'persistent')
  assert.deepEqual(await last.next(), { done: true, value: undefined })
}

/** Invalid arguments that JavaScript allows. They must not affect other requests. */
async function nonsense({ zk, root }: Stage): Promise<void> {
  const before = zk.getData(root)
  const any = zk as unknown as Record<string, (...given: unknown[]) => Promise<unknown>>
  await fails(any['setData']!(root, 5), 'badArguments')
  await fails(any['setData']!(root), 'badArguments')
  await fails(any['create']!(`${root}/a`, new DataView(new ArrayBuffer(1))), 'badArguments')
  await fails(any['getData']!(undefined), 'badArguments')
  await fails(any['setAcl']!(root, [{ perms: 31 }]), 'badArguments')
  await fails(any['delete']!(root, { version: 1n }), 'badArguments')
  await fails(any['delete']!(root, { version: 0.5 }), 'badArguments')
  await fails(any['getData']!(root, { watch: true }), 'badArguments')
  await fails(any['addWatch']!(root, { watch: true }), 'badArguments')
  await fails(any['removeWatches']!(root, 'all'), 'badArguments')
  await fails(any['setQuota']!(root, { count: 'many' }), 'badArguments')
  await fails(any['addAuth']!(undefined, 'bob:secret'), 'badArguments')
  assert.equal((await before).data, null)
  assert.equal((await zk.getData(root)).stat.version, 0)
}

async function following({ connect, zk, root }: Stage): Promise<void> {
  const reader = await connect()
  const path = `${root}/a`
  const values: (string | undefined)[] = []
  const changes = [
    async () => zk.create(path, 'one'),
    async () => zk.setData(path, 'two'),
    async () => zk.delete(path),
    async () => reader.close(),
  ]
  for await (const value of reader.follow(path)) {
    values.push(value?.text)
    await changes.shift()?.()
  }
  assert.deepEqual(values, [undefined, 'one', 'two', undefined])
}

async function chroots({ connect, zk, root }: Stage): Promise<void> {
  const inside = await connect({}, root)
  const events = new Events()
  await inside.addWatch('/', { recursive: true, watch: events.note })
  const { path } = await inside.create('/a', null, { mode: 'ephemeral' })
  assert.equal(path, '/a')
  assert.deepEqual(await inside.getEphemerals(), ['/a'])
  assert.deepEqual((await inside.getChildren('/')).children, ['a'])
  assert.deepEqual(events.seen, ['created /a'])
  assert.ok((await zk.exists(`${root}/a`)) !== undefined)
  const [created] = await inside.multi([op.create('/b')])
  assert.equal(created.path, '/b')
  await inside.getConfig()
  const missing = await fails(inside.getData('/none'), 'noNode')
  assert.equal(missing.path, '/none')
}

async function pipelined({ zk, root }: Stage): Promise<void> {
  const path = `${root}/a`
  const made = zk.create(path, 'first')
  const versions = Array.from({ length: 200 }, async (_, i) => {
    const { version } = await zk.setData(path, String(i), { version: i })
    const { text } = await zk.getData(path)
    return { version, isOwn: Number(text) >= i }
  })
  const last = zk.getData(path)
  await made
  const seen = await Promise.all(versions)
  assert.deepEqual(
    seen.map(({ version }) => version),
    Array.from({ length: 200 }, (_, i) => i + 1),
  )
  assert.ok(seen.every(({ isOwn }) => isOwn))
  assert.equal((await last).text, '199')
}

async function aborted({ zk, root }: Stage): Promise<void> {
  const reason = new Error('enough')
  await assert.rejects(zk.getData(root, { signal: AbortSignal.abort(reason) }), reason)
  const controller = new AbortController()
  const { signal } = controller
  const write = zk.setData(root, 'x', { signal })
  const read = zk.getData(root)
  controller.abort(reason)
  await assert.rejects(write, reason)
  await read
  await zk.exists(root, { signal: new AbortController().signal })
}

const SCENES: Scenes = {
  'znodes of every kind': everyKind,
  'data, versions, and errors that say what was asked': dataAndErrors,
  'several operations in one request': several,
  'ACLs and identities': identities,
  quotas,
  'one-shot watches': oneShot,
  'persistent and recursive watches': persistentWatches,
  'a znode as it changes': following,
  'a chroot': chroots,
  'what is asked without waiting happens in order': pipelined,
  'an abort ends the waiting': aborted,
  'arguments of another kind are refused': nonsense,
  ...PORTABLE_SCENES,
}

/** Declares a test for each scene. `addresses` is called when the test runs. */
export function playScenes(
  declare: (name: string, play: () => Promise<void>) => void,
  addresses: () => string,
  scenes: Scenes = SCENES,
): void {
  for (const [i, [name, scene]] of Object.entries(scenes).entries()) {
    declare(name, async () => {
      const clients: ZkClient[] = []
      const connectTo: Connect = async (options, chroot = '') => {
        const zk = await connect(addresses() + chroot, { sessionTimeoutMs: 10_000, ...options })
        clients.push(zk)
        return zk
      }
      try {
        const zk = await connectTo()
        const root = `/scene-${i}`
        await zk.create(root)
        await scene({ connect: connectTo, zk, root })
      } finally {
        await Promise.all(clients.map(async client => client.close()))
      }
    })
  }
}
