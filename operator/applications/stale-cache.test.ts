/** ZkUsers and ZkNodes are read from the cache, which must cost no password and no data. */
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { textAt } from '../api/read.ts'
import { formatTime } from '../api/time.ts'
import { ApplicationIndex } from '../cache/application-index.ts'
import { SEED } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { secretText, storedLogins } from '../observe/stored-logins.ts'
import type { TreeApi } from '../ports/tree-api.ts'
import { secretData } from './passwords.ts'
import { reconcileApplications } from './reconcile.ts'
import { runBothLoops } from './testing/both-loops.ts'

async function scene(seed: number = SEED) {
  const world = new TestWorld(seed, { auth: {} })
  ok(await runBothLoops(world, 500))
  const { kube, ensemble, random, loginFailures } = world
  const watches = world.watch()
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const index = new ApplicationIndex(kube, watches.cache, clock)
  const znodes = new Set<string>()
  const tree: TreeApi = {
    open: (_host, _as, beforeWrite) => ({
      ensure: async path => {
        if (!znodes.has(path)) beforeWrite?.()
        znodes.add(path)
      },
      remove: async path => {
        beforeWrite?.()
        znodes.delete(path)
        return true
      },
      setQuota: async () => undefined,
      setTenantQuota: async () => undefined,
      getRootAcl: async () => [],
      setRootAcl: async () => {},
      close: () => {},
    }),
  }
  const ports = {
    kube: index.kube,
    index,
    ensemble,
    random,
    pki: world.pki,
    clock,
    tree,
    loginFailures,
  }
  const pass = async (times: number = 1): Promise<void> => {
    for (let i = 0; i < times; i++) {
      kube.nowMs += 1000
      watches.run()
      await reconcileApplications({ ...ports, namespaces: [''] }, 'apps', 'zk')
    }
  }
  const add = (kind: Kind, name: string, spec: object = {}) =>
    kube.create({
      ...kind,
      metadata: { name, namespace: 'apps' },
      spec: { cluster: 'zk', ...spec },
    })
  const logins = () => storedLogins(kube.find('Secret', 'zk-logins'))?.users ?? []
  const passwordOf = (name: string) => secretText(kube.find('Secret', name), 'password')
  return { world, kube, watches, znodes, pass, add, logins, passwordOf }
}

const NODE = { path: '/shop', acl: [], whenDeleted: 'Delete' }

test('users and nodes at rest cost no request, and a revocation lists neither', async t => {
  const { kube, pass, add, logins } = await scene()
  const user = add(KINDS.user, 'shop')
  add(KINDS.znode, 'shop', NODE)
  await pass(3)
  const [get, list] = [t.mock.method(kube, 'get'), t.mock.method(kube, 'list')]
  await pass()
  deepEqual([get.mock.callCount(), list.mock.callCount(), logins().length], [0, 0, 1])
  kube.delete(user)
  await pass()
  deepEqual(logins(), [])
  deepEqual(
    list.mock.calls.map(call => call.arguments[0].kind),
    ['Pod'],
  )
})

test('a password is rotated once, although the cache still has the old one', async () => {
  const { kube, watches, pass, add, logins, passwordOf } = await scene()
  const user = add(KINDS.user, 'shop')
  await pass(3)
  const first = passwordOf('shop')
  watches.hung = new Set(['Secret'])
  kube.editSpec(user, { rotatedAt: formatTime(kube.nowMs) })
  await pass()
  const second = passwordOf('shop')
  notEqual(second, first)
  // Without the field, the stale Secret looks up to date.
  kube.editSpec(user, { rotatedAt: null })
  await pass(3)
  deepEqual([passwordOf('shop'), logins()[0]?.password], [second, second])
})

test("a Secret that has become someone else's is not overwritten", async () => {
  const { kube, watches, pass, add, passwordOf } = await scene()
  const user = add(KINDS.user, 'shop')
  await pass(3)
  watches.hung = new Set(['Secret'])
  const metadata = { name: 'shop', namespace: 'apps' }
  kube.create({ ...KINDS.secret, metadata, data: secretData({ password: 'mine' }) })
  kube.editSpec(user, { rotatedAt: formatTime(kube.nowMs) })
  await pass(2)
  equal(passwordOf('shop'), 'mine')
})

for (const unseen of ['nothing', 'Retain', 'a rival', 'a pause'] as const) {
  test(`data is deleted only if the live objects agree: the cache has missed ${unseen}`, async () => {
    const { world, kube, watches, znodes, pass, add } = await scene()
    const node = add(KINDS.znode, 'shop', NODE)
    await pass(3)
    equal(textAt(node, 'status', 'path'), NODE.path)
    kube.terminate(node)
    watches.run()
    watches.hung = new Set(['ZkNode', 'ZkCluster'])
    if (unseen === 'Retain') kube.editSpec(node, { whenDeleted: 'Retain' })
    if (unseen === 'a rival') add(KINDS.znode, 'rival', NODE)
    if (unseen === 'a pause') world.edit({ paused: true })
    await pass()
    equal(znodes.has(NODE.path), unseen !== 'nothing')
  })
}

test('revoked users and passwords never return while watches lag and break', {
  tags: ['slow'],
}, async () => {
  for (const seed of seeds(20)) {
    const { world, kube, watches, pass, add, logins, passwordOf } = await scene(seed)
    watches.lagMs = 8000
    watches.failureOdds = 10
    const revoked = new Set<string>()
    const passwords = () => logins().map(({ password }) => password)
    for (let i = 0; i < 100; i++) {
      const name = world.random.pick(['a', 'b', 'c'])
      const user = kube.find('ZkUser', name)
      if (user === undefined) add(KINDS.user, name)
      else if (world.random.oneIn(4)) kube.delete(user)
      else kube.editSpec(user, { rotatedAt: world.random.pick([null, formatTime(kube.nowMs)]) })
      kube.collectGarbage()
      const before = passwords()
      await pass()
      ok(!passwords().some(each => revoked.has(each)), `seed ${seed}, round ${i}`)
      for (const each of before) if (!passwords().includes(each)) revoked.add(each)
    }
    watches.calm()
    for (let i = 0; i < 30; i++) kube.collectGarbage()
    await pass(2)
    const wanted = kube.all('ZkUser').map(({ metadata }) => passwordOf(metadata.name))
    deepEqual(new Set(passwords()), new Set(wanted), `seed ${seed}`)
    ok(revoked.size > 10, `seed ${seed} has revoked too little`)
  }
})
