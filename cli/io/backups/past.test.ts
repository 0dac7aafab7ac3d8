/** `blame`, `get --at`, `export --at`, `undo` and `restore`, as users type them. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { ArchiveError } from '../../../archive/errors.ts'
import type { PastStateSource } from '../../../archive/history.ts'
import { Stage } from '../../../archive/io/testing/archiver-setup.ts'
import { newDatabase } from '../../../archive/replay.ts'
import { WHOLE_TREE } from '../../../archive/scope.ts'
import { connect } from '../../../client/io/index.ts'
import { hex, NO_ZXID } from '../../../lib/wire/ids.ts'
import { typed } from '../testing/run.ts'
import { loadPastState } from './past-state.ts'

const APACHE = join(import.meta.dirname, '../../../node/storage/testdata', 'disk')

async function scene(stage: Stage) {
  const served = await stage.serve()
  const { client, ensemble } = served
  const running = stage.archive(served)
  await running.reaches(0n)
  const live = async (...lines: string[]) => await typed(ensemble.connectString, lines)
  const past = async (line: string, server: string = ensemble.connectString) => {
    await running.reaches((await client.setData('/', '')).mzxid)
    return await typed(server, [`${line} --from ${stage.folder}`])
  }
  return { client, live, past, server: ensemble.connectString }
}

test('undo brings a deleted subtree back, with its ACLs and counters', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live(
    'create /app top',
    'create -s /app/job- a',
    'create /app/old',
    'create /app/secret s world:anyone:rda',
  )
  await live('delete /app/old')
  await client.create('/app/lock', '', { mode: 'ephemeral' })
  const before = (await live('export /app')).out
  const deleted = await live('deleteall /app -b 1')
  equal(deleted.exitCode, 0, deleted.err)

  match((await past('undo /app --dry-run')).out, /create \/app\/secret\n.*3 would be created/s)
  equal(await client.exists('/app'), undefined)
  match((await past('undo /app')).out, /^\/app as it was at 0x\w+ \(2.*3 created, 0 changed/s)
  equal((await live('export /app')).out, before)
  match((await past('undo /app')).out, /0 created, 0 changed, 0 deleted, 0 later/)
  match((await past('undo /never')).err, /no deletion of \/never/)
})

test('undo overwrites and deletes later changes only when told to', async () => {
  await using stage = new Stage()
  const { client, live, past } = await scene(stage)
  await live('create /app', 'create /app/a old', 'create /app/a/gone x')
  const to = hex((await client.setData('/app', 'top')).mzxid)
  await live('set /app/a new', 'delete /app/a/gone', 'create /app/newer', 'create /app/locks')
  await client.create('/app/locks/mine', '', { mode: 'ephemeral' })
  const state = async () => [(await client.getData('/app/a')).text, (await live('ls -R /app')).out]

  const kept = (await past(`undo /app --to ${to}`)).out
  match(kept, /create \/app\/a\/gone\nkeep \/app\/a .*--overwrite.*\nkeep \/app\/newer .*--prune/)
  deepEqual(await state(), [
    'new',
    '/app\n/app/a\n/app/locks\n/app/newer\n/app/a/gone\n/app/locks/mine\n',
  ])
  match((await past(`undo /app --to ${to} --overwrite --prune --yes`)).out, /1 changed, 1 deleted/)
  deepEqual(await state(), ['old', '/app\n/app/a\n/app/locks\n/app/a/gone\n/app/locks/mine\n'])
})

test('blame, get and export show the past, also below a chroot', async () => {
  await using stage = new Stage()
  const { client, live, past, server } = await scene(stage)
  await live('create /app', 'create /app/a one', 'create /apple')
  const { mzxid, mtime } = await client.setData('/app/a', 'two\u001b[2J')
  await live('create /app/a again', 'delete /app/a')
  const session = hex(client.session!.id)
  const audit = join(stage.folder, 'audit.log')
  writeFileSync(
    audit,
    `INFO audit: session=${session}\tuser=10.0.0.7,ada\tip=10.0.0.7\toperation=x\n`,
  )

  const lines = (await past(`blame /app --audit ${audit}`)).out.trimEnd().split('\n')
  deepEqual(
    lines.map(line => /  (\w+) \//.exec(line)?.[1]?.replace('2', '')),
    ['create', 'create', 'setData', 'delete'],
  )
  const time = new Date(mtime).toISOString()
  equal(
    lines[2],
    `${time}  ${hex(mzxid)}  ${session} ada@10.0.0.7  setData /app/a "two\\x1b[2J" version 1`,
  )
  match((await past(`blame /app --since ${time}`)).out, /setData \/app\/a .*\n.*delete \/app\/a\n$/)
  equal((await past('blame /app --since 2999-01-01T00:00:00Z')).out, '')
  equal((await past('blame /app --exact')).out.trimEnd().split('\n').length, 1)
  equal((await past(`get /app/a --before ${hex(mzxid)}`)).out, 'one\n')
  match((await past(`get -s /a --at ${hex(mzxid)}`, `${server}/app`)).out, /dataVersion = 1/)
  match((await past(`export /app --before ${hex(mzxid)}`)).out, /"path":"\/a","data":"one"/)
  match((await past(`get /app/b --at ${hex(mzxid)}`)).err, /^Node does not exist: \/app\/b/)
  match(
    (await past('get /app --at 2020-01-01T00:00:00Z')).err,
    /outside the window: the archive holds 2/,
  )
})

test('blame names the client of a session that a member of -server still has', async () => {
  await using stage = new Stage()
  const { client, past, server } = await scene(stage)
  await client.create('/app', '')
  const session = hex(client.session!.id)
  match((await past('blame /app')).out, new RegExp(`${session}  create`))
  const { out } = await typed(server, [`blame /app --from ${stage.folder}`], { isNamed: true })
  match(out, new RegExp(`${session} 127.0.0.1  create`))
})

test("the data directory of Apache's member has a past too, and stays as it is", async () => {
  const run = (line: string) => typed('127.0.0.1:1', [`${line} --from ${APACHE}`])
  const changes = (await run('blame / --json')).out
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line))
  const set = changes.find(each => each.type === 'setData')
  equal((await run(`get ${set.path} --at ${set.zxid}`)).out, `${set.data}\n`)
  ok((await run(`get ${set.path} --before ${set.zxid}`)).out !== `${set.data}\n`)
  match((await run('get / --at 0x100000fff')).err, /there is no transaction 0x100000fff/)
  match((await run('get / --at 2001-01-01T00:00:00Z')).err, /outside the window.* from 2/)
})

test('restore takes a snapshot file, and never writes over data', async () => {
  await using stage = new Stage()
  const [dataDir, report] = [join(stage.folder, 'data'), join(stage.folder, 'report')]
  const run = (line: string) => typed('127.0.0.1:1', [`restore ${line}`])
  match((await run(`${stage.folder} ${dataDir}`)).err, /holds no backup/)
  match((await run(`--or-empty ${stage.folder}/typo ${dataDir}`)).err, /typo: no such/)
  match(
    (await run(`${APACHE}/log.100000001 ${dataDir}`)).err,
    /log.100000001: is no whole snapshot/,
  )
  ok(!existsSync(dataDir))
  match(
    (await run(`--myid 2 ${APACHE}/snapshot.100000023.snappy ${dataDir}`)).out,
    /holds 0x100000023/,
  )
  equal(readFileSync(join(dataDir, 'myid'), 'utf8'), '2\n')
  match((await run(`--or-empty ${stage.folder} ${dataDir}`)).err, /holds data already/)
  equal((await run(`--if-missing --report ${report} ${stage.folder} ${dataDir}`)).exitCode, 0)
  match(readFileSync(report, 'utf8'), /"zxid":"0x100000023"/)
  match((await run(`--or-empty ${stage.folder} ${dataDir}-2`)).out, /holds 0x0: 4 znodes/)
})

test('restore reports no success after which a member would start empty', async () => {
  await using stage = new Stage()
  const [archive, data] = ['archive/io/testdata/format-1', join(stage.folder, 'version-2')]
  const run = (line: string) => typed('127.0.0.1:1', [`restore ${line}`])
  match((await run(`${archive} ${data}/`)).err, /creates version-2 itself/)
  match((await run(`--or-empty ${archive}/timelines ${stage.folder}`)).err, /part of an archive/)
  const line = `--if-missing ${archive} ${stage.folder}`
  match((await run(line)).out, /It is from .*, timeline 20261226T120620Z-41136a6f of /)
  match((await run(line)).out, /^Nothing was written/)
  renameSync(data, `${data}.old`)
  mkdirSync(data)
  writeFileSync(join(data, 'snapshot.0'), '')
  match((await run(line)).err, /data that no restore has written/)
})

test('a copy of a data directory does not hide an archive, and a bad copy gets warnings', async () => {
  await using stage = new Stage()
  const [both, data] = [join(stage.folder, 'both'), join(stage.folder, 'both', 'version-2')]
  const run = (from: string, to: string) =>
    typed('127.0.0.1:1', [`restore ${from} ${stage.folder}/${to}`])
  cpSync('archive/io/testdata/format-1', both, { recursive: true })
  for (const name of ['snapshot.0', 'log.100000001']) cpSync(join(APACHE, name), join(data, name))
  match((await run(both, 'a')).out, /It is from .*, timeline 2026/)
  const log = join(data, 'log.100000001')
  const bytes = readFileSync(log)
  writeFileSync(
    log,
    bytes.subarray(
      0,
      bytes.findLastIndex(byte => byte !== 0),
    ),
  )
  writeFileSync(join(data, 'acceptedEpoch'), '0')
  match((await run(data, 'b')).err, /of two ensembles.*ends within a record/s)
  cpSync(log, join(data, 'version-2', 'log.100000001'))
  match((await run(data, 'c')).err, /Several folders hold a log/)
})

test('a moment is found if its upload arrives just after the first attempt', async () => {
  const state = { database: newDatabase(), timeMs: 0, timeline: undefined }
  let attempts = 0
  const history: PastStateSource = {
    stateAt: async () => {
      if (attempts++ === 0) throw new ArchiveError('target', 'outside the window')
      return state
    },
    end: async () => ({ zxid: NO_ZXID, untilMs: 2 }),
    read: async () => {},
  }
  equal(await loadPastState(history, { kind: 'time', timeMs: 1 }, WHOLE_TREE, 0, () => {}), state)
})

test('blame --diff shows the changed lines, also in compressed data and of the first write', async () => {
  await using stage = new Stage()
  const { client, past } = await scene(stage)
  const state = (second: string) => gzipSync(JSON.stringify({ a: 'ONLINE', b: second }))
  await client.create('/state', state('ONLINE'))
  const since = hex((await client.setData('/state', state('OFFLINE'))).mzxid)
  await client.setData('/state', state('OFFLINE'))
  await client.setData('/state', 'red \x1b[31m')
  await client.delete('/state')

  const { out, err } = await past(`blame --diff --since ${since} /state`)
  match(
    out,
    /version 1\n {2}\{\n {4}"a": "ONLINE",\n- {3}"b": "ONLINE"\n\+ {3}"b": "OFFLINE"\n {2}\}\n/,
    err,
  )
  match(out, /version 2\n {2}\(A client wrote the same data again\.\)\n/)
  match(out, /\n\+ red \\x1b\[31m\n\n.* delete \/state\n$/)
  const [created = ''] = (await past('blame --diff --json /state')).out.split('\n')
  deepEqual(JSON.parse(created).diff, ['+ {', '+   "a": "ONLINE",', '+   "b": "ONLINE"', '+ }'])
  await client.create('/long', 'line\n'.repeat(1020).trim())
  match((await past('blame --diff /long')).out, /\n(\+ line\n){20}… 1,000 more lines[^\n]*\n\n$/)
  match((await past(`get --decode --before ${since} /state`)).out, /"b": "ONLINE"/)
})

test('undo restores a znode of 3 MB without a flag, and changes nothing where it is too large', async () => {
  await using stage = new Stage()
  const served = await stage.serve({ 'jute.maxbuffer': 4 << 20 })
  const running = stage.archive(served, { bufferBytes: 64 << 20 })
  await running.reaches(0n)
  const { connectString } = served.ensemble
  await using client = await connect(connectString, { requestMaxBytes: 4 << 20 })
  const data = randomBytes(3_000_000)
  await client.create('/app/a', 'small', { parents: true })
  const at = hex((await client.create('/app/large', data)).stat.mzxid)
  await client.delete('/app', { recursive: true })
  await running.reaches(client.lastZxid)
  const undo = `undo /app --at ${at} --from ${stage.folder}`
  match((await typed(connectString, [undo])).out, /3 created/)
  ok(data.equals((await client.getData('/app/large')).data!))

  const usual = await stage.serve()
  const { err } = await typed(usual.ensemble.connectString, [undo])
  match(err, /\/app\/large needs a request of 3,000,\d+ bytes, .*\n.*nothing was changed/)
  equal(await usual.client.exists('/app'), undefined)
})
