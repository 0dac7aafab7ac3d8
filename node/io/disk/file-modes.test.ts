import { deepEqual, equal } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { freePorts } from '../dev/free-ports.ts'
import { configDisk } from './config-disk.ts'
import { tightenExistingFiles } from './file-modes.ts'

const MAIN = join(import.meta.dirname, '..', '..', 'main.ts')

/** Creates files, and folders if their names end with a slash, with modes in octal digits. */
function folderWith(t: TestContext, modes: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), 'modes-'))
  t.after(() => rmSync(root, { recursive: true, maxRetries: 3 }))
  for (const [name, mode] of Object.entries(modes)) {
    if (name.endsWith('/')) mkdirSync(join(root, name))
    else writeFileSync(join(root, name), '')
    chmodSync(join(root, name), Number.parseInt(mode, 8))
  }
  const modeOf = (name: string): string => (statSync(join(root, name)).mode & 0o7777).toString(8)
  return { root, modeOf }
}

test('existing data is closed to other users, and nothing else changes', t => {
  const expected: Readonly<Record<string, readonly [before: string, after: string]>> = {
    'data/': ['755', '750'],
    'data/version-2/': ['755', '750'],
    'data/version-2/snapshot.0': ['644', '640'],
    'data/set-aside/': ['755', '750'],
    'data/set-aside/log.1': ['644', '640'],
    // A volume that is open to any user, with files that Kubernetes has given to `fsGroup`.
    'volume/': ['777', '777'],
    'volume/version-2/': ['775', '770'],
    'volume/version-2/log.1': ['664', '660'],
    'volume/version-2/log.2': ['600', '600'],
    // An installation that is its own dataDir.
    'home/': ['755', '755'],
    'home/bin/': ['755', '755'],
    'home/version-2/': ['755', '750'],
    'audit.log': ['644', '640'],
    'audit.log.1': ['644', '640'],
    'other.log': ['644', '644'],
  }
  const rows = Object.entries(expected)
  const { root, modeOf } = folderWith(t, Object.fromEntries(rows.map(([n, [m]]) => [n, m])))
  symlinkSync(join(root, 'other.log'), join(root, 'data/version-2/link'))
  const audit = { enabled: true, path: join(root, 'audit.log') }
  tightenExistingFiles({ dataDir: join(root, 'data'), dataLogDir: join(root, 'volume'), audit })
  tightenExistingFiles({ dataDir: join(root, 'home'), dataLogDir: join(root, 'missing'), audit })
  for (const [name, [, after]] of rows) equal(modeOf(name), after, name)
})

test("a reconfig keeps the mode of the administrator's zoo.cfg, also for the server list", async t => {
  const { root, modeOf } = folderWith(t, { 'zoo.cfg': '644' })
  const umask = process.umask(0o027)
  t.after(() => void process.umask(umask))
  await configDisk.writeText(join(root, 'zoo.cfg.tmp'), '', join(root, 'zoo.cfg'))
  await configDisk.writeText(join(root, 'zoo.cfg.dynamic.1.tmp'), '')
  deepEqual(['zoo.cfg.tmp', 'zoo.cfg.dynamic.1.tmp'].map(modeOf), ['644', '644'])
})

test('a new container hides its files and enforces quotas', { tags: ['slow'] }, async t => {
  const { root, modeOf } = folderWith(t, {})
  const [port] = await freePorts(1)
  const env = {
    ZOO_CONF_DIR: join(root, 'conf'),
    ZOO_DATA_DIR: join(root, 'data'),
    ZOO_DATA_LOG_DIR: join(root, 'datalog'),
    ZOO_LOG_DIR: join(root, 'logs'),
    ZOO_SERVERS: `server.1=127.0.0.1:1:2;127.0.0.1:${port}`,
    ZOO_ADMINSERVER_ENABLED: 'false',
    ZOO_CFG_EXTRA: `audit.enable=true audit.file=${join(root, 'logs/audit.log')}`,
  }
  const command = ['-c', 'umask 0; exec "$@"', 'sh', process.execPath, MAIN]
  const member = spawn('/bin/sh', command, { env, stdio: 'ignore' })
  const ended = once(member, 'exit')
  try {
    await using zk = await connect(`127.0.0.1:${port}`, { connectTimeoutMs: 60_000 })
    await zk.create('/app')
    await zk.setQuota('/app', { countHardLimit: 1 })
    equal(await zk.create('/app/more').catch(({ code }) => code), 'quotaExceeded')
  } finally {
    member.kill()
    await ended
  }
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' })
  for (const part of ['zoo.cfg', 'audit.log', 'snapshot.0', 'log.1']) {
    equal(names.filter(name => name.endsWith(`/${part}`)).length, 1, part)
  }
  for (const name of names) {
    equal(modeOf(name), statSync(join(root, name)).isDirectory() ? '750' : '640', name)
  }
})
