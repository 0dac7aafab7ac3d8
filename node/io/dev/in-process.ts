/** A member inside the process of a test, with its data in memory or in a temporary folder. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NO_AUDIT } from '../../../lib/base/audit.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { printMembershipLines } from '../../../lib/wire/config-string.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import type { Config } from '../../config/config.ts'
import { dynamicConfigPath, rewriteZooCfg } from '../../config/dynamic-files.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import type { ConfigFiles } from '../../member/ports.ts'
import { fixedMemory } from '../../pipeline/memory/system-memory.ts'
import { proposeCloseSession } from '../../pipeline/writes/prepare.ts'
import { Server } from '../../server.ts'
import type { Disk } from '../../storage/disk.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { systemClock, systemLoop, systemRandom, systemTimers } from '../clock.ts'
import { FileDisk } from '../disk/file-disk.ts'
import { zlibCompression } from '../disk/gzip.ts'
import { systemCrc32, systemHash } from '../hash.ts'
import { PLAINTEXT } from '../links/link-security.ts'
import { MemberNetwork } from '../links/member-network.ts'
import { ClientListener } from '../net/client-listener.ts'
import { adaptConfigToOlderNode } from '../process/older-node.ts'
import { maxMemoryBytes } from '../process/process-memory.ts'
import { systemInfo } from '../process/system-info.ts'

const HOST = '127.0.0.1'
const CONFIG_PATH = '/zoo.cfg'
/**
 * The disk space that members are told they have. A member reserves a share of its disk, and
 * reserving that share of a large volume would slow down tests.
 */
const SPACE = { sizeBytes: 128 << 20, freeBytes: 128 << 20 }
const VERSION = '3.9.6-zkcluster-testing, built on 2026-01-01 00:00 UTC'

interface MemberPlan {
  readonly id: number
  readonly port: number
  /** Lines of zoo.cfg, without `dataDir` and `clientPort`. */
  readonly lines: readonly string[]
  readonly systemProperties: ReadonlyMap<string, string>
  readonly isOnDisk: boolean
  readonly log: Log
}

interface Running {
  readonly server: Server
  readonly listener: ClientListener
}

/**
 * A disk that never calls fsync. Test data needn't survive a power loss, and skipping fsync saves
 * about 40 calls when an ensemble starts.
 */
class TemporaryDisk extends FileDisk {
  override async writeFile(file: string, bytes: Uint8Array): Promise<void> {
    writeFileSync(file, bytes)
  }

  override async overwrite(file: string, bytes: Uint8Array): Promise<void> {
    await super.overwrite(file, bytes, { sync: false })
  }

  override async syncDir(): Promise<void> {}
}

export class InProcessMember {
  readonly id: number
  readonly port: number
  readonly #plan: MemberPlan
  readonly #disk: Disk
  readonly #dataDir: string
  /** The content of zoo.cfg and of the files that a reconfig writes. */
  readonly #files: Map<string, string>
  #running: Running | undefined = undefined

  constructor(plan: MemberPlan) {
    this.id = plan.id
    this.port = plan.port
    this.#plan = plan
    this.#disk = plan.isOnDisk ? new TemporaryDisk() : new MemoryDisk()
    this.#disk.space = async () => SPACE
    this.#dataDir = plan.isOnDisk ? mkdtempSync(join(tmpdir(), 'zkcluster-test-')) : '/data'
    const own = [`dataDir=${this.#dataDir.replaceAll('\\', '\\\\')}`, `clientPort=${plan.port}`]
    this.#files = new Map([[CONFIG_PATH, [...own, ...plan.lines].join('\n')]])
  }

  get isRunning(): boolean {
    return this.#running !== undefined
  }

  get isServing(): boolean {
    return this.#running?.server.pipeline.isServing === true
  }

  get isLeader(): boolean {
    return this.isServing && this.#running?.server.pipeline.role !== 'learner'
  }

  async start(): Promise<void> {
    if (this.#running !== undefined) return
    const { log } = this.#plan
    const config = adaptConfigToOlderNode(this.#config())
    const server = await Server.open(config, {
      disk: this.#disk,
      compression: zlibCompression,
      clock: systemClock,
      timers: systemTimers,
      loop: systemLoop,
      random: systemRandom,
      hash: systemHash,
      crc32: systemCrc32,
      log,
      audit: NO_AUDIT,
      // Report a fixed amount of memory, because the process and its garbage collector belong to
      // the test program.
      system: { ...systemInfo(VERSION, () => {}), memory: fixedMemory(maxMemoryBytes()) },
      network: (quorum, memory) => {
        return new MemberNetwork(config, quorum, PLAINTEXT, memory, log)
      },
      configFiles: this.#configFiles(),
      askOracle: async () => false,
      onFatal: error => {
        throw error
      },
    })
    const options = { host: HOST, port: this.port, backlog: -1, keepAlive: false }
    const listener = await ClientListener.listen(server, options)
    this.#running = { server, listener }
    await server.serve()
  }

  /** Stops as on SIGTERM. The data stays for the next start. */
  async stop(): Promise<void> {
    const running = this.#running
    if (running === undefined) return
    this.#running = undefined
    running.listener.stopAccepting()
    await running.server.stop()
    await running.listener.drained()
  }

  disconnectClients(): void {
    for (const connection of this.#running?.server.pipeline.connections ?? []) {
      connection.close('a test disconnects it')
    }
  }

  /**
   * Expires a session. Call it on the leader or a standalone server, because followers and
   * observers don't decide when sessions expire.
   */
  expireSession(id: bigint): void {
    const pipeline = this.#running?.server.pipeline
    pipeline?.cycle(() => proposeCloseSession(pipeline, id as SessionId))
  }

  /** Removes the data on disk. */
  remove(): void {
    if (this.#plan.isOnDisk) rmSync(this.#dataDir, { recursive: true, force: true })
  }

  #config(): Config {
    return parseZooCfg({
      text: this.#files.get(CONFIG_PATH) ?? '',
      path: CONFIG_PATH,
      systemProperties: this.#plan.systemProperties,
      readFile: path => (path.endsWith('myid') ? String(this.id) : this.#files.get(path)),
    })
  }

  #configFiles(): ConfigFiles {
    return {
      writeNext: async () => {},
      activate: async membership => {
        const path = dynamicConfigPath(CONFIG_PATH, membership.version)
        this.#files.set(path, printMembershipLines(membership).join('\n'))
        const text = this.#files.get(CONFIG_PATH) ?? ''
        this.#files.set(CONFIG_PATH, rewriteZooCfg(text, path, false))
      },
    }
  }
}
