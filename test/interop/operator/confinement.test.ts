/** Confined tenants on a real member. All znodes have the open ACL of a careless client. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { op } from '../../../client/multi.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import { secretText } from '../../../operator/observe/stored-logins.ts'
import { poll, within } from '../harness/wait.ts'
import { run } from '../peers/command.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { reasonOf, Scene } from './operator-setup.ts'

const [OWN, OTHER] = ['/tenants/a', '/tenants/ab']

const KAZOO = `
import sys
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
hosts, user, password = sys.argv[1:]
zk = KazooClient(hosts, sasl_options={"mechanism": "DIGEST-MD5", "username": user, "password": password})
zk.start()
with zk.Lock("${OWN}/deep/lock"):
    transaction = zk.transaction()
    transaction.delete("${OTHER}")
    try: transaction.commit()
    except NoAuthError: print("refused")
zk.stop()
`

void describe('a confined tenant', () => {
  let scene: Scene
  let admin: ZkClient
  let zk: ZkClient

  before(async () => {
    scene = await Scene.open({ auth: { required: true }, tenants: [{ namespace: '*' }] })
    admin = await scene.asSuper()
    for (const path of ['/tenants', OWN, OTHER]) await admin.create(path)
    scene.user('a/app')
    await scene.settle()
    const sasl = scene.loginOf('a/app')
    const logIn = () => connect(scene.server.connectString, { sasl }).catch(() => undefined)
    zk = await poll('the user logs in', logIn, undefined, 200)
  })

  after(async () => {
    await Promise.all([admin.close(), zk.close()])
    await scene.close()
  })

  void test('keeps its session and its own watches, and loses the others', async () => {
    const seen: string[] = []
    const watch = ({ type, path }: { readonly type: string; readonly path: string }): void => {
      if (/created|changed/i.test(type)) seen.push(path)
    }
    await zk.create(`${OWN}/ephemeral`, '', { mode: 'ephemeral' })
    await zk.addWatch('/tenants', { recursive: true, watch })
    await zk.getChildren(OTHER, { watch })
    await zk.getData(OTHER, { watch })
    for (const top of [OWN, OTHER]) await zk.exists(`${top}/new`, { watch })
    const reconnected = new Promise(resolve => zk.once('connected', resolve))
    scene.kube.editSpec(scene.cluster, { tenants: [{ namespace: '*', confined: true }] })
    await scene.settle()
    await within(reconnected, 'the client connects again')
    ok(await zk.exists(`${OWN}/ephemeral`))
    await admin.setData(OTHER, 'secret')
    for (const top of [OTHER, OWN]) await admin.create(`${top}/new`)
    await poll('its own watch fires', async () => seen.find(path => path === `${OWN}/new`))
    deepEqual(new Set(seen), new Set([`${OWN}/new`]))
  })

  void test('may do in its subtree what it may do nowhere else', async () => {
    const requests: readonly ((top: string) => Promise<unknown>)[] = [
      top => zk.exists(`${top}/absent`),
      top => zk.getData(top),
      top => zk.getChildren(top),
      top => zk.getAcl(top),
      top => zk.getAllChildrenNumber(top),
      top => zk.addWatch(top, { recursive: true }),
      top => zk.multiRead([op.getData(OWN), op.getChildren(top)]),
      top => zk.setData(top, 'x'),
      top => zk.setAcl(top, [{ scheme: 'world', id: 'anyone', perms: 31 }]),
      top => zk.create(`${top}/`, '', { sequential: true }),
      top => zk.multi([op.setData(OWN, 'y'), op.check(OWN, -1), op.create(`${top}/part`)]),
      top => zk.delete(`${top}/new`),
    ]
    for (const request of requests) {
      for (const top of [OTHER, '/tenants']) {
        await rejects(request(top), { code: 'noAuth' }, String(request))
      }
      await request(OWN)
    }
    await rejects(zk.create(OWN, '', { sequential: true }), { code: 'noAuth' })
    ok((await zk.exists('/tenants')) && (await zk.getConfig()))
  })

  void test('cannot store beside its quota, in long paths or ACLs', async () => {
    const long = 'n'.repeat(5000)
    const acl = [{ scheme: 'digest', id: `${long}:x`, perms: 31 }]
    await zk.create(`${OWN}/${long.slice(1000)}`, long)
    for (const request of [
      () => zk.create(`${OWN}/${long}`),
      () => zk.multi([op.create(`${OWN}/short`, '', { acl })]),
      () => zk.setAcl(OWN, acl),
    ]) {
      await rejects(request, { code: 'noAuth' }, String(request))
    }
  })

  void test("kazoo's lock works, and it understands a refused transaction", async () => {
    const { user, password } = scene.loginOf('a/app')
    const args = ['-c', KAZOO, scene.server.connectString, user, password]
    match(await run(await kazooPython(), args), /^refused/)
  })

  void test('cannot widen its paths', async () => {
    const user = scene.user('a/wide', { paths: [OTHER, `${OWN}/part`] })
    await scene.settle()
    const jaas = secretText(scene.find(KINDS.secret, 'apps/zk-logins'), 'jaas.conf') ?? ''
    ok(jaas.includes(`"subtrees_a/wide"="${OWN}/part"`))
    equal(reasonOf(user), 'Accepted')
  })
})
