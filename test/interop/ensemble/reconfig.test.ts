/**
 * Reconfiguration of a running ensemble: a member joins as observer and becomes a voter, members
 * and the leader leave, addresses change. The same script runs with our members only, and mixed
 * with Apache's in both roles.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { describe, test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Client, fails, ok } from '../harness/client.ts'
import { poll, until } from '../harness/wait.ts'
import { APACHE, Ensemble, type Member, type MemberPlan, type Mode, OURS } from './ensemble.ts'
import { killEach, writeSome } from './faults.ts'
import { assertSameState, syncWith } from './state.ts'
import { KNOWS_SUPER, SECRET, superClient } from './super-user.ts'

const CONFIG = '/zookeeper/config'
const OPTIONS = {
  cfg: { reconfigEnabled: true, standaloneEnabled: false, 'admin.enableServer': true },
  jvm: KNOWS_SUPER,
  keepConfig: true,
}

/** The error code of a refused reconfig. */
const BAD_ARGUMENTS = -8
const NO_AUTH = -102
const BAD_VERSION = -103
const NEW_CONFIG_NO_QUORUM = -13

const CASES: readonly {
  readonly name: string
  readonly plans: readonly MemberPlan[]
  /** The member that is started first and so becomes leader. */
  readonly leader: number
}[] = [
  { name: 'ours alone', plans: [OURS, OURS, OURS, joiner('ours')], leader: 3 },
  { name: 'Apache leads ours', plans: [OURS, OURS, APACHE, joiner('ours')], leader: 3 },
  { name: 'ours leads Apache', plans: [APACHE, OURS, OURS, joiner('apache')], leader: 3 },
]

function joiner(kind: 'ours' | 'apache'): MemberPlan {
  return { kind, role: 'observer', joins: true }
}

void describe('reconfig', () => {
  for (const { name, plans, leader } of CASES) {
    void test(name, async () => {
      const ensemble = await Ensemble.prepare(plans, OPTIONS)
      await ensemble.during(async () => {
        await ensemble.startUnder(ensemble.member(leader))
        await reconfigure(ensemble)
      })
    })
  }
})

async function reconfigure(ensemble: Ensemble): Promise<void> {
  await refusals(ensemble)
  await joinAndPromote(ensemble)
  await moveClientPort(ensemble)
  await moveFollower(ensemble)
  await moveLeader(ensemble)
  await removeFollower(ensemble)
  await removeLeader(ensemble)
  await assertSameConfig(await voters(ensemble))
  await allAgain(ensemble)
}

async function awaitMode(member: Member, mode: Mode): Promise<void> {
  await until(`member ${member.id} is ${mode}`, async () => (await member.srvr())?.mode === mode)
}

async function refusals(ensemble: Ensemble): Promise<void> {
  const plain = await ensemble.member(1).connect()
  fails(await plain.reconfig({ leavingServers: '1' }), NO_AUTH)
  fails(await plain.reconfig({ leavingServers: '1', curConfigId: 7n }), BAD_VERSION)
  await plain.close()
  const client = await superClient(ensemble.member(2))
  const [quorum, election, clientPort] = await freePorts(3)
  const nowhere = (id: number): string =>
    `server.${id}=127.0.0.1:${quorum! + id}:${election! + id}:participant;${clientPort! + id}`
  const newMembers = [ensemble.member(1).line, nowhere(7), nowhere(8), nowhere(9)].join(',')
  fails(await client.reconfig({ newMembers }), NEW_CONFIG_NO_QUORUM)
  // Several addresses need multiAddress.enabled. Without it the members could not start again.
  const several = ensemble.member(1).line.replace('=', `=127.0.0.2:${quorum}:${election}|`)
  fails(await client.reconfig({ joiningServers: several }), BAD_ARGUMENTS)
  fails(await client.reconfig({ newMembers: several }), BAD_ARGUMENTS)
  // Removing an unknown member changes only the version.
  const before = await versionAt(ensemble.member(2))
  ok(await client.reconfig({ leavingServers: '99' }))
  assert.ok((await versionAt(ensemble.member(2))) > before)
  await client.close()
}

async function joinAndPromote(ensemble: Ensemble): Promise<void> {
  const joining = ensemble.member(4)
  await joining.server.launch()
  await ensemble.awaitServing()
  const watcher = await ensemble.member(1).connect()
  ok(await watcher.getData(CONFIG, true))
  const client = await superClient(ensemble.member(2))
  const added = await client.reconfig({ joiningServers: joining.line })
  const text = Buffer.from(ok(added).data ?? []).toString()
  assert.ok(text.includes(joining.line), text)
  const [event] = await watcher.awaitEvents(1)
  assert.equal(event?.zxid, added.zxid, 'watches on the configuration fire with its zxid')
  await watcher.close()
  // Before the reconfig it followed without a vote. Now it synchronises again in its new role.
  await awaitMode(joining, 'observer')
  await assertSameConfig(ensemble.running)
  const line = joining.line.replace(':observer;', ':participant;')
  ok(await client.reconfig({ joiningServers: line, curConfigId: await versionAt(joining) }))
  await client.close()
  await awaitMode(joining, 'follower')
  await assertSameConfig(ensemble.running)
  await killEach(ensemble, '/reconfig-four')
  await assertSameState(ensemble)
}

async function awaitClients(members: readonly Member[]): Promise<void> {
  await until('every member accepts clients', async () => {
    const taken = await Promise.all(members.map(async ({ port }) => takes(port)))
    return taken.every(Boolean)
  })
}

/** A follower's client port changes at once, and later back. Connected clients stay connected. */
async function moveClientPort(ensemble: Ensemble): Promise<void> {
  const [follower] = await ensemble.inMode('follower')
  const [elsewhere] = await freePorts(1)
  assert.ok(follower !== undefined && elsewhere !== undefined)
  const staying = await follower.connect()
  const client = await superClient(await ensemble.leader())
  const here = follower.line.replace(':observer;', ':participant;')
  const there = here.replace(`127.0.0.1:${follower.port}`, `127.0.0.1:${elsewhere}`)
  assert.notEqual(there, here)
  ok(await client.reconfig({ joiningServers: there }))
  await poll(`member ${follower.id} accepts clients at the new port`, async () => takes(elsewhere))
  await until('the old port is closed', async () => (await takes(follower.port)) === undefined)
  ok(await staying.sync('/'))
  ok(await client.reconfig({ joiningServers: here }))
  await poll(`member ${follower.id} accepts clients at the first port again`, async () =>
    takes(follower.port),
  )
  client.destroy()
  await staying.close()
  await ensemble.awaitServing()
  await assertSameConfig(ensemble.running)
}

async function takes(port: number): Promise<true | undefined> {
  try {
    const client = await Client.connect(port)
    await client.close()
    return true
  } catch {
    return undefined
  }
}

/** The server line of a member with other quorum and election ports. Its client port stays. */
async function elsewhere({ id, port }: Member): Promise<{ line: string; election: number }> {
  const [quorum, election = 0] = await freePorts(2)
  const line = `server.${id}=127.0.0.1:${quorum}:${election}:participant;127.0.0.1:${port}`
  return { line, election }
}

/** The member's election port according to the configuration. */
async function electionPort(member: Member): Promise<number> {
  const own = new RegExp(`^server\\.${member.id}=[^:]*:\\d+:(\\d+):`, 'm')
  return Number(own.exec(await configAt(member))?.[1])
}

async function assertMoved(member: Member, before: number, after: number): Promise<void> {
  await poll(`member ${member.id} listens at the new port`, async () => isListening(after))
  await until('the former port is closed', async () => (await isListening(before)) === undefined)
}

function isListening(port: number): Promise<true | undefined> {
  return new Promise(resolve => {
    const socket = connect({ host: '127.0.0.1', port })
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(undefined))
  })
}

/**
 * A follower's quorum and election ports change. It must be reachable there at once, and after a
 * restart.
 */
async function moveFollower(ensemble: Ensemble): Promise<void> {
  const [follower] = await ensemble.inMode('follower')
  assert.ok(follower !== undefined)
  const before = await electionPort(follower)
  const { line, election } = await elsewhere(follower)
  const client = await superClient(await ensemble.leader())
  ok(await client.reconfig({ joiningServers: line }))
  client.destroy()
  await ensemble.awaitServing()
  await assertSameConfig(ensemble.running)
  await assertMoved(follower, before, election)
  // With another follower down, the quorum needs the moved one, so the others must find its new
  // ports.
  const other = (await ensemble.inMode('follower')).find(member => member !== follower)
  assert.ok(other !== undefined)
  await other.server.kill()
  const leader = await ensemble.leader()
  await leader.server.kill()
  await leader.server.launch()
  await ensemble.awaitServing()
  await writeSome(follower, '/moved')
  await other.server.launch()
  await ensemble.awaitServing()
  await follower.server.kill()
  await writeSome(await ensemble.awaitServing(), '/moved-again')
  await follower.server.launch()
  await ensemble.awaitServing()
}

/**
 * A leader whose quorum address changes gives up its role. As a later leader it accepts learners at
 * the new address.
 */
async function moveLeader(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader()
  // An Apache follower closes its client connections before it answers, so the test uses one of
  // ours.
  const followers = await ensemble.inMode('follower')
  const follower = followers.find(({ kind }) => kind === 'ours')
  assert.ok(follower !== undefined)
  const before = await electionPort(leader)
  const { line, election } = await elsewhere(leader)
  const client = await superClient(follower)
  ok(await client.reconfig({ joiningServers: line }))
  client.destroy()
  const next = await ensemble.awaitLeader(leader)
  // Apache members may still report that they follow the former leader.
  await awaitClients(ensemble.running)
  await assertSameConfig(ensemble.running)
  await assertMoved(leader, before, election)
  await writeSome(leader, '/moved-leader')
  // The new leader dies. The others must find the moved member.
  await next.server.kill()
  await writeSome(await ensemble.awaitServing(), '/moved-leader-again')
  await next.server.launch()
  await ensemble.awaitServing()
  if (ensemble.members.some(({ kind }) => kind === 'apache')) return
  const present = await ensemble.leader()
  if (present !== leader) await handOver(present, leader)
  await ensemble.awaitServing()
  assert.equal((await ensemble.leader()).id, leader.id)
  await writeSome(next, '/moved-leads')
}

async function handOver(from: Member, to: Member): Promise<void> {
  const { status } = await fetch(
    `http://127.0.0.1:${from.ports.admin}/commands/hand_over?to=${to.id}`,
    { method: 'POST', headers: { Authorization: `digest ${SECRET}` } },
  )
  assert.equal(status, 200)
  await until(`member ${to.id} leads`, async () => (await to.srvr())?.mode === 'leader')
}

async function removeFollower(ensemble: Ensemble): Promise<void> {
  const [follower] = await ensemble.inMode('follower')
  assert.ok(follower !== undefined)
  const client = await superClient(await ensemble.leader())
  ok(await client.reconfig({ leavingServers: `${follower.id}` }))
  client.destroy()
  assert.deepEqual((await voters(ensemble)).length, 3)
  await writeSome(await ensemble.awaitLeader(), '/without-follower')
  // The removed follower still follows, without a vote, until it is stopped.
  await syncWith(follower)
  await follower.server.kill()
  await ensemble.awaitServing(ensemble.running)
}

async function removeLeader(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader()
  const client = await superClient(leader)
  await client.reconfig({ leavingServers: `${leader.id}` }).catch(() => undefined)
  client.destroy()
  const next = await ensemble.awaitLeader(leader)
  await writeSome(next, '/without-leader')
  const left = await voters(ensemble)
  assert.equal(left.length, 2)
  assert.ok(!left.includes(leader))
  // The removed leader follows without a vote, like a member that has not joined yet.
  await awaitMode(leader, 'follower')
  await syncWith(leader)
  await leader.server.kill()
  await ensemble.awaitServing(ensemble.running)
}

/** The remaining members restart from the files that the reconfigurations wrote. */
async function allAgain(ensemble: Ensemble): Promise<void> {
  const left = ensemble.running
  const version = await versionAt(left[0]!)
  await ensemble.killAll()
  for (const member of left) await member.server.launch()
  await ensemble.awaitServing(left)
  for (const member of left) assert.equal(await versionAt(member), version)
  await writeSome(left[0]!, '/again')
  await assertSameState(ensemble, left)
}

async function configAt(member: Member): Promise<string> {
  const client = await member.connect()
  try {
    ok(await client.sync('/'))
    const { data, stat } = ok(await client.getData(CONFIG))
    assert.equal(stat.version, -1, `Stat version of ${CONFIG} at member ${member.id}`)
    return Buffer.from(data ?? []).toString()
  } finally {
    await client.close()
  }
}

async function versionAt(member: Member): Promise<bigint> {
  const text = await configAt(member)
  const version = /^version=([0-9a-f]+)$/m.exec(text)?.[1]
  assert.ok(version !== undefined, text)
  return BigInt(`0x${version}`)
}

/** Members that the configuration lists as participants. */
async function voters(ensemble: Ensemble): Promise<readonly Member[]> {
  const text = await configAt(await ensemble.awaitLeader())
  return ensemble.members.filter(({ id }) =>
    new RegExp(`^server\\.${id}=.*:participant`, 'm').test(text),
  )
}

/** The configuration in the znode and in the files is the same on all members. */
async function assertSameConfig(members: readonly Member[]): Promise<void> {
  const texts = await Promise.all(members.map(configAt))
  members.forEach((member, i) => {
    assert.equal(texts[i], texts[0], `configuration at member ${member.id} (${member.kind})`)
  })
  const lines = (texts[0] ?? '').split('\n')
  const version = lines.at(-1)?.replace('version=', '')
  const servers = lines.slice(0, -1).sort()
  for (const member of members) {
    const path = `${member.server.configFile}.dynamic.${version}`
    await until(`${path} is written`, () => existsSync(path))
    const written = readFileSync(path, 'utf8').trim().split('\n')
    assert.deepEqual(written, servers, `dynamic file of member ${member.id} (${member.kind})`)
    await until(`zoo.cfg of member ${member.id} names ${path}`, () => {
      const text = readFileSync(member.server.configFile, 'utf8')
      return text.includes(`dynamicConfigFile=${path}`)
    })
    const text = readFileSync(member.server.configFile, 'utf8')
    assert.doesNotMatch(text, /^(server\.|clientPort)/m, `zoo.cfg of member ${member.id}`)
  }
}
