import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { parseWords } from './arguments.ts'
import { historyPath, readHistory, saveLine } from './history-file.ts'
import { START_OPTIONS, settingsOf } from './settings.ts'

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
    const { options, ...rest } = await settingsOf(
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
