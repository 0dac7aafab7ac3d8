/** Each option of a command on znodes has its effect, and each guard keeps the data. */

import { deepEqual, equal, fail, match, partialDeepStrictEqual, rejects } from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { ZkClient } from '../../client/client.ts'
import { ZkError } from '../../client/errors.ts'
import { connect, digestAcl, OPEN, op } from '../../client/io/index.ts'
import type { ExportedZnode } from '../../client/subtree/export-file.ts'
import { LOST_ACL_ENTRY } from '../../lib/wire/lost-acl.ts'
import { startServer } from '../../node/io/dev/testing.ts'
import { checkRoot } from '../doctor/root.ts'
import { checkQuotas, checkTree, skipCheckIfDenied } from '../doctor/znodes.ts'
import { EXIT_SKIPPED } from '../errors.ts'
import { UNFINISHED_ACL_ENTRY, unfinishedParent } from '../transfer/transfer-plan.ts'
import { type PastSubtree, restorePastSubtree, type UndoOptions } from '../transfer/undo.ts'
import { writeNewFile } from './files.ts'
import { main } from './main.ts'
import { Terminal } from './terminal.ts'
import { commandsAt, DECLINES, meanwhile, typed } from './testing/run.ts'
import { User } from './testing/user.ts'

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
  const late = meanwhile(() => create('/rm/a/late'))
  await refused('rm /rm', /has created \/rm\/a\/late in the meantime; nothing was deleted/, late)
  const leaving = meanwhile(() => zk.delete('/rm/a/late'))
  equal(await run('rm /rm', leaving), '2 deleted\n')
})

test('a branch without permission stops rm and mv, and cp reports that it is left out', async () => {
  await create('/part/a', '/part/m/child', '/part/z')
  for (const acl of [[...PRIVATE, { ...OPEN[0]!, perms: 1 }], PRIVATE]) {
    await zk.setAcl('/part/m', acl)
    await refused('rm /part', /nothing was deleted/)
    await refused('mv /part /moved', /nothing was moved/)
    equal((await typed(at, ['cp /part /partial'])).exitCode, EXIT_SKIPPED)
  }
  await zk.setAcl('/part/m', [{ ...OPEN[0]!, perms: 23 }])
  await refused('mv /part /moved', /\/part\/m\/child; nothing was deleted/)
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
  writeFileSync(file, gzipSync(Buffer.from(`\ufeff${readFileSync(file, 'utf8')}`, 'utf16le')))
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
      maxBufferSource: 'members',
      areOurs: true,
    })
    match(findings.map(({ level, text }) => `${level} ${text}`).join('\n'), expected)
  }
})

/** Expects the lines, separated by semicolons, to print this. Errors come last. */
async function prints(
  cases: Readonly<Record<string, RegExp>>,
  knobs?: Parameters<typeof typed>[2],
): Promise<void> {
  for (const [script, expected] of Object.entries(cases)) {
    const { out, err } = await typed(at, script.split('; '), knobs)
    match(out + err, expected, `${script} printed ${out}${err}`)
  }
}

test('each command prints what its options ask for', async () => {
  await create('/o/b/c', '/o/a', '/o/c')
  const file = join(folder, 'base64')
  writeFileSync(file, 'eH\nl6\n')
  await prints({
    'ls /o; ls -s /o/b; getAllChildrenNumber /o': /^\[a, b, c\]\n\[c\]\ncZxid.*\n4\n$/s,
    'ls -R /o/b; tree /o': /^\/o\/b\n\/o\/b\/c\n\/o\n├── a\n├── b\n│ {3}└── c\n└── c\n$/,
    [`set -b /o/a --file ${file}; get --raw /o/a; get -b /o/a; get -x /o/a`]:
      /^xyzeHl6\n.*78 79 7a/s,
    'set -s /o/a -- --help; get /o/a': /dataVersion = 2\n.*\n--help\n$/s,
    'create /null; get /null; get --raw /null; get -b /null': /^null\nbnVsbA==\nCreated/,
    'setAcl -s /o/c world:anyone:ra; getAcl -s /o/c':
      /aclVersion = 1.*'world,'anyone\n: ra\ncZxid/s,
    'addauth digest bob:x; whoami': /^digest: bob$/m,
    'get --json /o/c; get --json /none': /"data": "\/o\/c".*"code":"noNode"/s,
    'du --by znodes --rows 1 /o': /^\/o has 5 znodes.* 40 % +\/o\/b\n.*LIST OF\n103 B +3 +\/o\n$/s,
    'du --depth 1 /o; du /none': /% +\/o\/a\n.*does not exist/s,
    'export /o/b': /"path": ?"\/c"/,
    'get /o/a watch; set /o/a x': /type:NodeDataChanged path:\/o\/a /,
    'stat -w /o/new; create /o/new': /type:NodeCreated/,
    'ls -R -w /o; delete /o/b/c': /type:NodeChildrenChanged path:\/o\/b /,
    'ls -w /o; removewatches /o': /type:ChildWatchRemoved/,
    'get /o/a; set /o/a x; printwatches off; get -w /o/a; set /o/a x': /^x\nx\n$/,
    'pwd; cd /o/; redo 0; history; quit; pwd':
      /^\/\n\/o\n0 - pwd\n1 - cd \/o\/\n2 - pwd\n3 - history\n$/,
    'cd /o; cp ./a ./b/d; mv b/d b/e; ls b; rm': /\[e\]\nrm \[/,
    [`create -e /o/e; cd /o; connect ${at}/o; pwd; get a; get e; close; ls`]:
      /^\/\nx\n.*does not exist: \/e\nNot connected/s,
    'create -c -s /a; create -c -t 5 /a; create /a x y --file f; get --raw -s /o':
      /be combined.*TTLs.*not both.*--raw cannot/s,
    'set /o/a; set /o/a --file -; cp o /b; cp /o /b/':
      /^set path data.*standard input.*neither a full path.*\n\/b\/: /s,
    'reconfig; reconfig -file f -add a; setquota -n 1 -b 1 /o; setquota -N 0 /o':
      /^reconfig \[.*mixing.*takes one of.*-N is 0/s,
    'setquota -N 1 /o': /less than the existing count.*\n.*is not enforced: the servers need/,
    'setquota -b 5000000000 /o; delquota -N -b /o; listquota /o':
      /bytes=-1=;byteHardLimit=-1;countHardLimit=-1.*-b is not enforced/s,
  })
  equal(await zk.exists('/zookeeper/quota/zookeeper'), undefined, 'the trial quota is removed')
})

test('config -c lists the client addresses, and -w sets a watch', async t => {
  const text = 'server.1=a:1:2:participant;a:3\nserver.2=b:1:2:observer;[::1]:4\nversion=1f'
  const config = { stat: (await zk.getConfig()).stat, text }
  const { mock } = t.mock.method(ZkClient.prototype, 'getConfig', async () => config)
  await prints({ 'config -c -w -s': /^1f a:3,\[[0:]+1\]:4\ncZxid/ })
  equal(typeof mock.calls[0]?.arguments[0]?.watch, 'function')
})

test('zkCli.sh asks nothing, and ends with the code of its last command', async () => {
  await create('/classic/a')
  const { out, exitCode } = await typed(at, ['get /none', 'deleteall /classic'], {
    ...DECLINES,
    isClassic: true,
  })
  match(out, /state:SyncConnected type:None path:null zxid: -1\n$/)
  deepEqual([exitCode, (await typed(at, ['fly'])).exitCode], [0, 127])
})

test('the program separates its own options from the command, and sets the exit code', async t => {
  let out = ''
  for (const name of ['write', 'printError'] as const)
    t.mock.method(Terminal.prototype, name, (text: string) => void (out += text))
  const { exitCode } = process
  t.after(() => void (process.exitCode = exitCode))
  const cases: [string, RegExp, number, isClassic?: boolean][] = [
    ['-r -timeout 9000 --json create -e /main', /^Created \/main\{/, 0],
    ['stat /main', /^Connecting to .*does not exist/s, 1, true],
    ['--json -timeout x pwd', /^\{"error":"-timeout is x/, 1],
    ['--version pwd', /zkcluster \d+\.\d+/, 0],
    ['--help pwd', /\nRead znodes:\n/, 0],
    ['--help pwd', /\nCommands:\n\taddWatch/, 0, true],
  ]
  for (const [line, expected, code, isClassic = false] of cases) {
    out = ''
    await main(['-server', at, ...line.split(' ')], isClassic)
    match(out, expected)
    equal(process.exitCode, code, line)
  }
})

test('on a terminal, Tab completes, and only a yes after the question deletes', async t => {
  await create('/tty/alpha', '/tty/al one')
  const user = new User(at)
  t.after(() => user.leave())
  await user.type('cd tty\n', / \/tty\] /)
  for (const [keys, word] of [
    ['listq', /listquota/],
    ['rm --dr', /--dry-run/],
    ['get al', /alpha/],
    ['get /tty/a', /\/tty\/alpha/],
  ] as const)
    await user.type(`\x15${keys}\t`, word)
  for (const [early, answer, outcome] of [
    ['', '\n', /Nothing was/],
    ['', 'yesterday\n', /Nothing was/],
    ['y', '\n', /Nothing was/],
    ['y\n', '\x03', /Stopped/],
    ['', 'Y\n', /3 deleted/],
  ] as const) {
    await user.type(`\x15rm /tty\n${early}`, /\[y\/N\] /)
    match(await user.type(answer, /Nothing was|Stopped|\d deleted/), outcome)
  }
})

test('an import keeps modes and the order of a queue, and ignores the order of an ACL', async t => {
  const acl = [
    { scheme: 'world', id: 'anyone', perms: 'r' },
    { scheme: 'ip', id: '127.0.0.1', perms: 'a' },
  ]
  const file = join(folder, 'edited')
  const write = (...znodes: object[]) =>
    writeFileSync(
      file,
      JSON.stringify({
        format: 'zk-export-1',
        path: '/im/p/q',
        znodes: znodes.map(each => ({ path: '/', data: '', acl, ...each })),
      }),
    )
  write({}, { path: '/n0000000007', mode: 'container' }, { path: '/n0000000003' })
  const { mock } = t.mock.method(op, 'create')
  await run(`import ${file}`, ADA)
  match(JSON.stringify(mock.calls.map(call => call.arguments)), /"zk-copy:unfinished".*"container"/)
  acl.reverse()
  write({})
  await prints({
    [`import ${file}; setAcl /im/p/q world:anyone:cdrwa; create -s /im/p/q/`]:
      /0 changed.*0000000008/s,
  })
  write({ data: 'new' })
  await prints({
    [`addauth digest ada:secret; import --overwrite ${file}; get /im/p/q; set /im/p/q x`]:
      /1 changed.*\nnew\nThe ACL of \/im\/p\/q is replaced.*\nInsufficient/,
  })
  write({ ttlMs: 987_654 })
  await typed(at, [`import ${file} /im/ttl`])
  match(JSON.stringify(mock.calls.at(-1)?.arguments), /987654/)
  write({ quota: { count: 5 } })
  await prints({
    [`setquota -n 99 /im; import ${file} /im/nested`]:
      /1 created.*quota of \/im\/nested is left out/s,
  })
})

test('mv keeps an original that was written meanwhile, or whose copy failed', async t => {
  await create('/busy')
  const realMulti = zk.multi.bind(zk)
  const { mock } = t.mock.method(ZkClient.prototype, 'multi')
  const isCreate = (operations: unknown) => JSON.stringify(operations).includes('/calm')
  for (const [during, reason] of [
    [
      () => Promise.reject(new ZkError('nodeExists', { operation: 'multi', path: '/calm' })),
      /\/busy is unchanged/,
    ],
    [() => zk.setData('/busy', 'new'), /0 of 1 originals/],
  ] as const) {
    mock.mockImplementation((async (operations: Parameters<ZkClient['multi']>[0]) => {
      if (isCreate(operations)) await during()
      return await realMulti(operations)
    }) as ZkClient['multi'])
    await refused('mv /busy /calm', reason)
  }
  deepEqual(await dataOf('/busy'), ['new'])
})

test('walks name the znodes that they may not read, and find lost ACLs', async t => {
  await create('/walk/hidden', '/walk/a/large')
  await zk.setAcl('/walk/hidden', PRIVATE)
  await zk.setData('/walk/a/large', 'x'.repeat(999))
  await prints({
    'tree --json /walk': /"skipped": \[\s+"\/walk\/hidden"/,
    'find --lost-acl /walk/a': /^$/,
  })
  await using guest = await connect(`${at}/walk`)
  const job = { zk: guest, note: () => {}, skip: () => {}, progress: () => {} }
  const servers = {
    maxBufferBytes: 1000,
    maxBufferSource: 'members',
    enforcesQuota: true,
    areOurs: true,
  } as const
  const report = await checkTree(job, servers, 0)
  partialDeepStrictEqual(report, {
    findings: [{ check: 'value' }],
    unchecked: ['/hidden, which you may not read.'],
  })
  equal(
    (
      await skipCheckIfDenied(
        'it',
        guest.getData('/hidden').then(() => report),
      )
    ).findings.length,
    0,
  )
  const answer = { ...(await zk.getAcl('/walk/a/large')), acl: [LOST_ACL_ENTRY] }
  t.mock.method(ZkClient.prototype, 'getAcl', async () => answer)
  await prints({ 'find --lost-acl --name l* /walk/a': /^\/walk\/a\/large\n$/ })
  equal((await checkTree(job, servers, 0)).findings[0]?.check, 'lost-acl')
  for (const perms of [1, 2, 4, 8, 16]) {
    answer.acl = [...PRIVATE, { ...OPEN[0]!, perms }]
    equal((await checkRoot(zk)).findings.length, perms === 16 ? 1 : 0)
  }
})

test('doctor warns of soft quotas, and of bytes that are nearly used up', async () => {
  await create('/near/abc', '/near/soft')
  await zk.setQuota('/near/abc', { byteHardLimit: 10 })
  await zk.setQuota('/near/soft', { count: 1 })
  const { findings } = await checkQuotas(zk.withChroot('/near'), {
    enforcesQuota: true,
    maxBufferBytes: 1,
    maxBufferSource: 'members',
    areOurs: true,
  })
  match(
    findings.map(({ level, text }) => `${level} ${text}`).join('\n'),
    /^warning \/soft has only soft.*\nwarning \/abc has 9 of the 10 bytes.*$/,
  )
})

test('once the root is closed, the doctor names a hard quota that anyone may remove', async t => {
  const own = await startServer()
  t.after(() => own.stop())
  await using ada = await connect(own.connectString, ADA.options)
  await ada.create('/app')
  await ada.setQuota('/app', { countHardLimit: 100 })
  const servers = { enforcesQuota: true, maxBufferBytes: 1, areOurs: true }
  const check = async () =>
    (await checkQuotas(ada, { ...servers, maxBufferSource: 'members' })).findings
  deepEqual(await check(), [])
  await ada.setAcl('/', [...PRIVATE, { scheme: 'world', id: 'anyone', perms: 1 }])
  const [finding] = await check()
  match(finding!.text, /^\/app has hard limits that every client may raise or remove/)
  const anyone = commandsAt(own.connectString)
  await anyone.run(/`zk (.*)`/.exec(finding!.remedy)![1]!)
  deepEqual(await check(), [])
  await anyone.refused('delquota /app', /permission/)
})

test('an ACL that the server would refuse stops an import before its first write', async () => {
  const file = join(folder, 'acls.json')
  await create('/acls/a', '/acls/b')
  await run(`export /acls ${file}`)
  const whole = JSON.parse(readFileSync(file, 'utf8'))
  const [open] = whole.znodes[0].acl
  for (const [scheme, id] of [
    ['digest', 'bob'],
    ['ip', '10.0.0.300'],
    ['world', 'all'],
    ['nosuch', 'x'],
  ] as const) {
    whole.znodes[1].acl = [open, { scheme: 'ip', id: '10.0.0.3', perms: 'r' }]
    whole.znodes[2].acl = [open, { scheme, id, perms: 'r' }]
    writeFileSync(file, JSON.stringify(whole))
    await refused(`import ${file} /acls-copy`, /\/acls-copy\/b/)
    equal(await zk.exists('/acls-copy'), undefined, scheme)
  }
  whole.znodes[2].acl = [open]
  writeFileSync(file, JSON.stringify(whole))
  await run(`import ${file} /acls-copy`)
})

test('an export gets its name only when it is complete, and leaves no other file', async () => {
  const own = mkdtempSync(join(folder, 'export-'))
  const file = join(own, 'tree.json')
  async function* text(meanwhile: () => void) {
    yield 'first'
    meanwhile()
    yield ' part'
  }
  await rejects(
    writeNewFile(
      file,
      text(() => fail('lost')),
    ),
    /lost/,
  )
  deepEqual(readdirSync(own), [])
  await writeNewFile(
    file,
    text(() => match(readdirSync(own).join(), /^tree.json.\w+.partial$/)),
  )
  deepEqual([readdirSync(own), readFileSync(file, 'utf8')], [['tree.json'], 'first part'])
})

/** Brings these znodes back, of which the first is the top. Returns the plan and the summary. */
async function undone(
  znodes: Readonly<Record<string, Partial<ExportedZnode>>>,
  {
    confirm = async () => {},
    ...more
  }: Partial<PastSubtree & UndoOptions & { confirm: (question: string) => Promise<void> }> = {},
): Promise<string> {
  const all = Object.entries(znodes).map(([path, each]) => ({
    path,
    data: null,
    acl: OPEN,
    ...each,
  }))
  let out = ''
  const show = (text: string) => void (out += `${text}\n`)
  const { text } = await restorePastSubtree(
    { zk, confirm, checkSize: async () => {}, note: show, skip: () => {}, progress: () => {} },
    {
      top: all[0]!.path,
      znodes: () => [all],
      creation: () => ({ czxid: 0n, ctime: 0 }),
      moment: '',
      source: '',
      parentSequence: 0,
      ephemerals: [],
      hints: [],
      ...more,
    },
    {
      overwrites: false,
      prunes: false,
      isDry: false,
      stepsMax: 99,
      restartsCounters: false,
      show,
      ...more,
    },
  )
  return `${out}${text}`
}

test('undo knows a sequential znode by its zxid and time, and raises the counter of its parent', async () => {
  const { path, stat } = await zk.create('/seq/', 'new', { sequential: true, parents: true })
  for (const [other, expected] of [
    [{}, /1 later changes kept$/],
    [{ ctime: 1 }, /0 later.*1 left out$/],
    [{ czxid: 1n }, /1 left out$/],
  ] as const)
    match(await undone({ [path]: {} }, { creation: () => ({ ...stat, ...other }) }), expected)
  match(
    await undone({ [path]: {}, [`${path}/a`]: {} }, { overwrites: true }),
    /1 created, 1 changed.*kept$/,
  )
  await undone({ '/seq/0000000005': {} }, { parentSequence: 8 })
  match((await zk.create('/seq/', '', { sequential: true })).path, /0[89]$/)
  await rejects(
    undone(
      { '/seq': { sequence: 50 } },
      { confirm: question => Promise.reject(new Error(question)) },
    ),
    /Raise the sequence/,
  )
  await zk.setAcl('/seq', [{ ...OPEN[0]!, perms: 5 }])
  await rejects(undone({ '/seq/0000000050': {} }, { parentSequence: 60 }), /will sort before/)
})

test('undo leaves the znodes of others and of the system alone', async () => {
  await zk.create('/others/live', 'mine', { mode: 'ephemeral', parents: true })
  const past = {
    '/others': {},
    '/others/live': {},
    '/others/live/a': {},
    '/others/won': { acl: PRIVATE, sequence: 1 },
    '/others/back': {},
  }
  match(
    await undone(past, { overwrites: true, confirm: () => create('/others/won') }),
    /\n1 created.*3 left out$/,
  )
  deepEqual(
    [(await zk.getAcl('/others/won')).acl, await dataOf('/others/live', '/others/back')],
    [OPEN, ['mine', '']],
  )
  const plan = await undone({ '/': {} }, { prunes: true, isDry: true })
  deepEqual(plan.match(/^delete (\/zookeeper|\/others\/won|\d+ more)/gm), ['delete /others/won'])
  await rejects(undone({ '/no/parent': {} }), /has just been deleted/)
})

test('undo finishes the ACLs of an interrupted run, and notices other permissions', async () => {
  for (const path of ['/un', '/un/a'])
    await zk.create(path, null, { acl: [...PRIVATE, UNFINISHED_ACL_ENTRY] })
  equal(await unfinishedParent(zk, '/un/a/b'), '/un')
  match(await undone({ '/un': {} }), /\n1 created/)
  equal(await unfinishedParent(zk, '/un/a/b'), '/un/a')
  for (const other of [{ perms: 1 }, { id: 'ada' }, { scheme: 'sasl' }])
    match(await undone({ '/un': { acl: [{ ...OPEN[0]!, ...other }] } }), /^keep \/un +\(changed/m)
})

test('a temporary ACL is for the login, and a refusal to replace it is an error', async t => {
  const setAcl = t.mock.method(zk, 'setAcl').mock
  const copy = (path: string, ...codes: ZkError['code'][]) => {
    setAcl.mockImplementation(() =>
      Promise.reject(new ZkError(codes.shift()!, { operation: 'setAcl', path })),
    )
    return undone({ [path]: { acl: PRIVATE }, [`${path}/a`]: {} })
  }
  await rejects(copy('/denied', 'noAuth'), /temporary ACL/)
  await refused('get /denied', /Insufficient/)
  // The first attempt may have succeeded, and a container may be gone.
  await copy('/repeated', 'connectionLoss', 'noAuth')
  await copy('/reaped', 'noNode')
})

test('cp fills the root of a chroot, and a lost quota fails the copy', async t => {
  await create('/jail/from/a')
  await zk.setData('/jail', (await zk.getData('/jail/from')).data)
  await commandsAt(`${at}/jail`).run('cp /from /')
  deepEqual(await dataOf('/jail/a'), ['/jail/from/a'])
  t.mock.method(zk, 'setQuota', () => Promise.reject(new Error('lost')))
  await rejects(undone({ '/jail': { quota: { count: 9 } } }), /lost/)
})

test('cp says that an existing znode becomes the copy, and what --overwrite replaces', async () => {
  await prints({
    'create /cpa x; create /cpb y ip:127.0.0.1:cdrwa; cp /cpa /cpb':
      /name \/cpb\/cpa.*--overwrite replaces the data of \/cpb, and the ACL of \/cpb;/s,
    'cp --overwrite /cpa /cpb': /The ACL of \/cpb is replaced/,
    'cp /cpa /cpc': /^1 created, 0 changed, 0 as they are\s*$/,
  })
})

test('a copy reorders a queue only on request, and mv loses no quota', async () => {
  await run('create /ordered')
  for (let i = 0; i < 4; i++) await run('create -s /ordered/n')
  await run('delete /ordered/n0000000000')
  for (const command of ['cp', 'mv']) {
    await refused(`${command} --counters 0 /ordered /reordered`, /break the order.*--restart-c/s)
  }
  await refused('ls /reordered', /does not exist/)
  await run('cp --counters 0 --restart-counters /ordered /reordered')

  for (const path of ['/ordered', '/reordered']) await run(`setquota -n 99 ${path}`)
  await refused('mv /ordered /reordered/nested', /lacks the quota of \/ordered, so .* was kept/)
  await run('mv /ordered /relocated')
  match(await run('listquota /relocated'), /count=99/)
})
