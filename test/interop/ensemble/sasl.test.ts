/**
 * Our members and Apache's authenticate each other with SASL (quorum.md "Authentication between
 * members").
 */

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { jaasFile } from '../harness/jaas.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { poll } from '../harness/wait.ts'
import {
  APACHE,
  APACHE_OBSERVER,
  Ensemble,
  type MemberPlan,
  OUR_OBSERVER,
  OURS,
  type Settings,
  withEnsemble,
} from './ensemble.ts'
import { writeSome } from './faults.ts'
import { awaitJoinTrouble } from './join-trouble.ts'
import { assertSameState } from './state.ts'

const jaas = jaasFile({
  QuorumServer: { user_zkq: 'secretpw' },
  QuorumLearner: { username: 'zkq', password: 'secretpw' },
  Stranger: { username: 'zkq', password: 'guessed' },
})

const ENABLED: Settings = { 'quorum.auth.enableSasl': true }
const PROVING: Settings = { ...ENABLED, 'quorum.auth.learnerRequireSasl': true }
const DEMANDING: Settings = { ...PROVING, 'quorum.auth.serverRequireSasl': true }

function options(cfg: Settings) {
  return {
    cfg: { 'fips-mode': false, ...cfg },
    jvm: { 'java.security.auth.login.config': jaas },
  }
}

/**
 * Kills each member in turn, the leader included. The others must serve, and the member rejoins.
 */
async function killEach(ensemble: Ensemble): Promise<void> {
  for (const victim of ensemble.members) {
    await victim.server.kill()
    await ensemble.awaitServing(ensemble.running)
    await writeSome(ensemble.running[0]!, `/without-${victim.id}`)
    await victim.server.launch()
    await ensemble.awaitServing()
  }
}

void describe('members that require SASL of each other', () => {
  const mixes: readonly (readonly [string, readonly MemberPlan[]])[] = [
    ['two of ours and one Apache', [OUR_OBSERVER, OURS, APACHE, OURS]],
    ['one of ours and two Apaches', [APACHE_OBSERVER, APACHE, OURS, APACHE]],
  ]
  for (const [name, plans] of mixes) {
    void test(`${name}: the ensemble serves after the loss of any member`, async () => {
      await withEnsemble(plans, options(DEMANDING), async ensemble => {
        await killEach(ensemble)
        for (const member of ensemble.members) await writeSome(member, `/by-${member.id}`)
        await assertSameState(ensemble)
      })
    })
  }
})

void test('SASL within TLS: the ensemble serves after the loss of any member', async () => {
  const own = AUTHORITY.issue({ name: 'member', ...LOCALHOST })
  const tls = { ...pemStores('ssl.quorum.', 'member', own), sslQuorum: true }
  await withEnsemble([OURS, APACHE, OURS], options({ ...DEMANDING, ...tls }), async ensemble => {
    await killEach(ensemble)
    await assertSameState(ensemble)
  })
})

/** Log lines of our members and Apache's about a member with a wrong password. */
const REFUSALS = /SASL between members failed.*wrong password|Failed to authenticate using SASL/

void describe('a member with the wrong password', () => {
  const login = { 'quorum.auth.learner.saslLoginContext': 'Stranger' }
  for (const plan of [OURS, APACHE]) {
    void test(`${plan.kind} is refused by members of both kinds`, async () => {
      const cfg = { ...login, 'admin.enableServer': plan === OURS }
      const plans = [OURS, APACHE, { ...plan, cfg }]
      const ensemble = await Ensemble.prepare(plans, options(DEMANDING))
      await ensemble.during(async () => {
        for (const member of ensemble.members) await member.server.launch()
        const [one, two, three] = ensemble.members
        assert.ok(one !== undefined && two !== undefined && three !== undefined)
        await ensemble.awaitServing([one, two])
        for (const member of [one, two]) {
          await poll(`member ${member.id} logs the refusal`, async () => member.logged(REFUSALS))
        }
        for (const member of [one, two]) await writeSome(member, `/without-${member.id}`)
        assert.equal(await three.srvr(), undefined)
        if (plan === OURS)
          await awaitJoinTrouble(three, /connections to member \d fail: SASL.* JAAS/)
      })
    })
  }
})

void describe('SASL is enabled member by member', () => {
  for (const observer of [OUR_OBSERVER, APACHE_OBSERVER]) {
    void test(`${observer.kind}: an observer that never connects to others finds the leader`, async () => {
      // No member has connected to the observer before. The observer waits for the first message.
      await withEnsemble([observer, OURS, OURS, OURS], options(ENABLED), async ensemble => {
        await assertSameState(ensemble)
      })
    })
  }

  void test('the ensemble serves during the change', async () => {
    const switched = options({})
    await withEnsemble([OURS, APACHE, OURS], switched, async ensemble => {
      for (const [round, step] of [ENABLED, PROVING, DEMANDING].entries()) {
        Object.assign(switched.cfg, step)
        for (const member of ensemble.members) {
          await ensemble.replace(member, member.kind)
          await member.server.launch()
          await ensemble.awaitServing()
          await writeSome(member, `/round-${round}-${member.id}`)
        }
      }
      await assertSameState(ensemble)
    })
  })
})
