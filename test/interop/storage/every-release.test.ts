/** The data directory and the archive that each release writes open whole in this one. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { ArchiverProcess, zkJson } from '../backups/commands.ts'
import { Ensemble, type Member, OURS } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { earlierRelease } from '../procedures/earlier-release.ts'
import { writeAwkwardData } from './awkward-data.ts'
import { dumpTree } from './disk.ts'

const RELEASES = {
  '0.1.0': '578654a',
  'a build before 0.2.0': '0510bbe7',
  '0.2.0': 'dfd6a23a',
  '0.3.0': '7d438955',
  '0.4.0': '0bd0f45d',
  '0.5.0': '61a9d57f',
  '0.6.0': '2f2261cf',
  '0.7.0': '3cbd3665',
  '0.8.0': '6f75903e',
}

/** A single voter stores the same files as a member of a larger ensemble. */
const ONE_VOTER = { cfg: { standaloneEnabled: false, snapCount: 10 } }

async function applicationData({ port }: Member): Promise<readonly string[]> {
  return (await dumpTree(port)).filter(line => line.startsWith('/data'))
}

for (const [version, commit] of Object.entries(RELEASES)) {
  void test(`what ${version} has stored opens whole`, async t => {
    const checkout = await earlierRelease(commit)
    const folder = mkdtempSync(join(tmpdir(), 'zkcluster-archive-'))
    t.after(() => rmSync(folder, { recursive: true, force: true }))
    const archive = join(folder, 'archive')
    mkdirSync(archive)
    const ensemble = await Ensemble.prepare([OURS], ONE_VOTER)
    await ensemble.during(async () => {
      const member = ensemble.member(1)
      const start = async (release?: string): Promise<void> => {
        await ensemble.replace(member, 'ours', release)
        await member.server.launch()
        await ensemble.awaitServing()
      }
      await start(checkout)
      await writeAwkwardData(member.port, '/data')
      const [port = 0] = await freePorts(1)
      const args = [archive, member.server.configFile]
      const entry = join(checkout, 'cli', 'io', 'zk.ts')
      const archiver =
        version === '0.1.0' ? undefined : new ArchiverProcess(args, {}, port, folder, entry)
      archiver?.start()
      t.after(() => archiver?.end('SIGKILL'))
      await archiver?.reaches(0n)
      const client = await member.connect()
      const { zxid } = await client.create('/data/after-the-first-copy')
      await archiver?.reaches(zxid)
      await archiver?.end('SIGTERM')
      ok(await client.exists('/data/after-the-first-copy'))
      await client.close()
      const written = await applicationData(member)
      assert.ok(written.length > 10)

      await start()
      assert.deepEqual(await applicationData(member), written)
      if (archiver === undefined) return
      await member.server.terminate()
      ensemble.emptyDisk(member)
      await zkJson({}, 'restore', archive, member.dataDir)
      await start()
      assert.deepEqual(await applicationData(member), written)
    })
  })
}
