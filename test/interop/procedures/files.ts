/** Files are deleted: to free space, or because a manual says so. */
import { rmSync } from 'node:fs'
import type { Member } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { apacheTool, files } from '../storage/disk.ts'
import { loseEpochs } from '../wrong-disks/disk-states.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

const SNAP_COUNT = 400
const ROUNDS = 12

/** 2 MB of data, and enough writes for a dozen snapshots, with a batch between any two. */
async function beginBusy(site: ProcedureSite): Promise<void> {
  site.settings = { snapCount: SNAP_COUNT }
  await site.begin()
  const client = await site.member(1).connect({ timeOut: 10_000 })
  for (let i = 0; i < 20; i++) ok(await client.create(`/big-${i}`, { data: 'x'.repeat(100_000) }))
  for (let round = 0; round < ROUNDS; round++) {
    const writes = Array.from({ length: SNAP_COUNT }, async () => client.setData('/', `${round}`))
    await Promise.all([site.stage.write(`round-${round}`), ...writes])
  }
  await client.close()
}

async function keepNewest({ dataDir }: Member, kind: string, count: number): Promise<void> {
  for (const file of (await files(dataDir, kind)).slice(0, -count)) rmSync(file)
}

async function deleteNewestLog({ dataDir }: Member): Promise<void> {
  rmSync((await files(dataDir, 'log')).at(-1)!)
}

/** The batch `second` is in the newest log of each member, and in no snapshot. */
async function beginWithTwoLogs(site: ProcedureSite): ReturnType<ProcedureSite['write']> {
  await site.begin()
  await site.stop()
  await site.serve(site.voters)
  return site.write('second')
}

export const FILES: readonly Procedure[] = [
  {
    name: 'cron-prune',
    title: 'a cron job keeps the newest five snapshots and five logs; restart all',
    variants: [['stopped']],
    run: async site => {
      await beginBusy(site)
      for (const member of site.voters) {
        for (const kind of ['snapshot', 'log']) await keepNewest(member, kind, 5)
      }
      await site.checkRestart()
    },
  },
  {
    name: 'purge-tool',
    title: "Apache's PurgeTxnLog keeps three snapshots of running members; restart all",
    run: async site => {
      await beginBusy(site)
      for (const { dataDir } of site.voters) {
        await apacheTool('org.apache.zookeeper.server.PurgeTxnLog', dataDir, '-n', '3')
      }
      await site.checkRestart()
    },
  },
  {
    name: 'wipe-in-turn',
    title: 'delete version-2 of each member in turn, as for a damaged database',
    run: async site => {
      await site.begin()
      await site.roll(site.voters, member => site.stage.ensemble.emptyDisk(member))
      await site.check('all are wiped')
    },
  },
  {
    name: 'delete-epochs',
    title: 'delete acceptedEpoch and currentEpoch: on each member in turn, then on all at once',
    variants: [['reconfig', 'stopped']],
    run: async site => {
      const lose = (member: Member): void => loseEpochs(member, ['acceptedEpoch', 'currentEpoch'])
      await site.begin()
      await site.roll(site.voters, lose)
      await site.check('in turn')
      await site.stop()
      site.voters.forEach(lose)
      await site.start(site.voters)
      await site.check('at once')
    },
  },
  {
    name: 'delete-newest-log',
    title: 'delete the newest log of one member, as for a log that cannot be read',
    run: async site => {
      await beginWithTwoLogs(site)
      await site.roll([site.member(3)], deleteNewestLog)
      await site.check('it is back')
    },
  },
  {
    name: 'undo-by-log',
    title: 'undo a mistake: stop all, and delete the newest log of every member',
    variants: [['stopped']],
    run: async site => {
      site.stage.move('elsewhere', await beginWithTwoLogs(site))
      await site.stop()
      for (const member of site.voters) await deleteNewestLog(member)
      await site.start(site.voters)
      await site.check('all have started', { right: site.member(1) })
      await site.checkRestart()
    },
  },
  {
    name: 'start-over',
    title: 'delete version-2 of all members, and begin with an empty tree',
    variants: [['reconfig']],
    run: async site => {
      await site.begin()
      await site.stop()
      site.stage.move('elsewhere', ...site.stage.batches)
      for (const { dataDir } of site.voters) rmSync(`${dataDir}/version-2`, { recursive: true })
      await site.start(site.voters)
      await site.check('all have started')
    },
  },
]
