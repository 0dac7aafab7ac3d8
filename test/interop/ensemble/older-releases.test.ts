/** What the policy of docs/reference/versions.md promises for releases before the previous one. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { earlierRelease, RELEASE_0_2 } from '../procedures/earlier-release.ts'
import { Ensemble, type Member, OURS } from './ensemble.ts'
import { assertSameState } from './state.ts'

const WAIT_MS = 40_000
const TOO_OLD = /runs zkcluster 0\.2 or older/

void test('members refuse version 0.2 in both roles, and its data survives the upgrade', async t => {
  const old = await earlierRelease(RELEASE_0_2)
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS])
  await ensemble.during(async () => {
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    const written: string[] = []
    const write = async (member: Member, path: string) => {
      const client = await member.connect()
      ok(await client.create(path))
      written.push(path)
      await client.close()
    }
    const upgrade = async (member: Member) => {
      await ensemble.replace(member, 'ours')
      await member.server.launch()
    }
    for (const member of ensemble.members) await ensemble.replace(member, 'ours', old)
    await ensemble.startUnder(three)
    await write(three, '/before')

    await t.test('an upgraded member stays out, and the old ones go on', async () => {
      await upgrade(one)
      await until('member 1 refuses its leader', () => one.logged(TOO_OLD) !== undefined, WAIT_MS)
      await write(three, '/during')
      assert.equal(await one.srvr(), undefined)
      assert.ok(one.countLogged(/"role":"following"/) < 5, 'it does not retry in a loop')
    })
    await t.test('an upgraded quorum has every write, and refuses the old member', async () => {
      await upgrade(two)
      const leader = await ensemble.awaitServing([one, two])
      const isRefused = () => leader.logged(/member is too old/) !== undefined
      await until('the leader refuses member 3', isRefused, WAIT_MS)
      await write(leader, '/after')
      assert.equal(await three.srvr(), undefined)
      assert.equal(leader.countLogged(/member is too old/), 1)
    })
    await t.test('the last member joins once it is upgraded', async () => {
      await upgrade(three)
      await ensemble.awaitServing()
      await assertSameState(ensemble)
      const client = await three.connect()
      for (const path of written) ok(await client.exists(path))
      await client.close()
    })
  })
})
