/**
 * An Apache voter restarts its election when a vote carries a newer configuration with other
 * addresses. With reconfig disabled it never adopts that configuration, so each such vote restarts
 * the election again. The observers of a migration's Shadow stage must not cause that.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { until } from '../harness/wait.ts'
import { APACHE, Ensemble, OUR_OBSERVER } from './ensemble.ts'

const WAIT_MS = 40_000

void test('a pinned observer does not restart the election of Apache voters', async () => {
  // A leader with reconfig enabled gives the static configuration such a version.
  const cfg = { 'observer.pinned': true, reconfigEnabled: true, version: '100000000' }
  const ensemble = await Ensemble.prepare([APACHE, APACHE, { ...OUR_OBSERVER, joins: true, cfg }])
  await ensemble.during(async () => {
    const [one, two, observer] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    for (const member of [observer, one]) await member.server.launch()
    const isCalled = () => one.logged(/Received connection request/) !== undefined
    await until('the observer reaches the first voter', isCalled, WAIT_MS)
    await two.server.launch()
    await ensemble.awaitServing([one, two])
    assert.equal(one.countLogged(/restarting leader election/), 0)
  })
})
