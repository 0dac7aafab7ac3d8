/** Firewalls that block only one way, while the ensemble keeps working. */
import { doesNotMatch, equal, match } from 'node:assert/strict'
import { hostOf } from '../faults/cables.ts'
import type { Incident } from './planting.ts'
import { ADMINISTRATOR, type IncidentSite } from './site.ts'

const FROM_ZK = `ip saddr ${hostOf(ADMINISTRATOR, 1)}`

async function expectOfZk(site: IncidentSite, line: string, said: RegExp, unsaid: RegExp) {
  const { out, exitCode } = await site.zk(...line.split(' '))
  match(out, said)
  doesNotMatch(out, unsaid)
  equal(exitCode, 0, out)
}

export const BLOCKED_WAYS: Readonly<Record<string, Incident>> = {
  'only-zk-is-blocked': {
    plant: async site => {
      const { leader, sick, other } = site
      await site.zk('status', '--wait', '60')
      for (const rule of [`${FROM_ZK} tcp dport ${leader.port}`, FROM_ZK]) {
        await site.machineOf(leader).drop([rule])
        await expectOfZk(site, 'ok-to-stop', /may stop\.$/m, /not serve|repair/)
        await expectOfZk(site, 'status', /3 of 3 voters serve; 1 of them may fail/, /writes stop/)
      }
      await other.server.kill()
      await expectOfZk(site, 'status', /^Quorum: 2 of 3 voters serve/m, /recover/)
      doesNotMatch((await site.zk('doctor', '--quick')).out, /cannot write/)
      await site.machineOf(leader).drop([])
      await site.machineOf(sick).drop([`${FROM_ZK} tcp dport ${sick.port}`])
      await expectOfZk(site, 'status', /^Quorum: 2 of 3 voters serve/m, /recover/)
    },
    first: 'Member $other (is down|refuses connections).*If one more voter fails',
  },
  'zk-is-rejected': {
    plant: async site => {
      const { leader, sick, other, observer, ensemble } = site
      await site.zk('status', '--wait', '60')
      for (const member of [observer, leader, sick]) {
        const ports = `{ ${ensemble.members.map(each => each.ports.election).join(', ')} }`
        const rules = [`${FROM_ZK} meta l4proto tcp`, `tcp dport ${ports}`, `tcp sport ${ports}`]
        await site.machineOf(member).drop(rules, 'reject with tcp reset')
        await expectOfZk(site, 'status', new RegExp(`Member ${member.id} is running`), /start it/)
        doesNotMatch((await site.zk('ok-to-stop')).out, /serve anyway/)
        if (member !== sick) await site.machineOf(member).drop([])
      }
      await other.server.kill()
      await expectOfZk(site, 'status', /^There is a quorum/m, /recover/)
      await site.machineOf(sick).drop([])
    },
    first: 'Member $other (is down|refuses connections).*If one more voter fails',
  },
  'successor-frozen': {
    plant: async site => {
      await site.zk('status', '--wait', '60')
      await site.sick.server.suspend()
      const { out, exitCode } = await site.zk('hand-over', '--to', String(site.sick.id))
      match(out, /not fit to lead\n.*does not answer.*\n.*down or frozen/)
      equal(exitCode, 1)
    },
    first: 'Member $sick does not answer',
  },
  'successor-out-of-reach': {
    plant: async site => {
      const { leader, sick, other, ensemble } = site
      await site.zk('status', '--wait', '60')
      const ports = `{ ${sick.ports.quorum}, ${sick.ports.election} }`
      const opening = `tcp dport ${ports} tcp flags & (syn | ack) == syn`
      await site.machineOf(sick).drop([`ip saddr ${hostOf(other.id, 1)} ${opening}`])
      const { out, exitCode } = await site.zk('hand-over', '--to', String(sick.id))
      match(out, new RegExp(`not fit to lead\nMember ${other.id} cannot open a new connection`))
      equal(exitCode, 1)
      equal(await ensemble.leader(), leader)
    },
    first: 'Member $other cannot open a new connection to member $sick',
  },
}
