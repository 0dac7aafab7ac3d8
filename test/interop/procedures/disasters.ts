/** A majority of voters is lost, the rest works on, and the lost machines may return. */
import type { Member } from '../ensemble/ensemble.ts'
import { until } from '../harness/wait.ts'
import { recover } from '../wrong-disks/decide.ts'
import { SERVICE_MS } from '../wrong-disks/judge.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

/** The survivors miss the last commit of the others. */
async function loseAllBut(site: ProcedureSite, survivors: readonly Member[]): Promise<void> {
  await site.stop(survivors)
  site.stage.move('somewhere', await site.write('last'))
  await site.stop()
}

/** Makes the survivors the only voters in their zoo.cfg, and works with them. */
async function shrinkTo(site: ProcedureSite, voters: readonly Member[]): Promise<void> {
  site.configure(voters, { voters, isAloneConfirmed: voters.length === 1 })
  await site.start(voters)
  await site.check('the survivors work', { right: voters[0]!, voters })
  await site.write('outage')
  await site.stop()
}

/** Fewer than a quorum. */
function minority({ voters, stage }: ProcedureSite): readonly Member[] {
  return voters.slice(0, stage.quorumSize - 1)
}

async function failBack(site: ProcedureSite, survivors: readonly Member[]): Promise<void> {
  const { voters } = site
  site.configure(voters, { voters })
  await site.start(voters, survivors)
  await site.check('the old zoo.cfg is back', { right: survivors[0]! })
  await site.checkRestart()
}

export const DISASTERS: readonly Procedure[] = [
  {
    name: 'fail-back',
    title: 'shrink to a minority that missed a commit, work there, restore the old zoo.cfg',
    variants: [
      ['no-standalone'],
      ['stopped'],
      ['apart'],
      ['reconfig'],
      ['no-standalone', 'reconfig'],
      ['no-standalone', 'stopped', 'apart'],
      ['no-standalone', 'no-admin'],
      ['five'],
    ],
    run: async site => {
      await site.begin()
      await loseAllBut(site, minority(site))
      await shrinkTo(site, minority(site))
      await failBack(site, minority(site))
    },
  },
  {
    name: 'alone-and-back',
    title: 'stop all, work with one voter alone, restore the old zoo.cfg',
    variants: [['no-standalone'], ['stopped', 'apart']],
    run: async site => {
      await site.begin()
      await site.stop()
      await shrinkTo(site, [site.member(1)])
      await failBack(site, [site.member(1)])
    },
  },
  {
    name: 'promote-observers',
    title: "the voters' site is lost: promote the observers, work there, restore the old zoo.cfg",
    variants: [['stopped', 'apart'], ['reconfig']],
    spares: 2,
    run: async site => {
      const { voters, spares: observers } = site
      const all = [...voters, ...observers]
      await site.begin({ voters, observers })
      await loseAllBut(site, observers)
      await shrinkTo(site, observers)
      site.configure(all, { voters, observers })
      await site.start(all, observers)
      const right = observers[0]!
      await site.check('the old zoo.cfg is back', { right, voters: [...voters, right] })
      await site.checkRestart()
    },
  },
  {
    name: 'rebuild',
    title: 'shrink to a minority, work there, grow again with empty machines',
    variants: [
      ['no-standalone', 'reconfig'],
      ['five', 'apart'],
    ],
    run: async site => {
      const survivors = minority(site)
      await site.begin()
      await site.stop()
      await shrinkTo(site, survivors)
      for (const lost of site.votersBut(...survivors)) site.stage.ensemble.emptyDisk(lost)
      await failBack(site, survivors)
    },
  },
  {
    name: 'fewer-voters',
    title: 'go on with one voter and fail back: with `zk recover` here, with zoo.cfg on Apache',
    variants: [['reconfig']],
    needs: ['no-standalone'],
    run: async site => {
      const { voters, stage } = site
      const right = site.member(1)
      await site.begin()
      await loseAllBut(site, [right])
      if (site.kind === 'apache') site.configure([right], { voters: [right] })
      await site.start([right])
      if (site.kind === 'ours') {
        const isUp = (): boolean => site.newLogOf(right).includes('"no leader yet"')
        await until('the survivor misses the others', isUp, SERVICE_MS, 100)
        await recover(stage.ensemble, right, [right])
      }
      await site.check('the survivor works')
      await site.write('outage')
      if (site.kind === 'apache') {
        await site.stop()
        site.configure([right], { voters })
        await site.start(voters)
      } else {
        await site.serve(site.votersBut(right))
        await recover(stage.ensemble, right, voters)
      }
      await site.check('all vote again')
      await site.stop([right])
      await site.check('the others serve without the survivor')
      await site.checkRestart()
    },
  },
]
