/**
 * Elections on a network where connecting is slow. The simulator bounds the pause when a leader
 * stops (scenes/planned-stops.ts), so the tests of that case only check that nothing is done twice.
 */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { test } from 'node:test'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { APACHE, Ensemble, type MemberPlan, OURS } from '../ensemble/ensemble.ts'
import { skipBecause } from '../harness/capabilities.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { rejectedIpv6, slowTls } from './outages/scenes.ts'
import { SlowNetwork, type Slowness } from './slow-network.ts'

const CASES: readonly (readonly [string, Slowness, readonly MemberPlan[]])[] = [
  ['a firewall that drops IPv6', { roundTripMs: 0, dropsIpv6: true }, [OURS, OURS, OURS]],
  ['round trips of 520 ms', { roundTripMs: 520 }, [OURS, OURS, OURS]],
  ['round trips of 520 ms and an Apache follower', { roundTripMs: 520 }, [APACHE, OURS, OURS]],
]
const cfg = { tickTime: 2000, initLimit: 10, syncLimit: 5, quorumListenOnAllIPs: true }
const LEADS = /"role":"leading"/
const skip =
  checkNamespaceSupport() ??
  (existsSync('/dev/net/tun') ? undefined : skipBecause('there is no TUN device')) ??
  false

for (const [name, slowness, plans] of CASES) {
  void test(`a stopping leader is replaced at the first attempt, with ${name}`, {
    skip,
  }, async () => {
    const ensemble = await Ensemble.prepare(plans, { route: new SlowNetwork(slowness), cfg })
    await ensemble.during(async () => {
      const [first, leader] = [ensemble.member(1), ensemble.member(3)]
      for (const { server } of [leader, ensemble.member(2)]) await server.launch()
      await ensemble.awaitServing()
      await first.server.launch()
      assert.equal((await ensemble.awaitServing()).id, leader.id)
      const ledBefore = leader.countLogged(LEADS)
      await leader.server.terminate()
      const successor = await ensemble.awaitServing()
      assert.equal(leader.countLogged(LEADS), ledBefore, 'the stopping member does not lead again')
      assert.match(successor.logged(/"role":"looking"/) ?? '', /hands over to/)
      const client = await first.connect()
      assert.equal((await client.create('/after')).value, '/after')
      await client.close()
    })
  })
}

// The handshake makes it likely that a request to call back crosses the call that it asks for.
void test('two voters that call each other at once elect a leader, with TLS and round trips of 520 ms', {
  skip,
}, async () => {
  const tls = {
    ...pemStores('ssl.quorum.', 'member', AUTHORITY.issue({ name: 'member', ...LOCALHOST })),
    sslQuorum: true,
    'ssl.quorum.hostnameVerification': false,
  }
  const route = new SlowNetwork({ roundTripMs: 520 })
  const ensemble = await Ensemble.prepare([OURS, OURS], { route, cfg: { ...cfg, ...tls } })
  await ensemble.during(async () => {
    for (let start = 1; start <= 4; start++) {
      for (const { server } of ensemble.members) await server.launch()
      assert.equal((await ensemble.awaitServing()).id, 2, `the leader after start ${start}`)
      await ensemble.killAll()
    }
  })
})

// `npm run faults -- --outages` also checks the length of these pauses.
for (const outage of [rejectedIpv6, slowTls]) {
  void test(`writes resume without a misleading warning: ${outage.description}`, {
    skip,
  }, async () => {
    const { pauseMs, needless } = await outage.play('ours')
    assert.ok(Number.isFinite(pauseMs), 'writes resume')
    assert.deepEqual(needless, [])
  })
}
