/** `zk backups` as a cron job runs it. */
import { equal, match } from 'node:assert/strict'
import { cpSync, globSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { Stage } from '../../../archive/io/testing/archiver-setup.ts'
import { typed } from '../testing/run.ts'

test('backups fails if the newest state is too old, or its chain lacks an object', async () => {
  await using stage = new Stage()
  cpSync('archive/io/testdata/format-1', stage.folder, { recursive: true })
  const expect = async (options: string, code: number, text: RegExp): Promise<void> => {
    const { out, exitCode } = await typed('127.0.0.1:1', [`backups ${options} ${stage.folder}`])
    match(out, text)
    equal(exitCode, code)
  }
  await expect('--max-age 36500d', 0, /The newest state is that of 2026-12-26T12:06:26/)
  await expect('--max-age 1h', 1, /TOO OLD/)
  rmSync(globSync(`${stage.folder}/**/*.snapshot.gz`).sort().at(-1)!)
  await expect('', 1, /NOT HEALTHY: .*snapshot.gz: is missing/)
})

test('backups that are dated in the future do not count as recent', async t => {
  await using stage = new Stage()
  cpSync('archive/io/testdata/format-1', stage.folder, { recursive: true })
  const runAt = (time: string, options: string) => {
    t.mock.timers.setTime(Date.parse(time))
    return typed('127.0.0.1:1', [`backups ${options} ${stage.folder}`])
  }
  t.mock.timers.enable({ apis: ['Date'] })
  const { out, exitCode } = await runAt('2026-12-25T12:00:00Z', '--max-age 5m')
  match(out, /AGE UNKNOWN: .*in the future, up to 2026-12-26T12:06:26.*`touch`/)
  equal(exitCode, 1)
  equal((await runAt('2026-12-25T12:00:00Z', '')).exitCode, 0, 'the backups are still sound')
  equal((await runAt('2026-12-26T12:04:00Z', '--max-age 5m')).exitCode, 0, 'clocks may differ')
})

test('a window that has vanished stays visible after the new copy', {
  tags: ['slow'],
}, async () => {
  await using stage = new Stage()
  const running = stage.archive(await stage.serve())
  await running.reaches(0n)
  renameSync(`${stage.folder}/timelines`, `${stage.folder}/away`)
  const lost = /lost before they expired/
  equal((await running.until(each => lost.test(each.message))).reason, 'VerificationFailed')
  await running.copy()
  match((await running.reaches(0n)).message, lost)
  const { out, exitCode } = await typed('127.0.0.1:1', [`backups ${stage.folder}`])
  match(out, lost)
  equal(exitCode, 1)
})

test("--report names the latest backup, unless there is none or it is another owner's", async t => {
  await using stage = new Stage()
  t.after(() => delete process.env['ZK_ARCHIVE_OWNER'])
  const reportFor = async (owner: string): Promise<unknown> => {
    process.env['ZK_ARCHIVE_OWNER'] = owner
    const file = `${stage.folder}/report`
    const { err, exitCode } = await typed('127.0.0.1:1', [
      `backups --report ${file} ${stage.folder}`,
    ])
    equal(exitCode, 0, err)
    return JSON.parse(readFileSync(file, 'utf8')).timeline
  }
  equal(await reportFor('apps/zk'), undefined)
  const running = stage.archive(await stage.serve(), { owner: 'apps/zk' })
  const { timeline } = await running.reaches(0n)
  await running.stop()
  for (const file of globSync(`${stage.folder}/**/copies/*`)) rmSync(file)
  equal(await reportFor('apps/zk'), timeline, 'a damaged backup counts')
  equal(await reportFor('staging/zk'), undefined)
})
