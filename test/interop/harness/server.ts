/** Servers under test: Apache's and ours, started in the same way with the same configuration. */
import { type ChildProcess, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { apachePeer } from '../peers/apache.ts'
import { fourLetter } from './four-letter.ts'
import { startLogged } from './logged-process.ts'
import { javaCommandOf, type Packaging, prepareSurroundings } from './packagings.ts'
import { listensOn } from './sockets.ts'
import { poll, until, within } from './wait.ts'

export type ServerKind = 'apache' | 'ours'

const KINDS: readonly ServerKind[] = ['apache', 'ours']

/** Both kinds, or those that `ZKCLUSTER_SERVERS` (a comma-separated list) names. */
export function serverKinds(): readonly ServerKind[] {
  const wanted = process.env['ZKCLUSTER_SERVERS']?.split(',')
  if (wanted === undefined) return KINDS
  for (const name of wanted) {
    if (!KINDS.some(kind => kind === name)) {
      throw new Error(`ZKCLUSTER_SERVERS names ${name}; expected ${KINDS.join(',')}`)
    }
  }
  return KINDS.filter(kind => wanted.includes(kind))
}

export interface ServerOptions {
  /** Lines of zoo.cfg that override the defaults below. Null removes a default. */
  readonly cfg?: Readonly<Record<string, string | number | boolean | null>>
  /** System properties. */
  readonly jvm?: Readonly<Record<string, string | number | boolean>> | undefined
  /** Written to `myid` before the start. `cfg` then contains the server lines. */
  readonly myid?: number
  /** A data directory to start with instead of an empty one. It is not removed at the end. */
  readonly dataDir?: string
  /** zoo.cfg is written only at the first start, because a reconfigured member rewrites it. */
  readonly keepConfig?: boolean | undefined
  /** Arguments before the command: a program that runs the rest of the line. */
  readonly prefix?: readonly string[]
  /** Starts Apache as this package does. Ours gets the same locale, time zone and user. */
  readonly packaging?: Packaging | undefined
}

const START_MS = 30_000
/**
 * A probe is repeated after this time if the server accepts connections but does not answer yet.
 */
const PROBE_MS = 1000
const STOP_MS = 10_000

const DEFAULTS = {
  tickTime: 2000,
  clientPortAddress: '127.0.0.1',
  'admin.enableServer': false,
  '4lw.commands.whitelist': '*',
  // In KB. Small, so that a start does not write 64 MiB of zeros.
  preAllocSize: 64,
  // Durability after a power loss is tested elsewhere.
  forceSync: 'no',
} as const

/** One server process and its folder. */
export class Server {
  readonly kind: ServerKind
  readonly folder: string
  readonly dataDir: string
  readonly port: number
  readonly adminPort: number
  /** Set by a failed test: the folder with log and data is kept. */
  keep: boolean = process.env['ZKCLUSTER_KEEP'] !== undefined
  readonly #options: ServerOptions
  #child: ChildProcess | undefined
  #exited: Promise<void> = Promise.resolve()

  constructor(kind: ServerKind, options: ServerOptions, port: number, adminPort: number) {
    this.kind = kind
    this.port = port
    this.adminPort = adminPort
    this.folder = mkdtempSync(join(tmpdir(), `zkcluster-${kind}-`))
    this.dataDir = options.dataDir ?? join(this.folder, 'data')
    this.#options = options
  }

  get configFile(): string {
    return join(this.folder, 'zoo.cfg')
  }

  get connectString(): string {
    return `127.0.0.1:${this.port}`
  }

  /** Starts the process and returns once it serves. Throws with the end of its log. */
  async start(): Promise<void> {
    await this.launch()
    try {
      await until(`${this.kind} serves on ${this.port}`, () => this.#serves(), START_MS, 50)
    } catch (error) {
      this.keep = true
      this.killNow()
      throw new Error(`${this.kind} did not start; ${this.folder}\n${this.logTail()}`, {
        cause: error,
      })
    }
  }

  /**
   * Starts the process without waiting, because a member of an ensemble serves only once a quorum
   * runs.
   */
  async launch(): Promise<void> {
    const isWritten = existsSync(this.configFile)
    if (!isWritten || this.#options.keepConfig !== true) this.#writeConfig()
    const [server, args, env] = await this.#command()
    const { prefix = [], packaging } = this.#options
    const folders = [this.folder, this.dataDir].filter(folder => existsSync(folder))
    const surroundings = packaging === undefined ? [] : prepareSurroundings(packaging, folders)
    const [program = server, ...rest] = [...prefix, ...surroundings, server, ...args]
    const { child, exited } = startLogged(program, rest, join(this.folder, 'server.log'), {
      cwd: this.kind === 'ours' ? REPOSITORY : this.folder,
      env: { ...process.env, ...env },
      // Its own process group, so that all its children end with it.
      detached: true,
    })
    this.#child = child
    this.#exited = exited
    running.add(this)
  }

  get isRunning(): boolean {
    const child = this.#child
    return child?.pid !== undefined && child.exitCode === null && child.signalCode === null
  }

  /** The exit code. Undefined while the process runs. */
  get exitCode(): number | undefined {
    return this.#child?.exitCode ?? undefined
  }

  /** SIGSTOP: the process and its connections still exist, but make no progress. */
  async suspend(): Promise<void> {
    this.#signal('SIGSTOP')
    await poll(`${this.kind} is stopped`, async () => {
      if (!this.isRunning) throw new Error(`${this.kind} ended by itself\n${this.logTail()}`)
      return stateOf(this.pid).startsWith('T') || undefined
    })
  }

  resume(): void {
    this.#signal('SIGCONT')
  }

  /** kill -9 of the process group, and waits for the end. */
  async kill(): Promise<void> {
    this.killNow()
    await within(this.#exited, `${this.kind} has ended`, STOP_MS)
  }

  /** SIGTERM, and waits for the end. */
  async terminate(): Promise<void> {
    this.#signal('SIGTERM')
    await within(this.#exited, `${this.kind} ends on SIGTERM`, STOP_MS)
    running.delete(this)
  }

  /** Ends the process and removes the folder unless `keep` is set. */
  async stop(): Promise<void> {
    await this.kill()
    if (this.keep) console.error(`${this.kind}: log and data stay in ${this.folder}`)
    else rmSync(this.folder, { recursive: true, force: true })
  }

  killNow(): void {
    this.#signal('SIGKILL')
    running.delete(this)
  }

  /** Everything that the processes of this server have printed. */
  get log(): string {
    return readFileSync(join(this.folder, 'server.log'), 'utf8')
  }

  logTail(lines: number = 40): string {
    return this.log.split('\n').slice(-lines).join('\n')
  }

  get pid(): number {
    const pid = this.#child?.pid
    if (pid === undefined) throw new Error(`${this.kind} is not running`)
    return pid
  }

  #signal(signal: NodeJS.Signals): void {
    const child = this.#child
    if (child?.pid === undefined || !this.isRunning) return
    try {
      process.kill(-child.pid, signal)
    } catch (error) {
      // The process has ended by itself in the meantime.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
    }
  }

  async #serves(): Promise<boolean> {
    if (!this.isRunning) {
      throw new Error(`process ended with ${this.exitCode ?? this.#child?.signalCode}`)
    }
    // Apache opens this port last, after it already answers on the other one.
    const secure = this.#options.cfg?.['secureClientPort']
    try {
      const answer = await fourLetter(this.port, 'srvr', PROBE_MS)
      if (!answer.startsWith('Zookeeper version')) return false
      return typeof secure !== 'number' || listensOn(this.pid, secure)
    } catch {
      return false // not listening yet
    }
  }

  #writeConfig(): void {
    const cfg: Record<string, string | number | boolean | null> = {
      ...DEFAULTS,
      dataDir: this.dataDir,
      clientPort: this.port,
      'admin.serverPort': this.adminPort,
      ...this.#options.cfg,
    }
    const lines = Object.entries(cfg)
      .filter(([, value]) => value !== null)
      .map(([key, value]) => `${key}=${value}\n`)
    writeFileSync(this.configFile, lines.join(''))
    const { myid } = this.#options
    if (myid === undefined) return
    mkdirSync(this.dataDir, { recursive: true })
    writeFileSync(join(this.dataDir, 'myid'), `${myid}\n`)
  }

  async #command(): Promise<readonly [string, string[], Record<string, string>]> {
    const flags = Object.entries(this.#options.jvm ?? {}).map(([key, value]) => `-D${key}=${value}`)
    if (this.kind === 'ours') {
      const entry = process.env['ZKCLUSTER_ENTRY'] ?? join(REPOSITORY, 'node', 'main.ts')
      return [process.execPath, [entry, this.configFile], { JVMFLAGS: flags.join(' ') }]
    }
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain'
    if (this.#options.packaging !== undefined) {
      const [java, ...own] = await javaCommandOf(this.#options.packaging)
      return [java, [...JVM_ARGUMENTS, ...flags, ...own, main, this.configFile], {}]
    }
    const peer = await apachePeer()
    if (existsSync(APACHE_CLASS_ARCHIVE))
      flags.push(`-XX:SharedArchiveFile=${APACHE_CLASS_ARCHIVE}`)
    const args = [...JVM_ARGUMENTS, ...flags, '-cp', peer.classPath, main, this.configFile]
    return ['java', args, {}]
  }
}

function stateOf(pid: number): string {
  if (process.platform !== 'linux') {
    return execFileSync('ps', ['-o', 'state=', '-p', String(pid)], { encoding: 'utf8' }).trim()
  }
  // The state follows the program's name, which may contain spaces and brackets.
  return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1) ?? ''
}

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')
const JVM_ARGUMENTS = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
/** Written by `start-up-caches.ts`. Java ignores an archive of another JVM or of other jars. */
export const APACHE_CLASS_ARCHIVE: string = join(REPOSITORY, 'build', 'apache-classes.jsa')

/** Starts a server on free ports. The caller stops it. */
export async function startServer(kind: ServerKind, options: ServerOptions = {}): Promise<Server> {
  const [port, adminPort] = await freePorts(2)
  if (port === undefined || adminPort === undefined) throw new Error('no free ports')
  const server = new Server(kind, options, port, adminPort)
  await server.start()
  return server
}

/** Servers to stop before the test process ends. */
const running = new Set<Server>()

function killAll(): void {
  for (const server of running) server.killNow()
}

process.once('exit', killAll)
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    killAll()
    process.exit(1)
  })
}
