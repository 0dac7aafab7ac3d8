/**
 * Accidents known from Apache that need whole members to reproduce. Numbers are ZOOKEEPER tickets.
 */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { pause, until } from '../harness/wait.ts'
import { APACHE, Ensemble, type Member, OURS, withEnsemble } from './ensemble.ts'
import { writeSome } from './faults.ts'
import { assertSameState } from './state.ts'

const THREE = [OURS, OURS, OURS]
/** Shortest session: two ticks of 500 ms. */
const SHORT_SESSION_MS = 1000

async function follower(ensemble: Ensemble): Promise<Member> {
  const [first] = await ensemble.inMode('follower')
  assert.ok(first !== undefined, 'a member follows')
  return first
}

void test('1367: ephemerals expire after a crash of all members and the return of an outdated one', async () => {
  await withEnsemble(THREE, {}, async ensemble => {
    const away = await follower(ensemble)
    await away.server.kill()
    const witness = await ensemble.awaitServing()
    const client = await witness.connect({ timeOut: SHORT_SESSION_MS })
    ok(await client.create('/ephemeral', { flags: CreateMode.ephemeral }))
    ok(await client.create('/persistent'))
    await ensemble.killAll()
    client.destroy()
    const both = [away, witness]
    for (const { server } of both) await server.launch()
    await ensemble.awaitServing(both)
    for (const member of both) {
      const reader = await member.connect()
      await until(`the ephemeral expires at member ${member.id}`, async () => {
        const { err } = await reader.exists('/ephemeral')
        return err === ErrorCode.noNode
      })
      ok(await reader.exists('/persistent'))
      await reader.close()
    }
    await assertSameState(ensemble, both)
  })
})

void test('1069: a member that is stopped at any moment of its start can start again', async () => {
  await withEnsemble(THREE, {}, async ensemble => {
    const { id, server } = await follower(ensemble)
    const others = ensemble.members.filter(member => member.id !== id)
    await server.kill()
    for (let afterMs = 100; afterMs <= 1000; afterMs += 100) {
      await writeSome(others[0]!, '/meanwhile')
      await server.launch()
      await pause(afterMs)
      await server.terminate()
    }
    await server.launch()
    await ensemble.awaitServing(ensemble.members)
    await assertSameState(ensemble)
  })
})

for (const [leader, plans] of [
  ['ours', THREE],
  ['Apache', [OURS, OURS, APACHE]],
] as const) {
  void test(`a follower of ${leader}, then every member, starts again without its epoch files`, async () => {
    const ensemble = await Ensemble.prepare(plans)
    await ensemble.during(async () => {
      await ensemble.startUnder(ensemble.member(3))
      const first = ensemble.member(1)
      await writeSome(first, '/before')
      await first.server.kill()
      loseEpochs(first)
      await first.server.launch()
      await ensemble.awaitServing(ensemble.members)
      assert.ok(
        first.logged(/acceptedEpoch is missing/) !== undefined,
        'the member logs the missing file',
      )
      await assertSameState(ensemble)
      await ensemble.killAll()
      for (const member of ensemble.members) loseEpochs(member)
      for (const { server } of ensemble.members) await server.launch()
      await ensemble.awaitServing(ensemble.members)
      await assertSameState(ensemble)
    })
  })
}

function loseEpochs({ dataDir }: Member): void {
  for (const name of ['acceptedEpoch', 'currentEpoch'])
    rmSync(join(dataDir, 'version-2', name), { force: true })
}

void test('4872: a snapshot that an administrator takes does not change the tree', async () => {
  const cfg = { 'admin.enableServer': true }
  await withEnsemble(THREE, { cfg }, async ensemble => {
    const { ports } = await follower(ensemble)
    const client = await (await ensemble.leader()).connect()
    ok(await client.create('/counter'))
    const writes = Array.from({ length: 2000 }, () => client.setData('/counter', 'x'))
    const headers = { Authorization: 'digest a:b' }
    const snapshot = await http(ports.admin, '/commands/snapshot', { headers })
    assert.equal(snapshot.status, 200, snapshot.text)
    for (const answer of await Promise.all(writes)) ok(answer)
    await client.close()
    await assertSameState(ensemble)
  })
})
