/** Each option of a command on znodes has its effect, and each guard keeps the data. */
import { deepEqual, equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { ZkClient } from '../../client/client.ts'
import { connect, digestAcl, OPEN } from '../../client/io/index.ts'
import { startServer } from '../../node/io/dev/testing.ts'
import { checkQuotas, checkRoot } from '../doctor/znodes.ts'
import { EXIT_SKIPPED } from '../errors.ts'
import { commandsAt, DECLINES, meanwhile, typed } from './testing/run.ts'

const ADA = { options: { auth: [{ scheme: 'digest', auth: 'ada:secret' }] } }
const PRIVATE = [digestAcl('ada', 'secret')]
const server = await startServer()
const at = server.connectString
const zk = await connect(at, ADA.options)
const folder = mkdtempSync(join(tmpdir(), 'zkcluster-commands-'))
const { run, refused } = commandsAt(at)
after(async () => {
  await zk.close()
  await server.stop()
  rmSync(folder, { recursive: true })
})

/** Each znode has its path as data. */
async function create(...paths: string[]): Promise<void> {
  for (const path of paths) await zk.create(path, path, { parents: true })
}

async function dataOf(...paths: string[]) {
  return await Promise.all(
    paths.map(async path => (await zk.exists(path)) && (await zk.getData(path)).text),
  )
}

test('arguments and options reach the client', async t => {
  const line = 'server.4=d:1:2:participant;0.0.0.0:3'
  const file = join(folder, 'members')
  writeFileSync(file, `tickTime=1\n${line}\n`)
  const cases = [
    [
      'create /a',
      'create',
      ['/a', null, { mode: 'persistent', sequential: false, parents: false }],
    ],
    ['create -e /a x', 'create', ['/a', 'x', { mode: 'ephemeral', sequential: false }]],
    ['create -s /a', 'create', [{ mode: 'persistent', sequential: true }]],
    ['create -c /a', 'create', [{ mode: 'container' }]],
    ['create -p -t 70 /a', 'create', [{ parents: true, ttlMs: 70 }]],
    ['create /a x ip:::1:rd', 'create', [{ acl: [{ scheme: 'ip', id: '::1', perms: 9 }] }]],
    [`create /a auth::w --file ${file}`, 'create', [readFileSync(file), { acl: [{ perms: 2 }] }]],
    ['set /a eA==', 'setData', ['/a', 'eA==', { version: -1 }]],
    ['set -b -v 0 /a eA==', 'setData', [Uint8Array.of(0x78), { version: 0 }]],
    ['delete -v 3 /a', 'delete', ['/a', { version: 3 }]],
    ['setAcl -v 4 /a auth::ca', 'setAcl', ['/a', [{ perms: 20 }], { version: 4 }]],
    ['setAcl -R -v 5 /zookeeper auth::r', 'setAcl', [{ version: 5 }]],
    ['sync /a', 'sync', ['/a']],
    ['getEphemerals /a', 'getEphemerals', ['/a']],
    ['addWatch /a', 'addWatch', [{ recursive: true }]],
    ['addWatch -m persistent /a', 'addWatch', [{ recursive: false }]],
    ['removewatches /a -l', 'removeWatches', ['any', { local: true }]],
    ['removewatches /a -c', 'removeWatches', ['children', { local: false }]],
    ['removewatches /a -d', 'removeWatches', ['data']],
    ['removewatches /a -p', 'removeWatches', ['persistent']],
    ['removewatches /a -r', 'removeWatches', ['recursive']],
    [
      `reconfig -add ${line} -remove 1,2 -v 10`,
      'reconfig',
      [{ joining: [line], leaving: [1, 2], members: undefined, fromConfig: 16n }],
    ],
    [`reconfig -members ${line}`, 'reconfig', [{ joining: undefined, members: [line] }]],
    [`reconfig -file ${file}`, 'reconfig', [{ members: [line] }]],
  ] as const
  for (const [command, method, expected] of cases) {
    const { mock } = t.mock.method(ZkClient.prototype, method, () =>
      Promise.reject(new Error('not sent')),
    )
    await typed(at, [command])
    partialDeepStrictEqual({ [command]: mock.calls[0]?.arguments }, { [command]: expected })
    mock.restore()
  }
})

test('contradictory and dangerous arguments are refused', async () => {
  const cases = {
    'create -c -e /a': /cannot be combined/,
    'create -e -t 5 /a': /TTLs cannot/,
    'set /a x --file f': /not both/,
    'set /a two words': /unexpected argument/,
    'rm --dryrun /a': /has no option/,
    'reconfig -members a -remove 1': /mixing incremental/,
    'reconfig -members a -file f': /conflicting/,
    'rm /': /cannot be deleted/,
    'deleteall /zookeeper/quota': /cannot be deleted/,
    'mv --overwrite /a /a/b': /contains the other/,
    'mv --overwrite /a/b /a': /contains the other/,
    [`mv /a ${at}/b`]: /within one ensemble/,
    'cp /a /': /would be copied into/,
    [`cp --overwrite /a ${at}`]: /would be copied into/,
  }
  for (const [line, reason] of Object.entries(cases)) await refused(line, reason)
})

test('rm and deleteall ask first, and delete only their subtree', async () => {
  await create('/rm-not')
  for (const name of ['rm', 'deleteall -b 1']) {
    await create('/rm/a')
    await refused(`${name} /rm`, /Nothing was changed/, DECLINES)
    match(await run('rm -f --dry-run /rm'), /2 would be deleted/)
    await run(`${name} -f /rm`, DECLINES)
    deepEqual(await dataOf('/rm', '/rm-not'), [undefined, '/rm-not'])
  }
  await create('/rm/a')
  equal(
    await run(
      'rm /rm',
      meanwhile(() => create('/rm/a/late')),
    ),
    '3 deleted\n',
  )
})

test('a branch without permission stops rm and mv, and cp reports that it is left out', async () => {
  await create('/part/a', '/part/m/child', '/part/z')
  for (const acl of [[...PRIVATE, { ...OPEN[0]!, perms: 1 }], PRIVATE]) {
    await zk.setAcl('/part/m', acl)
    for (const line of ['rm /part', 'mv /part /moved']) await refused(line, /nothing was deleted/)
    equal((await typed(at, ['cp /part /partial'])).exitCode, EXIT_SKIPPED)
  }
  deepEqual(await dataOf('/part/a', '/part/z', '/moved', '/partial/m'), [
    '/part/a',
    '/part/z',
    undefined,
    undefined,
  ])
})

test('mv takes data, ACLs, counters and quotas along, and leaves nothing behind', async () => {
  await create('/mv/a/b', '/mv/gone', '/mv-taken')
  await zk.delete('/mv/gone')
  await zk.setAcl('/mv/a', PRIVATE)
  await zk.setQuota('/mv', { count: 9 })
  await refused('mv /mv /mv-taken', /exists; nothing was moved/, ADA)
  await zk.create('/mv/a/live', '', { mode: 'ephemeral' })
  await refused('mv /mv /to', /is ephemeral/, ADA)
  await zk.delete('/mv/a/live')
  await run('mv --dry-run /mv /to', ADA)
  await run('mv /mv /to', ADA)
  deepEqual(await dataOf('/mv', '/to/a/b'), [undefined, '/mv/a/b'])
  deepEqual((await zk.getAcl('/to/a')).acl, PRIVATE)
  deepEqual([await zk.getQuota('/mv'), (await zk.getQuota('/to'))?.limits.count], [undefined, 9])
  equal((await zk.create('/to/', '', { sequential: true })).path, '/to/0000000002')
})

test('cp changes existing znodes and quotas only with --overwrite', async () => {
  await create('/cp/data', '/cp/acl', '/cp/both')
  await zk.setQuota('/cp', { count: 5 })
  await run('cp /cp /copy')
  await zk.setQuota('/cp', { count: 6 })
  await run('cp /cp /copy')
  for (const path of ['/cp/data', '/cp/both']) await zk.setData(path, 'new')
  for (const path of ['/cp/acl', '/cp/both']) await zk.setAcl(path, PRIVATE)
  await refused('cp /cp /copy', /and 2 more/, ADA)
  await run('cp --overwrite --dry-run /cp /copy', ADA)
  equal((await zk.getQuota('/copy'))?.limits.count, 5)
  match(await run(`cp --overwrite ${at}/cp /copy`, ADA), /0 created, 3 changed/)
  deepEqual(await dataOf('/copy/data', '/copy/both'), ['new', 'new'])
  for (const path of ['/copy/acl', '/copy/both']) deepEqual((await zk.getAcl(path)).acl, PRIVATE)
  equal((await zk.getQuota('/copy'))?.limits.count, 6)
  await zk.create('/live', '', { mode: 'ephemeral' })
  await refused('cp --overwrite /cp/data /live', /belongs to a live session/)
})

test('an interrupted copy is not open to others, and the next run finishes it', async t => {
  await create('/secret/a')
  await zk.setAcl('/secret', PRIVATE)
  t.mock.method(ZkClient.prototype, 'setAcl', () => Promise.reject(new Error('interrupted')), {
    times: 1,
  })
  await refused('cp /secret /half', /temporary ACL/, ADA)
  await refused('get /half', /Insufficient permission/)
  await run('cp /secret /half', ADA)
  deepEqual((await zk.getAcl('/half')).acl, PRIVATE)
})

test('export neither replaces a file nor leaves a partial one, and import unpacks', async () => {
  const file = join(folder, 'export')
  await refused(`export /é ${file}`, /does not exist/)
  equal(existsSync(file), false)
  await create('/é/ü')
  await zk.create('/é/live', '', { mode: 'ephemeral' })
  await run(`export /é ${file}`)
  await refused(`export /é/ü ${file}`, /exist/i)
  writeFileSync(file, gzipSync(Buffer.from(readFileSync(file, 'utf8'), 'utf16le')))
  for (const steps of [0, 1]) {
    await run(`import --counters ${steps} ${file} /i${steps}`)
    deepEqual(await dataOf(`/i${steps}/ü`, `/i${steps}/live`), ['/é/ü', undefined])
    equal((await zk.create(`/i${steps}/`, '', { sequential: true })).path.at(-1), String(1 + steps))
  }
})

test('setAcl reaches the descendants only with -R', async () => {
  await create('/acl/a/b')
  for (const [flag, acl] of [
    ['', OPEN],
    ['-R', PRIVATE],
  ] as const) {
    await run(`setAcl ${flag} /acl auth::cdrwa`, ADA)
    deepEqual((await zk.getAcl('/acl/a/b')).acl, acl)
  }
})

test('each letter of setquota and delquota means one limit', async () => {
  await create('/q')
  for (const limit of ['-n 10', '-b 20', '-N 30', '-B 40']) await run(`setquota ${limit} /q`)
  match(await run('listquota /q'), /count=10,bytes=20=;byteHardLimit=40;countHardLimit=30/)
  await run('delquota -N /q')
  match(await run('listquota /q'), /count=10,bytes=20=;byteHardLimit=40;countHardLimit=-1/)
})

test('setquota replaces a limit that is already set', async () => {
  await create('/raised')
  for (const limit of ['-n 10', '-b 20', '-n 30']) await run(`setquota ${limit} /raised`)
  match(await run('listquota /raised'), /count=30,bytes=20=/)
})

test('find needs all its conditions, and tree stops at its depth', async () => {
  await create('/f/x/a1', '/f/x/b1', '/f/y/a2')
  equal(await run('find --name a* --data x /f'), '/f/x/a1\n')
  await refused('find --name x*1 /f', /^$/)
  equal(await run('tree --depth 1 /f'), '/f\n├── x\n└── y\n')
})

test('paths are relative after cd, and a script keeps its first failure', async () => {
  await create('/cd/a/x', '/cd/x')
  const { out, exitCode } = await typed(at, [
    'cd /cd/a',
    'cd none',
    'get x',
    'get ../x',
    'cd ..',
    'cd -',
    'ls',
  ])
  deepEqual([out, exitCode], ['/cd/a/x\n/cd/x\n[x]\n', 1])
})

test('-w prints the next change', async () => {
  for (const name of ['get', 'ls', 'stat']) {
    const { out } = await typed(at, ['create /w', `${name} -w /w`, 'delete /w'])
    match(out, /type:NodeDeleted path:\/w /, name)
  }
})

test('doctor names a root that everyone may change, and a quota that is full', async () => {
  equal((await checkRoot(zk)).findings.length, 1)
  await create('/doctor/full/a', '/doctor/roomy')
  for (const name of ['full', 'roomy']) await zk.setQuota(`/doctor/${name}`, { countHardLimit: 2 })
  for (const [enforcesQuota, expected] of [
    [true, /^problem \/full has 2 of .*$/],
    [false, /^warning .* not enforced\.$/],
  ] as const) {
    const { findings } = await checkQuotas(zk.withChroot('/doctor'), {
      enforcesQuota,
      maxBufferBytes: 1,
      areOurs: true,
    })
    match(findings.map(({ level, text }) => `${level} ${text}`).join('\n'), expected)
  }
})
