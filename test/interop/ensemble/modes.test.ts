/** Local sessions, read-only mode, and reconfiguration as clients see it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { eventText, fails, ok, op } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { ClosedError } from '../harness/raw-client.ts'
import { serverKinds } from '../harness/server.ts'
import { poll, until } from '../harness/wait.ts'
import { Ensemble, type Member, withEnsemble } from './ensemble.ts'
import { ensembleSuite } from './suite.ts'
import { KNOWS_SUPER, SECRET } from './super-user.ts'

const NO_AUTH = -102
const BAD_VERSION = -103
const NEW_CONFIG_NO_QUORUM = -13
const READ_ONLY = -119
const LOCAL_SESSION = -120
const EPHEMERAL = { flags: CreateMode.ephemeral }

const LOCAL = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }
const NO_UPGRADE = { localSessionsEnabled: true, localSessionsUpgradingEnabled: false }

ensembleSuite('local sessions', { own: [LOCAL, NO_UPGRADE] }, item => {
  item('160: only its own member knows a local session', async ({ ensemble, connect }) => {
    const [one, two] = [ensemble.member(1), ensemble.member(2)]
    const before = await one.srvr()
    const client = await connect(one)
    ok(await client.getData('/'))
    assert.equal((await one.srvr())?.zxid, before?.zxid)
    const elsewhere = await connect(two, client.credentials)
    assert.equal(elsewhere.session.timeOut, 0)
    client.destroy()
    const again = await connect(one, client.credentials)
    assert.equal(again.session.sessionId, client.session.sessionId)
    ok(await again.create('/t160'))
  })

  item('161: creating an ephemeral makes a session global if upgrades are enabled', async scene => {
    const { ensemble, root, connect } = scene
    const [one, two] = [ensemble.member(1), ensemble.member(2)]
    const client = await connect(one)
    ok(await client.create(root, EPHEMERAL))
    const moved = await connect(two, client.credentials)
    assert.equal(moved.session.sessionId, client.session.sessionId)
    ok(await moved.sync('/'))
    assert.equal(ok(await moved.exists(root)).ephemeralOwner, client.session.sessionId)
    const local = await connect(two)
    fails(await local.create(`${root}-no`, EPHEMERAL), LOCAL_SESSION)
    ok(await local.create(`${root}-persistent`))
  })
})

ensembleSuite('local sessions without upgrades', { own: [NO_UPGRADE, NO_UPGRADE] }, item => {
  item('creating an ephemeral fails the whole multi', async scene => {
    const { follower, leader, root, connect } = scene
    const reasons = [
      [leader, LOCAL_SESSION],
      // The leader does not know the session.
      [follower, ErrorCode.sessionExpired],
    ] as const
    for (const [member, reason] of reasons) {
      const client = await connect(member)
      const create = [op.create(`${root}-a`), op.create(`${root}-b`, EPHEMERAL), op.check('/', 0)]
      const errors = ok(await client.multi(create)).map(part => 'err' in part && part.err)
      assert.deepEqual(errors, [0, reason, ErrorCode.runtimeInconsistency])
      const dump = await fourLetter(member.port, 'dump')
      assert.match(dump, /^SessionTracker dump:\nLocal Session Sets/)
    }
  })
})

/** Kills the others, and waits until `member` is in read-only mode. */
async function awaitReadOnly(member: Member, ...others: Member[]): Promise<void> {
  for (const other of others) await other.server.kill()
  await until('read-only mode', async () => {
    try {
      return (await fourLetter(member.port, 'isro')) === 'ro'
    } catch {
      return false
    }
  })
}

/**
 * Without local sessions an Apache member cannot create a session in read-only mode, and answers
 * with a ReplyHeader.
 */
const READ_ONLY_MODE = { cfg: LOCAL, jvm: { 'readonlymode.enabled': true } }

ensembleSuite('read-only mode', READ_ONLY_MODE, item => {
  item('209: without a quorum a member serves read-only clients', async scene => {
    const { leader, follower, root, connect } = scene
    const writer = await connect(follower)
    ok(await writer.create(root, { data: 'seen' }))
    ok(await writer.sync('/'))
    assert.equal(await fourLetter(follower.port, 'isro'), 'rw')
    await awaitReadOnly(follower, leader)
    const reader = await connect(follower, { readOnly: true })
    assert.equal(reader.session.readOnly, true)
    assert.equal(Buffer.from(ok(await reader.getData(root)).data ?? []).toString(), 'seen')
    await assert.rejects(connect(follower), ClosedError)
  })

  item('210: read-only mode refuses writes', async ({ leader, follower, root, connect }) => {
    await awaitReadOnly(follower, leader)
    const reader = await connect(follower, { readOnly: true })
    fails(await reader.create(root), READ_ONLY)
    fails(await reader.setData('/', 'x'), READ_ONLY)
    fails(await reader.delete(root), READ_ONLY)
    fails(await reader.sync('/'), READ_ONLY)
    ok(await reader.getChildren('/', true))
    ok(await reader.exists('/', true))
    ok(await reader.ask('ping'))
  })

  item('211: read-only mode refuses global sessions', async ({ leader, follower, connect }) => {
    const client = await connect(follower)
    // Creating an ephemeral node turns a local session into a global one.
    ok(await client.create('/t211', EPHEMERAL))
    const local = await connect(follower)
    await awaitReadOnly(follower, leader)
    await assert.rejects(connect(follower, { ...client.credentials, readOnly: true }), ClosedError)
    // A local session has ended with the role, and its client must learn that to open a new one.
    const again = await connect(follower, { ...local.credentials, readOnly: true })
    assert.equal(again.session.timeOut, 0)
  })
})

const RECONFIG = {
  cfg: { reconfigEnabled: true, standaloneEnabled: false },
  jvm: KNOWS_SUPER,
  keepConfig: true,
}

ensembleSuite('answers to reconfig', RECONFIG, item => {
  item('203: an outdated curConfigId is refused', async ({ follower, connect }) => {
    const client = await connect(follower)
    fails(await client.reconfig({ leavingServers: '9', curConfigId: 7n }), BAD_VERSION)
  })

  item('204: reconfig needs WRITE on the configuration', async ({ follower, connect }) => {
    const client = await connect(follower)
    fails(await client.reconfig({ leavingServers: '9' }), NO_AUTH)
  })

  item('205: removing an unknown member creates a new version', async ({ follower, connect }) => {
    const client = await connect(follower)
    ok(await client.auth('digest', SECRET))
    const versions: (string | undefined)[] = []
    for (let i = 0; i < 2; i++) {
      const { data } = ok(await client.reconfig({ leavingServers: '9' }))
      versions.push(/version=(.*)/.exec(Buffer.from(data ?? []).toString())?.[1])
    }
    assert.ok(Number(`0x${versions[1]}`) > Number(`0x${versions[0]}`), versions.join(' and '))
  })

  item('206: a reconfig triggers watches everywhere', async ({ leader, follower, connect }) => {
    const client = await connect(leader)
    ok(await client.auth('digest', SECRET))
    const watchers = [await connect(leader), await connect(follower)]
    for (const watcher of watchers) ok(await watcher.getData('/zookeeper/config', true))
    const answer = await client.reconfig({ leavingServers: '9' })
    ok(answer)
    for (const watcher of watchers) {
      const [event] = await watcher.awaitEvents(1)
      assert.ok(event !== undefined)
      assert.equal(eventText(event), 'DataChanged /zookeeper/config')
      assert.equal(event.zxid, answer.zxid)
    }
  })

  item('208: a new configuration needs a quorum', async ({ ensemble, leader, connect }) => {
    const client = await connect(leader)
    ok(await client.auth('digest', SECRET))
    const lines = ensemble.members.map(({ line }) => line)
    const nowhere = [7, 8, 9].map(id => `server.${id}=127.0.0.1:1${id}:2${id};127.0.0.1:3${id}`)
    const newMembers = [...lines, ...nowhere].join(',')
    fails(await client.reconfig({ newMembers }), NEW_CONFIG_NO_QUORUM)
  })
})

for (const kind of serverKinds()) {
  void test(`${kind}: an observer without voters serves read-only clients`, async () => {
    const plans = [{ kind }, { kind }, { kind, role: 'observer' }] as const
    await withEnsemble(plans, READ_ONLY_MODE, async ensemble => {
      const [one, two, observer] = ensemble.members as [Member, Member, Member]
      const writer = await observer.connect()
      ok(await writer.create('/t'))
      await awaitReadOnly(observer, one, two)
      const reader = await observer.connect({ readOnly: true })
      ok(await reader.exists('/t'))
      fails(await reader.delete('/t'), READ_ONLY)
    })
  })

  void test(`${kind}: with leaderServes=no the leader refuses clients`, async () => {
    const ensemble = await Ensemble.prepare([{ kind }, { kind }], { cfg: { leaderServes: 'no' } })
    await ensemble.during(async () => {
      for (const { server } of ensemble.members) await server.launch()
      const follower = await poll('a follower serves', async () => {
        for (const member of ensemble.members) {
          if ((await member.srvr())?.mode === 'follower') return member
        }
        return undefined
      })
      const leader = ensemble.members.find(member => member !== follower)
      assert.ok(leader !== undefined)
      const client = await follower.connect()
      ok(await client.create('/t', EPHEMERAL))
      assert.match(await fourLetter(leader.port, 'srvr'), /not currently serving requests/)
      await assert.rejects(leader.connect(client.credentials), ClosedError)
      ok(await client.close())
    })
  })
}
