/** Apache's members are replaced by ours one by one while a client keeps working, and then back. */

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { Client, ok } from '../harness/client.ts'
import { BITNAMI } from '../harness/packagings.ts'
import { RoamingSession } from '../harness/roaming-session.ts'
import type { ServerKind } from '../harness/server.ts'
import { within } from '../harness/wait.ts'
import { BackgroundWriter, whileWriting } from '../harness/writer.ts'
import { write } from '../storage/disk.ts'
import { APACHE, type Ensemble, type Member, OURS, withEnsemble } from './ensemble.ts'
import { assertSameState } from './state.ts'

const ANSWER_MS = 3000

/** Writes continuously, and fails if its session or an acknowledged write is lost. */
function traveller(session: RoamingSession, sessionId: bigint): BackgroundWriter {
  let lastVersion = -1
  const set = async (client: Client, attempt: number): Promise<void> => {
    assert.equal(client.session.sessionId, sessionId, 'the session survives')
    const sent = client.setData('/travels', `${attempt}`)
    const { version } = ok(await within(sent, 'setData', ANSWER_MS))
    assert.ok(version > lastVersion, 'no acknowledged write is lost')
    lastVersion = version
  }
  return new BackgroundWriter(attempt => session.use(client => set(client, attempt)), {
    pauseMs: 2,
    isExpected: error => !(error instanceof assert.AssertionError),
  })
}

async function replaceEach(ensemble: Ensemble, kind: ServerKind): Promise<void> {
  for (const id of await order(ensemble)) {
    const member: Member = ensemble.member(id)
    await member.server.terminate()
    await ensemble.replace(member, kind)
    await member.server.launch()
    await ensemble.awaitServing(ensemble.members)
  }
}

/** The ids of the members, the leader last. */
async function order(ensemble: Ensemble): Promise<readonly number[]> {
  const leader = await ensemble.leader()
  const ids = ensemble.members.map(({ id }) => id)
  return [...ids.filter(id => id !== leader.id), leader.id]
}

void describe('an ensemble of Apache migrates to zkcluster', () => {
  void test('member by member, and back', async () => {
    await withEnsemble([APACHE, APACHE, APACHE], { packaging: BITNAMI }, async ensemble => {
      const ports = ensemble.members.map(({ port }) => port)
      await write(ports[0]!)
      const session = new RoamingSession((knobs, i) =>
        Client.connect(ports[i % ports.length]!, { timeOut: 10_000, ...knobs }),
      )
      const client = await session.connected()
      ok(await client.create('/travels'))
      ok(await client.create('/travels-owner', { flags: CreateMode.ephemeral }))
      const writer = traveller(session, client.session.sessionId)
      await whileWriting([writer], async () => {
        for (const kind of ['ours', 'apache'] as const) {
          const before = writer.acknowledged.length
          await replaceEach(ensemble, kind)
          assert.ok(ensemble.members.every(member => member.kind === kind))
          assert.ok(writer.acknowledged.length > before, 'it continued')
          const reader = await ensemble.member(2).connect()
          ok(await reader.sync('/'))
          ok(await reader.exists('/travels-owner'))
          await reader.close()
        }
      })
      session.disconnect()
      await assertSameState(ensemble)
    })
  })
})

// Apache's leader shows the znode as its snapshot has it, and Curator reads the servers from there.
void test('Apache finds the members in the first snapshot of ours', async () => {
  await withEnsemble([OURS], { cfg: { standaloneEnabled: false } }, async ensemble => {
    const member = ensemble.member(1)
    await ensemble.replace(member, 'apache')
    await member.server.launch()
    await ensemble.awaitServing()
    const client = await member.connect()
    const { data } = ok(await client.getData('/zookeeper/config'))
    assert.equal(String(Buffer.from(data ?? [])).split('\n')[0], member.line)
    await client.close()
  })
})
