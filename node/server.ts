/**
 * Builds a running member from a configuration and from `ServerPorts`, its interfaces to the disk,
 * network, clock and so on. The simulator builds the same member with simulated implementations.
 */

import type { AuditRecorder } from '../lib/base/audit.ts'
import { type Metrics, makeMetrics } from '../lib/base/metrics.ts'
import { omitUndefined } from '../lib/base/omit-undefined.ts'
import type {
  Alarm,
  Clock,
  Crc32,
  EventLoop,
  Hash,
  Log,
  Random,
  Timers,
} from '../lib/base/ports.ts'
import type { ShedRequest } from '../lib/base/rebalance.ts'
import { TimeSlicer } from '../lib/base/time-slicer.ts'
import type { GssAcceptor } from '../lib/kerberos/ports.ts'
import { isLoopback, votersOf } from '../lib/wire/config-string.ts'
import { counterOf, hex, type Zxid } from '../lib/wire/ids.ts'
import { handleFourLetterWord, isFourLetterWord, parseWhitelist } from './admin/four-letter.ts'
import { connectGauges } from './admin/gauges.ts'
import { MemberView, type SystemInfo } from './admin/member-view.ts'
import type { CertificateLogins } from './auth/certificate-logins.ts'
import type { PasswordOf } from './auth/sasl.ts'
import type { AllowedSubtreesLookup } from './auth/subtrees.ts'
import { X509 } from './auth/x509.ts'
import type { Config, QuorumConfig } from './config/config.ts'
import { memoryShares } from './config/memory.ts'
import { giveRootToUsers } from './member/clients/root-users.ts'
import type { SavedTreeLimits } from './member/clients/voter-limits.ts'
import { ConfigStore } from './member/consensus/config-store.ts'
import { DiskTasks } from './member/consensus/disk-tasks.ts'
import { Ensemble } from './member/ensemble.ts'
import { Housekeeping } from './member/health/housekeeping.ts'
import { recordLostAcls } from './member/health/lost-acls.ts'
import { FinalHandOver } from './member/leadership/final-hand-over.ts'
import { neededVotersLowOnDisk } from './member/leadership/full-voters.ts'
import {
  buildAuthSchemes,
  newDatabase,
  randomEnsembleId,
  recoveryOptions,
  zabOptions,
} from './member/options.ts'
import { SessionPasswords } from './member/passwords/session-passwords.ts'
import { switchStandalonePasswords } from './member/passwords/standalone-passwords.ts'
import type { ConfigFiles, Network, NetworkMemory } from './member/ports.ts'
import { leaveDamagedLog } from './member/recovery/damaged-log.ts'
import { LostFiles } from './member/recovery/lost-files.ts'
import { votersCheck } from './member/recovery/lost-voters.ts'
import { durableStateOf, type MemberDisk, openMemberDisk } from './member/recovery/member-disk.ts'
import { startOrRecover } from './member/recovery/recovery-marker.ts'
import {
  chunksWithinMemoryLimit,
  installRestoredTree,
  readRestoredSnapshot,
} from './member/recovery/restore.ts'
import { closeRestoredSessions, endSessions } from './member/recovery/restored-sessions.ts'
import { openStandaloneDisk, type StandaloneDisk } from './member/recovery/standalone-branch.ts'
import { SelfChecks } from './member/self-check/self-checks.ts'
import { StandaloneLog } from './member/standalone-log.ts'
import type {
  Connection,
  Listener,
  RemoteEndpoint,
  Transport,
} from './pipeline/connections/connection.ts'
import { ConnectionDrain } from './pipeline/connections/drain.ts'
import { ClientShedding } from './pipeline/connections/shed.ts'
import { Pipeline } from './pipeline/pipeline.ts'
import type { ProposalPort } from './pipeline/ports.ts'
import {
  certificateLogin,
  logInByCertificate,
  REVOKED_TEXT,
} from './pipeline/security/certificate-users.ts'
import { adoptSessions, PeriodicRoleTasks } from './pipeline/sessions/expiry.ts'
import { PIPELINE_STAGES } from './pipeline/stages.ts'
import type { Compression, Disk } from './storage/disk.ts'
import { type DataDirs, dataDirs } from './storage/file-names.ts'
import { LogWriter } from './storage/log/log-writer.ts'
import type { RecoveredDatabase, RecoveryOptions } from './storage/recovery/recovery.ts'
import { SnapshotKeeper } from './storage/snapshots/snapshot-keeper.ts'
import { ioError, type StorageError } from './storage/storage-error.ts'
import type { Database } from './tree/database.ts'

export interface ServerPorts {
  readonly disk: Disk
  readonly compression: Compression
  readonly clock: Clock
  readonly timers: Timers
  /**
   * The event loop. The member uses it to share processing time fairly between the clients. If it
   * is absent, requests count as taking no time, so none is delayed for fairness.
   */
  readonly loop?: EventLoop
  /**
   * For how long the whole process was paused within the last `withinMs`. The main thread can't
   * tell that from a write that blocks it.
   */
  readonly pausedMs?: (withinMs: number) => number
  readonly random: Random
  readonly hash: Hash
  /** A native CRC-32 function. For long values, it is faster than our JavaScript implementation. */
  readonly crc32?: Crc32
  readonly log: Log
  readonly audit: AuditRecorder
  readonly system: SystemInfo
  /** Creates the network between members. It is called only if an ensemble is configured. */
  readonly network: (quorum: QuorumConfig, memory: NetworkMemory) => Network
  readonly configFiles: ConfigFiles
  /**
   * Saves how much memory each of the other voters has for the tree. If this store is absent, the
   * member forgets those limits when it restarts.
   */
  readonly treeLimits?: SavedTreeLimits
  /** Passwords of SASL users, if they may change while the member runs. */
  readonly passwordOf?: PasswordOf | undefined
  /**
   * Looks up the subtrees to which a user is confined. It is set only if those subtrees can change
   * while the member runs.
   */
  readonly subtreesOf?: AllowedSubtreesLookup | undefined
  /** Returns the users of certificates, if they can change while the member runs. */
  readonly currentCertificates?: (() => CertificateLogins) | undefined
  /** The Kerberos keys for clients, if the configuration names some. */
  readonly acceptor?: GssAcceptor | undefined
  /**
   * Returns the current answer of the quorum oracle, and never rejects. It is called only if
   * `oraclePath` is set.
   */
  readonly askOracle: () => Promise<boolean>
  /** Lowers `ZabOptions.lastCounter`, so that a simulation can use up an epoch's zxids. */
  readonly lastCounter?: number | undefined
  /**
   * Called once if the member can't continue. The callback must stop the member and report the
   * error.
   */
  readonly onFatal: (error: StorageError) => void
  /**
   * Writes the files outside `version-2` that a start needs, such as `myid`, if they have been
   * deleted. It is called when the member saves its data after losing files.
   */
  readonly putBackFiles?: () => Promise<void>
}

const WRONG_TREE_SNAPSHOT =
  'the tree of this member has failed its digest: use another member, or accept the data with `zk recover`'
const POLL_MS = 1
/**
 * The interval at which a member checks the connections that it is closing in order to move load to
 * other members. The interval is longer than `POLL_MS`, because the member is still serving
 * clients, and each check visits all those connections.
 */
const SHED_POLL_MS = 10
const EVERY_CLIENT: ShedRequest = { percentage: 100, closesBusy: true }

/** A member that has recovered its data. It accepts connections after `serve` has been called. */
export class Server {
  readonly config: Config
  readonly pipeline: Pipeline
  readonly view: MemberView
  readonly metrics: Metrics
  readonly snapshots: SnapshotKeeper
  readonly ensemble: Ensemble | undefined
  readonly selfChecks: SelfChecks
  readonly #ports: ServerPorts
  readonly #dirs: DataDirs
  #whitelist!: ReadonlySet<string>
  readonly #roleTasks: PeriodicRoleTasks
  readonly #housekeeping: Housekeeping
  /** The writer of the transaction log. It starts a new log file after a restore or a snapshot. */
  #log: LogWriter | undefined = undefined
  readonly #lostFiles: LostFiles
  readonly #passwords: SessionPasswords
  #passwordSwitch: Alarm | undefined = undefined
  /** Writes the history of a standalone server or of an ensemble member. */
  readonly #writer: StandaloneLog | DiskTasks

  /** Recovers the data in the directories. Rejects with StorageError. */
  static async open(config: Config, ports: ServerPorts): Promise<Server> {
    const { clock, log } = ports
    const dirs = dataDirs(config.dataDir, config.dataLogDir)
    const metrics = makeMetrics()
    const startedMs = clock.monotonicMs()
    const recovery = recoveryOptions(config, ports, dirs)
    let replayFromMs: number | undefined
    const timed: RecoveryOptions = {
      ...recovery,
      onReplayed: () => {
        replayFromMs ??= clock.monotonicMs()
      },
    }
    const { bufferBytes } = memoryShares(config, ports.system.memory.limitBytes())
    const recent = { count: config.storage.commitLogCount, bytes: bufferBytes }
    const checkVoters = votersCheck(config, recovery)
    const opened =
      config.quorum === undefined
        ? await openStandaloneDisk(timed, () => randomEnsembleId(ports.random), checkVoters)
        : await openMemberDisk(timed, recent, checkVoters)
    const { recovered } = opened
    const { database, txnsReplayed } = recovered
    const loadedMs = clock.monotonicMs()
    metrics.dbinittime.observe(loadedMs - startedMs)
    metrics.startup_snap_load_time.observe((replayFromMs ?? loadedMs) - startedMs)
    metrics.startup_txns_load_time.observe(loadedMs - (replayFromMs ?? loadedMs))
    metrics.startup_txns_loaded.observe(txnsReplayed)
    metrics.digest_mismatches_count.value += recovered.digestMismatches
    log.info('database loaded', {
      zxid: hex(database.lastZxid),
      snapshot: recovered.snapshot?.path,
      txnsReplayed,
      znodes: database.tree.nodeCount,
      sessions: database.sessions.size,
      durationMs: Math.round(loadedMs - startedMs),
    })
    const passwords = await SessionPasswords.load(ports, config.dataDir)
    const server = new Server(config, ports, recovery, metrics, opened, passwords)
    if ('lastProposed' in opened) server.pipeline.lastProposed = opened.lastProposed
    await server.#lostFiles.needed.startFrom(recovered.snapshot)
    return server
  }

  private constructor(
    config: Config,
    ports: ServerPorts,
    recovery: RecoveryOptions,
    metrics: Metrics,
    opened: MemberDisk | StandaloneDisk,
    passwords: SessionPasswords,
  ) {
    this.#passwords = passwords
    const { recovered } = opened
    const member = 'epochs' in opened ? opened : undefined
    this.config = config
    this.metrics = metrics
    this.#ports = ports
    this.#dirs = recovery.dirs
    this.allowFourLetterWords(config.client.fourLetterWords.join(','))
    const { quorum } = config
    this.ensemble =
      quorum === undefined || member === undefined
        ? undefined
        : this.#makeEnsemble(quorum, recovery, member)
    this.snapshots = this.#makeSnapshots(recovery, recovered)
    // No closure in this constructor may refer to the loaded database. Otherwise that database
    // couldn't be freed when another one replaces it. The reason is that the closures share one
    // scope, which holds every variable that any of them uses, and they live as long as the member.
    this.#lostFiles = this.#makeLostFiles(recovery)
    const standalone = 'epochs' in opened ? undefined : this.#standalone(recovery, opened)
    this.pipeline = this.#makePipeline(recovered.database, standalone ?? this.ensemble!)
    this.#housekeeping = new Housekeeping(this.pipeline, this.snapshots, this.#dirs, ports, {
      reviewLeadership: disk => this.ensemble?.handOvers.review(disk) ?? false,
      hasOthers: () => this.#hasOtherVoters,
      fullVoters: () =>
        this.ensemble === undefined ? [] : neededVotersLowOnDisk(this.ensemble.describe()),
      isLooking: () => this.ensemble?.describe().role === 'looking',
      writer: () => this.#log,
      excusedWriteMs: () => this.#excusedMs(this.#log?.writingForMs ?? 0),
      hasLostFiles: () => this.#lostFiles.needed.loss !== undefined,
    })
    this.#roleTasks = new PeriodicRoleTasks(this.pipeline, ports.timers)
    this.selfChecks = this.#makeSelfChecks()
    this.#writer = standalone ?? this.#connectEnsemble(recovery, this.ensemble!, member!)
    this.view = new MemberView(
      this.pipeline,
      ports,
      this.#housekeeping,
      this.snapshots,
      this.#dirs,
      this.ensemble,
      (body, acceptsDamage) => this.#restore(body, acceptsDamage),
      request => this.#shed(request),
      this.selfChecks,
      this.#lostFiles,
    )
    connectGauges(metrics, this.view)
    passwords.connect({
      areAnyConnected: () => this.pipeline.sessions.attached.size > 0,
      localSessions: () => [...this.pipeline.sessions.local.all()].map(({ id }) => id),
      reconnect: async () => (await this.#shed(EVERY_CLIENT)) !== undefined,
    })
  }

  /**
   * Starts serving, and joins the ensemble if there is one. Rejects if a port for other members
   * can't be bound.
   */
  async serve(): Promise<void> {
    this.#housekeeping.start()
    const { ensemble } = this
    if (ensemble !== undefined) {
      await startOrRecover(ensemble, this.#ports, this.config.dataDir)
      this.#lostFiles.start()
      return
    }
    const { timers } = this.#ports
    this.#passwordSwitch = await switchStandalonePasswords(this.pipeline, this.#passwords, timers)
    this.#lostFiles.start()
    recordLostAcls(this.pipeline, this.snapshots)
    this.snapshots.startIfNeeded()
    this.pipeline.isServing = true
    adoptSessions(this.pipeline)
    giveRootToUsers(this.pipeline)
    this.#roleTasks.begin('standalone')
  }

  /** Handles a new connection. Returns undefined if it is refused. */
  accept(transport: Transport, remote: RemoteEndpoint, listener: Listener): Connection | undefined {
    const { pipeline } = this
    if (!pipeline.limits.connections.admits(listener, remote.address)) return undefined
    const connection = pipeline.accept(transport, remote, listener)
    const login = certificateLogin(pipeline, remote)
    if (login === 'revoked') {
      connection.refuse(REVOKED_TEXT, 'certificate')
      return undefined
    }
    if (login !== undefined) logInByCertificate(pipeline, connection, login.user)
    if (!listener.secure) pipeline.stats.countPlaintext(isLoopback(remote.address))
    const { schemes } = pipeline
    const proof = remote.subject === undefined ? undefined : schemes.get(X509)
    const outcome = proof?.authenticate(null, remote)
    if (outcome?.outcome === 'ok') connection.ids.push(...outcome.ids)
    return connection
  }

  /**
   * Whether a client may start a TLS handshake. A handshake is expensive, so the connection limits
   * are checked before it.
   */
  beginHandshake(listener: Listener, address: string): boolean {
    const { limits, metrics } = this.pipeline
    if (limits.connections.isBusyShakingHands) {
      metrics.tls_handshake_exceeded.value++
      this.pipeline.refusals.note('throttled', address, 'too many TLS handshakes are in progress')
      return false
    }
    if (!limits.connections.admits(listener, address)) return false
    limits.connections.handshakes++
    return true
  }

  endHandshake(isAccepted: boolean): void {
    const { limits, metrics, stats } = this.pipeline
    limits.connections.handshakes--
    if (isAccepted) return
    metrics.unsuccessful_handshake.value++
    stats.authFailedCount++
  }

  /** Replaces the whitelist of four-letter words: a comma-separated list, or `*` for all. */
  allowFourLetterWords(words: string): void {
    this.#whitelist = parseWhitelist(words, this.config.features.readOnlyMode)
  }

  /**
   * Hands over leadership, answers the pending requests and closes the log. If files are lost, it
   * then saves the tree. The member writes nothing after that.
   */
  async stop(): Promise<void> {
    this.ensemble?.prepareToStop()
    await this.#handOver()
    this.#roleTasks.end()
    this.#housekeeping.stop()
    this.selfChecks.stop()
    this.#passwordSwitch?.cancel()
    const { clock } = this.#ports
    const drain = new ConnectionDrain(this.pipeline, 'the member stops', clock.monotonicMs())
    await this.#until(() => {
      // Don't wait for requests that have no leader. If all members are stopping, none will come.
      // If this member is the leader but accepts no more writes, it even blocks the whole ensemble.
      // That happens if its hand-over is stuck, or if the others have just elected it.
      if (this.ensemble?.lacksLeader === true) drain.closeAll()
      return drain.poll(clock.monotonicMs())
    })
    this.#lostFiles.prepareToStop()
    const standalone = this.#writer instanceof StandaloneLog ? this.#writer : undefined
    await standalone?.closeLog()
    await this.ensemble?.stop()
    await this.#passwords.stop()
    await this.snapshots.stop()
    await this.#lostFiles.saveBeforeStop()
    await standalone?.closeRecord()
  }

  /** Closes a share of the connections (`AdminView.shedConnections`). */
  async #shed(request: ShedRequest): Promise<number | undefined> {
    const { clock, log } = this.#ports
    const shedding = ClientShedding.begin(this.pipeline, request, clock.monotonicMs())
    if (shedding === undefined) return undefined
    await this.#until(() => shedding.poll(clock.monotonicMs()), SHED_POLL_MS)
    log.info('connections shed', { ...request, connections: shedding.closedCount })
    return shedding.closedCount
  }

  /**
   * Replaces the database with the snapshot in `body` (see `installRestoredTree`). In an ensemble,
   * this rejects unless this member is the only voter.
   */
  async #restore(body: AsyncIterable<Uint8Array>, acceptsDamage?: boolean): Promise<Zxid> {
    const { pipeline, snapshots, ensemble } = this
    const { clock, compression, log, timers } = this.#ports
    const { hashSeed, crc32 } = pipeline.database.tree.options
    const startedMs = clock.monotonicMs()
    const database = newDatabase(this.config, hashSeed, crc32)
    const lastZxid = await readRestoredSnapshot(
      chunksWithinMemoryLimit(body, database, pipeline),
      database,
      compression,
      log,
      acceptsDamage,
    )
    endSessions(database)
    if (!(await this.#lostFiles.needed.check())) throw new Error(this.#lostFiles.problem)
    if (ensemble === undefined) {
      await this.#leaveDamagedLog()
      // No proposal may be made during the restore.
      this.#roleTasks.end()
      try {
        await installRestoredTree(database, pipeline, snapshots, timers, () => this.#log?.roll())
      } catch (error) {
        this.#ports.onFatal(ioError(this.#dirs.snapshots, undefined, error))
        throw error
      }
      this.#roleTasks.begin('standalone')
      recordLostAcls(pipeline, snapshots)
    } else {
      await ensemble.admin.restore(database)
      await this.#until(() => pipeline.isServing)
    }
    this.metrics.restore_time.observe(clock.monotonicMs() - startedMs)
    return lastZxid
  }

  // ---------------------------------------------------------------------------- putting together

  #makeSnapshots(recovery: RecoveryOptions, recovered: RecoveredDatabase): SnapshotKeeper {
    const { config, metrics } = this
    return new SnapshotKeeper({
      ...recovery,
      ...config.storage,
      database: () => this.pipeline.database,
      isExact: () => this.ensemble?.isExact ?? true,
      method: recovery.snapshotMethod,
      random: this.#ports.random,
      spareBytes: () => this.pipeline.memory.besideTreeBytes,
      turn: this.ensemble?.shared,
      loaded: recovered.snapshot,
      txnsReplayed: recovered.txnsReplayed,
      onLogged: bytes => this.#housekeeping.space.logged(bytes),
      onTaken: (durationMs, file) => {
        this.#lostFiles.needed.snapshotTaken(file)
        metrics.snapshottime.observe(durationMs)
        this.#housekeeping.snapshotTaken()
      },
      onError: () => metrics.snapshot_error_count.value++,
      onRoll: () => this.#log?.roll(),
      beforeTake: async () => {
        // A snapshot of a wrong tree would pass its own digest at the next start.
        if (this.ensemble?.describe().isTreeWrong === true) throw new Error(WRONG_TREE_SNAPSHOT)
        await this.#leaveDamagedLog()
      },
      untilLogged: async () => {
        // Wait for the transaction log, because the tree may already contain transactions that
        // haven't been written to it yet.
        if (this.ensemble === undefined) await this.#log?.written()
        else await this.ensemble.logged(this.pipeline.database.lastZxid)
      },
    })
  }

  /** A member with other voters needs no remedy, because its next start fetches their data. */
  async #leaveDamagedLog(): Promise<void> {
    if (this.#hasOtherVoters) return
    const options = { ...this.#ports, dirs: this.#dirs }
    await leaveDamagedLog(options, this.pipeline, this.snapshots, () => this.#log?.roll())
  }

  #makeSelfChecks(): SelfChecks {
    return new SelfChecks({
      ...this.#ports,
      tell: (to, content) => this.ensemble?.tell(to, content),
      member: {
        id: this.config.quorum?.serverId ?? 0,
        role: () => {
          const mode = this.view.mode()
          const takesPart = this.view.isServing() || this.view.quorum()?.onlyLeads === true
          return takesPart && mode !== 'read-only' ? mode : 'none'
        },
        appliedZxid: () => this.pipeline.database.lastZxid,
        describe: () => this.ensemble?.describe(),
        lostFiles: () => this.view.lostFiles,
        logProblem: () => this.#housekeeping.logProblem,
        isWaitingForSpace: () => this.#housekeeping.space.isWaiting,
      },
    })
  }

  #makePipeline(database: Database, proposals: ProposalPort): Pipeline {
    const { clock, system, timers } = this.#ports
    return new Pipeline(
      PIPELINE_STAGES,
      database,
      this.config,
      buildAuthSchemes(this.config, this.#ports),
      this.metrics,
      proposals,
      {
        ...this.#ports,
        memory: system.memory,
        passwords: this.#passwords,
        fourLetterWord: (word, argument) =>
          isFourLetterWord(word)
            ? handleFourLetterWord(word, this.view, this.#whitelist, argument)
            : undefined,
        allowsWord: word => this.#whitelist.has(word),
        slices: new TimeSlicer(clock, timers),
        ...(this.ensemble === undefined ? {} : { ensemble: this.ensemble }),
      },
    )
  }

  #makeLostFiles(recovery: RecoveryOptions): LostFiles {
    const { putBackFiles, onFatal } = this.#ports
    return new LostFiles({
      recovery,
      snapshots: this.snapshots,
      writer: () => this.#writer,
      database: () => this.pipeline.database,
      isExact: () => this.ensemble?.isExact ?? true,
      acknowledged: () => this.#writer.acknowledged,
      epochEnds: () => {
        const own = this.ensemble?.disks().get(this.ensemble.describe().id)
        return (own?.terms ?? []).map(({ last }) => last).filter(last => counterOf(last) > 0)
      },
      rollLog: () => this.#log?.roll(),
      onChange: () => {
        this.#housekeeping.space.abandonWrites()
        this.#housekeeping.decideOnWrites()
      },
      putBackFiles: async () => {
        await putBackFiles?.()
        await this.#passwords.putBack()
      },
      onFatal,
    })
  }

  #standalone(recovery: RecoveryOptions, disk: StandaloneDisk): StandaloneLog {
    const { lastLogged, onFirst, records } = disk
    const options = { recovery, snapshots: this.snapshots, lastLogged, onFirst, records }
    return new StandaloneLog(
      {
        ...options,
        pipeline: () => this.pipeline,
        roleTasks: () => this.#roleTasks,
        openLog: (lastZxid, onDurable) => this.#openLog(lastZxid, onDurable),
      },
      disk.recovered.database.lastZxid,
    )
  }

  #makeEnsemble(quorum: QuorumConfig, recovery: RecoveryOptions, member: MemberDisk): Ensemble {
    const { network, random, system, timers } = this.#ports
    const { bufferBytes } = memoryShares(this.config, system.memory.limitBytes())
    const { restoredSessions } = member
    return new Ensemble({
      ...this.#ports,
      zab: {
        ...zabOptions(this.config, quorum, member.recovered.isMarkedNew, random),
        historyMostBytes: bufferBytes,
        ...omitUndefined({ lastCounter: this.#ports.lastCounter }),
      },
      state: durableStateOf(member),
      passwords: this.#passwords,
      onFatal: error => void this.#lostFiles.onFailure(error),
      observerMasterPort: quorum.observerMasterPort,
      mayHandOver: quorum.leader.autoHandOver,
      writingForMs: () => this.#log?.writingForMs ?? 0,
      moveClients: round => {
        const { moveClientsWhenSlow: moved } = quorum
        // Also close connections that have pending requests. On a slow member, a busy client always
        // has a request pending, so it would otherwise never be moved.
        const request = { ...round, exemptsOwners: moved !== 'all', closesBusy: true }
        if (moved !== 'none') void this.#shed(request)
      },
      freshId: () => randomEnsembleId(random),
      committed: quorum.membership,
      lastSeen: quorum.lastSeen ?? quorum.membership,
      network: network(quorum, {
        newDatabase: recovery.newDatabase,
        backlogBytes: () => this.pipeline.memory.backlogMaxBytes,
        isLogBehind: () => this.#isLogBehind(),
        replicate: handleChunk => this.pipeline.queue.replicate(handleChunk),
      }),
      metrics: this.metrics,
      onServe: role => {
        if (role === 'leader') {
          closeRestoredSessions(this.pipeline, restoredSessions)
          giveRootToUsers(this.pipeline)
        }
        this.#roleTasks.begin(role)
        this.snapshots.resume()
        recordLostAcls(this.pipeline, this.snapshots)
        // Snapshots start only now that the member serves. Before this point, its disk might have
        // turned out to belong to another ensemble, and such a disk must stay untouched.
        this.snapshots.startIfNeeded()
        timers.soon(() => this.#housekeeping.decideOnWrites())
        // The member may just have saved its old data in a `set-aside` folder before replacing that
        // data. Report such a folder at once, because an administrator who chose the wrong history
        // in a recovery needs it immediately.
        void this.#housekeeping.setAside.check()
      },
      onLooking: () => this.#roleTasks.end(),
      isLowOnSpace: () => this.#housekeeping.space.isShort,
      onSnapshotTurn: () => timers.soon(() => this.snapshots.startIfNeeded()),
    })
  }

  #isLogBehind(): boolean {
    const { backlogMaxBytes, unwrittenMaxBytes } = this.pipeline.memory
    if (this.pipeline.commits.isFull) return true
    if (this.ensemble?.isDiskBehind(backlogMaxBytes) === true) return true
    return (this.#log?.pendingBytes ?? 0) > unwrittenMaxBytes
  }

  #connectEnsemble(recovery: RecoveryOptions, ensemble: Ensemble, member: MemberDisk): DiskTasks {
    const { epochs, records } = member
    const { database, digestVerdict, lastZxid } = member.recovered
    const { committedConfig: committed, lastSeenConfig: lastSeen } = ensemble.describe()
    const tasks = new DiskTasks(
      {
        recovery,
        snapshots: this.snapshots,
        needed: this.#lostFiles.needed,
        openLog: (lastZxid, onDurable) => this.#openLog(lastZxid, onDurable),
        reclaimSpace: () => this.#reclaimSpace(),
        configs: new ConfigStore(this.#ports.configFiles, { committed, lastSeen }),
        events: ensemble,
        bufferBytes: this.pipeline.memory.shares.bufferBytes,
        storage: this.config.storage,
      },
      { database, lastLogged: lastZxid, epochs, records, isTreeWrong: digestVerdict === 'wrong' },
    )
    ensemble.connect(this.pipeline, tasks, this.selfChecks.exchange)
    return tasks
  }

  #openLog(lastZxid: Zxid, onDurable: (upTo: Zxid) => void): LogWriter {
    const { storage } = this.config
    const { disk, log } = this.#ports
    const { needed } = this.#lostFiles
    this.snapshots.logReopened(lastZxid)
    this.#log = new LogWriter({
      ...this.#ports,
      ...storage,
      disk: { openLog: (...args) => needed.openLog(...args), syncDir: dir => disk.syncDir(dir) },
      dir: this.#dirs.logs,
      lastZxid,
      mustNotBlock: () => this.snapshots.isWriting || this.#housekeeping.servesWithoutDisk,
      onDurable,
      onFailure: error => void this.#lostFiles.onFailure(error),
      reclaimSpace: () => this.#reclaimSpace(),
      onWrite: (durationMs, waitedMs, entries) => {
        countWrite(this.metrics, durationMs, waitedMs, entries)
        this.pipeline.slowRequests.logWritten(durationMs)
        this.ensemble?.delayMonitor.measurements.onLogWritten(durationMs)
        this.#housekeeping.slowDisk.onLogWritten(durationMs)
        if (durationMs <= storage.fsyncWarningThresholdMs) return
        this.pipeline.stats.fsyncThresholdExceedCount++
        // Don't blame the disk for a write that was slow because the whole process was paused.
        if (durationMs - this.#excusedMs(durationMs) <= storage.fsyncWarningThresholdMs / 2) return
        log.warn('slow write of the transaction log', { durationMs: Math.round(durationMs) })
      },
    })
    return this.#log
  }

  /** How much of a write to the transaction log can be explained by pauses of the process. */
  #excusedMs(durationMs: number): number {
    const pausedMs = this.#ports.pausedMs?.(durationMs) ?? 0
    return Math.max(pausedMs, this.ensemble?.delayMonitor.excusedWriteMs ?? 0)
  }

  get #hasOtherVoters(): boolean {
    return (
      this.ensemble !== undefined && votersOf(this.ensemble.describe().committedConfig).length > 1
    )
  }

  /**
   * Handles a full disk, and resolves to true if the write should be tried again. If this member is
   * the only voter, it first frees space by deleting its ballast file, so that it can serve for as
   * long as possible. That file exists only to reserve disk space.
   */
  async #reclaimSpace(): Promise<boolean> {
    const { ensemble } = this
    const { space } = this.#housekeeping
    if (this.#lostFiles.needed.loss !== undefined) return false
    if (!this.#hasOtherVoters && (await space.releaseBallast())) return true
    const hasSpace = space.waitForSpace()
    ensemble?.diskIsFull()
    return hasSpace
  }

  // ----------------------------------------------------------------------------------- stopping

  async #handOver(): Promise<void> {
    const { clock, log } = this.#ports
    const handOver = this.ensemble && FinalHandOver.begin(this.ensemble, log, clock.monotonicMs())
    if (handOver !== undefined) await this.#until(() => handOver.poll(clock.monotonicMs()))
  }

  /**
   * Polls until `isDone` returns true. Pending socket events are handled before each check. Use it
   * only for rare, short waits.
   */
  async #until(isDone: () => boolean, pollMs: number = POLL_MS): Promise<void> {
    const { timers } = this.#ports
    for (;;) {
      await new Promise<void>(resolve => timers.soon(resolve))
      if (isDone()) return
      await new Promise<void>(resolve => timers.after(pollMs, resolve))
    }
  }
}

/**
 * Records one write to the transaction log in the metrics that Apache uses for a flush of its sync
 * processor.
 */
function countWrite(metrics: Metrics, durationMs: number, waitedMs: number, entries: number): void {
  metrics.fsynctime.observe(durationMs)
  metrics.sync_processor_queue_and_flush_time_ms.observe(waitedMs)
  metrics.sync_processor_queue_flush_time_ms.observe(durationMs)
  metrics.sync_processor_batch_size.observe(entries)
  metrics.sync_processor_request_queued.value += entries
}
