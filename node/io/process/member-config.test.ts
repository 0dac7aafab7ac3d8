/** Messages of a member about the place where it should find its configuration. */

import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkMountSupport } from '../../../test/interop/harness/capabilities.ts'
import { freePorts } from '../dev/free-ports.ts'
import { listen } from '../http/http-listen.ts'
import { EXIT_DATA_DIR, EXIT_INVALID, EXIT_UNEXPECTED } from './exit-codes.ts'
import { loadMemberConfig } from './member-config.ts'

const MAIN = join(import.meta.dirname, '..', '..', 'main.ts')

function runMain(args: readonly string[]): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' })
}

test('flags in files that zkServer.sh would run cause a warning', () => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  const path = join(folder, 'zoo.cfg')
  writeFileSync(path, `dataDir=${folder}\nclientPort=2181\n`)
  writeFileSync(join(folder, 'java.env'), 'SERVER_JVMFLAGS=-Dzookeeper.skipACL=yes\n')
  try {
    deepEqual(loadMemberConfig([path], new Map()).config.warnings, [
      `${folder}/java.env is not run; -D flags that it sets belong in SERVER_JVMFLAGS`,
    ])
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test('errors name files that are no configuration, and programs that the image lacks', t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  const program = join(folder, 'bash')
  writeFileSync(program, '\x7fELF\0')
  t.after(() => rmSync(folder, { recursive: true }))
  const said = (...args: string[]): string => {
    const { status, stderr } = runMain(args)
    equal(status, EXIT_INVALID)
    return stderr
  }
  equal(said(folder), `${folder}: is a directory; expected a file\n`)
  match(said(program), /bash: is not a text file; expected a zoo.cfg in UTF-8/)
  // npm turns `npm start --voters 5` into this.
  match(said('--laptop', '5'), /^5 is no option; npm wants them behind --/)
  match(said('missing.sh', '-server', 'a'), /^missing.sh: no such program/)
})

test('the help names the program that the user typed', t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const command = join(folder, 'zkcluster')
  const helpOf = (program: string): string => {
    return spawnSync(process.execPath, ['--import', 'tsx', program, '--help']).stdout.toString()
  }
  symlinkSync(MAIN, command)
  match(helpOf(command), /zkcluster path\/to\/zoo\.cfg\n[^]*\n {2}zkcluster \[--voters 3\]/)
  match(helpOf(MAIN), /main\.js path\/to\/zoo\.cfg\n[^]*\n {2}main\.js --laptop \[--voters 3\]/)
})

test('options of an ensemble start one, not a member', t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'file')
  writeFileSync(file, '')
  const { status, stdout, stderr } = runMain(['--data', join(file, 'data')])
  match(stdout, /no folder can be made there \(ENOTDIR: .*\); --data names another place/)
  deepEqual([status, stderr], [1, ''])
})

test('a member that cannot resolve its own name suggests a remedy', t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'zoo.cfg')
  const lines = [
    'initLimit=5',
    'syncLimit=2',
    'electionPortBindRetry=1',
    'admin.enableServer=false',
  ]
  const servers = [1, 2].map(id => `server.${id}=zoo${id}.invalid:2888:3888`)
  writeFileSync(path, [`dataDir=${folder}`, ...lines, ...servers].join('\n'))
  writeFileSync(join(folder, 'myid'), '1')
  const { status, stdout } = runMain([path])
  match(stdout, /"the election port cannot be bound".*"advice":"check that name/)
  match(stdout, /myid 1 belongs .* set quorumListenOnAllIPs=true/)
  equal(status, 14)
})

test('a member whose metrics port is taken ends before it joins its ensemble', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [metrics = 0, ...ports] = await freePorts(7)
  const taken = await listen(createServer(), '127.0.0.1', metrics)
  t.after(() => taken.close())
  const path = join(folder, 'zoo.cfg')
  const lines = [
    `dataDir=${folder}`,
    'initLimit=5',
    'syncLimit=2',
    'admin.enableServer=false',
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpHost=127.0.0.1',
    `metricsProvider.httpPort=${metrics}`,
    `server.1=127.0.0.1:${ports[0]}:${ports[1]};127.0.0.1:${ports[2]}`,
    `server.2=127.0.0.1:${ports[3]}:${ports[4]};127.0.0.1:${ports[5]}`,
  ]
  writeFileSync(path, lines.join('\n'))
  writeFileSync(join(folder, 'myid'), '1')
  const { status, stdout } = runMain([path])
  match(stdout, /"the metrics port cannot be bound".*EADDRINUSE/)
  doesNotMatch(stdout, /"event":"vote"/)
  equal(status, EXIT_UNEXPECTED)
})

/** Only root can mount a file system. */
const MOUNTS = { skip: checkMountSupport() ?? false }

/**
 * Runs a shell script in which /conf is a new file system, and `"$@"` makes a zoo.cfg there from
 * environment variables and prints its dataDir. `mount` has the options of the file system.
 */
function inContainer(
  folder: string,
  mount: string,
  script: (conf: string) => string,
): SpawnSyncReturns<string> {
  const conf = join(folder, 'conf')
  mkdirSync(conf)
  const load = `import(${JSON.stringify(join(import.meta.dirname, 'member-config.ts'))}).then(
    file => console.log(file.loadMemberConfig([], new Map(Object.entries(process.env))).config.dataDir))`
  const whole = `mount -t tmpfs -o ${mount} none ${conf} && ${script(conf)}`
  const node = [process.execPath, '-e', load]
  return spawnSync('unshare', ['-m', 'sh', '-c', whole, 'sh', ...node], {
    encoding: 'utf8',
    env: {
      ...process.env,
      ZOO_CONF_DIR: conf,
      ZOO_DATA_DIR: join(folder, 'data'),
      ZOO_DATA_LOG_DIR: join(folder, 'datalog'),
      ZOO_LOG_DIR: join(folder, 'logs'),
    },
  })
}

test('a read-only container needs no volume for a zoo.cfg from variables', MOUNTS, t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const { stdout, stderr } = inContainer(folder, 'ro', () => 'exec "$@"')
  equal(stderr, '')
  equal(stdout, `${join(folder, 'data')}\n`)
})

test('a start on a full disk leaves no empty zoo.cfg to the next one', MOUNTS, t => {
  const folder = mkdtempSync(join(tmpdir(), 'member-config-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const { stdout, stderr } = inContainer(
    folder,
    'size=4k',
    conf => `head -c 4096 /dev/zero > ${conf}/other
    "$@"; echo "exit code $?"; rm ${conf}/other; "$@"`,
  )
  match(stderr, /^ENOSPC/)
  equal(stdout, `exit code ${EXIT_DATA_DIR}\n${join(folder, 'data')}\n`)
})
