/**
 * `npm start`: a trial ensemble on one machine, with a process for each member. A member that dies
 * is restarted, so `kill -9` shows how an ensemble recovers.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { askPlainFourLetterWord } from '../../../lib/base/io/query-member.ts'
import { saysNotServing, srvrMode } from '../../../lib/wire/status/srvr.ts'
import { NEW_ENSEMBLE_LINES } from '../../config/new-ensemble.ts'
import { DirectoryLocks } from '../disk/directory-lock.ts'
import { makeDirs } from '../disk/make-dirs.ts'
import { EXIT_DATA_DIR } from '../process/exit-codes.ts'
import { onHangUp } from '../process/hang-up.ts'
import { connectCommand } from './connect-command.ts'
import { claimPort, isFree } from './free-ports.ts'

export interface LaptopOptions {
  readonly voters: number
  readonly observers: number
  readonly dataDir: string
}

interface LaptopMember {
  readonly id: number
  readonly dir: string
  /** The offset that is added to `FIRST_PORTS` to get this member's ports. */
  readonly shift: number
  process: ChildProcess | undefined
}

const FIRST_PORTS = { client: 2181, admin: 8081, metrics: 7001, quorum: 2888, election: 3888 }
const PORT_BLOCKS = 50
/**
 * The first of the ports that serve as locks. A trial ensemble reserves the Nth block of ports by
 * listening on port `FIRST_CLAIM_PORT + N`.
 */
const FIRST_CLAIM_PORT = 10_950
const RESTART_MS = 1000
const POLL_MS = 500
/** A busy machine delays answers, so a member counts as silent only after this long. */
const ANSWER_MS = 2000

export async function runLaptop(options: LaptopOptions): Promise<void> {
  try {
    makeDirs(options.dataDir)
  } catch (error) {
    const reason = `no folder can be made there (${(error as Error).message})`
    print(`${resolve(options.dataDir)}: ${reason}; --data names another place`)
    process.exit(1)
  }
  const taken = await new DirectoryLocks().take([options.dataDir])
  if (taken !== undefined) {
    const owner = `${resolve(options.dataDir)} already (pid ${taken.pid ?? 'unknown'})`
    print(`an ensemble runs in ${owner}; stop that process, or name another place with --data`)
    process.exit(1)
  }
  const members = await prepare(options)
  let isStopping = false
  const start = (member: LaptopMember): void => {
    const child = launch(member)
    member.process = child
    child.once('exit', (code, signal) => {
      member.process = undefined
      if (isStopping) return
      if (code === EXIT_DATA_DIR) {
        print(
          `member ${member.id} cannot use its directory, ${join(member.dir, 'member.log')} says why`,
        )
        return
      }
      print(`member ${member.id} ended (${signal ?? `exit code ${code}`}), it is started again`)
      setTimeout(() => {
        if (!isStopping) start(member)
      }, RESTART_MS)
    })
  }
  for (const member of members) start(member)
  const observers = options.observers === 1 ? '1 observer' : `${options.observers} observers`
  print('')
  print(`${options.voters} voters and ${observers} are starting,`)
  print(`their data and logs are in ${resolve(options.dataDir)}`)
  print('')
  const watch = setInterval(() => void report(members), POLL_MS)
  const stop = (): void => {
    if (isStopping) return
    isStopping = true
    clearInterval(watch)
    const running = members.flatMap(member => member.process ?? [])
    const ended = running.map(child => new Promise(done => child.once('exit', done)))
    for (const child of running) child.kill('SIGTERM')
    void Promise.all(ended).then(() => process.exit(0))
  }
  process.on('SIGINT', stop)
  process.on('SIGTERM', stop)
  onHangUp(stop)
  process.once('disconnect', stop)
}

function print(line: string): void {
  process.stdout.write(`  ${line}\n`)
}

/** Creates directories and configurations. Existing members keep their data. */
async function prepare({ voters, observers, dataDir }: LaptopOptions): Promise<LaptopMember[]> {
  const count = voters + observers
  const offset = await freeOffset(count)
  const members = Array.from({ length: count }, (_, i): LaptopMember => {
    const dir = resolve(dataDir, `member-${i + 1}`)
    return { id: i + 1, dir, shift: offset * 10 + i, process: undefined }
  })
  const urls = members.map(each => `${each.id}=http://127.0.0.1:${portOf(each, 'admin')}`)
  const lines = [
    ...members.map(each => serverLine(each, each.id <= voters ? 'participant' : 'observer')),
    // An earlier run may have had more voters, but none of them is running now.
    ...(voters === 1 ? ['allowSingleServer=true'] : []),
    'dashboard.enabled=true',
    'dashboard.writable=true',
    `dashboard.members=${urls.join(',')}`,
  ]
  for (const member of members) {
    makeDirs(member.dir)
    writeFileSync(join(member.dir, 'myid'), `${member.id}\n`)
    writeFileSync(join(member.dir, 'zoo.cfg'), zooCfg(member, lines))
  }
  return members
}

function portOf({ shift }: LaptopMember, kind: keyof typeof FIRST_PORTS): number {
  return FIRST_PORTS[kind] + shift
}

function serverLine(member: LaptopMember, role: string): string {
  const links = `127.0.0.1:${portOf(member, 'quorum')}:${portOf(member, 'election')}`
  return `server.${member.id}=${links}:${role};127.0.0.1:${portOf(member, 'client')}`
}

function zooCfg(member: LaptopMember, serverLines: readonly string[]): string {
  return [
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    'standaloneEnabled=false',
    `dataDir=${member.dir.replaceAll('\\', '\\\\')}`,
    '4lw.commands.whitelist=*',
    'admin.serverAddress=127.0.0.1',
    `admin.serverPort=${portOf(member, 'admin')}`,
    'autopurge.purgeInterval=1',
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpHost=127.0.0.1',
    `metricsProvider.httpPort=${portOf(member, 'metrics')}`,
    ...NEW_ENSEMBLE_LINES,
    ...serverLines,
    '',
  ].join('\n')
}

/**
 * Finds an offset at which the ports of all members are free, and reserves it. Without the
 * reservation, a second ensemble would choose the same ports while our members are still starting.
 */
async function freeOffset(count: number): Promise<number> {
  for (let offset = 0; offset < PORT_BLOCKS; offset++) {
    const claim = await claimPort(FIRST_CLAIM_PORT + offset)
    if (claim === undefined) continue
    let areFree = true
    for (const first of Object.values(FIRST_PORTS)) {
      for (let i = 0; i < count && areFree; i++) areFree = await isFree(first + offset * 10 + i)
    }
    if (areFree) return offset
    claim.close()
  }
  throw new Error(`no ${count} free ports from ${FIRST_PORTS.client} on`)
}

function launch(member: LaptopMember): ChildProcess {
  const main = process.argv[1] ?? ''
  // Let the member write directly to the log file, instead of to a pipe that this process copies to
  // the file. That way, the member handles a full disk itself: it drops the lines that it can't
  // write, and keeps running.
  const log = openSync(join(member.dir, 'member.log'), 'a')
  const child = spawn(process.execPath, [...process.execArgv, main, join(member.dir, 'zoo.cfg')], {
    // When this process ends, the IPC channel closes, and the member stops.
    stdio: ['ignore', log, log, 'ipc'],
  })
  closeSync(log)
  return child
}

function printAddresses(members: readonly LaptopMember[]): void {
  const hosts = members.map(member => `127.0.0.1:${portOf(member, 'client')}`).join(',')
  const first = members[0]!
  print('')
  print(`connect:  ${connectCommand(hosts)}`)
  print(`look:     http://127.0.0.1:${portOf(first, 'admin')}/dashboard/`)
  print(
    `admin:    http://127.0.0.1:${portOf(first, 'admin')}/commands (one port more for each member)`,
  )
  print(`metrics:  http://127.0.0.1:${portOf(first, 'metrics')}/metrics (likewise)`)
  print('stop:     Ctrl-C')
  print('')
}

let lastReport = ''
let isAsking = false
let hasServed = false

/**
 * Prints the role of each member when one of them changes. It says how to connect only once the
 * members serve, because a command that is copied earlier would fail.
 */
async function report(members: readonly LaptopMember[]): Promise<void> {
  if (isAsking) return
  isAsking = true
  const states = await Promise.all(members.map(stateOf))
  isAsking = false
  const line = states.map(({ text }) => text).join(', ')
  if (line === lastReport) return
  lastReport = line
  print(line)
  const isSettled = states.every(({ mode, isDown }) => mode !== undefined || isDown)
  const hasLeader = states.some(({ mode }) => mode === 'leader' || mode === 'standalone')
  if (hasServed || !isSettled || !hasLeader) return
  hasServed = true
  printAddresses(members)
}

interface MemberState {
  /** The role of a member that serves, as `srvr` names it. */
  readonly mode: string | undefined
  readonly isDown: boolean
  /** For example `2 leads (pid 4711)`. */
  readonly text: string
}

async function stateOf(member: LaptopMember): Promise<MemberState> {
  const port = portOf(member, 'client')
  const { text: srvr, end } = await askPlainFourLetterWord('127.0.0.1', port, 'srvr', ANSWER_MS)
  const mode = srvrMode(srvr)
  const isDown = end === 'failed' && member.process === undefined
  const withoutAnswer = isDown ? 'is down' : 'starts'
  const withoutRole = saysNotServing(srvr) ? 'is looking' : 'does not answer'
  const verb = end === 'failed' ? withoutAnswer : (MODES[mode ?? ''] ?? withoutRole)
  const pid = member.process === undefined ? '' : ` (pid ${member.process.pid})`
  return { mode, isDown, text: `${member.id} ${verb}${pid}` }
}

const MODES: Readonly<Record<string, string>> = {
  leader: 'leads',
  follower: 'follows',
  observer: 'observes',
  standalone: 'serves alone',
}
