/** Backups and restores: by files, and as in Apache's "Snapshot and Restore Guide". */
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Member } from '../ensemble/ensemble.ts'
import { SECRET } from '../ensemble/super-user.ts'
import { type HttpAnswer, http } from '../harness/http.ts'
import { recover } from '../wrong-disks/decide.ts'
import { initialize, loseHistory, putBack } from '../wrong-disks/disk-states.ts'
import type { Procedure } from './procedure.ts'
import type { ProcedureSite } from './site.ts'

const headers = { Authorization: `digest ${SECRET}` }
const HAS_COMMANDS = { 'admin.enableServer': true }

/** Returns a copy from a running member. The restore must undo the write after it. */
async function beginWithBackup(site: ProcedureSite): Promise<string> {
  await site.begin()
  const backup = site.stage.copyOf(site.member(1))
  site.stage.move('elsewhere', await site.write('mistake'))
  return backup
}

/** Replaces `snapshot.*` and `log.*`. All other files stay. */
async function restoreInPlace(member: Member, backup: string): Promise<void> {
  await loseHistory(member)
  for (const name of readdirSync(backup).filter(each => /^(log|snapshot)\./.test(each))) {
    cpSync(join(backup, name), join(member.dataDir, 'version-2', name))
  }
}

async function restoreBesideDead(site: ProcedureSite, isMarked: boolean): Promise<void> {
  const backup = await beginWithBackup(site)
  const right = site.member(1)
  const alive = site.voters.slice(0, site.stage.quorumSize)
  await site.stop()
  for (const member of alive) {
    await restoreInPlace(member, backup)
    if (isMarked) initialize(member)
  }
  await site.start(alive, [right])
  await site.check('a quorum is restored', isMarked ? undefined : { right })
  await site.start(site.votersBut(...alive))
  await site.check('the dead machine returns', { right })
  await site.checkRestart()
}

/** Returns the answer of `/commands/snapshot`. The restore must undo the write after it. */
async function takeSnapshot(site: ProcedureSite): Promise<HttpAnswer> {
  const snapshot = await http(site.member(1).ports.admin, '/commands/snapshot', { headers })
  assert.equal(snapshot.status, 200, snapshot.text)
  site.stage.move('elsewhere', await site.write('mistake'))
  return snapshot
}

async function postSnapshot({ ports }: Member, { body }: HttpAnswer): Promise<HttpAnswer> {
  const all = { ...headers, 'Content-Type': 'application/octet-stream' }
  return http(ports.admin, '/commands/restore', { method: 'POST', headers: all, body })
}

/** The remedy that a member of zkcluster names when it refuses a restore. */
async function restoreOnOneVoter(
  site: ProcedureSite,
  member: Member,
  snapshot: HttpAnswer,
): Promise<void> {
  const { ensemble } = site.stage
  await recover(ensemble, member, [member])
  const answer = await postSnapshot(member, snapshot)
  assert.equal(answer.status, 200, answer.text)
  await recover(ensemble, member, site.voters)
  site.remedies.push('`zk recover`')
}

export const BACKUPS: readonly Procedure[] = [
  {
    name: 'restore-all',
    title: 'stop all, and replace version-2 of every member by one backup',
    variants: [['reconfig', 'stopped']],
    run: async site => {
      const backup = await beginWithBackup(site)
      await site.stop()
      for (const member of site.voters) putBack(member, backup)
      await site.start(site.voters)
      await site.check('all are restored')
    },
  },
  {
    name: 'restore-in-place',
    title: 'stop all, and replace only snapshot.* and log.* of every member',
    variants: [['stopped', 'apart']],
    run: async site => {
      const backup = await beginWithBackup(site)
      await site.stop()
      for (const member of site.voters) await restoreInPlace(member, backup)
      await site.start(site.voters, [site.member(1)])
      await site.check('all are restored', { right: site.member(1) })
      await site.checkRestart()
    },
  },
  {
    name: 'restore-beside-dead',
    title: 'one machine is dead: replace snapshot.* and log.* on the others; it returns later',
    variants: [['stopped'], ['stopped', 'reconfig'], ['stopped', 'no-admin'], ['five', 'apart']],
    run: async site => restoreBesideDead(site, false),
  },
  {
    name: 'restore-initialize',
    title: 'the same with a file `initialize` on the restored members',
    variants: [['stopped']],
    run: async site => restoreBesideDead(site, true),
  },
  {
    name: 'restore-one-wipe-others',
    title: 'restore one member, empty the others, start all',
    variants: [['apart']],
    run: async site => {
      const backup = await beginWithBackup(site)
      const right = site.member(1)
      await site.stop()
      for (const member of site.voters) site.stage.ensemble.emptyDisk(member)
      putBack(right, backup)
      await site.start(site.voters, [right])
      await site.check('all have started', { right })
    },
  },
  {
    name: 'restore-one',
    title: 'restore one member from a backup while the others serve',
    variants: [['stopped']],
    run: async site => {
      const backup = await beginWithBackup(site)
      site.stage.move('ensemble', ...site.stage.batches)
      await site.roll([site.member(2)], async member => restoreInPlace(member, backup))
      await site.check('it is back')
    },
  },
  {
    name: 'snapshot-as-file',
    title: 'put the answer of /commands/snapshot into the empty version-2 of every member',
    run: async site => {
      site.settings = HAS_COMMANDS
      await site.begin()
      const { body, headers: about } = await takeSnapshot(site)
      const name = `snapshot.${BigInt(String(about['last_zxid'])).toString(16)}`
      await site.stop()
      for (const member of site.voters) {
        site.stage.ensemble.emptyDisk(member)
        mkdirSync(join(member.dataDir, 'version-2'))
        writeFileSync(join(member.dataDir, 'version-2', name), body)
      }
      await site.start(site.voters)
      await site.check('all are restored')
    },
  },
  {
    name: 'restore-standalone',
    title: 'seed a standalone server through /commands/restore, and copy its data to all members',
    run: async site => {
      const { voters, stage } = site
      const first = site.member(1)
      site.settings = HAS_COMMANDS
      await site.begin()
      const snapshot = await takeSnapshot(site)
      await site.stop()
      stage.ensemble.emptyDisk(first)
      site.configure([first], { voters: [] })
      await site.serve([first])
      const answer = await postSnapshot(first, snapshot)
      assert.equal(answer.status, 200, answer.text)
      // Apache writes the restored tree to its disk only with the next snapshot.
      await http(first.ports.admin, '/commands/snapshot?streaming=false', { headers })
      await site.check('it is restored')
      await site.stop()
      const copy = stage.copyOf(first)
      for (const member of voters) putBack(member, copy)
      site.configure(voters, { voters })
      await site.start(voters)
      await site.check('all have the copy')
    },
  },
  {
    name: 'restore-by-command',
    title: 'send one snapshot to /commands/restore of every member of a new ensemble',
    run: async site => {
      site.settings = HAS_COMMANDS
      await site.begin()
      const snapshot = await takeSnapshot(site)
      await site.stop()
      for (const member of site.voters) site.stage.ensemble.emptyDisk(member)
      await site.serve(site.voters)
      for (const member of site.voters) {
        const answer = await postSnapshot(member, snapshot)
        if (answer.text.includes('zk recover')) {
          await restoreOnOneVoter(site, member, snapshot)
          break
        }
        assert.equal(answer.status, 200, answer.text)
        await http(member.ports.admin, '/commands/snapshot?streaming=false', { headers })
      }
      await site.check('all are restored')
      await site.checkRestart()
    },
  },
]
