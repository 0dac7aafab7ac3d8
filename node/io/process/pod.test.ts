import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { unseenEpoch, type Zxid } from '../../../lib/wire/ids.ts'
import { FAKE_QUORUM } from '../../admin/testing/view.ts'
import { systemTimers } from '../clock.ts'
import { healthPage } from '../http/health-pages.ts'
import { HotSettings } from './hot-settings.ts'
import { type PodPaths, preparePod } from './pod.ts'

const ENVIRONMENT = new Map([
  ['POD_NAME', 'zk-0'],
  ['ZK_POD_FIRST_ID', '1'],
  ['ZK_POD_ROLE', 'voter'],
  ['ZK_POD_DOMAIN', 'd'],
])

function volumes(t: TestContext, hasLog: boolean): PodPaths {
  const root = mkdtempSync(join(tmpdir(), 'pod-'))
  t.after(() => rmSync(root, { recursive: true }))
  const paths = {
    data: join(root, 'data'),
    log: join(root, 'log'),
    config: join(root, 'config'),
    ensemble: join(root, 'ensemble'),
    hosts: join(root, 'hosts'),
  }
  for (const path of [paths.data, paths.config, paths.ensemble]) mkdirSync(path)
  if (hasLog) mkdirSync(paths.log)
  writeFileSync(join(paths.config, 'zoo.cfg'), hasLog ? 'dataLogDir=/datalog\n' : 'tickTime=2000\n')
  writeFileSync(join(paths.ensemble, 'members'), 'server.1=zk-0.d:2888:3888;2181\n')
  return paths
}

function allowFirstStart(paths: PodPaths): void {
  const until = Math.floor(Date.now() / 1000) + 60
  writeFileSync(join(paths.ensemble, 'first-start-until'), `${until}\n`)
}

test('a first start prepares everything that a member needs', async t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  const pod = await preparePod(ENVIRONMENT, paths)
  equal(pod.id, 1)
  equal(readFileSync(join(paths.data, 'myid'), 'utf8'), '1\n')
  equal(existsSync(join(paths.log, 'initialize')), true)
  equal(
    readFileSync(pod.configPath, 'utf8'),
    'dataLogDir=/datalog\nserver.1=zk-0.d:2888:3888;2181\n',
  )
})

test('a later start leaves correct files unchanged, since the disk may be full', async t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  const { configPath } = await preparePod(ENVIRONMENT, paths)
  mkdirSync(join(paths.data, 'version-2'))
  writeFileSync(join(paths.data, 'version-2', 'snapshot.0'), 'x')
  const files = [join(paths.data, 'myid'), configPath, join(paths.log, 'zkcluster-member')]
  for (const path of files) utimesSync(path, 1, 1)
  await preparePod(ENVIRONMENT, paths)
  for (const path of files) equal(statSync(path).mtimeMs, 1000, path)
})

test('a voter with an empty disk waits for permission to start', async t => {
  const paths = volumes(t, false)
  let isStarted = false
  const started = preparePod(ENVIRONMENT, paths).then(() => (isStarted = true))
  await new Promise(resolve => setImmediate(resolve))
  equal(isStarted, false)
  allowFirstStart(paths)
  await started
  equal(existsSync(join(paths.data, 'initialize')), true)
})

test('an outdated disk is wiped, on both volumes', async t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  await preparePod(ENVIRONMENT, paths)
  mkdirSync(join(paths.data, 'version-2'))
  writeFileSync(join(paths.data, 'version-2', 'snapshot.0'), 'x')
  mkdirSync(join(paths.log, 'version-2'))
  writeFileSync(join(paths.ensemble, 'wipe'), '1=0x100000005\n')
  await preparePod(ENVIRONMENT, paths)
  equal(existsSync(join(paths.data, 'version-2')), false)
  equal(existsSync(join(paths.log, 'version-2')), false)
  equal(readFileSync(join(paths.data, 'conf', 'wiped-at'), 'utf8'), '0x100000005\n')
})

test('a restored disk loses its old identity, and its next epoch is above all missed ones', async t => {
  const paths = volumes(t, false)
  const history = join(paths.data, 'version-2')
  const stale = join(paths.data, 'conf', 'zoo.cfg.dynamic.next')
  for (const path of [history, join(paths.data, 'conf')]) mkdirSync(path)
  writeFileSync(join(paths.data, 'myid'), '3\n')
  writeFileSync(join(history, 'acceptedEpoch'), '7')
  writeFileSync(join(history, 'ensembleId'), '0x1\n')
  writeFileSync(stale, 'server.3=old-2.d:2888:3888;2181\n')
  writeFileSync(join(paths.ensemble, 'restored'), '1=us\n')
  const accepted = (): string => readFileSync(join(history, 'acceptedEpoch'), 'utf8')
  const least = unseenEpoch(0, Date.now())
  const pod = await preparePod(ENVIRONMENT, paths)
  const epoch = accepted()
  deepEqual([pod.id, existsSync(stale)], [1, false])
  ok(Number(epoch) >= least, epoch)
  equal(readFileSync(join(history, 'restoredEpoch'), 'utf8'), epoch)
  equal(existsSync(join(history, 'ensembleId')), false)
  equal(existsSync(join(paths.data, 'initialize')), false)
  writeFileSync(stale, 'what the member has written since\n')
  await preparePod(ENVIRONMENT, paths)
  deepEqual([existsSync(stale), accepted()], [true, epoch])
})

/** Files as the official image leaves them, with `dataLogDir` on its own volume. */
function leaveApache({ data, log }: PodPaths): void {
  for (const root of [data, log]) mkdirSync(join(root, 'version-2'))
  writeFileSync(join(data, 'myid'), '1')
  writeFileSync(join(data, 'version-2', 'snapshot.0'), 'x')
  writeFileSync(join(log, 'version-2', 'log.100000001'), 'x')
}

test('both volumes of an Apache ZooKeeper are used unchanged', async t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  leaveApache(paths)
  for (let starts = 0; starts < 2; starts++) {
    await preparePod(ENVIRONMENT, paths)
    equal(existsSync(join(paths.data, 'version-2', 'snapshot.0')), true)
    equal(existsSync(join(paths.log, 'version-2', 'log.100000001')), true)
    equal(existsSync(join(paths.log, 'initialize')), false)
  }
})

test("without its log volume, or in another folder, Apache's data is refused and kept", t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  leaveApache(paths)
  const said = (): string => {
    const code = `
      import { preparePod } from ${JSON.stringify(new URL('pod.ts', import.meta.url).href)}
      await preparePod(new Map(${JSON.stringify([...ENVIRONMENT])}), ${JSON.stringify(paths)})
      process.stderr.write('it starts')`
    const how = ['--input-type=module', '--eval', code]
    return spawnSync(process.execPath, how, { encoding: 'utf8' }).stderr
  }
  rmSync(join(paths.log, 'version-2'), { recursive: true })
  match(said(), /^the disk holds snapshots without their transaction log; expected the volume/)
  mkdirSync(join(paths.data, 'data'))
  renameSync(join(paths.data, 'version-2'), join(paths.data, 'data', 'version-2'))
  match(said(), /data\/data\/version-2 holds data of ZooKeeper/)
  equal(existsSync(join(paths.data, 'data', 'version-2', 'snapshot.0')), true)
})

test('settings are read again, and a file that is away changes nothing', t => {
  const paths = volumes(t, false)
  const path = join(paths.ensemble, 'settings')
  const heard: string[] = []
  const silent = (): void => {}
  const settings = new HotSettings(
    path,
    {
      setLogLevel: level => heard.push(level),
      setFourLetterWords: words => heard.push(words),
    },
    { trace: silent, debug: silent, info: silent, warn: silent, error: silent },
  )
  const alarm = settings.watch(systemTimers)
  t.after(() => alarm.cancel())
  equal(settings.hash, undefined)
  writeFileSync(path, '4lw.commands.whitelist=srvr,conf\nlogLevel=debug\n')
  settings.reload()
  const first = settings.hash
  rmSync(path)
  settings.reload()
  equal(settings.hash, first)
  deepEqual(heard, ['debug', 'srvr,conf'])
})

test('probes get a status: ready means serving in a quorum', () => {
  const view = (isServing: boolean, mode: 'follower' | 'read-only') => ({
    isServing: () => isServing,
    mode: () => mode,
    certificate: (use?: 'members' | 'clients') =>
      use && { fromMs: 0, untilMs: 1, fingerprints: ['own', 'ca'] },
    isWithdrawn: () => false,
    lastProcessedZxid: () => 0x500000003n as Zxid,
    quorum: () => ({ ...FAKE_QUORUM, lastSeenVersion: 0x500000002n }),
  })
  equal(healthPage('/live', view(false, 'follower'), undefined)?.status, 200)
  equal(healthPage('/ready', view(false, 'follower'), undefined)?.status, 503)
  equal(healthPage('/ready', view(true, 'follower'), undefined)?.status, 200)
  equal(healthPage('/ready', view(true, 'read-only'), undefined)?.status, 503)
  equal(healthPage('/pod', view(true, 'follower'), undefined), undefined)
  const space = { freeBytes: 5000, snapshotBytes: 7 }
  const pod = { id: 4, settings: () => 'abc', space: () => space }
  deepEqual(JSON.parse(healthPage('/pod', view(true, 'follower'), pod)?.body ?? ''), {
    hasSuperUserSessions: true,
    id: 4,
    zxid: '0x500000003',
    lastSeenConfig: '0x500000002',
    settings: 'abc',
    certificates: ['own', 'ca'],
    ...space,
  })
})

function put(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}

const SNAPSHOT = { 'version-2/snapshot.5': 'x' }
const withVariables = (more: Record<string, string>) =>
  new Map([...ENVIRONMENT, ...Object.entries(more)])

test('a wipe and a creation are not repeated, but a new log volume makes the data useless', async t => {
  const paths = volumes(t, true)
  allowFirstStart(paths)
  put(paths.ensemble, { wipe: '1=0x5\n', 'first-start-of': 'us\n' })
  put(paths.data, { 'lost+found/a': '' })
  const keepsData = async (): Promise<boolean> => {
    put(paths.data, SNAPSHOT)
    await preparePod(ENVIRONMENT, paths)
    return existsSync(join(paths.data, 'version-2'))
  }
  deepEqual([await keepsData(), await keepsData()], [false, true])
  rmSync(join(paths.log, 'zkcluster-member'))
  deepEqual([await keepsData(), existsSync(join(paths.data, 'lost+found'))], [false, true])
})

test('the variables of a pod decide its id and role', async t => {
  const paths = volumes(t, false)
  put(paths.ensemble, { migrating: 'd\n' })
  const pod = await preparePod(
    withVariables({ ZK_POD_ROLE: 'observer', ZK_POD_PINNED: 'true', ZK_POD_FIRST_ID: '20' }),
    paths,
  )
  deepEqual([pod.id, pod.migrating], [20, 'd'])
  match(readFileSync(pod.configPath, 'utf8'), /peerType=observer\nobserver.pinned=true/)
})

test('disks of Bitnami, of pravega and of zk restore keep their data where it is', async t => {
  const logged = { ...SNAPSHOT, 'version-2/log.1': 'x', myid: '1' }
  const list = {
    'conf/zoo.cfg': 'skipACL=yes\ndynamicConfigFile=/data/zoo.cfg.dynamic\n',
    'zoo.cfg.dynamic': 'server.1=a:2888:3888;2181',
  }
  for (const [from, folder, files] of [
    ['Bitnami', 'data', logged],
    ['Pravega', '', { ...logged, ...list }],
    ['', '', { ...SNAPSHOT, 'restored-from.json': '{}' }],
  ] as const) {
    const paths = volumes(t, false)
    const data = join(paths.data, folder)
    put(data, files)
    const { configPath } = await preparePod(withVariables({ ZK_POD_ADOPT_FROM: from }), paths)
    deepEqual(
      [configPath, existsSync(join(data, 'version-2/snapshot.5'))],
      [join(data, 'conf/zoo.cfg'), true],
    )
  }
})

test('a copy in another namespace forgets the old members, but not a higher promise', async t => {
  const paths = volumes(t, false)
  const lineIn = (namespace: string) =>
    `server.1=zk-0.zk-headless.${namespace}.svc:2888:3888;2181\n`
  writeFileSync(paths.hosts, '10.0.0.1 zk-0.zk-headless.copy.svc\n')
  put(paths.ensemble, {
    members: lineIn('copy'),
    inherited: '1=a\n',
    'created-at': String(Date.UTC(2027, 0) / 1000),
  })
  put(paths.data, {
    myid: '1',
    'version-2/acceptedEpoch': '99000000',
    'conf/zoo.cfg': 'dynamicConfigFile=/data/conf/zoo.cfg.dynamic.1\n',
    'conf/zoo.cfg.dynamic.1': lineIn('apps'),
  })
  await preparePod(withVariables({ ZK_POD_DOMAIN: 'zk-headless.apps.svc' }), paths)
  deepEqual(readdirSync(join(paths.data, 'conf')), ['zoo.cfg'])
  const epochs = ['restored', 'accepted'].map(name =>
    Number(readFileSync(join(paths.data, `version-2/${name}Epoch`), 'utf8')),
  )
  deepEqual(epochs, [unseenEpoch(0, Date.UTC(2027, 0)), 99_000_000])
})

test('changed settings apply once, and removed ones return to their defaults', t => {
  const path = join(volumes(t, false).ensemble, 'settings')
  const heard: string[] = []
  const hear = (text: string) => void heard.push(text)
  const log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
  const settings = new HotSettings(path, { setLogLevel: hear, setFourLetterWords: hear }, log)
  for (const text of ['logLevel=loud\n4lw.commands.whitelist=*', '', '']) {
    writeFileSync(path, text)
    settings.reload()
  }
  deepEqual(heard, ['*', 'info', ''])
})
