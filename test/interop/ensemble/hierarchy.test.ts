/**
 * Quorums by weight instead of by number. Our members and an Apache member must count them alike.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { until } from '../harness/wait.ts'
import { APACHE, Ensemble, OUR_OBSERVER, OURS } from './ensemble.ts'
import { rejoin, syncAfterRestart, writeSome } from './faults.ts'
import { assertSameState } from './state.ts'

/** Only group 1 counts: the votes of 1, 2 and 3 weigh 1, 2 and 1. */
const GROUPS = { 'group.1': '1:2:3', 'group.2': '4', 'weight.2': 2, 'weight.4': 0 }

void test('groups and weights decide on the quorum, with leaders of both kinds', async () => {
  const ensemble = await Ensemble.prepare([OURS, OURS, APACHE, OURS, OUR_OBSERVER], { cfg: GROUPS })
  await ensemble.during(async () => {
    // Member 4 has the largest id of the voters, but without weight it cannot become leader.
    const apache = ensemble.member(3)
    await ensemble.startUnder(apache)
    await writeSome(ensemble.member(4), '/apache-leads')

    const heavy = ensemble.member(2)
    await heavy.server.kill()
    for (const member of ensemble.running) {
      await until(
        `member ${member.id} does not serve: 3 of 4 voters weigh 2 of 4`,
        async () => (await member.srvr()) === undefined,
      )
    }
    await heavy.server.launch()
    await ensemble.awaitServing()

    await apache.server.kill()
    assert.equal((await ensemble.awaitServing()).id, 2)
    await writeSome(ensemble.member(5), '/ours-lead')
    await rejoin(ensemble, apache, syncAfterRestart(apache, heavy))
    assert.equal((await ensemble.leader()).id, 2)
    await assertSameState(ensemble)
  })
})
