/** `undo` after the usual accidents, and beside clients that go on. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { Stage } from '../../../archive/io/testing/archiver-setup.ts'
import { op } from '../../../client/multi.ts'
import { raiseSequenceCounters } from '../../../client/subtree/sequence.ts'
import { UNFINISHED_ACL_ENTRY } from '../../transfer/transfer-plan.ts'
import { PACE_CLOCK } from '../pace-clock.ts'
import { typed } from '../testing/run.ts'

async function scene(stage: Stage, intervalMs: number = 20) {
  const served = await stage.serve()
  const running = stage.archive(served, { intervalMs })
  await running.reaches(0n)
  const live = (...lines: string[]) => typed(served.ensemble.connectString, lines)
  const past = (line: string) => live(`${line} --from ${stage.folder}`)
  return { client: served.client, running, live, past }
}

test('undo waits for the last deletion, and takes no older one', async () => {
  await using stage = new Stage()
  const { client, running, live, past } = await scene(stage, 400)
  await live('create /app old', 'delete /app', 'create /app')
  await running.reaches((await client.setData('/app', 'new')).mzxid)
  await client.delete('/app')
  await past('undo /app')
  equal((await client.getData('/app')).text, 'new')
  await client.setData('/app', 'newest')
  equal((await past('get /app --to now')).out, 'newest\n')

  await running.stop()
  await client.delete('/app')
  const { err } = await past('undo /app --wait 0s')
  match(err, /may lack the last deletion of \/app\n.*archiver.* --before 0x/)
  equal(await client.exists('/app'), undefined)
})

test('after one deletion for each branch, undo shows the command for all', async () => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  await live('create -p /app/a/1', 'create -p /app/b/2')
  const before = (await live('export /app')).out
  await live('deleteall /app/a')
  match((await past('undo /app')).err, /no deletion of \/app\n.*\n.*\/app\/a and 1 more\nTo undo/)
  await live('deleteall /app/b')
  await live('delete /app')
  const { out } = await past('undo /app')
  match(out, /NOT undone:\n.*\/app\/a and 1 more\n.*\/app\/b and 1 more\n/)
  await live(/all of them: (.*)/.exec(out)?.[1] ?? '')
  // The first undo has raised the counter, and the second has created two children.
  equal((await live('export /app')).out.replace('"sequence":4', '"sequence":2'), before)
})

test('an old deletion of the top is not taken for a new one below it', async t => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  await live('create -p /app/old', 'deleteall /app', 'create -p /app/new')
  const { now } = Date
  t.mock.method(Date, 'now', () => now() + 15 * 60_000)
  await live('delete /app/new')
  const { err } = await past('undo /app')
  match(err, /below it much later\n.*--before 0x/)
  await live(/all of them: (.*)/.exec(err)?.[1] ?? '')
  equal((await live('ls -R /app')).out, '/app\n/app/new\n')
})

test('undo keeps to --rate', async t => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  await live('create -p /app/a/1', 'create -p /app/b/2', 'deleteall /app')
  let nowMs = 0
  t.mock.method(PACE_CLOCK, 'monotonicMs', () => nowMs)
  t.mock.method(PACE_CLOCK, 'sleep', async (ms: number) => void (nowMs += ms))
  match((await past('undo /app --rate 1')).out, /5 created/)
  equal(nowMs, 4000)
})

test('a failed multi outside the subtree does not disturb undo', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await rejects(client.multi([op.create('/other'), op.delete('/none')]))
  await live('create /app', 'delete /app')
  match((await past('undo /app')).out, /1 created/)
})

test("after the leader's clock has gone back, a time is refused and the age is true", async t => {
  await using stage = new Stage()
  const { client, running, live, past } = await scene(stage)
  await live('create /app early')
  const { now } = Date
  const ahead = t.mock.method(Date, 'now', () => now() + 30 * 60_000)
  const { mzxid } = await client.setData('/', '')
  ahead.mock.restore()
  await running.reaches(mzxid)
  await running.reaches((await client.setData('/app', 'late')).mzxid)
  await running.stop()
  match((await past('get /app --at now')).err, /clock went back after 0x.*expected a zxid/)
  t.mock.method(Date, 'now', () => now() + 120_000)
  match((await live(`backups ${stage.folder} --max-age 1m`)).out, /TOO OLD/)
})

test('undo asks if a znode has returned and was deleted again, but not beside locks', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live('create -p /app/a old', 'deleteall /app', 'create -p /app/lock', 'delete /app/lock')
  equal((await past('undo /app')).exitCode, 0)
  await live('set /app/a new', 'create /app/b', 'delete /app/a', 'delete /app/b')
  match((await past('undo /app')).err, /below it again since then/)
  equal(await client.exists('/app/a'), undefined)
})

test('undo takes no older deletion if the last one may lie in a gap', async () => {
  await using stage = new Stage()
  const { client, running, live, past } = await scene(stage)
  await live('create /app old', 'delete /app', 'create /app new', 'create -p /b/c', 'delete /b/c')
  const { timeline = '' } = await running.reaches((await client.setData('/', '')).mzxid)
  const folder = join(stage.folder, 'timelines', timeline, 'segments')
  const kept = new Set(readdirSync(folder))
  await client.delete('/app')
  await running.copy()
  await running.stop()
  for (const name of readdirSync(folder)) if (!kept.has(name)) rmSync(join(folder, name))
  match((await past('undo /b/c')).out, /1 created/)
  const { err } = await past('undo /app')
  match(err, /has a gap .* may lack the last deletion of \/app/)
  await live(/last state before it[^:]*: (.*)/.exec(err)?.[1] ?? '')
  equal((await client.getData('/app')).text, 'new')

  // Like one that was restored to a moment before all deletions.
  const { ensemble } = await stage.serve()
  const restored = await typed(ensemble.connectString, [`undo /app --from ${stage.folder}`])
  match(restored.err, /this ensemble lacks since a restore/)
})

test('undo names writes during the deletion, and a deletion of the top just before', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live('create -p /app/first', 'deleteall /app', 'create -p /app/a', 'create /app/b')
  await client.delete('/app/a')
  await live('set /app/b early', 'set /app/b late', 'create /app/c')
  for (const path of ['/app/b', '/app/c', '/app']) await client.delete(path)
  const { out } = await past('undo /app')
  match(out, /NOT undone:\n.* \/app and 1 more\n/)
  const [, write] = /do NOT return.*\n +(.* \/app\/b)\n.* \/app\/c\n/.exec(out) ?? []
  equal((await past(`get --at ${write}`)).out, 'late\n')
})

test("undo names its source, and warns of another ensemble's", async () => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  await live('create /app', 'delete /app')
  const own = (await past('undo /app')).out
  match(own, /\nfrom .*, timeline \S+ of the ensemble/)
  doesNotMatch(own, /WARNING/)
  const { client, ensemble } = await stage.serve()
  const line = `undo /app --dry-run --at ${/0x\w+/.exec(own)?.[0]} --from ${stage.folder}`
  await client.create('/app')
  match((await typed(ensemble.connectString, [line])).out, /ANOTHER .* the present \/app/)
  await client.delete('/app')
  match((await typed(ensemble.connectString, [line])).out, /ANOTHER .* none of the members/)
})

test('undo takes the timeline of the deletion if another has the same zxids', async () => {
  await using stage = new Stage()
  const { client, running, live } = await scene(stage)
  await live('create /app abandoned', 'set /app abandoned', 'delete /app')
  const { timeline } = await running.reaches((await client.setData('/', '')).mzxid)
  await running.stop()
  const next = await stage.serve()
  await stage.archive(next, { takeOver: timeline }).reaches(0n)
  const lines = ['create /app wanted', 'delete /app', `undo /app --from ${stage.folder}`]
  await typed(next.ensemble.connectString, lines)
  equal((await next.client.getData('/app')).text, 'wanted')
})

test('parents return with their data, ACLs, counters and quotas', async () => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  const asAda = (...lines: string[]) => live('addauth digest ada:secret', ...lines)
  await asAda('create /vault key auth::cdrwa', 'create /vault/app', 'setquota -n 9 /vault')
  await asAda('create /vault/other')
  const before = (await asAda('export /vault')).out.replace(/,\n.*"\/other".*/, '')
  await asAda('deleteall /vault', 'delquota /vault')
  match((await past('undo /vault/app')).err, /\/vault would keep you .* aren't logged in/)
  match(
    (await live('addauth digest bob:other', `undo /vault/app --from ${stage.folder}`)).out,
    /\/vault was deleted too.*: undo .* \/vault\n2 created/,
  )
  equal((await asAda('export /vault')).out, before)
  match((await live('get /vault')).err, /Insufficient permission/)
})

test('a repeated undo gives its ACL to a parent that the first run has left unfinished', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live('create -p /p/app', 'setAcl /p world:anyone:rd', 'deleteall /p', 'create /p')
  await client.setAcl('/p', [{ scheme: 'world', id: 'anyone', perms: 31 }, UNFINISHED_ACL_ENTRY])
  await past('undo /p/app')
  deepEqual((await client.getAcl('/p')).acl, [{ scheme: 'world', id: 'anyone', perms: 9 }])
})

test('a new sequential znode does not get the children of an earlier one', async () => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  const job = '/jobs/j0000000000'
  await live('create /jobs', 'create -s /jobs/j old', `create ${job}/done`, 'deleteall /jobs')
  await live('create /jobs', 'create -s /jobs/j new')
  deepEqual(JSON.parse((await past('undo /jobs --json')).out).taken, [job, `${job}/done`])
  equal((await live(`ls ${job}`)).out, '[]\n')
})

test('a sequential znode of a history that has reused the zxids is a new one', async () => {
  await using stage = new Stage()
  const { client, running, live, past } = await scene(stage)
  const item = '/q/n0000000000'
  await live('create /q', 'create -s /q/n lost')
  const { mzxid } = await client.setData('/', '')
  await running.reaches(mzxid)
  const line = `undo /q --json --at 0x${mzxid.toString(16)}`
  await client.setData(item, 'changed')
  deepEqual(JSON.parse((await past(line)).out).keptChanged, [item])

  const { connectString } = (await stage.serve()).ensemble
  await typed(connectString, ['create /q', 'create -s /q/n new'])
  const { out } = await typed(connectString, [`${line} --from ${stage.folder}`])
  deepEqual(JSON.parse(out).taken, [item])
})

test('ephemeral znodes of then and of now are named, and stop nothing', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live('create -p /app/a/below', 'create /app/b')
  await client.create('/app/lock', '', { mode: 'ephemeral' })
  await live('deleteall /app', 'create /app other')
  await client.create('/app/a', 'mine', { mode: 'ephemeral' })
  const { created, taken, ephemerals } = JSON.parse((await past('undo /app --json')).out)
  deepEqual([created, taken, ephemerals], [['/app/b'], ['/app/a', '/app/a/below'], ['/app/lock']])
  equal((await client.create('/app/', '', { sequential: true })).path, '/app/0000000003')
})

for (const createsParent of [true, false]) {
  const what = createsParent ? 'has created it again' : 'waits for it'
  test(`a queue returns beside a producer that ${what}`, async () => {
    await using stage = new Stage()
    const { client, running, live, past } = await scene(stage)
    const [count, how] = [1500, { sequential: true }]
    await client.create('/q')
    await client.multi(Array.from({ length: count }, () => op.create('/q/n', 'old', how)))
    await live('deleteall /q', ...(createsParent ? ['create /q other'] : []))
    await running.reaches((await client.setData('/', '')).mzxid)
    const undoing = past('undo /q')
    let produced = 0
    for (const busy = Promise.resolve(); (await Promise.race([undoing, busy])) === undefined; ) {
      if (await client.create('/q/n', 'new', how).catch(() => false)) produced++
      await pause(5)
    }
    const { out, err, exitCode } = await undoing
    equal(exitCode, 0, err)
    doesNotMatch(out, /\/q\/n.*--overwrite/)
    const all = (await live('export /q')).out
    const [old = 0, fresh] = ['"old"', '"new"'].map(data => all.split(data).length - 1)
    equal(fresh, produced)
    equal(old + Number(/(\d+) left out/.exec(out)?.[1] ?? 0), count)
    ok(old > count / 2, out)
    ok((await client.create('/q/n', '', how)).path >= `/q/n000000${count}`)
  })
}

test('the plan announces the cost of a counter, and a broken order needs consent', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await client.create('/queue')
  await raiseSequenceCounters({ zk: client }, new Map([['/queue', 2000]]))
  await live('create -s /queue/job-')
  const undo = `undo /queue --at 0x${(await client.setData('/queue', '')).mzxid.toString(16)}`
  await live('deleteall /queue')
  const dry = await past(`${undo} --dry-run`)
  match(dry.out, /raise the sequence counter of \/queue from 1 to 2001\n.* about 0\.2 MB /)
  ok(!dry.out.includes('A real run'))
  match((await past(`${undo} --dry-run --counters 1999`)).out, /A real run would change nothing/)

  const refused = await past(`${undo} --yes --counters 1999`)
  match(refused.out, /restart the sequence counter of \/queue at 1 instead of 2001 .*sort before/)
  match(refused.err, /Nothing was changed.*\n.*--counters 2000 .*0\.2 MB.*--restart-counters/)
  deepEqual([refused.exitCode, await client.exists('/queue')], [1, undefined])

  equal((await past(`${undo} --counters 1999 --restart-counters`)).exitCode, 0)
  ok(await client.exists('/queue/job-0000002000'))

  await live('setAcl /queue world:anyone:cra')
  const denied = await past(undo)
  match(denied.err, /new children of \/queue will sort before/)
  equal(denied.exitCode, 1)

  await live('setAcl /queue world:anyone:cdrwa')
  equal((await past(`${undo} --counters 2000`)).exitCode, 0)
  await live('create -s /queue/job-')
  ok(await client.exists('/queue/job-0000002001'))
})

test('a counter that orders no restored znodes needs no consent', async () => {
  await using stage = new Stage()
  const { live, past } = await scene(stage)
  await live('create -p /app/old', 'delete /app/old')
  await live('create /app/at-1795615500')
  await live('deleteall /app')
  doesNotMatch((await past('undo /app --dry-run')).out, /counter/)
  const { out, exitCode } = await past('undo /app --counters 0')
  match(out, /restart the sequence counter of \/app .*used again/)
  equal(exitCode, 0)
})
