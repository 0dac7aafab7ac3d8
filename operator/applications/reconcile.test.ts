/** What ZkUsers, ZkNodes and tenants get, with one member and a tree that records its calls. */

import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  notEqual,
  ok,
  partialDeepStrictEqual,
  rejects,
} from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import type { JsonObject } from '../api/manifest.ts'
import { type Labels } from '../api/manifest.ts'
import { annotationOf, conditionOf, listAt, textAt } from '../api/read.ts'
import type { Mutable } from '../controller/testing/kube.ts'
import { SEED } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { Annotation, Label, poolSelector, voterSelector } from '../desired/labels.ts'
import { ownerReferenceTo } from '../desired/manifest.ts'
import { observeLogins } from '../observe/logins.ts'
import { readCluster } from '../observe/resources.ts'
import { secretText } from '../observe/stored-logins.ts'
import { HEALTHY } from '../plan/testing/cases.ts'
import type { TreeSession } from '../ports/tree-api.ts'
import { TreeError } from '../ports/tree-api.ts'
import { FINALIZER } from './deletion.ts'
import { applyIfChanged } from './owned-objects.ts'
import { secretData } from './passwords.ts'
import { reconcileApplications } from './reconcile.ts'

function setUp(wanted: JsonObject = {}) {
  const { kube, ensemble, random, pki, cluster } = new TestWorld(SEED, {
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
  }
  ensemble.describe = async () => member
  /** Returns the arguments of the calls to the tree, and the pause before the next pass. */
  const pass = async (tree: Partial<TreeSession> = {}) => {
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
      getRootAcl: async () => [],
      setRootAcl: noting('setRootAcl', undefined),
      remove: noting('remove', true),
      close: () => {},
      ...tree,
    }
    const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
    const { againMs } = await reconcileApplications(
      {
        kube,
        ensemble,
        random,
        pki,
        clock,
        tree: { open: () => session },
        namespaces: ['apps', 'a', 'b'],
        loginFailures: new Map(),
      },
      'apps',
      'zk',
    )
    return { ...calls, againMs }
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

test('no application gets the name or path of another', async () => {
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
  const { user, pass, jaas } = setUp({
    tenants: [{ namespace: '*' }, { namespace: 'a', confined: true, paths: ['/x', '/y/z'] }],
  })
  user('a/whole')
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

test('a given password is quoted, and an unusable one locks no user out', async () => {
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

const refusing = () => Promise.reject(new TreeError('no', false))
const silent = () => Promise.reject(new TreeError('no', true))
const USAGE = { znodes: 3, bytes: 70 }

test('a ZkNode stays ready through an election, but not after a refusal or an edit', async () => {
  const { node, pass, kube, member } = setUp()
  const orders = node('orders', '/orders')
  const outcome = async (tree: Partial<TreeSession> = {}) => [
    (await pass(tree)).againMs,
    reason(orders),
  ]
  deepEqual(await outcome({ ensure: refusing }), [30_000, 'ZnodeRefused'])
  deepEqual(await outcome({ ensure: silent }), [2000, 'ClusterNotReady'])
  deepEqual(await outcome(), [30_000, 'Applied'])
  deepEqual(await outcome({ ensure: silent }), [30_000, 'Applied'])
  member.isServing = false
  kube.editSpec(orders, { quota: { znodes: 1 } })
  deepEqual(await outcome(), [2000, 'ClusterNotReady'])
})

test('a quota that members would only log is reported', async () => {
  for (const [change, expected] of [
    [{}, 'Applied'],
    [{ auth: null }, 'QuotaNotEnforced'],
    [{ config: { enforceQuota: 'false' } }, 'QuotaNotEnforced'],
    [{ auth: null, config: { enforceQuota: 'True' } }, 'Applied'],
  ] as const) {
    const { node, pass, kube, cluster } = setUp()
    kube.editSpec(cluster, change)
    const orders = node('orders', '/orders', { quota: { znodes: 5 } })
    await pass({ setQuota: async () => USAGE })
    equal(reason(orders), expected)
    partialDeepStrictEqual(orders.status, USAGE)
  }
})

test('the outermost quota of tenants counts, and no znode is created without it', async () => {
  const { node, pass } = setUp({
    tenants: [
      { namespace: 'c', paths: ['/x/y'] },
      { namespace: 'a', paths: ['/x/y/z'], quota: { znodes: 1 } },
      { namespace: 'b', paths: ['/x/y'], quota: { bytes: '1Ki' } },
      { namespace: 'd', paths: ['/free'] },
    ],
  })
  const above = node('above', '/x', { quota: { znodes: 5 } })
  const { setTenantQuota, setQuota } = await pass()
  deepEqual(setTenantQuota, [
    ['/x/y', { znodes: -1, bytes: 1024 }],
    ['/free', undefined],
  ])
  equal(setQuota, undefined)
  deepEqual(
    [(await pass({ setTenantQuota: refusing })).ensure, reason(above)],
    [undefined, 'ZnodeRefused'],
  )
})

test('no ACL names a user while one member runs without spec.auth', async () => {
  const { user, node, add, pass } = setUp({ auth: { closeRoot: true } })
  add(KINDS.pod, 'p-observers-0', {}, { labels: poolSelector('zk', 'p') })
  user('app')
  const orders = node('orders', '/orders', { acl: [{ user: 'app', permissions: 'r' }] })
  const { ensure, setRootAcl } = await pass()
  deepEqual([ensure, setRootAcl, reason(orders)], [undefined, undefined, 'RestartNeeded'])
})

test('spec.auth counts as applied when the root is set and all members have the passwords', async () => {
  const { pass, kube, cluster, member } = setUp({ auth: { closeRoot: true } })
  const state = async (tree: Partial<TreeSession> = {}) => {
    await pass(tree)
    const found = await observeLogins(kube, readCluster(cluster))
    return found?.problem ?? Boolean(found?.applied)
  }
  equal(await state({ setRootAcl: refusing }), 'auth.closeRoot: no')
  equal(await state({ setRootAcl: silent }), false)
  member.loginRevision = 1
  equal(await state(), false)
  ok(annotationOf(kube.find('Pod', 'zk-0')!, Annotation.touchedAt))
  member.loginRevision = kube.nowMs
  equal(await state(), true)
  kube.editSpec(cluster, { auth: { keepExistingAcls: true } })
  deepEqual((await pass()).setRootAcl, [[[sasl('authenticated', 1)]]])
  kube.editSpec(cluster, { auth: null })
  await pass({ setRootAcl: silent })
  equal((await pass()).setRootAcl?.length, 1, 'the root is opened in a later pass')
})

test('users keep their passwords while they cannot be listed, or members still need them', async t => {
  const { user, pass, jaas, kube, cluster } = setUp()
  const app = user('app')
  await pass()
  const before = jaas()
  t.mock
    .method(kube, 'list')
    .mock.mockImplementationOnce(() => Promise.reject(new KubeError('Forbidden', 'no')))
  await rejects(pass(), KubeError)
  equal(jaas(), before)
  kube.editSpec(cluster, { auth: null })
  await pass()
  deepEqual([jaas(), reason(app)], [before, 'AuthDisabled'])
})

test('a user is ready only when its present settings are in force', async () => {
  const { user, pass, kube, cluster, member } = setUp()
  const app = user('app')
  for (const [change, expected] of [
    [
      () => Object.assign(member, { loginRevision: kube.nowMs, isServing: false }),
      'ClusterNotReady',
    ],
    [() => Object.assign(member, { isServing: true }), 'Accepted'],
    [() => Object.assign(member, { isServing: false }), 'Accepted'],
    [() => kube.editSpec(app, { paths: ['/x'] }), 'Delivering'],
    [() => Object.assign(member, { loginRevision: undefined }), 'UsersNotRead'],
    [() => kube.editSpec(cluster, { auth: { required: false } }), 'NotConfined'],
    [() => kube.editSpec(cluster, { kerberos: { secretName: 'keytab' } }), 'KerberosInUse'],
    [() => kube.editSpec(cluster, { paused: true }), 'Paused'],
    [() => kube.delete(cluster), 'ClusterNotFound'],
  ] as const) {
    change()
    await pass()
    equal(reason(app), expected)
  }
})

test('a generated password outlasts the removal of rotatedAt, and its loss is announced', async () => {
  const { user, pass, jaas, kube } = setUp()
  const app = user('app', { rotatedAt: '2026-01-01T00:00:00Z', overlapSeconds: 0 })
  await pass()
  const before = jaas()
  const warnings = () => kube.events.filter(each => each.about.name === 'app').length
  kube.editSpec(app, { rotatedAt: null })
  await pass()
  deepEqual([jaas(), warnings()], [before, 0])
  kube.delete(kube.find('Secret', 'app')!)
  await pass()
  equal(warnings(), 1)
  doesNotMatch(jaas(), /previous_/)
  kube.delete(app)
  const successor = user('app')
  await pass()
  equal(reason(successor), 'ObjectDeleting')
})

test("another tool's Secret is not overwritten with the logins", async () => {
  const { user, add, pass, jaas, kube, cluster } = setUp()
  add(KINDS.secret, 'zk-logins', {})
  const app = user('app')
  await pass()
  deepEqual([jaas(), reason(app)], ['', 'ClusterNotReady'])
  equal((await observeLogins(kube, readCluster(cluster)))?.isForeign, true)
})

test('a deletion goes on until the subtree is gone, and keeps the finalizers of others', async () => {
  const { node, pass, kube } = setUp()
  const doomed = node('x', '/x', { whenDeleted: 'Delete' })
  Object.assign(doomed.metadata, { finalizers: ['other'] })
  node('beside', '/y')
  await pass()
  kube.terminate(doomed)
  for (const remove of [refusing, async () => false]) {
    equal((await pass({ remove })).againMs, 2000)
    deepEqual(listAt(doomed, 'metadata', 'finalizers'), ['other', FINALIZER])
  }
  await pass()
  deepEqual(listAt(doomed, 'metadata', 'finalizers'), ['other'])
  equal((await pass()).remove, undefined)
})

test("with guardPods, a tenant's Secret must name the cluster's namespace too", () => {
  const isAdmitted = (namespace: string, more: Labels) =>
    missingGuardLabels(
      { namespace, labels: { [Label.cluster]: 'zk', ...more } },
      HEALTHY.cluster.meta,
    ) === undefined
  const key = 'zkcluster.dev/cluster-namespace'
  deepEqual([isAdmitted('apps', {}), isAdmitted('a', { [key]: 'apps' })], [true, true])
  deepEqual(
    [
      isAdmitted('a', {}),
      isAdmitted('apps', { [key]: 'a' }),
      isAdmitted('apps', { [Label.cluster]: 'other' }),
    ],
    [false, false, false],
  )
})

test('an object is applied again if it has a surplus key, other values or no owner', async t => {
  const { kube } = setUp()
  const { mock } = t.mock.method(kube, 'apply', async () => {})
  const metadata = {
    name: 'a',
    namespace: 'apps',
    annotations: { a: 'b' },
    ownerReferences: [ownerReferenceTo('ZkCluster', HEALTHY.cluster.meta)],
  }
  const wanted = { ...KINDS.configMap, metadata, data: { a: 'b' } }
  const changes = [
    {},
    { data: { a: 'b', gone: 'c' } },
    { data: { a: 'c' } },
    { metadata: { ...metadata, ownerReferences: [] } },
    { metadata: { ...metadata, annotations: {} } },
  ]
  for (const [i, change] of changes.entries()) {
    await applyIfChanged(kube, HEALTHY.cluster, wanted, { ...wanted, ...change })
    equal(mock.callCount(), i)
  }
})
