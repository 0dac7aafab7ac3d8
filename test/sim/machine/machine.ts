/**
 * A machine with a disk, a clock and the files of its configuration. It runs the production member,
 * one process after the other: a process that ends is started again, as by a kubelet or systemd.
 */

import { NO_AUDIT } from '../../../lib/base/audit.ts'
import { fileErrorKind } from '../../../lib/base/file-errors.ts'
import type { Log, LogValue } from '../../../lib/base/ports.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { Config } from '../../../node/config/config.ts'
import { openConfigFiles } from '../../../node/member/consensus/config-files.ts'
import type { Connection } from '../../../node/pipeline/connections/connection.ts'
import { fixedMemory } from '../../../node/pipeline/memory/system-memory.ts'
import { Server, type ServerPorts } from '../../../node/server.ts'
import { RECORD_FILES } from '../../../node/storage/metadata/side-files.ts'
import { StorageError } from '../../../node/storage/storage-error.ts'
import type { PeerDescription } from '../../../node/zab/peer-description.ts'
import { SimulatedLoop } from '../clients/loop.ts'
import type { World } from '../event-scheduler.ts'
import type { SimNet } from '../sim-net.ts'
import { Violation } from '../violation.ts'
import { type ConfigSetup, SimulatedConfig } from './config-files.ts'
import { Device, type FileChange, SimulatedDisk } from './disk.ts'
import { SIMULATED_HASH } from './hash.ts'
import { SimulatedNetwork } from './network.ts'
import { Process } from './process.ts'
import { Volume } from './volume.ts'

/** Files of the member are below. */
export const DATA_DIR = '/data'
export const VERSION_DIR = '/data/version-2'
/** Says that the member is new, and that its empty disk is right. */
export const MARKER_PATH = '/data/initialize'
const RESTART_MS_BELOW = 1000
const nothing = (): void => undefined

/** What a line of a member's log says. */
export type LogFacts = Readonly<Record<string, LogValue>>

export interface MachineSetup extends ConfigSetup {
  /** See `ServerPorts`. */
  readonly lastCounter?: number | undefined
}

interface Run {
  readonly process: Process
  readonly disk: SimulatedDisk
  readonly loop: SimulatedLoop
  /** Monotonic clocks of two processes cannot be compared. */
  readonly clockAheadMs: number
  network: SimulatedNetwork | undefined
  server: Server | undefined
  isStopping: boolean
}

export class Machine {
  readonly id: PeerId
  readonly volume: Volume = new Volume()
  readonly device: Device = new Device()
  readonly config: SimulatedConfig
  /** The limit of its process, and the size that the process reports. */
  memory: { limitBytes: number; usedBytes: number } = { limitBytes: 1 << 30, usedBytes: 0 }
  /** The CPU time for applying a transaction. Call `loop.setCost` after a change while it runs. */
  commitMs = 0
  /** How far the wall clock is off. */
  wallOffMs = 0
  /** Whether its disk is wrong or damaged, and no leader has replaced the data yet. */
  isHarmed = false
  /** Its harm is an empty disk. Unlike an old copy, that is a loss which the member can notice. */
  isEmptied = false
  /** Some of its files are damaged. A leader replaces only the data that the member reads. */
  hasRot = false
  /** A power loss may keep any sectors of a write, and not only its first ones. */
  tearsInAnyOrder = false
  /** It behaves like a member of Apache's (`apache.ts`). */
  isApache = false
  /** Replaces `session.passwords` from the next start on. */
  sessionPasswords: Config['sessions']['passwords'] | undefined = undefined
  /** False: it never hands over by itself, not even because of its disk. No setting does that. */
  handsOverByItself = true
  /** What the administrator does when all faults have ended. */
  remedy: (() => void) | undefined = undefined
  /** Gets the log of the member from `info` on. */
  onLog: (event: string, facts: LogFacts, isWarning: boolean) => void = nothing
  /** Gets the packets that the member sends to others. */
  onSend: (packet: QuorumPacket) => void = nothing
  /** Called when output leaves for a client that is still listening. */
  onFrame: (connection: Connection) => void = nothing
  onFileChange: (change: FileChange) => void = nothing
  /** How many messages have arrived on the election connections of all its processes. */
  electionMessages = 0
  /** Whether the oracle lets this one of two voters go on alone (`oraclePath`). */
  mayLeadAlone: (() => boolean) | undefined = undefined
  /** How often a process was started. */
  starts = 0
  readonly #world: World
  readonly #net: SimNet
  readonly #setup: MachineSetup
  #run: Run | undefined = undefined
  #isWanted = false

  constructor(world: World, net: SimNet, id: PeerId, setup: MachineSetup) {
    this.id = id
    this.#world = world
    this.#net = net
    this.#setup = setup
    this.config = new SimulatedConfig(id, this.volume, setup)
  }

  /** Another machine with the same id and a copy of the disk. */
  clone(): Machine {
    const clone = new Machine(this.#world, this.#net, this.id, { zooCfg: this.#setup.zooCfg })
    clone.volume.become(this.volume)
    clone.isHarmed = true
    return clone
  }

  /** A machine in another world, with the files that this one would leave if it crashed now. */
  copyAfterCrash(world: World, net: SimNet, isPowerLost: boolean): Machine {
    const copy = new Machine(world, net, this.id, this.#setup)
    copy.isApache = this.isApache
    for (const [key, value] of this.config.systemProperties) {
      copy.config.systemProperties.set(key, value)
    }
    copy.tearsInAnyOrder = isPowerLost && world.random.chance(70)
    if (this.#run === undefined) copy.volume.forkFrom(this.volume)
    else this.#run.disk.copyAfterKill(copy.volume, world.random, copy.tearsInAnyOrder)
    copy.config.volume.forkFrom(this.config.volume)
    if (isPowerLost) copy.#losePower()
    return copy
  }

  /** How far the monotonic clock of its process is ahead of the world's. */
  get clockAheadMs(): number {
    return this.#run?.clockAheadMs ?? 0
  }

  get isRunning(): boolean {
    return this.#run !== undefined
  }

  get loop(): SimulatedLoop | undefined {
    return this.#run?.loop
  }

  get process(): Process | undefined {
    return this.#run?.process
  }

  get server(): Server | undefined {
    return this.#run?.server
  }

  /** The disk as the running process sees it. */
  get disk(): SimulatedDisk | undefined {
    return this.#run?.disk
  }

  /** The running server. Undefined while the member does not serve clients. */
  get serving(): Server | undefined {
    const server = this.#run?.server
    return server?.pipeline.isServing === true && server.ensemble?.isExact === true
      ? server
      : undefined
  }

  /** It writes the history that a leader has sent. */
  get isLogging(): boolean {
    return this.peer?.phase === 'logging'
  }

  /** The member as its consensus sees it. Undefined: it does not run. */
  get peer(): PeerDescription | undefined {
    return this.#run?.server?.ensemble?.describe()
  }

  get isLeading(): boolean {
    return this.serving !== undefined && this.peer?.role === 'leading'
  }

  /** The newest transaction in its log; 0: it does not run. */
  get lastLogged(): bigint {
    return this.peer?.lastLogged ?? 0n
  }

  /** Starts the member, and again whenever its process has ended, until `keepOff`. */
  start(): void {
    this.#isWanted = true
    if (this.#run !== undefined) return
    if (this.isApache) {
      for (const name of Object.values(RECORD_FILES)) this.volume.remove(`${VERSION_DIR}/${name}`)
    }
    const process = new Process(this.#world)
    const disk = new SimulatedDisk(this.#world, process, this.volume, this.device)
    disk.onChange = change => this.onFileChange(change)
    const loop = new SimulatedLoop(
      process,
      () => run.server,
      () => this.commitMs,
    )
    const run: Run = {
      process,
      disk,
      loop,
      clockAheadMs: this.#world.random.int(100_000),
      network: undefined,
      server: undefined,
      isStopping: false,
    }
    this.#run = run
    this.starts++
    this.#world.trace(`${this.id} starts`)
    this.#open(run).catch((error: unknown) => {
      if (!process.isGone) this.#failed(error)
    })
  }

  /** The process ends at once and, with the power, everything that was not synced. */
  end(isPowerLost: boolean): void {
    const run = this.#run
    if (run === undefined) return
    this.#world.trace(`${this.id} ends${isPowerLost ? ' with the power' : ''}`)
    this.#run = undefined
    run.process.end(isPowerLost)
    run.network?.end()
    run.disk.end(isPowerLost && this.tearsInAnyOrder)
    if (isPowerLost) this.#losePower()
    this.#world.after(this.#world.random.int(RESTART_MS_BELOW), () => {
      if (this.#isWanted) this.start()
    })
  }

  /** Ends the process and does not start it again before `start`. */
  keepOff(isPowerLost: boolean): void {
    this.#isWanted = false
    this.end(isPowerLost)
  }

  /** SIGTERM: the member hands over, answers its clients and ends. */
  stop(): void {
    const run = this.#run
    if (run?.server === undefined || run.isStopping) return
    this.#world.trace(`${this.id} stops`)
    run.isStopping = true
    run.server.stop().then(
      () => {
        if (!run.process.isGone) this.end(false)
      },
      (error: unknown) => this.#violate(`does not stop: ${String(error)}`),
    )
  }

  describe(): string {
    const { role, phase, epoch, lastLogged, question, committedConfig, lastSeenConfig } =
      this.peer ?? {}
    const configs = [...new Set([committedConfig, lastSeenConfig])].map(
      config =>
        config &&
        `${config.version.toString(16)}: ${votersOf(config)
          .map(({ id }) => id)
          .join(' ')}`,
    )
    const where = this.isRunning ? `${role} ${phase} epoch ${epoch}` : 'off'
    return `${this.id} ${where} ${lastLogged?.toString(16)} (${configs.join(', ')}) ${question?.text ?? ''}`
  }

  #losePower(): void {
    for (const volume of [this.volume, this.config.volume]) {
      volume.lose(this.#world.random, this.tearsInAnyOrder)
    }
  }

  async #open(run: Run): Promise<void> {
    const config = this.#readConfig()
    const ports = this.#portsOf(run)
    const beside = new SimulatedDisk(this.#world, run.process, this.config.volume, this.device)
    beside.onChange = run.disk.onChange
    const configDisk = this.config.diskOf(beside, run.disk)
    const configFiles = await openConfigFiles(config, configDisk, ports.log)
    const server = await Server.open(config, { ...ports, configFiles })
    run.server = server
    const { handOvers } = server.ensemble ?? {}
    if (!this.handsOverByItself && handOvers !== undefined) handOvers.review = () => false
    await server.serve()
  }

  /** Apache has no `leader.timeoutMs`, and passes no failed leader over. */
  #readConfig(): Config {
    const read = this.config.read()
    const passwords = this.sessionPasswords ?? read.sessions.passwords
    const config = { ...read, sessions: { ...read.sessions, passwords } }
    const { quorum } = config
    if (!this.isApache || quorum === undefined) return config
    return { ...config, quorum: { ...quorum, leader: { ...quorum.leader, timeoutMs: 0 } } }
  }

  /** A process ends when its disk fails. Any other error is one of the product. */
  #failed(error: unknown): void {
    this.#world.trace(`${this.id} fails: ${String(error)}`)
    if (isOfDevice(error)) this.end(false)
    else if (error instanceof StorageError && (this.isHarmed || this.hasRot)) this.#replaceDisk()
    else this.#violate(`stops by itself: ${String(error)}`)
  }

  /** What the manual says about data that does not load while the others are a quorum. */
  #replaceDisk(): void {
    this.isHarmed = true
    this.hasRot = false
    this.volume.become(new Volume())
    this.end(false)
  }

  /** Throws in the next event of the world, because the caller is a promise of the member. */
  #violate(what: string): void {
    this.#world.after(0, () => {
      throw new Violation('a member goes on', `${this.id} ${what}`)
    })
  }

  #portsOf(run: Run): Omit<ServerPorts, 'configFiles'> {
    const world = this.#world
    const { process, disk, clockAheadMs } = run
    return {
      disk,
      compression: { gzip: into => into, gunzip: from => from },
      clock: {
        monotonicMs: () => world.monotonicMs() + clockAheadMs,
        wallMs: () => world.wallMs() + this.wallOffMs,
      },
      timers: process.timers,
      loop: run.loop,
      random: world.random,
      hash: SIMULATED_HASH,
      log: this.#log(process),
      audit: NO_AUDIT,
      system: {
        version: '',
        environment: () => [],
        fileDescriptors: () => ({ open: 0, max: 0 }),
        memory: { ...fixedMemory(this.memory.limitBytes), usedBytes: () => this.memory.usedBytes },
        directoryBytes: () => 0,
        readFile: async function* () {},
        setLogLevel: () => undefined,
        fileBytes: () => 0,
        fileTimeMs: () => undefined,
      },
      network: (quorum, { newDatabase }) => {
        const parts = { quorum, newDatabase, log: this.#log(process) }
        run.network = new SimulatedNetwork(this, world, process, this.#net, parts)
        return run.network
      },
      lastCounter: this.#setup.lastCounter,
      askOracle: async () => this.mayLeadAlone?.() ?? false,
      onFatal: error => {
        if (!process.isGone) this.#failed(error)
      },
    }
  }

  #log(process: Process): Log {
    const trace = (event: string, facts: LogFacts = {}): void => {
      if (process.isGone) return
      const text = Object.entries(facts).map(([key, value]) => `${key}=${String(value)}`)
      this.#world.trace(`${this.id} ${event} ${text.join(' ')}`)
    }
    const quiet = this.#world.isTracing ? trace : nothing
    const emitter =
      (isWarning: boolean) =>
      (event: string, facts: LogFacts = {}): void => {
        quiet(event, facts)
        if (!process.isGone) this.onLog(event, facts, isWarning)
      }
    const warn = emitter(true)
    return { trace: quiet, debug: quiet, info: emitter(false), warn, error: warn }
  }
}

function isOfDevice(error: unknown): boolean {
  return ['full', 'device'].includes(fileErrorKind(error))
}
