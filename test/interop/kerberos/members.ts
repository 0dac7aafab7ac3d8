/** Members authenticate each other with Kerberos, each under a principal of its own host. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import {
  APACHE,
  Ensemble,
  type EnsembleOptions,
  type Member,
  type MemberPlan,
  OURS,
  type Route,
  withEnsemble,
} from '../ensemble/ensemble.ts'
import { writeSome } from '../ensemble/faults.ts'
import { KNOWS_SUPER, superClient } from '../ensemble/super-user.ts'
import { ok } from '../harness/client.ts'
import { Kdc, REALM, withKeytab } from '../harness/kdc.ts'
import type { ServerKind } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'

const STEP_MS = 40_000

const REQUIRED = {
  'quorum.auth.enableSasl': true,
  'quorum.auth.learnerRequireSasl': true,
  'quorum.auth.serverRequireSasl': true,
  'quorum.auth.kerberos.servicePrincipal': 'zkquorum/_HOST',
}

function hostOf(id: number): string {
  return `127.0.0.${10 + id}`
}

function principalOf(id: number): string {
  return `zkquorum/${hostOf(id)}`
}

const OWN_HOSTS: Route = {
  prepare: async () => {},
  addressesOf: (_from, { id, ports }) => [
    { host: hostOf(id), quorumPort: ports.quorum, electionPort: ports.election },
  ],
  isSameForAll: true,
  stop: () => {},
}

/** `work` gets the keytabs in the order of the members. */
async function withMembers(
  kdc: Kdc,
  plans: readonly MemberPlan[],
  work: (ensemble: Ensemble, keytabs: readonly string[]) => Promise<void>,
): Promise<void> {
  const keytabs: string[] = []
  for (const i of plans.keys()) keytabs.push(await kdc.add(principalOf(i + 1)))
  const sections = keytabs.map(
    (path, i) => [`Member${i}`, withKeytab(principalOf(i + 1), path)] as const,
  )
  const options: EnsembleOptions = {
    route: OWN_HOSTS,
    cfg: { ...REQUIRED, reconfigEnabled: true },
    jvm: { ...kdc.properties(Object.fromEntries(sections)), ...KNOWS_SUPER },
  }
  const own = plans.map((plan, i) => ({
    ...plan,
    cfg: {
      'quorum.auth.server.saslLoginContext': `Member${i}`,
      'quorum.auth.learner.saslLoginContext': `Member${i}`,
    },
  }))
  const ensemble = await Ensemble.start(own, options)
  await ensemble.during(() => work(ensemble, keytabs))
}

async function awaitLine(members: readonly Member[], line: RegExp): Promise<void> {
  const isLogged = (): boolean => members.some(member => member.logged(line) !== undefined)
  await until(`a member logs ${line}`, isLogged, STEP_MS, 100)
}

/** The others need new links, and so tickets. Returns the former leader. */
async function killLeader(ensemble: Ensemble): Promise<Member> {
  const leader = await ensemble.leader()
  await leader.server.kill()
  await writeSome(await ensemble.awaitServing(), `/without-${leader.id}`)
  return leader
}

/** Replaces every member of Apache's ensemble, adds one under a new name, and renews the keys. */
export async function replaceApache(): Promise<void> {
  await Kdc.during({}, kdc =>
    withMembers(
      kdc,
      [APACHE, APACHE, APACHE, { ...OURS, joins: true }],
      async (ensemble, keytabs) => {
        const restart = async (member: Member, kind: ServerKind): Promise<Member> => {
          await ensemble.replace(member, kind)
          await ensemble.awaitServing()
          await member.server.launch()
          const leader = await ensemble.awaitServing()
          await writeSome(member, `/by-${member.id}-${kind}`)
          return leader
        }
        const leader = await ensemble.leader()
        for (const follower of await ensemble.inMode('follower')) {
          assert.equal((await restart(follower, 'ours')).kind, 'apache')
        }
        assert.equal((await restart(leader, 'apache')).kind, 'ours')
        await restart(leader, 'ours')

        const joiner = ensemble.member(4)
        await joiner.server.launch()
        await awaitLine(ensemble.members, /zkquorum\/127.0.0.14\S+ is no member/)
        const client = await superClient(ensemble.member(1))
        ok(await client.reconfig({ joiningServers: joiner.line.replace('127.0.0.1', hostOf(4)) }))
        await client.close()
        await ensemble.awaitServing()

        for (const [i, keytab] of keytabs.entries()) await kdc.rekey(keytab, principalOf(i + 1))
        // The others may have no ticket yet for the next leader. For this one they have old ones.
        const former = await killLeader(ensemble)
        await former.server.launch()
        await ensemble.awaitServing()
        await awaitLine(ensemble.members, /SASL between members failed.*Cannot find key .* kvno/)
      },
    ),
  )
}

/** The server lines have 127.0.0.1, and the principals localhost. Both members are needed. */
export async function useCanonicalNames(): Promise<void> {
  await Kdc.during({}, async kdc => {
    const keytab = await kdc.add('zkquorum/localhost', 'ours/localhost', 'apache/localhost')
    const jvm = kdc.properties({
      QuorumServer: withKeytab('zkquorum/localhost', keytab),
      ours: { useTicketCache: 'true', ticketCache: await kdc.kinit('ours/localhost', keytab) },
      apache: withKeytab('apache/localhost', keytab),
    })
    const plans = [OURS, APACHE].map(({ kind }) => {
      return { kind, cfg: { 'quorum.auth.learner.saslLoginContext': kind } }
    })
    const options = {
      cfg: { ...REQUIRED, 'quorum.auth.kerberos.memberPrincipals': `apache/_HOST@${REALM}` },
      jvm: { ...jvm, 'zookeeper.kerberos.canonicalizeHostNames': true },
    }
    await withEnsemble(plans, options, ensemble => writeSome(ensemble.member(1), '/canonical'))
  })
}

/**
 * Member 3 has the keytab of another service on the members' host, and must stay out. The other two
 * learn their own principal only from their tickets.
 */
export async function refuseOtherServices(): Promise<void> {
  await Kdc.during({}, async kdc => {
    const names = ['zkquorum', 'learner', 'hbase'].map(service => `${service}/127.0.0.1`)
    const [server = '', learner = '', hbase = ''] = names
    const keytab = await kdc.add(server, learner, hbase)
    const jvm = kdc.properties({
      QuorumServer: withKeytab(server, keytab),
      QuorumLearner: { useTicketCache: 'true', ticketCache: await kdc.kinit(learner, keytab) },
      hbase: withKeytab(hbase, keytab),
    })
    const stranger = { ...OURS, cfg: { 'quorum.auth.learner.saslLoginContext': 'hbase' } }
    const ensemble = await Ensemble.prepare([OURS, OURS, stranger], { cfg: REQUIRED, jvm })
    await ensemble.during(async () => {
      for (const member of ensemble.members) await member.server.launch()
      const members = [ensemble.member(1), ensemble.member(2)]
      await writeSome(await ensemble.awaitServing(members), '/members')
      await awaitLine(members, /hbase\/127.0.0.1\S+ is no member.*memberPrincipals/)
      assert.equal(await ensemble.member(3).srvr(), undefined)
    })
  })
}

/** Whether the member waits for the KDC: only then does it have a child process. */
function asksKdc({ server: { pid } }: Member): boolean {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8') !== ''
}

const LIFE_MS = 60_000

/** Tickets last one minute. The KDC is silent, then down, and then back. */
export async function outliveTickets(): Promise<void> {
  await Kdc.during({ life: '1m' }, kdc =>
    withMembers(kdc, [OURS, OURS, OURS], async ensemble => {
      const { members } = ensemble
      for (const member of members) await awaitLine([member], /Kerberos tickets received/)
      const firstEndMs = performance.now() + LIFE_MS
      kdc.suspend()
      await until('all members wait for the KDC', () => members.every(asksKdc), STEP_MS, 200)
      const former = await ensemble.leader()
      await former.server.terminate()
      await writeSome(await ensemble.awaitServing(), '/silent')

      await kdc.kill()
      const others = ensemble.running
      await former.server.launch()
      const line = /Kerberos tickets cannot be obtained.*Cannot contact any KDC/
      for (const member of members) await awaitLine([member], line)
      await writeSome(await ensemble.awaitServing(others), '/down')
      await kdc.launch()
      await ensemble.awaitServing()
      assert.deepEqual(
        members.map(member => member.countLogged(line)),
        [1, 1, 1],
      )

      await pause(firstEndMs - performance.now())
      await killLeader(ensemble)
    }),
  )
}
