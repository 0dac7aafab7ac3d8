/** A reconfig survives the loss of zoo.cfg's folder, which is new in each container. */
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ok } from '../harness/client.ts'
import { poll, until } from '../harness/wait.ts'
import { type Ensemble, type Member, OUR_OBSERVER, OURS, withEnsemble } from './ensemble.ts'
import { KNOWS_SUPER, superClient } from './super-user.ts'

test('a reconfig survives the loss of the folder of zoo.cfg', async () => {
  const cfg = { reconfigEnabled: true, standaloneEnabled: false }
  const plans = [OURS, OUR_OBSERVER, OUR_OBSERVER]
  await withEnsemble(plans, { cfg, jvm: KNOWS_SUPER }, async ensemble => {
    const first = ensemble.member(1)
    await makeAllVote(ensemble)
    await stopNew(first)
    await ensemble.awaitLeader(first)
    const client = await ensemble.member(2).connect()
    ok(await client.create('/acknowledged'))
    await client.close()
    await Promise.all([2, 3].map(async id => stopNew(ensemble.member(id))))

    // With the server list of its first start, the member would form a quorum alone and miss the
    // write.
    await first.server.launch()
    await poll('member 1 looks for a leader', async () => first.logged(/looking|serving/))
    for (const id of [2, 3]) await ensemble.member(id).server.launch()
    await ensemble.awaitServing()
    const again = await first.connect()
    ok(await again.exists('/acknowledged'))
    await again.close()
  })
})

async function makeAllVote(ensemble: Ensemble): Promise<void> {
  const client = await superClient(ensemble.member(1))
  const lines = ensemble.members.map(({ line }) => line.replace(':observer;', ':participant;'))
  // Observers that become voters commit the reconfig in a new epoch, so the connection ends before
  // the answer.
  await client.reconfig({ newMembers: lines.join(',') }).catch(() => undefined)
  await until('all vote', async () => {
    const seen = await Promise.all(ensemble.members.map(async member => member.srvr()))
    return seen.filter(each => each?.mode === 'follower').length === 2
  })
}

/** Stops the member and restores its first zoo.cfg, without any files beside it. */
async function stopNew({ server }: Member): Promise<void> {
  await server.terminate()
  for (const name of readdirSync(server.folder)) {
    if (name.startsWith('zoo.cfg')) rmSync(join(server.folder, name))
  }
  assert.ok(!server.isRunning)
}
