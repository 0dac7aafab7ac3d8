/**
 * A process in place of a pod of Bitnami's chart. Only its volume outlasts a restart. It doesn't
 * use `Ensemble`, because our member must build its configuration from the chart's variables.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { startLogged } from '../harness/logged-process.ts'
import { BITNAMI, javaCommandOf, prepareSurroundings } from '../harness/packagings.ts'
import { until } from '../harness/wait.ts'

export const START_MS = 60_000
const MAIN = process.env['ZKCLUSTER_ENTRY'] ?? join(import.meta.dirname, '../../../node/main.ts')

export class Pod {
  readonly id: number
  readonly port: number
  readonly adminPort: number
  /** The value of its server line. */
  readonly line: string
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-pod-'))
  readonly dataDir: string = join(this.folder, 'zookeeper', 'data')
  #process: ReturnType<typeof startLogged> | undefined

  constructor(id: number, [port = 0, adminPort = 0, quorum, election]: readonly number[]) {
    this.id = id
    this.port = port
    this.adminPort = adminPort
    this.line = `127.0.0.1:${quorum}:${election};${port}`
  }

  /** Replaces the process with ours. Without `servers` it is standalone. */
  async runOurs(servers: readonly Pod[], variables: object = {}): Promise<void> {
    await this.#run(process.execPath, [MAIN], {
      ZK_STANDS_IN_FOR: 'bitnami',
      BITNAMI_ROOT_DIR: join(this.folder, 'opt'),
      BITNAMI_VOLUME_DIR: this.folder,
      ALLOW_ANONYMOUS_LOGIN: 'yes',
      ZOO_SERVER_ID: this.id,
      ZOO_PORT_NUMBER: this.port,
      ZOO_ADMIN_SERVER_PORT_NUMBER: this.adminPort,
      ZOO_4LW_COMMANDS_WHITELIST: 'srvr, mntr, ruok',
      ZOO_PRE_ALLOC_SIZE: 64,
      // ZOO_SERVERS would give all of them one client port.
      ...Object.fromEntries(servers.map(({ id, line }) => [`ZOO_CFG_server_${id}`, line])),
      ...variables,
    })
  }

  async runApache(servers: readonly Pod[], version: string = BITNAMI.version): Promise<void> {
    const { dataDir } = this
    const path = join(this.folder, 'apache.cfg')
    const lines = [
      `dataDir=${dataDir}\nclientPort=${this.port}\ntickTime=2000\ninitLimit=10\nsyncLimit=5`,
      'preAllocSize=64\nadmin.enableServer=false\n4lw.commands.whitelist=ruok',
      ...servers.map(({ id, line }) => `server.${id}=${line}`),
    ]
    mkdirSync(dataDir, { recursive: true })
    writeFileSync(join(dataDir, 'myid'), `${this.id}\n`)
    writeFileSync(path, lines.join('\n'))
    const [java, ...own] = await javaCommandOf({ ...BITNAMI, version })
    const flags = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', ...own]
    await this.#run(java, [...flags, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', path])
  }

  /** Empty without an answer. */
  ask(word: string): Promise<string> {
    return fourLetter(this.port, word, 1000).catch(() => '')
  }

  async awaitServing(): Promise<void> {
    const serves = async (): Promise<boolean> => srvrMode(await this.ask('srvr')) !== undefined
    await until(`pod ${this.id} serves`, serves, START_MS, 100)
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#process?.child.kill(signal)
    await this.#process?.exited
  }

  get log(): string {
    return this.#process === undefined ? '' : readFileSync(join(this.folder, 'log'), 'utf8')
  }

  /** Like a chart, it waits only for an answer to `ruok`. */
  async #run(program: string, args: readonly string[], variables: object = {}): Promise<void> {
    await this.stop()
    rmSync(join(this.folder, 'opt'), { recursive: true, force: true })
    const env = { ...process.env, ...variables }
    const [first, ...rest] = [...prepareSurroundings(BITNAMI, [this.folder]), program, ...args]
    this.#process = startLogged(first, rest, join(this.folder, 'log'), { env })
    const answers = async (): Promise<boolean> => {
      if (this.#process?.child.exitCode !== null) throw new Error(`pod ${this.id} has ended`)
      return (await this.ask('ruok')) !== ''
    }
    await until(`pod ${this.id} answers`, answers, START_MS, 100)
  }
}

/** Three pods that have not started. After a failure, prints the ends of their logs. */
export async function withPods(
  use: (pods: readonly [Pod, Pod, Pod]) => Promise<void>,
): Promise<void> {
  const make = async (id: number): Promise<Pod> => new Pod(id, await freePorts(4))
  const pods = [await make(1), await make(2), await make(3)] as const
  try {
    await use(pods)
  } catch (error) {
    for (const pod of pods) console.error(`pod ${pod.id}:\n${pod.log.slice(-3000)}`)
    throw error
  } finally {
    for (const pod of pods) {
      await pod.stop('SIGKILL')
      rmSync(pod.folder, { recursive: true })
    }
  }
}
