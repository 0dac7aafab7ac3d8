/** Ensembles grow and shrink: by editing zoo.cfg, and as in Apache's guide to reconfiguration. */
import type { Member } from '../ensemble/ensemble.ts'
import { superClient } from '../ensemble/super-user.ts'
import type { RequestFields } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { putBack } from '../wrong-disks/disk-states.ts'
import { SERVICE_MS } from '../wrong-disks/judge.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

async function beginStandalone(site: ProcedureSite): Promise<Member> {
  const first = site.member(1)
  site.configure([first], { voters: [] })
  await site.serve([first])
  await site.write('first')
  await site.stop()
  return first
}

async function growFrom(site: ProcedureSite, first: Member): Promise<void> {
  const { voters } = site
  site.configure(voters, { voters })
  await site.start(voters, [first])
  await site.check('all have started', { right: first })
  await site.checkRestart()
}

/** Repeats the request, because the leader refuses it until the new voters are synchronised. */
export async function reconfig(through: Member, change: RequestFields<'reconfig'>): Promise<void> {
  const isDone = async (): Promise<boolean> => {
    const client = await superClient(through).catch(() => undefined)
    const answer = await client?.reconfig(change).catch(() => undefined)
    client?.destroy()
    return answer?.err === 0
  }
  await until('the reconfig is acknowledged', isDone, SERVICE_MS, 500)
}

export const SIZES: readonly Procedure[] = [
  {
    name: 'grow-standalone',
    title: 'grow a standalone server to an ensemble with empty machines',
    variants: [['apart'], ['reconfig', 'stopped']],
    run: async site => growFrom(site, await beginStandalone(site)),
  },
  {
    name: 'grow-from-image',
    title: 'the same with machines from one image to which a client once connected',
    variants: [['apart'], ['stopped', 'reconfig'], ['five']],
    run: async site => {
      const first = await beginStandalone(site)
      const model = site.member(2)
      site.configure([model], { voters: [] })
      await site.serve([model])
      await (await model.connect()).close()
      await site.stop()
      const image = site.stage.copyOf(model)
      for (const member of site.votersBut(first)) putBack(member, image)
      await growFrom(site, first)
    },
  },
  {
    name: 'grow-from-copies',
    title: "the same with a copy of the server's data on each machine",
    run: async site => {
      const first = await beginStandalone(site)
      const copy = site.stage.copyOf(first)
      for (const member of site.votersBut(first)) putBack(member, copy)
      await growFrom(site, first)
    },
  },
  {
    name: 'grow-rolling',
    title: 'add two voters to zoo.cfg, start them, and restart the others in turn',
    variants: [['stopped']],
    spares: 2,
    run: async site => {
      const voters = [...site.voters, ...site.spares]
      await site.begin()
      site.configure(voters, { voters })
      await site.start(site.spares)
      // The leader goes last, as the manuals say. Until then it does not know the new voters.
      const leader = await site.stage.ensemble.leader()
      for (const member of [...site.votersBut(leader), leader]) {
        await site.stop([member])
        await site.serve([member])
      }
      await site.check('all have the new list')
      await site.stop(site.voters.slice(0, 2))
      await site.check('two old voters are down')
    },
  },
  {
    name: 'shrink-rolling',
    title: 'stop two of five voters, remove them from zoo.cfg, restart the others in turn',
    needs: ['five'],
    run: async site => {
      const voters = site.voters.slice(0, 3)
      await site.begin()
      await site.stop(site.votersBut(...voters))
      await site.roll(voters, member => site.configure([member], { voters }))
      await site.check('all have the new list')
      await site.stop([site.member(1)])
      await site.check('one of three is down')
    },
  },
  {
    name: 'observer-to-voter',
    title: 'swap the roles of a voter and an observer in zoo.cfg, and restart all',
    variants: [['reconfig']],
    spares: 1,
    run: async site => {
      const all = [...site.voters, ...site.spares]
      const voters = all.slice(1)
      await site.begin({ voters: site.voters, observers: site.spares })
      await site.stop()
      site.configure(all, { voters, observers: [site.member(1)] })
      await site.start(all)
      await site.check('all have the new list')
      await site.stop([site.member(1), site.member(2)])
      await site.check('the new voter is needed', { right: site.member(3), voters })
    },
  },
  {
    name: 'reconfig-grow-shrink',
    title: 'grow from one voter with reconfig, then remove the first one',
    needs: ['reconfig', 'no-standalone'],
    run: async site => {
      const first = site.member(1)
      const voters = [first]
      await site.begin({ voters })
      for (const member of site.votersBut(first)) {
        site.configure([member], { voters, observers: [member] })
        await site.serve([member])
        await reconfig(first, { joiningServers: member.line })
        voters.push(member)
      }
      await site.check('it has grown')
      await reconfig(site.member(2), { leavingServers: `${first.id}` })
      await site.stop([first])
      await site.check('the first voter is gone')
      await site.checkRestart()
    },
  },
]
