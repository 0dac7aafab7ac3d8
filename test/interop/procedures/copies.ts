/** A member's data or id is used a second time. */
import assert from 'node:assert/strict'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Member } from '../ensemble/ensemble.ts'
import { listensOn } from '../harness/sockets.ts'
import { pause, until } from '../harness/wait.ts'
import { SERVICE_MS } from '../wrong-disks/judge.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

/** How long the members must keep their roles beside a second process with one of their ids. */
const WATCH_MS = 8000

/** Copies the whole data directory, as a disk image does. The copy keeps its own `myid`. */
function cloneDisk(from: Member, to: Member): void {
  cpSync(from.dataDir, to.dataDir, { recursive: true })
  writeFileSync(join(to.dataDir, 'myid'), `${to.id}\n`)
}

/** Runs a standalone server on the data of a stopped member, and then the member again. */
async function visit(site: ProcedureSite, work: (member: Member) => Promise<void>): Promise<void> {
  const member = site.member(3)
  await site.begin()
  await site.stop([member])
  site.configure([member], { voters: [], isAloneConfirmed: true })
  await site.serve([member])
  await work(member)
  await site.stop([member])
  await site.write('meanwhile')
  site.configure([member], { voters: site.voters })
  await site.start([member])
}

export const COPIES: readonly Procedure[] = [
  {
    name: 'look-standalone',
    title: "read a member's data with a standalone run in place, then let the member return",
    variants: [['stopped', 'reconfig']],
    run: async site => {
      await visit(site, async member => {
        for (let i = 0; i < 10; i++) await (await member.connect()).close()
      })
      await site.check('it is back')
      await site.checkRestart()
    },
  },
  {
    name: 'write-standalone',
    title: 'the same, but a client creates a znode during the standalone run',
    run: async site => {
      await visit(site, async member => {
        const client = await member.connect()
        assert.equal((await client.create('/stray')).err, 0)
        await client.close()
      })
      await site.check('it is back', { right: site.member(1) })
      await site.checkRestart()
    },
  },
  {
    name: 'clone-to-staging',
    title: "start a second ensemble on copies of a running member's disk; restart the first",
    variants: [['reconfig']],
    run: async site => {
      await site.begin()
      await site.beside('staging', async staging => {
        const { voters, stage } = staging
        for (const member of voters) cloneDisk(site.member(1), member)
        stage.batches.push(...site.stage.batches.map(batch => ({ ...batch })))
        stage.batches.push({ ...(await site.write('production')), home: 'elsewhere' })
        staging.configure(voters, { voters })
        await staging.start(voters)
        await staging.check('it has started', { right: staging.member(1) })
        site.stage.batches.push({ ...(await staging.write('staging')), home: 'elsewhere' })
        await site.checkRestart()
        await staging.check('production has restarted')
      })
    },
  },
  {
    name: 'second-process',
    title: 'start a second process with the id of a live follower, on a clone of its machine',
    variants: [['reconfig']],
    run: async site => {
      await site.begin()
      const original = (await site.stage.ensemble.inMode('follower')).at(-1)!
      const elections = (): number => original.countLogged(/ - LOOKING$|"role":"looking"/)
      const before = elections()
      await site.beside('clone', async other => {
        const clone = other.member(original.id)
        cloneDisk(original, clone)
        const voters = site.voters.map(voter => (voter === original ? clone : voter))
        other.configure([clone], { voters })
        await other.start([clone])
        const isUp = (): boolean => listensOn(clone.server.pid, clone.ports.election)
        await until('the second process listens', isUp, SERVICE_MS, 100)
        await pause(WATCH_MS)
        await site.check('both run')
        assert.equal(elections(), before, 'the live follower keeps its role')
        if (site.kind === 'apache') return
        const warning = clone.logged(/"level":"(warn|error)".*another process is member/)
        assert.ok(warning !== undefined, 'the second process is told why it is refused')
      })
      await site.check('the second process is gone')
    },
  },
]
