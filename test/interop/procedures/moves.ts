/** Members get other machines, addresses or folders. */
import { cpSync, mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Member } from '../ensemble/ensemble.ts'
import { files } from '../storage/disk.ts'
import { loseLogs } from '../wrong-disks/disk-states.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'
import { reconfig } from './sizes.ts'

/** Sets `dataLogDir` for a stopped member. */
async function addLogVolume(site: ProcedureSite, member: Member, isMoved: boolean): Promise<void> {
  const folder = join(site.stage.logVolumeOf(member), 'version-2')
  mkdirSync(folder, { recursive: true })
  for (const file of isMoved ? await files(member.dataDir, 'log') : []) {
    cpSync(file, join(folder, basename(file)))
  }
  await loseLogs(member.dataDir)
  site.configure([member], { voters: site.voters })
}

export const MOVES: readonly Procedure[] = [
  {
    name: 'replace-machine',
    title: 'an empty machine with a new address gets the id of a dead one; restart the others',
    variants: [['reconfig']],
    run: async site => {
      const { voters } = site
      const dead = site.member(2)
      await site.begin()
      await site.stop([dead])
      await site.write('meanwhile')
      site.stage.ensemble.emptyDisk(dead)
      await site.readdress(dead)
      site.configure([dead], { voters })
      await site.start([dead])
      if (site.has('reconfig')) await reconfig(site.member(1), { joiningServers: dead.line })
      else await site.roll(site.votersBut(dead), member => site.configure([member], { voters }))
      await site.check('it is replaced')
      await site.checkRestart()
    },
  },
  {
    name: 'replace-with-new-id',
    title: 'an empty machine with a new id replaces a dead one in zoo.cfg; restart all',
    variants: [['reconfig']],
    spares: 1,
    run: async site => {
      const voters = [...site.voters.slice(1), ...site.spares]
      await site.begin()
      await site.stop()
      site.configure(voters, { voters })
      await site.start(voters)
      await site.check('it is replaced', { right: site.member(2), voters })
    },
  },
  {
    name: 'move-all',
    title: 'stop all, move the disks to machines with other addresses, start all',
    variants: [['reconfig'], ['stopped', 'apart']],
    run: async site => {
      const { voters } = site
      await site.begin()
      await site.stop()
      for (const member of voters) await site.readdress(member)
      site.configure(voters, { voters })
      await site.start(voters, [site.member(1)])
      await site.check('all have moved', { right: site.member(1) })
    },
  },
  {
    name: 'move-rolling',
    title: 'give each voter in turn other ports with reconfig, and restart it',
    needs: ['reconfig'],
    run: async site => {
      await site.begin()
      for (const member of site.voters) {
        const { client, admin } = member.ports
        await site.readdress(member)
        member.ports = { ...member.ports, client, admin }
        await reconfig(site.votersBut(member)[0]!, { joiningServers: member.line })
        await site.check(`${member.id} has moved`)
      }
      await site.checkRestart()
    },
  },
  {
    name: 'move-logs',
    title: 'move the logs of each member in turn to a new dataLogDir',
    run: async site => {
      await site.begin()
      await site.roll(site.voters, async member => addLogVolume(site, member, true))
      await site.check('all have moved')
    },
  },
  {
    name: 'new-log-volume',
    title: 'give each member in turn an empty dataLogDir, and delete its logs',
    variants: [['stopped']],
    run: async site => {
      await site.begin()
      await site.roll(site.voters, async member => addLogVolume(site, member, false))
      await site.check('all have moved')
      await site.checkRestart()
    },
  },
  {
    name: 'enable-reconfig',
    title: 'turn reconfig on with a rolling restart, and off with another',
    run: async site => {
      const { voters } = site
      await site.begin()
      for (const reconfigEnabled of [true, false]) {
        site.settings = { reconfigEnabled }
        await site.roll(voters, member => site.configure([member], { voters }))
        await site.check(`reconfigEnabled=${reconfigEnabled}`)
      }
    },
  },
]
