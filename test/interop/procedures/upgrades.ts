/** The program changes and the data stays. Apache's side restarts Apache at each change. */
import type { Member } from '../ensemble/ensemble.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

type Program = Parameters<ProcedureSite['install']>[1]

async function beginOn(site: ProcedureSite, program: Program): Promise<void> {
  for (const member of site.voters) await site.install(member, program)
  await site.begin()
}

async function rollTo(site: ProcedureSite, program: Program, order = site.voters): Promise<void> {
  for (const member of order) {
    await site.roll([member], async () => site.install(member, program))
    await site.write(`${program}-${member.id}-${site.stage.views.length}`)
  }
}

async function switchTo(site: ProcedureSite, program: Program): Promise<void> {
  await site.stop()
  for (const member of site.voters) await site.install(member, program)
  await site.start(site.voters)
}

async function replaceDisksOnApache(site: ProcedureSite, order: readonly Member[]): Promise<void> {
  await site.begin()
  await switchTo(site, 'apache')
  await site.check('on Apache')
  await site.roll(site.voters.slice(0, -1), member => site.stage.ensemble.emptyDisk(member))
  await rollTo(site, 'ours', order)
  await site.check('back from Apache')
  await site.checkRestart()
}

export const UPGRADES: readonly Procedure[] = [
  {
    name: 'upgrade-rolling',
    title: 'upgrade from the previous release member by member, and go back the same way',
    variants: [['reconfig', 'stopped']],
    run: async site => {
      await beginOn(site, 'previous')
      await rollTo(site, 'ours')
      await site.check('upgraded')
      await rollTo(site, 'previous')
      await site.check('rolled back')
    },
  },
  {
    name: 'upgrade-stopped',
    title: 'stop an ensemble of 0.1.0, upgrade it and start it again',
    variants: [['reconfig', 'stopped']],
    run: async site => {
      await beginOn(site, 'oldest')
      await switchTo(site, 'ours')
      await site.check('upgraded')
      await site.checkRestart()
    },
  },
  {
    name: 'upgrade-at-once',
    title: 'upgrade all members from the previous release at once, then roll back to Apache',
    run: async site => {
      await beginOn(site, 'previous')
      await switchTo(site, 'ours')
      await site.check('upgraded')
      await rollTo(site, 'apache')
      await site.check('on Apache')
    },
  },
  {
    name: 'migrate-and-roll-back',
    title: 'come from Apache member by member, and go back the same way',
    variants: [['reconfig', 'stopped']],
    run: async site => {
      await beginOn(site, 'apache')
      await rollTo(site, 'ours')
      await site.check('migrated')
      await rollTo(site, 'apache')
      await site.check('back on Apache')
    },
  },
  {
    name: 'apache-and-back',
    title: 'go to Apache, replace all disks but one there, come back with the old disk last',
    variants: [['reconfig', 'stopped']],
    run: async site => replaceDisksOnApache(site, site.voters),
  },
  {
    name: 'apache-and-back-reversed',
    title: 'the same with the old disk first',
    run: async site => replaceDisksOnApache(site, site.voters.toReversed()),
  },
]
