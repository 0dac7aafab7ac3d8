/**
 * Apache proposes a failed multi in one form, and sends it in another form in a later DIFF. Members
 * that hold different forms must still agree, also with version 0.2.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { counterOf, epochOf, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { parseLineage } from '../../../node/storage/metadata/lineage-file.ts'
import { termOfZxid } from '../../../node/zab/disks/terms.ts'
import { ok, op } from '../harness/client.ts'
import { poll, until } from '../harness/wait.ts'
import { earlierRelease, RELEASE_0_2 } from '../procedures/earlier-release.ts'
import { APACHE, Ensemble, type Member, OURS } from './ensemble.ts'
import { assertSameState } from './state.ts'

/** No session may expire, so that the multi stays the last transaction. */
const SESSION_MS = 600_000
const WAIT_MS = 40_000
const CONFLICT = /histories conflict|stays out|set aside/

/** The checksum of the whole first entry of an epoch, once the member has stored it. */
function storedChecksum({ dataDir, id }: Member, first: Zxid): Promise<number> {
  const read = async () => {
    const text = readFileSync(join(dataDir, 'version-2', 'lineage'), 'utf8')
    return termOfZxid(parseLineage(text)?.terms ?? [], first)?.checksum
  }
  return poll(
    `member ${id} stores epoch ${epochOf(first)}`,
    () => read().catch(() => undefined),
    WAIT_MS,
  )
}

/** Leaves members 1 and 2 with different forms of the first and last transaction of an epoch. */
async function spreadTwoForms(ensemble: Ensemble): Promise<void> {
  const [one, two, apache] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
  await ensemble.startUnder(apache)
  const first = await apache.connect({ timeOut: SESSION_MS })
  ok(await first.create('/data'))
  first.destroy()
  // Without a quorum the leader steps down, and then begins a new epoch with member 1.
  for (const member of [two, one]) await member.server.terminate()
  await until(
    'the leader steps down',
    async () => (await apache.srvr())?.mode !== 'leader',
    WAIT_MS,
  )
  await one.server.launch()
  assert.equal((await ensemble.awaitServing()).id, apache.id)

  const client = await apache.connect({ ...first.credentials, timeOut: SESSION_MS })
  const failing = [op.setData('/data', 'x'), op.check('/data', 7)]
  const multi = zxid((await client.multi(failing)).zxid)
  ok(await client.setData('/data', 'acknowledged'))
  await client.multi(failing)
  client.destroy()
  assert.equal(counterOf(multi), 1)
  await two.server.launch()
  await ensemble.awaitServing()
  assert.notEqual(await storedChecksum(one, multi), await storedChecksum(two, multi))
}

void test('a failed multi causes no conflict, in any mix with version 0.2', async t => {
  const previous = await earlierRelease(RELEASE_0_2)
  const cfg = { maxSessionTimeout: SESSION_MS }
  const ensemble = await Ensemble.prepare([OURS, OURS, APACHE], { cfg })
  await ensemble.during(async () => {
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    for (const member of [one, two]) await ensemble.replace(member, 'ours', previous)
    await spreadTwoForms(ensemble)
    await three.server.terminate()
    const isStuck = () => [one, two].some(member => member.logged(CONFLICT) !== undefined)
    await until('version 0.2 sees a conflict', isStuck, WAIT_MS)

    const restart = async (member: Member, checkout?: string): Promise<void> => {
      await ensemble.replace(member, 'ours', checkout)
      await member.server.launch()
    }
    const assertLeads = async (leader: Member, ...fresh: Member[]): Promise<void> => {
      assert.equal((await ensemble.awaitServing()).id, leader.id)
      for (const member of fresh) assert.equal(member.logged(CONFLICT), undefined)
    }
    await t.test('an upgraded member follows a leader that was stuck', async () => {
      await restart(one)
      await assertLeads(two, one)
    })
    await t.test('both members are upgraded', async () => {
      await restart(two)
      await assertLeads(two, one, two)
    })
    await t.test('version 0.2 follows an upgraded leader', async () => {
      await restart(one, previous)
      await assertLeads(two, one, two)
    })
    await t.test('the last Apache member is replaced', async () => {
      await restart(three)
      await assertLeads(two, one, two, three)
      await assertSameState(ensemble)
    })
  })
})

void test('a real conflict is still found by both this release and version 0.2', async () => {
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS])
  await ensemble.during(async () => {
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    await ensemble.replace(one, 'ours', await earlierRelease(RELEASE_0_2))
    // Members 1 and 2 each begin a history with an empty member 3, and use the same zxids.
    for (const member of [one, two]) {
      ensemble.emptyDisk(three)
      for (const { dataDir, server } of [member, three]) {
        writeFileSync(join(dataDir, 'initialize'), '')
        await server.launch()
      }
      await ensemble.awaitServing()
      const client = await member.connect()
      ok(await client.create('/data', { data: `of ${member.id}` }))
      await client.close()
      for (const { server } of [member, three]) await server.terminate()
    }
    for (const { server } of [one, two]) await server.launch()
    const bothAsk = () => [one, two].every(member => member.logged(/histories conflict/))
    await until('both members report the conflict', bothAsk, WAIT_MS)
  })
})
