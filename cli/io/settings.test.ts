import { deepEqual, equal, partialDeepStrictEqual, rejects, throws } from 'node:assert/strict'
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text as joined } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { parseWords } from './arguments.ts'
import { openTextFile, readBytes } from './files.ts'
import { HISTORY_MAX, historyPath, readHistory, saveLine } from './history-file.ts'
import { dateText } from './local-dates.ts'
import { CommandRun } from './run.ts'
import { readConnectionSettings, START_OPTIONS } from './settings.ts'
import { type OutputStream, Terminal } from './terminal.ts'

type Environment = Readonly<Record<string, string>>

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-settings-'))
after(() => rmSync(folder, { recursive: true }))

test('options, variables and files become the settings of the connection', async () => {
  const file = join(folder, 'client.properties')
  writeFileSync(file, 'jute.maxbuffer=11')
  const kerberos = (JVMFLAGS: string) => ({ ZK_KERBEROS: 'true', JVMFLAGS })
  const cases: [string, Environment, object][] = [
    ['', {}, { sessionTimeoutMs: 30_000, connectTimeoutMs: 5000, readOnly: false, tls: false }],
    ['', { ZK_SERVER: 'env:1' }, { server: 'env:1', isNamed: false }],
    ['-server typed:1', { ZK_SERVER: 'env:1' }, { server: 'typed:1', isNamed: true }],
    ['-timeout 900 -r', {}, { sessionTimeoutMs: 900, connectTimeoutMs: 900, readOnly: true }],
    ['-waitforconnection', {}, { connectTimeoutMs: 30_000 }],
    ['', { ZK_AUTH: 'digest:ada:a:b' }, { auth: [{ scheme: 'digest', auth: 'ada:a:b' }] }],
    [`-client-configuration ${file}`, {}, { requestMaxBytes: 11 }],
    [
      `-client-configuration ${file}`,
      { CLIENT_JVMFLAGS: '-Djute.maxbuffer=12' },
      { requestMaxBytes: 12 },
    ],
    ['', { ZK_KERBEROS: 'ada@R:/tab' }, { kerberos: { principal: 'ada@R', keytab: '/tab' } }],
    [
      '',
      kerberos(''),
      { kerberos: { serverPrincipal: 'zookeeper/_HOST', canonicalizeHostName: true } },
    ],
    [
      '',
      kerberos('-Dzookeeper.sasl.client.username=zk -Dzookeeper.server.realm=R'),
      { kerberos: { serverPrincipal: 'zk/_HOST@R' } },
    ],
    [
      '',
      kerberos('-Dzookeeper.server.principal=a@B -Dzookeeper.server.realm=R'),
      { kerberos: { serverPrincipal: 'a@B' } },
    ],
    ['', kerberos('-Dzookeeper.sasl.client=false'), { kerberos: undefined }],
  ]
  for (const [line, env, expected] of cases) {
    const { options, ...rest } = await readConnectionSettings(
      parseWords(line.split(' '), START_OPTIONS, ''),
      env,
    )
    partialDeepStrictEqual({ kerberos: undefined, ...rest, ...options }, expected)
  }
})

test('the history file is private, has no passwords, and can be turned off', () => {
  const file = join(folder, 'history')
  for (const line of [
    'ls /',
    'addauth x secret',
    'setAcl / digest:ada:hash:r',
    ' set / secret',
    'get /',
  ])
    saveLine(file, line)
  deepEqual(readHistory(file), ['ls /', 'get /'])
  equal(statSync(file).mode & 0o077, 0)
  deepEqual(
    [file, ''].map(ZK_HISTORY => historyPath({ ZK_HISTORY })),
    [file, undefined],
  )
})

test('a long history keeps its newest lines', () => {
  const file = join(folder, 'long')
  writeFileSync(file, `${'old\n'.repeat(2 * HISTORY_MAX)}new\n`)
  for (const lines of [readHistory(file), readHistory(file)])
    deepEqual([lines.length, lines.at(-1)], [HISTORY_MAX, 'new'])
  equal(statSync(file).size, 4 * HISTORY_MAX)
})

test('the named section of a JAAS file comes before ZK_KERBEROS', async () => {
  const file = join(folder, 'jaas')
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule'
  writeFileSync(file, `Own { ${module} required username="ada" password="x"; };`)
  const optionsOf = async (env: Environment) =>
    (await readConnectionSettings(parseWords([], {}, ''), env)).options
  const JVMFLAGS = `-Djava.security.auth.login.config=${file} -Dzookeeper.sasl.clientconfig=Own`
  deepEqual((await optionsOf({ JVMFLAGS, ZK_KERBEROS: 'true' })).sasl, {
    user: 'ada',
    password: 'x',
  })
  const off = await optionsOf({
    ZK_KERBEROS: 'false',
    ZK_AUTH: '',
    JVMFLAGS: '-Dzookeeper.client.secure=false',
  })
  deepEqual([off.kerberos, off.auth, off.tls], [undefined, [], false])
  await rejects(optionsOf({ ZK_KERBEROS: 'yes' }), /cannot be read/)
})

test('files are read whole in each encoding, or refused', async () => {
  const file = join(folder, 'text')
  const read = async (bytes: Buffer) => {
    writeFileSync(file, bytes)
    const { text, close } = await openTextFile(file)
    try {
      return await joined(Readable.from(text()))
    } finally {
      await close()
    }
  }
  const wide = () => Buffer.from('\ufeff{é', 'utf16le')
  for (const bytes of [Buffer.from('{é'), Buffer.from('\ufeff{é'), wide(), wide().swap16()]) {
    equal(await read(bytes), '{é')
  }
  await rejects(read(Buffer.from('{é}', 'latin1')), /expected text/)
  // A character lies across the end of the first megabyte.
  const long = `{${'é'.repeat(1 << 19)}`
  equal((await read(Buffer.from(long))) === long, true)
  const { size } = statSync(file)
  equal((await readBytes(file, size)).length, size)
  await rejects(readBytes(file, size - 1), /has more than/)
})

test('a value gets a newline only where the output is read by lines', async () => {
  await using empty = await open(join(folder, 'empty'), 'w')
  await using log = await open(join(folder, 'log'), 'w')
  await log.write('earlier')
  const cases: [value: string, Partial<OutputStream>, isAlone: boolean, printed: string][] = [
    ['a', {}, true, 'a\n'],
    ['a', { fd: empty.fd }, true, 'a'],
    ['a', { fd: empty.fd }, false, 'a\n'],
    ['a', { fd: log.fd }, true, 'a\n'],
    ['\xff', {}, true, '\xff'],
    ['\0', {}, true, '\0'],
    ['\xff', {}, false, '\xff\n'],
  ]
  for (const [value, kind, isAlone, expected] of cases) {
    let out = ''
    const stream: OutputStream = {
      ...kind,
      write: text => (out += Buffer.from(text).toString('latin1')),
    }
    new Terminal(stream, stream).printValue(
      value,
      { bytes: Buffer.from(value, 'latin1'), isExact: false },
      isAlone,
    )
    equal(out, expected)
  }
})

test('dates are in the local time zone', t => {
  const { TZ = 'UTC' } = process.env
  t.after(() => void (process.env['TZ'] = TZ))
  process.env['TZ'] = 'Europe/Berlin'
  equal(dateText(Date.UTC(2026, 6, 1)), 'Wed Jul 01 02:00:00 CEST 2026')
})

test('a stopped walk cannot go on, and has a moment to say how far it came', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const silent = { write: () => {} }
  for (const [afterMs, reason] of [
    [1000, /half done/],
    [5000, /Stopped/],
  ] as const) {
    const run = new CommandRun(new Terminal(silent, silent))
    const work = Promise.withResolvers()
    const result = run.result(work.promise)
    run.progress('deleting', 1, 3)
    run.stop()
    throws(() => run.progress('deleting', 2, 3), /Stopped/)
    throws(() => run.terminal.print('late'), /Stopped/)
    t.mock.timers.tick(afterMs)
    work.reject(new Error('half done'))
    await rejects(result, reason)
  }
})
