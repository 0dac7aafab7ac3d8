/** ZkUsers and ZkNodes, with a real member and unmodified clients. */
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { hasErrorCode } from '../../../client/retry.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import { contentHash } from '../../../operator/api/manifest.ts'
import { conditionOf, listAt, objectAt, textAt } from '../../../operator/api/read.ts'
import { DELETION_TIMEOUT_MS } from '../../../operator/applications/deletion.ts'
import { TreeClient } from '../../../operator/io/tree-client.ts'
import { observeLogins } from '../../../operator/observe/logins.ts'
import { readCluster } from '../../../operator/observe/resources.ts'
import { secretText } from '../../../operator/observe/stored-logins.ts'
import { until } from '../harness/wait.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { reasonOf, Scene, SUPER } from './operator-setup.ts'

type Login = ReturnType<Scene['loginOf']>

const KAZOO = `
import sys
from kazoo.client import KazooClient
hosts, user, password = sys.argv[1:]
zk = KazooClient(hosts, sasl_options={"mechanism": "DIGEST-MD5", "username": user, "password": password})
zk.start()
print(zk.get("/java")[0].decode())
zk.stop()
`

void describe('applications', () => {
  let scene: Scene
  let admin: ZkClient
  const logIn = (sasl: Login): Promise<ZkClient> => connect(scene.server.connectString, { sasl })
  const isAccepted = async (login: Login): Promise<boolean> => {
    try {
      await (await logIn(login)).close()
      return true
    } catch (error) {
      if (hasErrorCode(error, 'sessionClosedRequireSaslAuth')) return false
      throw error
    }
  }
  const accepted = (login: Login): Promise<void> =>
    until(`${login.user} logs in`, () => isAccepted(login), undefined, 200)
  const aclOf = async (path: string): Promise<string> =>
    (await admin.getAcl(path)).acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join()

  before(async () => {
    scene = await Scene.open({
      auth: { required: true, closeRoot: true, rootUsers: ['boss'] },
      tenants: [{ namespace: 'a' }, { namespace: 'b', paths: ['/b'] }],
    })
    admin = await scene.asSuper()
  })

  after(async () => {
    await admin.close()
    await scene.close()
  })

  void test("Apache's client and kazoo use the Secret and the ConfigMap of a tenant", async () => {
    const user = scene.user('a/shop')
    const spec = { acl: [{ user: 'shop' }], quota: { znodes: 3, bytes: '1Ki' } }
    const node = scene.node('a/shop', '/tenants/a/shop', spec)
    await scene.pass()
    equal(reasonOf(user), 'Delivering')
    await scene.pass()
    deepEqual([user, node].map(reasonOf), ['Accepted', 'Applied'])
    const login = scene.loginOf('a/shop')
    equal(login.user, 'a/shop')
    await accepted(login)
    const address = textAt(scene.find(KINDS.configMap, 'a/shop'), 'data', 'ZOOKEEPER') ?? ''
    const jaas = join(scene.folder, 'client.conf')
    writeFileSync(jaas, secretText(scene.find(KINDS.secret, 'a/shop'), 'jaas.conf') ?? '')
    const java = [
      '-Xmx128m',
      '-XX:TieredStopAtLevel=1',
      '-cp',
      (await apachePeer()).classPath,
      '-Dzookeeper.fips-mode=false',
      `-Djava.security.auth.login.config=${jaas}`,
      'org.apache.zookeeper.ZooKeeperMain',
      '-waitforconnection',
      '-server',
      address,
    ]
    await run('java', [...java, 'create', '/java', 'hello', 'auth::cdrwa'], { timeoutMs: 60_000 })
    equal(await aclOf('/tenants/a/shop/java'), 'sasl:a/shop:31')
    const python = ['-c', KAZOO, address, login.user, login.password]
    equal(await run(await kazooPython(), python, { timeoutMs: 60_000 }), 'hello\n')
  })

  void test('the session of a check reads, but stops before every write', async t => {
    const open = (beforeWrite?: () => void) => {
      const tree = new TreeClient({ admin: 0, client: scene.server.port }).open(
        '127.0.0.1',
        { digest: SUPER },
        beforeWrite,
      )
      t.after(() => tree.close())
      return tree
    }
    const checking = open(() => {
      throw new Error('a write')
    })
    const [live, acl] = [open(), [{ scheme: 'world', id: 'anyone', perms: 1 }]]
    await rejects(checking.ensure('/checked', acl), /a write/)
    await live.ensure('/checked', acl)
    await checking.ensure('/checked', acl)
    await rejects(checking.ensure('/checked', [{ ...acl[0]!, perms: 31 }]), /a write/)
    await rejects(checking.setQuota('/checked', { znodes: 1, bytes: 1 }), /a write/)
    await rejects(checking.remove('/checked', []), /a write/)
    equal(await aclOf('/checked'), 'world:anyone:1')
    await live.remove('/checked', [])
  })

  void test('the quota is enforced, and neither it nor the root can be changed', async () => {
    await using zk = await logIn(scene.loginOf('a/shop'))
    const [top, quota] = ['/tenants/a/shop', '/zookeeper/quota/tenants/a/shop']
    await rejects(zk.create(`${top}/large`, new Uint8Array(1025)), { code: 'quotaExceeded' })
    await zk.create(`${top}/third`)
    await rejects(zk.create(`${top}/fourth`), { code: 'quotaExceeded' })
    for (const refused of [
      () => zk.delete(`${quota}/zookeeper_limits`),
      () => zk.setData(`${quota}/zookeeper_limits`, ''),
      () => zk.setData(`${quota}/zookeeper_stats`, 'count=0,bytes=0'),
      () => zk.create(`${quota}/third`),
      () => zk.create('/zookeeper/quota/b'),
      () => zk.create('/tenants/b'),
      () => zk.create('/b'),
    ]) {
      await rejects(refused(), { code: 'noAuth' }, String(refused))
    }
    ok((await zk.getChildren('/')).children.includes('tenants'))
    const node = scene.find(KINDS.znode, 'a/shop')!
    scene.kube.editSpec(node, { quota: { znodes: 4 } })
    await zk.setAcl(top, [{ scheme: 'world', id: 'anyone', perms: 31 }])
    await scene.pass()
    equal(await aclOf(top), 'sasl:a/shop:31')
    deepEqual([node.status?.['znodes'], node.status?.['bytes']], [3, 5])
    await zk.create(`${top}/fourth`)
    scene.kube.editSpec(node, { quota: null })
    await scene.pass()
    await zk.create(`${top}/fifth`)
  })

  void test('clients without a log-in are refused, also with a made-up digest', async () => {
    for (const auth of [[], [{ scheme: 'digest', auth: 'super:guess' }]]) {
      const read = async (): Promise<void> => {
        await using zk = await connect(scene.server.connectString, { auth })
        await zk.exists('/tenants')
      }
      await rejects(read, { code: 'sessionClosedRequireSaslAuth' })
    }
  })

  void test('a name or a subtree has one holder, and tenants stay in their own', async () => {
    const older = scene.node('c/early', '/b/x')
    const holder = scene.node('b/x', '/b/x')
    const expected = [
      [scene.user('apps/super'), 'UserNameReserved'],
      [scene.user('apps/authenticated'), 'UserNameReserved'],
      [scene.user('a/twin', { username: 'shop' }), 'UserNameTaken'],
      [scene.user('b/shop'), 'Accepted'],
      [scene.user('c/shop'), 'NamespaceNotAllowed'],
      [scene.user('apps/zk-operator'), 'NameTaken'],
      [scene.node('apps/zk-discovery', '/own'), 'NameTaken'],
      [scene.node('a/above', '/tenants/a'), 'PathTaken'],
      [scene.node('a/below', '/tenants/a/shop/java'), 'PathTaken'],
      [scene.node('a/beside', '/tenants/a/shopping'), 'Applied'],
      [scene.node('a/longer', '/tenants/ab'), 'PathNotAllowed'],
      [scene.node('b/theirs', '/tenants/a/free'), 'PathNotAllowed'],
      [scene.node('b/stranger', '/b/y', { acl: [{ user: 'twin' }] }), 'UserNotFound'],
      [older, 'NamespaceNotAllowed'],
    ] as const
    await scene.settle()
    deepEqual(
      expected.map(([object]) => reasonOf(object)),
      expected.map(([, reason]) => reason),
    )
    deepEqual(Object.keys(objectAt(scene.find(KINDS.secret, 'apps/zk-operator'), 'data')), [
      'digest',
    ])
    deepEqual(
      [await aclOf('/tenants/a'), await aclOf('/b/y')],
      ['world:anyone:1', 'world:anyone:0'],
    )
    const tenants = [...listAt(scene.cluster, 'spec', 'tenants'), { namespace: 'c', paths: ['/b'] }]
    scene.kube.editSpec(scene.cluster, { tenants })
    await scene.settle()
    deepEqual([holder, older].map(reasonOf), ['Applied', 'PathTaken'])
    for (const [object] of expected) scene.kube.delete(object)
    scene.kube.collectGarbage()
  })

  void test('a password is any text, or its fault is named; a fault locks out no user', async () => {
    const odd = 'a"; user_super="b\\ ö🔑$'
    const faults = { line: 'word\n', mark: '\ufeffword', property: '$'.concat('{a}'), wide: 'w\0' }
    scene.secret('apps/given', { ...faults, odd, list: 'one, two;three' })
    const given = (key: string, more: object = {}) =>
      scene.user(`apps/${key}`, { password: { secretName: 'given', key, ...more } })
    const bad = Object.keys(faults).map(key => given(key))
    const users = [given('odd'), given('list', { index: 1 }), given('absent')]
    await scene.settle()
    deepEqual(new Set(bad.map(reasonOf)), new Set(['PasswordInvalid']))
    match(textAt(conditionOf(bad[0], 'Ready'), 'message') ?? '', /ends with a line break/)
    deepEqual(users.map(reasonOf), ['Accepted', 'Accepted', 'SecretMissing'])
    await accepted({ user: 'odd', password: odd })
    ok(await isAccepted({ user: 'list', password: 'two' }))
    scene.kube.guardsPods = true
    await scene.settle()
    scene.kube.guardsPods = false
    equal(reasonOf(users[0]!), 'SecretNotAllowed')
    match(secretText(scene.find(KINDS.secret, 'apps/zk-logins'), 'jaas.conf') ?? '', /user_odd=/)
  })

  void test('a password is replaced with an overlap, and a removed user is disconnected', async () => {
    const user = scene.find(KINDS.user, 'a/shop')!
    const first = scene.loginOf('a/shop')
    await using connected = await logIn(first)
    scene.kube.editSpec(user, { rotatedAt: '2026-11-25T14:05:59Z', overlapSeconds: 60 })
    await scene.settle()
    const second = scene.loginOf('a/shop')
    notEqual(second.password, first.password)
    await accepted(second)
    ok(await isAccepted(first))
    scene.kube.nowMs += 61_000
    await scene.pass()
    equal(reasonOf(user), 'Accepted')
    await until('the overlap ends', async () => !(await isAccepted(first)), undefined, 200)
    await connected.getData('/tenants/a/shop/java')
    scene.kube.delete(user)
    await scene.pass()
    await until('the client is shut out', () => connected.isOver)
    equal(await isAccepted(second), false)
    equal(await aclOf('/tenants/a/shop'), 'world:anyone:0')
  })

  void test('data goes only with whenDeleted: Delete, and a finalizer ends in time', async () => {
    const spec = { whenDeleted: 'Delete', quota: { znodes: 9 } }
    const [going, stuck] = [
      scene.node('b/going', '/b/going', spec),
      scene.node('b/stuck', '/b/stuck', spec),
    ]
    await scene.settle()
    const finalizers = (object: unknown): number => listAt(object, 'metadata', 'finalizers').length
    const kept = scene.find(KINDS.znode, 'a/shop')!
    deepEqual([going, stuck, kept].map(finalizers), [1, 1, 0])
    await admin.create('/b/going/a/b', 'data', { parents: true })
    scene.kube.delete(kept)
    scene.kube.terminate(going)
    await scene.pass()
    equal(finalizers(going), 0)
    deepEqual(
      [await admin.exists('/b/going'), await admin.getQuota('/b/going')],
      [undefined, undefined],
    )
    equal((await admin.getData('/tenants/a/shop/java')).text, 'hello')
    scene.members.isDown = true
    scene.kube.terminate(stuck)
    await scene.pass()
    deepEqual([reasonOf(stuck), finalizers(stuck)], ['Deleting', 1])
    equal(reasonOf(scene.find(KINDS.znode, 'b/x')!), 'Applied', 'an election changes no status')
    scene.kube.nowMs += DELETION_TIMEOUT_MS
    await scene.pass()
    scene.members.isDown = false
    deepEqual([finalizers(stuck), scene.kube.events.at(-1)?.reason], [0, 'DataNotDeleted'])
    ok(await admin.exists('/b/stuck'))
  })

  void test('with guardPods, the password for a cluster goes to no namesake elsewhere', async t => {
    scene.kube.guardsPods = true
    t.after(() => (scene.kube.guardsPods = false))
    const { metadata } = scene.secret('a/zk-operator', { password: 'of-the-namesake' })
    metadata.labels = { 'zkcluster.dev/cluster': 'zk' }
    const user = scene.user('a/copy', { password: { secretName: 'zk-operator' } })
    await scene.settle()
    equal(reasonOf(user), 'SecretNotAllowed')
    ok(!secretText(scene.find(KINDS.secret, 'apps/zk-logins'), 'jaas.conf')!.includes('namesake'))
    metadata.labels = { ...metadata.labels, 'zkcluster.dev/cluster-namespace': 'apps' }
    await scene.settle()
    equal(reasonOf(user), 'Accepted')
  })

  void test('the new password of a deleted Secret causes one warning', async () => {
    scene.user('a/careless')
    await scene.settle()
    scene.kube.delete(scene.find(KINDS.secret, 'a/careless')!)
    scene.kube.delete(scene.find(KINDS.secret, 'apps/zk-logins')!)
    await scene.settle()
    const events = scene.kube.events.filter(({ reason }) => reason === 'PasswordReplaced')
    deepEqual(
      events.map(({ type, about }) => [type, about.name]),
      [
        ['Warning', 'careless'],
        ['Warning', 'zk'],
      ],
    )
  })

  void test("a tenant's quota counts for all its ZkNodes, also for deleted ones", async () => {
    const admit = async (more: object): Promise<void> => {
      scene.kube.editSpec(scene.cluster, { tenants: [{ namespace: '*', ...more }] })
      await scene.settle()
    }
    const spec = { acl: [{ user: 'app' }], quota: { znodes: 1000 } }
    scene.user('c/app')
    const first = scene.node('c/first', '/tenants/c/first', spec)
    await admit({})
    await accepted(scene.loginOf('c/app'))
    await using zk = await logIn(scene.loginOf('c/app'))
    await zk.create('/tenants/c/first/a')
    scene.kube.delete(first)
    const second = scene.node('c/second', '/tenants/c/second', spec)
    await admit({ quota: { znodes: 5 } })
    deepEqual([reasonOf(second), second.status?.['znodes']], ['Applied', 4])
    await zk.create('/tenants/c/second/a')
    for (const top of ['first', 'second']) {
      await rejects(zk.create(`/tenants/c/${top}/b`), { code: 'quotaExceeded' })
    }
    await admit({})
    await zk.create('/tenants/c/first/b')
    equal(second.status?.['znodes'], 2)
  })

  void test('a deleted ZkNode takes its empty parents along, but no data that another names', async () => {
    const spec = { whenDeleted: 'Delete' }
    const deep = scene.node('d/deep', '/tenants/d/review/7/app', spec)
    const holder = scene.node('e/holder', '/tenants/e/app', spec)
    await scene.settle()
    const waiting = scene.node('e/waiting', '/tenants/e/app', {})
    await admin.create('/tenants/e/app/kept')
    for (const node of [deep, holder]) scene.kube.terminate(node)
    await scene.pass()
    deepEqual((await admin.getChildren('/tenants/d')).children, [])
    deepEqual(listAt(holder, 'metadata', 'finalizers'), [])
    for (const node of [deep, holder]) scene.kube.delete(node)
    await scene.settle()
    equal(reasonOf(waiting), 'Applied')
    deepEqual((await admin.getChildren('/tenants/e/app')).children, ['kept'])
  })

  void test('the root opens again without spec.auth, and is then left alone', async () => {
    equal(await aclOf('/zookeeper/quota'), 'sasl:authenticated:1,sasl:boss:31')
    scene.kube.editSpec(scene.cluster, { auth: null })
    await scene.pass()
    equal(await aclOf('/'), 'world:anyone:31')
    match(secretText(scene.find(KINDS.secret, 'apps/zk-logins'), 'jaas.conf') ?? '', /user_odd=/)
    await admin.setAcl('/', [{ scheme: 'world', id: 'anyone', perms: 1 }])
    await scene.pass()
    equal(await aclOf('/'), 'world:anyone:1')
  })

  void test('the root is closed only after a migration, which does not wait for it', async () => {
    const auth = { closeRoot: true }
    scene.kube.editSpec(scene.cluster, { auth })
    scene.kube.setStatus(scene.cluster, { migration: { stage: 'Switch' } })
    await scene.settle()
    equal(await aclOf('/'), 'world:anyone:1')
    const logins = await observeLogins(scene.kube, readCluster(scene.cluster))
    equal(logins?.applied, contentHash(readCluster(scene.cluster).spec.auth))
    scene.kube.setStatus(scene.cluster, { migration: { stage: 'Finish' } })
    await scene.pass()
    equal(await aclOf('/'), 'sasl:authenticated:1')
  })

  void test('keepExistingAcls neither opens a closed root nor closes an open one', async () => {
    for (const [closeRoot, acl] of [
      [true, 'sasl:authenticated:1'],
      [false, 'world:anyone:31'],
      [true, 'world:anyone:31'],
    ] as const) {
      scene.kube.editSpec(scene.cluster, { auth: { closeRoot, keepExistingAcls: true } })
      await scene.settle()
      equal(await aclOf('/'), acl)
    }
  })
})
