import assert from 'node:assert/strict'
import { test } from 'node:test'
import { digestId } from '../../lib/wire/digest-id.ts'
import { LOST_ACL } from '../../lib/wire/lost-acl.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { type Acl, OPEN_ACL } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { x509Scheme } from '../auth/x509.ts'
import { systemHash } from '../io/hash.ts'
import { configOf, openServer } from '../io/testing/server.ts'
import type { Keys } from '../pipeline/testing/member.ts'
import { ROOT } from '../tree/data-tree.ts'
import { ONLY_FIGURES } from './details.ts'
import { problemFields } from './problem-fields.ts'
import { hasRight } from './rights.ts'
import { fakeView } from './testing/view.ts'
import type { Requester, TreeRight } from './view.ts'

const ALL: readonly TreeRight[] = ['listRoot', 'readAll', 'download', 'restore', 'recover']
const READING = ['listRoot', 'readAll', 'download']
const idOf = (auth: string) => digestId(systemHash, 'SHA1', utf8Bytes(auth))
const as = (auth: string): Requester => ({ login: { scheme: 'digest', auth } })
const entry = (scheme: string, id: string, perms: number): Acl => ({ perms, id: { scheme, id } })
const ANN = entry('digest', idOf('ann:x'), Perms.all)
const WORLD_READS = entry('world', 'anyone', Perms.read)
const WITH_SUPER = { 'DigestAuthenticationProvider.superDigest': idOf('super:x') }

async function memberWith(keys: Keys = {}, jaas?: string) {
  const { config, database, schemes } = (await openServer(configOf(keys, jaas))).pipeline
  const member = { config, database, schemes, isServing: true }
  const { tree } = database
  const create = (path: string, acl: readonly Acl[], parent = ROOT) =>
    tree.create(parent, pathAndData(path, null), acl, 0, 0)
  const rights = (requester: Requester = {}) =>
    ALL.filter(right => hasRight(member, right, requester))
  return { member, tree, create, rights }
}

test('one protected znode takes the rights away, and its deletion gives them back', async () => {
  const { tree, create, rights } = await memberWith()
  assert.deepEqual(rights(), ALL)
  const id = create('/a', [ANN])
  assert.deepEqual(
    [rights(), rights(as('ann:y')), rights(as('ann:x'))],
    [['listRoot'], ['listRoot'], ALL],
  )
  tree.setAcl(id, LOST_ACL, 1)
  assert.deepEqual(rights(as('ann:x')), ['listRoot'])
  tree.delete(id)
  assert.deepEqual(rights(), ALL)
})

test('an empty member hides its details until it has joined, if a super user can read them', async () => {
  const { quorum } = configOf({
    'server.1': 'a:1:2',
    'server.2': 'b:1:2',
    initLimit: 5,
    syncLimit: 2,
  })
  const showsDetails = async (keys: Keys, isServing: boolean, requester: Requester = {}) => {
    const { member } = await memberWith(keys)
    const config = { ...member.config, quorum }
    return hasRight({ ...member, config, isServing }, 'readAll', requester)
  }
  assert.equal(await showsDetails(WITH_SUPER, false), false)
  assert.equal(await showsDetails(WITH_SUPER, false, as('super:x')), true)
  assert.equal(await showsDetails(WITH_SUPER, true), true)
  assert.equal(await showsDetails({}, false), true)
})

test('a restore needs every permission to change, and a download hides no password hash', async () => {
  const { tree, create, rights } = await memberWith()
  const id = create('/a', OPEN_ACL)
  for (const missing of [Perms.write, Perms.create, Perms.delete, Perms.admin]) {
    tree.setAcl(id, [entry('world', 'anyone', Perms.all & ~missing)], 1)
    assert.deepEqual(rights(), READING)
  }
  tree.setAcl(id, [WORLD_READS, entry('sasl', 'kafka', Perms.all)], 1)
  assert.deepEqual(rights(), READING)
  tree.setAcl(id, [WORLD_READS, ANN, entry('digest', idOf('backup:x'), Perms.read)], 1)
  assert.deepEqual([rights(), rights(as('backup:x'))], [['listRoot', 'readAll'], READING])
})

test('an ACL counts only if a znode outside /zookeeper has it', async () => {
  const { tree, create, rights } = await memberWith()
  tree.setAcl(tree.find('/zookeeper/config'), [ANN], 1)
  create('/zookeeper/quota/a', [ANN], tree.find('/zookeeper/quota'))
  assert.deepEqual(rights(), ALL)
  create('/zookeeper2', [ANN])
  assert.deepEqual(rights(), ['listRoot'])
})

test('the address and the certificate count without a login', async () => {
  const { member, create, rights } = await memberWith()
  member.schemes.add(x509Scheme(undefined))
  create('/a', [entry('ip', '10.0.0.0/8', Perms.read), entry('x509', 'CN=ann', Perms.read)])
  assert.deepEqual(
    [rights({ address: '10.1.1.1' }), rights({ subject: 'CN=ann' })],
    [READING, READING],
  )
  assert.deepEqual(rights({ address: '11.1.1.1', subject: 'CN=bob' }), ['listRoot'])
})

test('once there is a super user, only an administrator may recover', async () => {
  for (const keys of [
    WITH_SUPER,
    { superUser: 'ann' },
    { 'X509AuthenticationProvider.superUser': 'CN=a' },
  ]) {
    assert.deepEqual((await memberWith(keys)).rights(as('ann:x')), [...READING, 'restore'])
  }
  assert.deepEqual((await memberWith(WITH_SUPER)).rights(as('super:x')), ALL)
})

test('a caller whom the client port would not serve has no rights', async () => {
  const sasl = {
    ...WITH_SUPER,
    'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    sessionRequireClientSASLAuth: true,
  }
  const jaas = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };'
  const withLogin = await memberWith(sasl, jaas)
  assert.deepEqual([withLogin.rights(as('ann:x')), withLogin.rights(as('super:x'))], [[], ALL])

  const { member, rights } = await memberWith()
  const { client } = member.config
  member.config = { ...member.config, client: { ...client, secure: client.plain } }
  assert.deepEqual(rights(), ALL)
  member.config = {
    ...member.config,
    client: { ...client, secure: client.plain, tlsRequired: true },
  }
  assert.deepEqual(
    [rights(), rights({ subject: 'CN=a' }), rights({ hasDashboardPassword: true })],
    [[], ALL, ALL],
  )
})

test('a member that has dropped its tree for a new one grants nothing', async () => {
  const { member, rights } = await memberWith(WITH_SUPER)
  member.database = member.database.standIn()
  assert.deepEqual([rights(), rights(as('super:x'))], [[], ALL])
})

test('a probe looks at no ACL that everybody may read, and stops at the first that it may not', async t => {
  const { member, tree, create } = await memberWith()
  for (let i = 0; i < 1000; i++)
    create(`/open${i}`, [entry('ip', `10.0.${i >> 8}.${i & 255}`, 1), WORLD_READS])
  const lookups = t.mock.method(member.schemes, 'get')
  const visits = t.mock.method(tree, 'firstChild')
  assert.equal(hasRight(member, 'readAll', {}), true)
  for (let i = 0; i < 1000; i++) create(`/closed${i}`, [entry('sasl', `user${i}`, Perms.all)])
  visits.mock.resetCalls()
  assert.equal(hasRight(member, 'readAll', {}), false)
  assert.deepEqual([lookups.mock.callCount(), visits.mock.callCount()], [1, 3])
})

test('a memory shortage is reported without its subtree and its session', () => {
  const problem = 'session 0x1234 has too many watches; the tree needs 1 GiB (90 % for /secret)'
  const memory = { ...fakeView().memory(), problem, shortages: ['watches', 'tree'] as const }
  const fields = problemFields(fakeView({ memory: () => memory }), ONLY_FIGURES)
  assert.match(
    String(fields.memory_trouble),
    /^watches take .*; the tree needs .* after a login\)$/,
  )
  assert.doesNotMatch(JSON.stringify(fields), /0x1234|secret/)
  assert.deepEqual([fields.memory_trouble_kinds, fields.needs_login], [['watches', 'tree'], true])
})
