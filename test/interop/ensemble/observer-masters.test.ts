/**
 * Observers that follow a follower instead of the leader, in every mix of our members and Apache's.
 */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { ok } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import type { ServerKind } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { write } from '../storage/disk.ts'
import { Ensemble, type Member, type MemberPlan } from './ensemble.ts'
import { rejoin, syncAfterRestart, syncAndWrite, writeSome } from './faults.ts'
import { assertSameState } from './state.ts'

/**
 * A session's heartbeat reaches the leader with two pings, one after the other. That takes half a
 * second, and more on a busy machine.
 */
const SESSION_MS = 2500

const CASES: readonly {
  readonly master: ServerKind
  readonly leader: ServerKind
  readonly observer: ServerKind
}[] = [
  { master: 'ours', leader: 'ours', observer: 'ours' },
  { master: 'ours', leader: 'ours', observer: 'apache' },
  { master: 'ours', leader: 'apache', observer: 'ours' },
  { master: 'ours', leader: 'apache', observer: 'apache' },
  { master: 'apache', leader: 'ours', observer: 'ours' },
]

void describe('observer masters', () => {
  for (const { master, leader, observer } of CASES) {
    void test(`${observer}'s observer on ${master}'s follower of ${leader}'s leader`, async () => {
      const [observerMasterPort = 0] = await freePorts(1)
      // All members share one IP address here, so only one of them can use the port.
      const cfg = { observerMasterPort }
      const plans: readonly MemberPlan[] = [
        { kind: master, cfg },
        { kind: leader },
        { kind: observer, role: 'observer', cfg },
      ]
      const ensemble = await Ensemble.prepare(plans)
      await ensemble.during(async () => {
        await ensemble.startUnder(ensemble.member(2))
        await observe(ensemble, ensemble.member(3))
      })
    })
  }
})

/** The observer's heartbeats for a session reach the leader. */
async function staysAlive(observer: Member): Promise<void> {
  const client = await observer.connect({ timeOut: SESSION_MS })
  const since = Date.now()
  await until('heartbeats keep the session alive longer than its timeout', async () => {
    ok(await client.ask('ping'))
    return Date.now() - since > client.session.timeOut + 1000
  })
  await client.close()
}

async function observe(ensemble: Ensemble, observer: Member): Promise<void> {
  assert.match(await fourLetter(ensemble.member(2).port, 'mntr'), /^zk_synced_observers\t0$/m)
  assert.match(await fourLetter(ensemble.member(1).port, 'mntr'), /^zk_synced_observers\t1$/m)
  await write(observer.port)
  await staysAlive(observer)
  // This comes first, because the next client sends no pings, and would expire on a busy machine.
  await syncAndWrite(observer)
  const client = await observer.connect()
  ok(await client.create('/by-observer', { flags: CreateMode.ephemeral }))
  for (let i = 0; i < 50; i++) {
    ok(await client.sync('/'))
    ok(await client.setData('/by-observer', `${i}`))
  }
  // The session moves to the leader and back.
  const moved = await ensemble.member(2).connect(client.credentials)
  ok(await moved.setData('/by-observer', 'moved'))
  const back = await observer.connect(client.credentials)
  assert.equal(back.session.sessionId, client.session.sessionId)
  ok(await back.sync('/'))
  assert.equal(Buffer.from(ok(await back.getData('/by-observer')).data ?? []).toString(), 'moved')
  await back.close()
  await assertSameState(ensemble)
  await observer.server.kill()
  await writeSome(ensemble.member(1), '/observer-missed')
  const master = ensemble.member(1)
  await rejoin(ensemble, observer, syncAfterRestart(observer, master))
  await master.server.kill()
  await master.server.launch()
  await ensemble.awaitServing()
  await writeSome(observer, '/after-master')
  await assertSameState(ensemble)
}
