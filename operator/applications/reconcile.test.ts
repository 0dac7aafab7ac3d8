/** What ZkUsers, ZkNodes and tenants get, with one member and a tree that records its calls. */

import { deepEqual, doesNotMatch, equal, match, notEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS, type Kind } from '../api/kinds.ts'
import type { JsonObject } from '../api/manifest.ts'
import { conditionOf, listAt, textAt } from '../api/read.ts'
import type { Mutable } from '../controller/testing/kube.ts'
import { SEED } from '../controller/testing/story.ts'
import { TestWorld } from '../controller/testing/world.ts'
import { Annotation, voterSelector } from '../desired/labels.ts'
import { secretText } from '../observe/stored-logins.ts'
import { HEALTHY } from '../plan/testing/cases.ts'
import type { TreeSession } from '../ports/tree-api.ts'
import { FINALIZER } from './deletion.ts'
import { secretData } from './passwords.ts'
import { reconcileApplications } from './reconcile.ts'

function setUp(wanted: JsonObject = {}) {
  const { kube, ensemble, random, cluster } = new TestWorld(SEED, {
    auth: { required: true },
    ...wanted,
  })
  const add = (kind: Kind, key: string, body: object, more: object = {}) => {
    const [name = '', namespace = 'apps'] = key.split('/').reverse()
    kube.nowMs += 1000
    return kube.create({ ...kind, metadata: { name, namespace, ...more }, ...body })
  }
  add(KINDS.secret, 'zk-operator', { data: secretData({ digest: 'super:x' }) })
  add(KINDS.configMap, 'zk-discovery', { data: { ZOOKEEPER_HOSTS: 'zk:2181' } })
  const containers = [{ env: [{ name: 'ZK_POD_FIRST_ID', value: '1' }] }]
  kube.setStatus(
    add(
      KINDS.pod,
      'zk-0',
      { spec: { containers } },
      { labels: voterSelector('zk'), annotations: { [Annotation.auth]: 'clients' } },
    ),
    { phase: 'Running', podIP: 'leader' },
  )
  const member = {
    ...HEALTHY.pods[0]!.answer!,
    loginRevision: Number.MAX_SAFE_INTEGER,
    confinesUsers: true,
  }
  ensemble.describe = async () => member
  /** Returns the arguments of the calls to the tree. */
  const pass = async () => {
    const calls: Partial<Record<keyof TreeSession, unknown[][]>> = {}
    const noting =
      <T>(name: keyof TreeSession, result: T) =>
      async (...args: unknown[]) => {
        calls[name] = [...(calls[name] ?? []), args]
        return result
      }
    const session = {
      ensure: noting('ensure', undefined),
      setQuota: noting('setQuota', undefined),
      setTenantQuota: noting('setTenantQuota', undefined),
      setRootAcl: noting('setRootAcl', undefined),
      remove: noting('remove', true),
      close: () => {},
    }
    const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
    await reconcileApplications(
      {
        kube,
        ensemble,
        random,
        clock,
        tree: { open: () => session },
        namespaces: ['apps', 'a', 'b'],
      },
      'apps',
      'zk',
    )
    return calls
  }
  const ours = { cluster: 'zk', clusterNamespace: 'apps' }
  return {
    kube,
    cluster,
    member,
    add,
    pass,
    user: (key: string, more: JsonObject = {}) =>
      add(KINDS.user, key, { spec: { ...ours, ...more } }),
    node: (key: string, path: string, more: JsonObject = {}) =>
      add(KINDS.znode, key, { spec: { ...ours, path, acl: [], ...more } }),
    jaas: (key: string = 'jaas.conf') => secretText(kube.find('Secret', 'zk-logins'), key) ?? '',
  }
}

const reason = (resource: Mutable) => textAt(conditionOf(resource, 'Ready'), 'reason')
const sasl = (id: string, perms: number) => ({ scheme: 'sasl', id, perms })
const TENANT = { tenants: [{ namespace: 'a' }] }

test('nobody gets a name or a path that belongs to someone else', async () => {
  const { user, node, add, pass, jaas } = setUp(TENANT)
  add(KINDS.secret, 'foreign', {})
  const rows = [
    [user('app'), 'Accepted'],
    [user('a/other', { username: 'app' }), 'Accepted'],
    [user('again', { username: 'app' }), 'UserNameTaken'],
    [user('super'), 'UserNameReserved'],
    [user('authenticated'), 'UserNameReserved'],
    [user('foreign'), 'NameTaken'],
    [user('b/stranger'), 'NamespaceNotAllowed'],
    [user('second', { cluster: 'other' }), undefined],
    [user('third', { clusterNamespace: 'other' }), undefined],
    [node('first', '/x/y'), 'Applied'],
    [node('above', '/x'), 'PathTaken'],
    [node('below', '/x/y/z'), 'PathTaken'],
    [node('beside', '/x/yz'), 'Applied'],
    [node('a/outside', '/tenants/ab'), 'PathNotAllowed'],
    [node('a/parent', '/tenants'), 'PathNotAllowed'],
    [node('a/inside', '/tenants/a/x'), 'Applied'],
    [node('b/stranger', '/tenants/b'), 'NamespaceNotAllowed'],
  ] as const
  deepEqual(
    (await pass()).ensure?.map(([path]) => path),
    ['/x/y', '/x/yz', '/tenants/a/x'],
  )
  for (const [resource, expected] of rows) equal(reason(resource), expected, resource.metadata.name)
  deepEqual(jaas().match(/(?<=user_)[^="]+/g), ['zkcluster:unused', 'app', 'a/app', 'member'])
  doesNotMatch(jaas('archiver-jaas.conf'), /user_app/)
})

test('a tenant that is admitted later takes no path from its holder', async () => {
  const { node, pass, kube, cluster } = setUp()
  const both = [node('a/older', '/tenants/a'), node('holder', '/tenants/a')]
  await pass()
  kube.editSpec(cluster, TENANT)
  await pass()
  deepEqual(both.map(reason), ['PathTaken', 'Applied'])
})

test('a confined user gets what both its tenant and its own paths allow', async () => {
  const { user, pass, jaas, member } = setUp({
    tenants: [{ namespace: '*' }, { namespace: 'a', confined: true, paths: ['/x', '/y/z'] }],
  })
  const whole = user('a/whole')
  user('a/part', { paths: ['/x/1', '/y', '/other'] })
  user('a/none', { paths: ['/other'] })
  user('b/free')
  user('b/own', { paths: ['/other'] })
  await pass()
  deepEqual(
    jaas()
      .replaceAll(/[";]/g, '')
      .match(/(?<=subtrees_).*/g),
    ['a/whole=/x,/y/z', 'a/part=/y/z,/x/1', 'a/none=', 'b/own=/other'],
  )
  member.confinesUsers = false
  await pass()
  equal(reason(whole), 'NotConfined')
})

test('a password changes with rotatedAt, and the old one works for overlapSeconds', async () => {
  const { user, pass, jaas, kube, member } = setUp()
  const app = user('app', { overlapSeconds: 60 })
  const passwordAfter = async (ms: number) => {
    kube.nowMs += ms
    await pass()
    return secretText(kube.find('Secret', 'app'), 'password')
  }
  const first = await passwordAfter(0)
  member.loginRevision = kube.nowMs
  deepEqual([await passwordAfter(1000), reason(app)], [first, 'Accepted'])
  kube.editSpec(app, { rotatedAt: '2026-01-01T00:00:00Z' })
  const second = await passwordAfter(1000)
  notEqual(second, first)
  equal(reason(app), 'Delivering')
  await passwordAfter(59_999)
  match(jaas(), new RegExp(`user_app="${second}"\\s+previous_app="${first}"`))
  await passwordAfter(1)
  doesNotMatch(jaas(), /previous_/)
  kube.delete(app)
  await pass()
  doesNotMatch(jaas(), /user_app/)
})

test('a given password is quoted, and an unusable one locks nobody out', async () => {
  const { user, add, pass, jaas, kube } = setUp({
    auth: { members: { username: 'peer', password: { secretName: 'list', key: 'all', index: 1 } } },
  })
  add(KINDS.secret, 'list', { data: secretData({ all: 'one,two,three' }) })
  const app = user('app', { password: { secretName: 'given', key: 'word' } })
  for (const [word, expected] of [
    ['a"b\\', 'Accepted'],
    ...['', 'a\n', 'a\tb', '$\u007bx}', 'x'.repeat(129)].map(
      each => [each, 'PasswordInvalid'] as const,
    ),
    ['unlabelled', 'SecretNotAllowed'],
  ] as const) {
    kube.guardsPods = word === 'unlabelled'
    const given = add(KINDS.secret, 'given', { data: secretData({ word }) })
    await pass()
    equal(reason(app), expected, word)
    match(jaas(), /user_app="a\\"b\\\\".*user_peer="two"/s)
    kube.delete(given)
  }
})

test("a tenant's password comes from its own namespace", async t => {
  const { user, pass, kube } = setUp(TENANT)
  user('a/app', { password: { secretName: 'given', key: 'word' } })
  const get = t.mock.method(kube, 'get')
  await pass()
  equal(
    get.mock.calls.map(each => each.arguments[0]).find(key => key.name === 'given')?.namespace,
    'a',
  )
})

test('a ZkNode gets its ACL, its quota and its connect string', async () => {
  const { user, node, pass, kube } = setUp(TENANT)
  user('app', { username: 'login' })
  const acl = [
    ...['r', 'w', 'c', 'd', 'a'].map(permissions => ({ user: 'app', permissions })),
    { scheme: 'ip', id: '10.0.0.1', permissions: 'rw' },
  ]
  node('orders', '/orders', { acl, quota: { znodes: 5, bytes: '1Ki' } })
  const other = node('a/other', '/tenants/a', { acl: acl.slice(0, 1) })
  const { ensure, setQuota } = await pass()
  deepEqual(ensure, [
    [
      '/orders',
      [
        ...[1, 2, 4, 8, 16].map(perms => sasl('login', perms)),
        { scheme: 'ip', id: '10.0.0.1', perms: 3 },
      ],
    ],
    ['/tenants/a', [{ scheme: 'world', id: 'anyone', perms: 0 }]],
  ])
  deepEqual(setQuota, [
    ['/orders', { znodes: 5, bytes: 1024 }],
    ['/tenants/a', undefined],
  ])
  equal(reason(other), 'UserNotFound')
  equal(textAt(kube.find('ConfigMap', 'orders'), 'data', 'ZOOKEEPER'), 'zk:2181/orders')
})

test("a ZkNode cannot replace its tenant's quota", async () => {
  const { node, pass } = setUp({ tenants: [{ namespace: '*', quota: { znodes: 9 } }] })
  node('a/big', '/tenants/a/big', { quota: { znodes: 1000 } })
  const { setQuota, setTenantQuota } = await pass()
  deepEqual([setQuota, setTenantQuota], [undefined, [['/tenants/a', { znodes: 9, bytes: -1 }]]])
})

test('closeRoot closes the root, unless existing ACLs must stay, and can be undone', async () => {
  const { pass, kube, cluster } = setUp()
  const aclWith = async (auth: JsonObject | null) => {
    kube.editSpec(cluster, { auth })
    return (await pass()).setRootAcl?.[0]?.[0]
  }
  equal(await aclWith({}), undefined)
  equal(await aclWith({ closeRoot: true, keepExistingAcls: true }), undefined)
  kube.setStatus(cluster, { migration: { stage: 'Switch' } })
  equal(await aclWith({ keepExistingAcls: false }), undefined)
  kube.setStatus(cluster, { migration: { stage: 'Finish' } })
  deepEqual(await aclWith({ rootUsers: ['kafka'] }), [sasl('authenticated', 1), sasl('kafka', 31)])
  deepEqual(await aclWith(null), [{ scheme: 'world', id: 'anyone', perms: 31 }])
  equal(await aclWith(null), undefined)
})

type Twist = (given: ReturnType<typeof setUp>, doomed: Mutable) => unknown
const pausedFor =
  (ms: number): Twist =>
  ({ kube, cluster }) => {
    kube.editSpec(cluster, { paused: true })
    kube.nowMs += ms
  }
const DELETIONS: readonly [string, 'deletes its data' | 'leaves its data' | 'waits', Twist][] = [
  ['with whenDeleted: Delete', 'deletes its data', () => {}],
  [
    'after a change to Retain',
    'leaves its data',
    ({ kube }, doomed) => kube.editSpec(doomed, { whenDeleted: 'Retain' }),
  ],
  ['if another one names it', 'leaves its data', ({ node }) => node('heir', '/tenants/a/x/y')],
  [
    'if its tenant was removed',
    'leaves its data',
    ({ kube, cluster }) => kube.editSpec(cluster, { tenants: [] }),
  ],
  ['without its cluster', 'leaves its data', ({ kube, cluster }) => kube.delete(cluster)],
  [
    'during a split',
    'waits',
    ({ kube, cluster }) => kube.setStatus(cluster, { conditions: [{ reason: 'TwoEnsembles' }] }),
  ],
  ['during a pause', 'waits', pausedFor(299_000)],
  ['after a pause of five minutes', 'leaves its data', pausedFor(300_000)],
]
for (const [when, outcome, twist] of DELETIONS) {
  test(`a deleted ZkNode ${outcome} ${when}`, async () => {
    const given = setUp(TENANT)
    const doomed = given.node('a/x', '/tenants/a/x', { whenDeleted: 'Delete' })
    await given.pass()
    given.kube.terminate(doomed)
    twist(given, doomed)
    deepEqual(
      (await given.pass()).remove,
      outcome === 'deletes its data' ? [['/tenants/a/x', ['/tenants/a']]] : undefined,
    )
    deepEqual(listAt(doomed, 'metadata', 'finalizers'), outcome === 'waits' ? [FINALIZER] : [])
  })
}
