/** The compared servers: they have the same zoo.cfg, keep data on disk and sync every write. */

import type { ChildProcess } from 'node:child_process'
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { ALLOCATOR_SETTING } from '../interop/harness/allocator.ts'
import { fourLetter } from '../interop/harness/four-letter.ts'
import { startLogged } from '../interop/harness/logged-process.ts'
import { apachePeer } from '../interop/peers/apache.ts'
import { run } from '../interop/peers/command.ts'

export type Kind = 'apache' | 'ours'
export const KINDS: readonly Kind[] = ['apache', 'ours']
/** The bare server (bare/server.ts) takes part only in loads. */
export type LoadedKind = Kind | 'bare'

/** The JVM arguments of Apache's bin/zkServer.sh. */
const JVM_ARGUMENTS = ['-Dzookeeper.4lw.commands.whitelist=*']
const JVM_HEAP_MB = 1000
const MAIN_CLASS = 'org.apache.zookeeper.server.quorum.QuorumPeerMain'
const START_LIMIT_MS = 300_000
const STOP_LIMIT_MS = 20_000
const PROBE_EVERY_MS = 5
const PROBE_LIMIT_MS = 5000

const REPOSITORY = join(import.meta.dirname, '..', '..')
/** An entry point that was built before, so that no build runs during a measurement. */
const BUILT_ELSEWHERE = process.env['ZKCLUSTER_ENTRY']
const ENTRY = BUILT_ELSEWHERE ?? join(REPOSITORY, 'dist', 'node', 'main.js')

const BARE = join(import.meta.dirname, 'bare', 'server.ts')

/** Builds our server, unless ZKCLUSTER_ENTRY names one. */
export async function build(): Promise<void> {
  if (BUILT_ELSEWHERE !== undefined) return
  await run('npm', ['run', 'build', '--silent'], { cwd: REPOSITORY })
}

/** The place of one member in an ensemble. */
interface Membership {
  readonly id: number
  /** Lines of zoo.cfg: the common ones and the member's own. */
  readonly lines: readonly string[]
}

export class BenchServer {
  readonly kind: LoadedKind
  readonly port: number
  readonly folder: string
  /** For Apache's next start. */
  heapMb: number = JVM_HEAP_MB
  /** For our next start. */
  entry: string = ENTRY
  #child: ChildProcess | undefined = undefined
  #exited: Promise<void> = Promise.resolve()
  #startedMs = 0

  private constructor(kind: LoadedKind, port: number, folder: string) {
    this.kind = kind
    this.port = port
    this.folder = folder
  }

  /** Writes the configuration. `start` starts the process. */
  static async make(kind: LoadedKind, work: string, membership?: Membership): Promise<BenchServer> {
    const [port, adminPort] = await freePorts(2)
    const folder = join(work, membership === undefined ? kind : `${kind}-${membership.id}`)
    const server = new BenchServer(kind, port!, folder)
    mkdirSync(server.dataDir, { recursive: true })
    writeFileSync(
      join(folder, 'zoo.cfg'),
      [
        'tickTime=2000',
        'initLimit=10',
        'syncLimit=5',
        `dataDir=${server.dataDir}`,
        `clientPort=${port}`,
        'clientPortAddress=127.0.0.1',
        'maxClientCnxns=0',
        '4lw.commands.whitelist=*',
        'admin.serverAddress=127.0.0.1',
        `admin.serverPort=${adminPort}`,
        ...(membership?.lines ?? []),
        '',
      ].join('\n'),
    )
    if (membership !== undefined) {
      writeFileSync(join(server.dataDir, 'myid'), `${membership.id}\n`)
    }
    return server
  }

  /** Adds settings to zoo.cfg, for the next start. */
  configure(settings: Readonly<Record<string, string | number>>): void {
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
    appendFileSync(join(this.folder, 'zoo.cfg'), lines.join(''))
  }

  get dataDir(): string {
    return join(this.folder, 'data')
  }

  get isRunning(): boolean {
    const child = this.#child
    return child !== undefined && child.exitCode === null && child.signalCode === null
  }

  get pid(): number {
    const pid = this.#child?.pid
    if (pid === undefined) throw new Error(`${this.kind} is not running`)
    return pid
  }

  /** Starts the server. Returns the milliseconds from exec to the first answer. */
  async start(): Promise<number> {
    await this.launch()
    return this.awaitServing()
  }

  /** Starts the process without waiting, because a member serves only once a quorum runs. */
  async launch(): Promise<void> {
    const [program, args] = await this.#command()
    this.#startedMs = performance.now()
    const { child, exited } = startLogged(program, args, this.#logFile, { cwd: this.folder })
    this.#child = child
    this.#exited = exited
    endOnExit(child)
  }

  /** Returns the milliseconds from exec to the first answer that names a role. */
  async awaitServing(): Promise<number> {
    while ((await this.srvr()) === undefined) {
      if (!this.isRunning || performance.now() - this.#startedMs > START_LIMIT_MS) {
        throw new Error(`${this.kind} did not start:\n${this.#logTail()}`)
      }
      await pause(PROBE_EVERY_MS)
    }
    return performance.now() - this.#startedMs
  }

  /** The answer to `srvr`. Undefined while the member does not serve. */
  async srvr(): Promise<{ readonly mode: string; readonly zxid: number } | undefined> {
    const text = await this.#word('srvr')
    const mode = /^Mode: (\S+)/m.exec(text)?.[1]
    const zxid = /^Zxid: (0x[0-9a-f]+)/m.exec(text)?.[1]
    return mode === undefined || zxid === undefined ? undefined : { mode, zxid: Number(zxid) }
  }

  /** SIGTERM, and waits for the end of the process. */
  stop(): Promise<void> {
    return this.#end('SIGTERM')
  }

  /** kill -9. */
  kill(): Promise<void> {
    return this.#end('SIGKILL')
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child
    if (child === undefined || !this.isRunning) return
    const limit = setTimeout(() => child.kill('SIGKILL'), STOP_LIMIT_MS)
    child.kill(signal)
    await this.#exited
    clearTimeout(limit)
  }

  /** Stops the server and removes its data. */
  async remove(): Promise<void> {
    await this.stop()
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** The number of syncs of the log or of snapshots, according to the server itself. */
  async count(metric: 'fsynctime' | 'snapshottime'): Promise<number> {
    const found = new RegExp(`^zk_cnt_${metric}\\s+(\\d+)`, 'm').exec(await this.#word('mntr'))
    return Number(found?.[1] ?? Number.NaN)
  }

  /** Returns the answer to a four-letter word, or '' without one. */
  async #word(word: string): Promise<string> {
    return fourLetter(this.port, word, PROBE_LIMIT_MS).catch(() => '')
  }

  get #logFile(): string {
    return join(this.folder, 'server.log')
  }

  #logTail(): string {
    return readFileSync(this.#logFile, 'utf8').split('\n').slice(-20).join('\n')
  }

  async #command(): Promise<readonly [string, readonly string[]]> {
    const config = join(this.folder, 'zoo.cfg')
    if (this.kind === 'ours')
      return ['env', [ALLOCATOR_SETTING, process.execPath, this.entry, config]]
    if (this.kind === 'bare') return [process.execPath, [BARE, config]]
    const { classPath } = await apachePeer()
    const heap = `-Xmx${this.heapMb}m`
    return ['java', [heap, ...JVM_ARGUMENTS, '-cp', classPath, MAIN_CLASS, config]]
  }
}

/** Processes to end before this program ends. */
const running = new Set<ChildProcess>()

export function endOnExit(child: ChildProcess): void {
  running.add(child)
  child.once('exit', () => running.delete(child))
}

process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(1))
}
