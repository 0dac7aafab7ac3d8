/** Every operation against every permission, and against the subtrees of a confined user. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { OPERATIONS, requestOf } from '../../../lib/wire/records/operations.ts'
import { type MultiOp, readMultiResults } from '../../../lib/wire/records/proto.ts'
import { mayAccess } from '../../auth/acl.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { checkConfinement } from './confinement.ts'

const { noAuth, ok } = ErrorCode
const { admin, all, create, read, write } = Perms
const BOB = { scheme: 'digest', id: 'bob:hash' }
const OPEN = [{ perms: all, scheme: 'world', id: 'anyone' }]
const made = (path: string, flags = 0) => ({ path, data: null, acl: OPEN, flags })
const watched = (path: string) => ({ path, watch: true })

/** The permissions of which one is enough, and the request for a znode that has a child `old`. */
type Row = readonly [perms: number, request: (path: string) => MultiOp]

const WRITES: Record<string, Row> = {
  create: [create, path => requestOf('create', made(`${path}/new`))],
  create2: [create, path => requestOf('create2', made(`${path}/new`, 3))],
  createContainer: [create, path => requestOf('createContainer', made(`${path}/new`, 4))],
  createTtl: [create, path => requestOf('createTtl', { ...made(`${path}/new`, 5), ttl: 9000n })],
  delete: [Perms.delete, path => requestOf('delete', { path: `${path}/old`, version: -1 })],
  setData: [write, path => requestOf('setData', { path, data: null, version: -1 })],
}
const READS: Record<string, Row> = {
  getData: [read, path => requestOf('getData', watched(path))],
  getChildren: [read, path => requestOf('getChildren', watched(path))],
}
const within = (multi: 'multi' | 'multiRead', rows: Record<string, Row>) =>
  Object.fromEntries(
    Object.entries(rows).map(([name, [perms, request]]): [string, Row] => [
      `${name} in a ${multi}`,
      [perms, path => requestOf(multi, { ops: [request(path)] })],
    ]),
  )
const TABLE: Record<string, Row> = {
  ...WRITES,
  ...READS,
  ...within('multi', WRITES),
  ...within('multi', { check: [read, path => requestOf('check', { path, version: -1 })] }),
  ...within('multiRead', READS),
  exists: [read, path => requestOf('exists', watched(path))],
  getChildren2: [read, path => requestOf('getChildren2', watched(path))],
  getAllChildrenNumber: [read, path => requestOf('getAllChildrenNumber', { path })],
  getAcl: [read | admin, path => requestOf('getAcl', { path })],
  setAcl: [admin, path => requestOf('setAcl', { path, acl: OPEN, version: -1 })],
}

const since = (path: string) => ({
  relativeZxid: 0n,
  data: [path],
  exist: [],
  child: [path],
})
/** These requests check no ACL, so their notifications have to. */
const WATCHES: Record<string, (path: string) => MultiOp> = {
  addWatch: path => requestOf('addWatch', { path, type: 1 }),
  setWatches: path => requestOf('setWatches', since(path)),
  setWatches2: path =>
    requestOf('setWatches2', {
      ...since(path),
      persistent: [path],
      persistentRecursive: [path],
    }),
}

/** The error of a request, or that of its only part. */
function ask(client: TestClient, { type, write }: MultiOp): number {
  client.ask(type, write)
  client.member.settle()
  const { err, body } = client.last
  if (err !== ok || (type !== OpCode.multi && type !== OpCode.multiRead)) return err
  const [result] = readMultiResults(new Reader(body))
  return 'err' in result! ? result.err : ok
}

function scene(member = new TestMember()) {
  const [root, bob, anonymous] = [member.connect(), member.connect(), member.connect()]
  root.connection.addId({ scheme: 'super', id: '' })
  bob.connection.addId(BOB)
  const grant = (path: string, perms: number) =>
    equal(ask(root, requestOf('setAcl', { path, acl: [{ ...BOB, perms }], version: -1 })), ok)
  const znode = (path: string, perms: number = all) => {
    root.create(path)
    root.create(`${path}/old`)
    grant(path, perms)
    return path
  }
  const isNotified = (path: string, request: MultiOp) => {
    const before = bob.events.length
    ask(bob, request)
    ask(root, requestOf('setData', { path, data: null, version: -1 }))
    return bob.events.length > before
  }
  return { root, bob, anonymous, grant, znode, isNotified }
}

/** Paths, and whether they belong to the tenant of /a and /x/y. */
const PLACES = { '/a': true, '/a/b': true, '/ab': false, '/b': false, '/x': false, '/x/y': true }

for (const [name, [needed, request]] of Object.entries(TABLE)) {
  test(`${name} needs its permission, and no other one helps`, () => {
    const { root, bob, anonymous, znode } = scene()
    for (let perms = 0; perms <= all; perms++) {
      const path = znode(`/${perms}`, perms)
      equal(ask(anonymous, request(path)), noAuth, path)
      equal(ask(bob, request(path)), (perms & needed) === 0 ? noAuth : ok, path)
    }
    equal(ask(root, request('/0')), ok)
  })

  test(`${name} is confined to the subtrees of a user`, () => {
    const { bob, znode } = scene()
    bob.connection.subtrees = ['/a', '/x/y']
    for (const [path, isOwn] of Object.entries(PLACES)) {
      const isAllowed = isOwn || (name === 'exists' && path === '/x')
      equal(ask(bob, request(znode(path))), isAllowed ? ok : noAuth, path)
    }
    bob.connection.subtrees = []
    equal(ask(bob, request('/a')), noAuth)
  })
}

for (const [name, request] of Object.entries(WATCHES)) {
  test(`${name} notifies only a client that may read the znode`, () => {
    const { bob, znode, isNotified } = scene()
    for (let perms = 0; perms <= all; perms++) {
      const path = znode(`/${perms}`, perms)
      equal(isNotified(path, request(path)), (perms & read) !== 0, path)
    }
    bob.connection.subtrees = ['/a', '/x/y']
    for (const [path, isOwn] of Object.entries(PLACES)) {
      // `exists` may watch the parent of a subtree, and that watch is restored as a data watch.
      const isAllowed = isOwn || (name !== 'addWatch' && path === '/x')
      equal(isNotified(znode(path), request(path)), isAllowed, path)
    }
  })
}

test('reconfig needs WRITE on the configuration znode, and a user who is not confined', () => {
  const lines = [1, 2, 3].map(id => `server.${id}=host${id}:1:2:participant;3`)
  const committed = parseMembership([...lines, 'version=0'].join('\n'), false)
  const nothing = () => {}
  const ensemble = {
    forward: nothing,
    answer: nothing,
    sync: nothing,
    onWrongTree: nothing,
    mayExpire: () => true,
    state: () => ({ committed, lastSeen: committed, synced: new Set([1, 2, 3]) }),
  }
  const settings = { config: { reconfigEnabled: true }, serverId: 1, ports: { ensemble } }
  const { bob, grant } = scene(new TestMember(settings))
  const fields = { joiningServers: '', leavingServers: '3', newMembers: null, curConfigId: -1n }
  grant(CONFIG_PATH, all & ~write)
  equal(ask(bob, requestOf('reconfig', fields)), noAuth)
  grant(CONFIG_PATH, write)
  bob.connection.subtrees = ['/']
  equal(ask(bob, requestOf('reconfig', fields)), noAuth)
  bob.connection.subtrees = undefined
  equal(ask(bob, requestOf('reconfig', fields)), ok)
})

test('a confined user cannot escape through a sequence number or a later part of a multi', () => {
  const { bob, znode } = scene()
  bob.connection.subtrees = [znode('/a')]
  equal(ask(bob, requestOf('create', made('/a', 2))), noAuth)
  const ops = ['/a/new', '/new'].map(path => requestOf('create', made(path)))
  equal(ask(bob, requestOf('multi', { ops })), noAuth)
})

test('an empty ACL and an unknown scheme grant nothing', () => {
  const { schemes } = new TestMember().pipeline
  const unknown = { scheme: 'custom', id: 'bob' }
  equal(mayAccess(schemes, [], all, [BOB]), false)
  equal(mayAccess(schemes, [{ perms: all, id: unknown }], all, [unknown]), false)
})

test('the tables leave out only the operations that concern the session itself', () => {
  const covered = Object.keys({ ...TABLE, ...WATCHES, reconfig: 0 }).flatMap(key => key.split(' '))
  deepEqual(
    Object.keys(OPERATIONS).filter(name => !covered.includes(name)),
    'getEphemerals sync ping checkWatches removeWatches auth sasl whoAmI closeSession'.split(' '),
  )
})

test('a confined user may look after its session and read the configuration', () => {
  const { bob, grant } = scene()
  grant(CONFIG_PATH, all)
  bob.connection.subtrees = ['/a']
  for (const name of [
    'ping',
    'closeSession',
    'sync',
    'whoAmI',
    'getEphemerals',
    'checkWatches',
    'removeWatches',
  ] as const) {
    equal(checkConfinement(['/a'], new Reader(), OpCode[name]), ok, name)
  }
  equal(ask(bob, requestOf('getData', watched(CONFIG_PATH))), ok)
  equal(ask(bob, requestOf('addWatch', { path: CONFIG_PATH, type: 0 })), ok)
  for (const name of ['setData', 'setAcl']) equal(ask(bob, TABLE[name]![1](CONFIG_PATH)), noAuth)
  equal(checkConfinement(['/a'], new Reader(), OpCode.delete), ErrorCode.marshallingError)
})

test('a confined user cannot store data in paths or ACLs, which no quota counts', () => {
  const { bob, znode } = scene()
  bob.connection.subtrees = [znode('/a')]
  const long = 'x'.repeat(4096)
  const acl = [{ perms: all, scheme: 'digest', id: `${long}:hash` }]
  equal(ask(bob, requestOf('create', made(`/a/${long}`))), noAuth)
  equal(ask(bob, requestOf('create', { ...made('/a/b'), acl })), noAuth)
  equal(ask(bob, requestOf('setAcl', { path: '/a', acl, version: -1 })), noAuth)
  equal(ask(bob, requestOf('create', { ...made('/a/b'), data: new Uint8Array(9000) })), ok)
})

test('the user of a subtree cannot restore a wider watch on its parent', () => {
  const { bob, znode } = scene()
  bob.connection.subtrees = ['/x/y']
  const paths = [znode('/x')]
  ask(
    bob,
    requestOf('setWatches2', {
      relativeZxid: 99n,
      data: [],
      exist: [],
      child: paths,
      persistent: paths,
      persistentRecursive: paths,
    }),
  )
  equal(bob.member.database.watches.size, 0)
})

test('a read-only port refuses every write except the end of the session', () => {
  const { bob, znode } = scene()
  znode('/a')
  Object.assign(bob.connection, { listener: { secure: false, isReadOnly: true } })
  bob.member.pipeline.limits.connections.entered(bob.connection)
  for (const [, request] of Object.values(WRITES))
    equal(ask(bob, request('/a')), ErrorCode.notReadOnly)
  for (const [, request] of Object.values(READS)) equal(ask(bob, request('/a')), ok)
  equal(ask(bob, requestOf('closeSession', {})), ok)
})

test('the early check asks for the same permission on the same znode as the leader', () => {
  const member = new TestMember({ config: { enableEagerACLCheck: true } })
  const { bob, znode } = scene(member)
  member.pipeline.role = 'leader'
  for (const name of ['create', 'create2', 'delete', 'setData', 'setAcl']) {
    const [needed, request] = TABLE[name]!
    equal(ask(bob, request(znode(`/with-${name}`, needed))), ok, name)
    const path = znode(`/without-${name}`, all & ~needed)
    const { lastZxid } = member.database
    deepEqual([ask(bob, request(path)), member.database.lastZxid], [noAuth, lastZxid], name)
  }
})

test('an ACL in flight applies to the writes behind it', () => {
  const { root, anonymous, znode } = scene()
  root.ask(OpCode.setAcl, requestOf('setAcl', { path: znode('/a'), acl: OPEN, version: 1 }).write)
  root.setData('/a', null)
  equal(ask(anonymous, requestOf('setAcl', { path: '/a', acl: OPEN, version: 2 })), ok)
})

test('no write of a session that has moved is executed', () => {
  const writes = [...Object.keys(WRITES), 'setAcl', 'check in a multi']
  for (const name of writes) {
    const { bob, znode } = scene()
    const { type, write } = TABLE[name]![1](znode('/a'))
    bob.connection.session!.owner = 7
    bob.ask(type, write)
    bob.member.settle()
    deepEqual([bob.isOpen, bob.replies], [false, []], name)
  }
})
