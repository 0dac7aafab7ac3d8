/**
 * Secret session passwords on real processes, with the way back to Apache and the previous release.
 */
import assert from 'node:assert/strict'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { sessionPassword } from '../../../node/sessions/ids.ts'
import { RawClient } from '../harness/raw-client.ts'
import { until } from '../harness/wait.ts'
import { earlierRelease, PREVIOUS_RELEASE } from '../procedures/earlier-release.ts'
import { command, withServer } from '../storage/remedies.ts'
import { Ensemble, type Member, OURS } from './ensemble.ts'

const SESSION_MS = 10_000
const WAIT_MS = 60_000
const REFUSED = /a member is refused.*cannot check secret session passwords/

/** Whether a stranger who knows only the id gets the session. */
async function isStolen(member: Pick<Member, 'port'>, id: bigint): Promise<boolean> {
  const knobs = { sessionId: id, passwd: sessionPassword(sessionId(id)), timeOut: SESSION_MS }
  const thief = await RawClient.open(member.port)
  const handshake = await thief.handshake(knobs)
  thief.destroy()
  return handshake.sessionId === id
}

function stageOf({ dataDir }: Member): string | undefined {
  try {
    return readFileSync(join(dataDir, 'sessionSecret'), 'utf8').split(' ')[1]
  } catch {
    return undefined
  }
}

function reaches(members: readonly Member[], stage: string): Promise<void> {
  return until(`the stage ${stage}`, () => members.every(each => stageOf(each) === stage), WAIT_MS)
}

/** A client with a lock, which `assertHolds` finds in the same session. */
async function holderOf({ members }: { members: readonly Pick<Member, 'port'>[] }) {
  const servers = members.map(({ port }) => `127.0.0.1:${port}`).join()
  const zk = await connect(servers, { sessionTimeoutMs: SESSION_MS })
  await zk.create('/lock', null, { mode: 'ephemeral' })
  const { ephemeralOwner } = (await zk.exists('/lock'))!
  const assertHolds = async (): Promise<void> => {
    const owner = async () => (await zk.exists('/lock').catch(() => undefined))?.ephemeralOwner
    await until('the holder has its lock', async () => (await owner()) === ephemeralOwner, WAIT_MS)
  }
  return { zk, id: ephemeralOwner, assertHolds }
}

void test('an ensemble switches to the secret, and goes back to Apache with one step', async t => {
  const cfg: Record<string, string> = {}
  const ensemble = await Ensemble.start([OURS, OURS, OURS], { cfg })
  await ensemble.during(async () => {
    const { members } = ensemble
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    const { zk, id, assertHolds } = await holderOf(ensemble)
    t.after(() => zk.close())
    const restart = async (member: Member, kind: 'ours' | 'apache' = 'ours'): Promise<void> => {
      await ensemble.replace(member, kind)
      await member.server.launch()
    }
    assert.equal(await isStolen(one, id), true)
    await assertHolds()

    cfg['session.passwords'] = 'secret'
    for (const member of members) {
      assert.deepEqual(members.map(stageOf), [undefined, undefined, undefined])
      await restart(member)
      await ensemble.awaitServing()
      await assertHolds()
    }
    await reaches(members, 'secret')
    for (const member of members) assert.equal(await isStolen(member, id), false)

    await one.server.terminate()
    ensemble.emptyDisk(one)
    await one.server.launch()
    await reaches([one], 'secret')
    await ensemble.killAll()
    for (const { server } of members) await server.launch()
    await assertHolds()

    // The write makes sure that Apache can't win the next election.
    await one.server.terminate()
    await ensemble.awaitServing()
    await until(
      'a write',
      () =>
        zk.createOrSet('/newer', null).then(
          () => true,
          () => false,
        ),
      WAIT_MS,
    )
    await restart(one, 'apache')
    const leader = await ensemble.leader()
    await until('Apache is refused', () => leader.logged(REFUSED) !== undefined, WAIT_MS)
    assert.match(leader.logged(REFUSED)!, /session\.passwords=public/)
    assert.equal(await one.srvr(), undefined)

    await restart(one)
    await ensemble.awaitServing()
    cfg['session.passwords'] = 'public'
    await restart(two)
    await reaches(members, 'public')
    for (const member of [one, two, three]) {
      await restart(member, 'apache')
      await ensemble.awaitServing()
      await assertHolds()
    }
  })
})

void test("the operator's setting goes back by itself when the previous release joins", async t => {
  const previous = await earlierRelease(PREVIOUS_RELEASE)
  const cfg = { 'session.passwords': 'secretUntilRollback' }
  const ensemble = await Ensemble.start([OURS, OURS, OURS], { cfg })
  await ensemble.during(async () => {
    const { zk, id, assertHolds } = await holderOf(ensemble)
    t.after(() => zk.close())
    for (const member of ensemble.members) assert.equal(await isStolen(member, id), false)
    for (const member of ensemble.members) {
      await member.server.terminate()
      await ensemble.replace(member, 'ours', previous)
      await member.server.launch()
      await ensemble.awaitServing(ensemble.members, WAIT_MS)
      await assertHolds()
    }
  })
})

void test('a standalone server keeps its secret, and switches back with its sessions', async t => {
  const cfg = { 'session.passwords': 'secret' }
  const ensemble = await Ensemble.prepare([OURS], { cfg })
  await ensemble.during(async () => {
    const member = ensemble.member(1)
    await member.server.start()
    const { zk, id, assertHolds } = await holderOf(ensemble)
    t.after(() => zk.close())
    for (const [setting, stage] of [
      ['unchanged', 'secret'],
      ['public', 'public'],
    ] as const) {
      assert.equal(await isStolen(member, id), false)
      cfg['session.passwords'] = setting
      await ensemble.replace(member, 'ours')
      await member.server.start()
      await reaches([member], stage)
      await assertHolds()
    }
    assert.equal(await isStolen(member, id), true)
  })
})

void test('the command save puts back the secret of a deleted dataDir', async t => {
  await withServer({ cfg: { 'session.passwords': 'secret' } }, async server => {
    const { zk, id, assertHolds } = await holderOf({ members: [server] })
    t.after(() => zk.close())
    rmSync(server.dataDir, { recursive: true, maxRetries: 5 })
    await until('the loss is noticed', () => server.log.includes('data files are lost'))
    assert.equal((await command(server, 'save')).status, 200)
    await server.kill()
    await server.start()
    assert.equal(await isStolen(server, id), false)
    await assertHolds()
  })
})
