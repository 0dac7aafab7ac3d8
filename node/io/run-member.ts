/** Runs a member in this process: opens its data and its ports, and stops it on a signal. */

import { statSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type AuditRecorder, NO_AUDIT } from '../../lib/base/audit.ts'
import { withSourceLines } from '../../lib/base/io/source-lines.ts'
import { nameSystemError } from '../../lib/base/io/system-errors.ts'
import { LineLog, parseLogLevel } from '../../lib/base/line-log.ts'
import type { Log, LogLevel } from '../../lib/base/ports.ts'
import { LOAD_SAMPLE_MS } from '../admin/load-meter.ts'
import { TREND_SAMPLE_MS } from '../admin/trend.ts'
import type { Config } from '../config/config.ts'
import { memoryShares } from '../config/memory.ts'
import { openConfigFiles } from '../member/consensus/config-files.ts'
import { hasOtherVoters } from '../member/options.ts'
import { closeRemovedUsers } from '../pipeline/security/auth-requests.ts'
import { closeRevokedCertificates } from '../pipeline/security/certificate-users.ts'
import { updateConfinements } from '../pipeline/security/confinement.ts'
import { Server } from '../server.ts'
import { remedyFor } from '../storage/error-reactions.ts'
import { dataDirs } from '../storage/file-names.ts'
import { adviceForStorageError, StorageError } from '../storage/storage-error.ts'
import { memberTimers, systemClock, systemLoop, systemRandom } from './clock.ts'
import { connectCommand } from './dev/connect-command.ts'
import { configDisk } from './disk/config-disk.ts'
import { DirectoryLocks } from './disk/directory-lock.ts'
import { diskSpace } from './disk/disk-space.ts'
import { FileDisk } from './disk/file-disk.ts'
import { zlibCompression } from './disk/gzip.ts'
import { fileOracle } from './disk/oracle-file.ts'
import { StartFiles } from './disk/start-files.ts'
import { TreeLimitsFile } from './disk/tree-limits-file.ts'
import { systemCrc32, systemHash } from './hash.ts'
import type { PodFacts } from './http/health-pages.ts'
import { newSecret, publishSecret } from './http/secret-files.ts'
import { signalReadiness } from './image/readiness.ts'
import type { MemberKerberos } from './kerberos/load.ts'
import { foreignAddressAdvice } from './links/link-listener.ts'
import { MemberNetwork } from './links/member-network.ts'
import {
  checkMetricsPort,
  type Listeners,
  listenToClients,
  listenToHttp,
  listenToSecureClients,
  type OpenMember,
} from './listening.ts'
import { AuditFile, AuditLog, LoggedAudit } from './log/audit-log.ts'
import { lineWriter, standardOutput, writesToJournal } from './log/log-output.ts'
import { RecentLog } from './log/recent-log.ts'
import { IP_STACK } from './net/member-lookup.ts'
import { followOwnServerLine, type MovingPort } from './net/moving-port.ts'
import { cpuTimes } from './process/cpu-times.ts'
import {
  EXIT_DATA_DIR,
  EXIT_ELECTION_PORT,
  EXIT_INVALID,
  EXIT_RESTART,
  EXIT_STORAGE,
  EXIT_UNEXPECTED,
} from './process/exit-codes.ts'
import { collectAfterDeletions, makeFullGcRarer } from './process/full-collections.ts'
import { onHangUp } from './process/hang-up.ts'
import { HotSettings } from './process/hot-settings.ts'
import type { MemberSettings } from './process/member-config.ts'
import { memberKerberos, memberSecurity } from './process/member-security.ts'
import { memoryOfProcess, monitorMemory } from './process/memory-monitor.ts'
import { memoryUsage } from './process/memory-usage.ts'
import { maxMemoryBytes } from './process/process-memory.ts'
import { type CurrentLogins, watchSaslUsers } from './process/sasl-user-file.ts'
import { startSelfReport } from './process/self-report.ts'
import { reportStarted } from './process/service-manager.ts'
import { systemInfo, userName } from './process/system-info.ts'
import type { MemberSecurity } from './tls/member-tls.ts'
import { describeToWatchdog } from './watchdog/description.ts'
import { Watchdog } from './watchdog/watchdog.ts'

/** The version in the answers to `srvr` and similar commands. */
const PROTOCOL_VERSION = '3.9.6'

/**
 * How long a stopping pod stays up after closing its ports. Its clients reconnect at once, and
 * kube-proxy still routes some of them to the stopping pod. While the pod exists, these connections
 * are refused, so the clients try again. If the pod were already gone, they would get no answer at
 * all. A client that knows only the Service's address would then wait for its whole session
 * timeout.
 */
const POD_STAYS_MS = 3000

const FOREIGN: ReadonlySet<string> = new Set(['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN'])

export async function runMember(settings: MemberSettings, version: string): Promise<void> {
  const { config, isLaptop } = settings
  const recentLog = new RecentLog()
  const log = makeLog(recentLog)
  stopOnMistakes(log)
  log.info('starting', { version, node: process.versions.node, config: config.configPath })
  IP_STACK.isIpv4Only = config.features.isIpv4Only
  for (const warning of config.warnings) log.warn('configuration', { warning })
  if (settings.logLevel !== undefined) log.setLevel(settings.logLevel)
  // Install the signal handlers before loading the data, which may take long. The kernel drops a
  // signal if the first process of a container has no handler for it, so a request to stop would be
  // lost.
  let stop = (): void => {
    log.info('stopped before it served')
    process.exit(0)
  }
  process.on('SIGTERM', () => stop())
  process.on('SIGINT', () => stop())
  onHangUp(() => stop())
  // `zkServer.sh restart` sends this signal if systemd runs the member. The member exits with
  // EXIT_RESTART, so that systemd starts it again.
  process.on('SIGUSR2', () => {
    process.once('exit', code => (process.exitCode = code || EXIT_RESTART))
    stop()
  })
  const watchdog = new Watchdog(config.features.watchdogTimeoutMs, recentLog, log)
  watchdog.start(log.isDebugging)
  // Administrators send SIGQUIT (`kill -3`) to
  // make a Java server print its threads, and expect the server to continue. Without a handler for
  // SIGUSR1, Node.js would open its debugger to every user of this machine.
  for (const signal of ['SIGQUIT', 'SIGUSR1']) {
    process.on(signal, () => {
      log.info('alive', { ...memoryUsage() })
      watchdog.logStack()
    })
  }
  // A member that was launched by `npm start` stops when that parent process ends, for whatever
  // reason.
  process.once('disconnect', () => stop())
  for (const memory of memoryOfProcess()) monitorMemory(memory, memberTimers, log)
  const locks = new DirectoryLocks()
  await takeDirectories(locks, config, log)
  const { audit, closeAudit } = makeAudit(config, log)
  const files = await openConfigFiles(config, configDisk, log).catch((error: unknown) =>
    endWithoutData(error, config, log),
  )
  const security = await secure(config, log)
  const kerberos = await kerberosOf(config, log)
  const me = config.quorum?.serverId
  let clients: MovingPort | undefined
  const logins = watchSaslUsers(config, memberTimers, log)
  let network: MemberNetwork | undefined
  const onLoaded = makeFullGcRarer(memoryShares(config, maxMemoryBytes()).limitBytes, memberTimers)
  const disk = new FileDisk(config.storage)
  const startFiles = new StartFiles(config, settings.pod !== undefined)
  await startFiles.remember()
  const server = await Server.open(config, {
    disk,
    putBackFiles: () => startFiles.putBack(disk),
    compression: zlibCompression,
    clock: systemClock,
    timers: memberTimers,
    loop: systemLoop,
    pausedMs: withinMs => watchdog.pausedMs(withinMs),
    random: systemRandom,
    hash: systemHash,
    crc32: systemCrc32,
    log,
    audit,
    system: systemInfo(versionText(version), level => log.setLevel(level)),
    network: (quorum, memory) =>
      (network = new MemberNetwork(
        config,
        quorum,
        security.links,
        memory,
        log,
        kerberos?.links,
        logins.ofMembers,
      )),
    configFiles: {
      writeNext: membership => files.writeNext(membership),
      activate: async (membership, next) => {
        if (clients !== undefined && me !== undefined) followOwnServerLine(clients, membership, me)
        await files.activate(membership, next)
        await startFiles.remember()
      },
    },
    treeLimits: new TreeLimitsFile(config.dataDir, log),
    askOracle: oracleOf(config),
    passwordOf: logins.passwordOf,
    subtreesOf: logins.subtreesOf,
    currentCertificates: logins.currentCertificates,
    acceptor: kerberos?.clients,
    onFatal: error => {
      const advice = error.kind === 'io' ? remedyFor(error) : undefined
      log.error('storage failed, the member stops', { error: error.message, advice })
      process.exit(EXIT_STORAGE)
    },
  }).catch((error: unknown) => endWithoutData(error, config, log))
  onLoaded()
  collectAfterDeletions(() => server.pipeline.database.tree.footprintBytes, memberTimers, log)
  server.view.certificate = security.certificate
  logins.onChange(users => {
    closeRemovedUsers(server.pipeline, user => users.has(user))
    closeRevokedCertificates(server.pipeline)
    updateConfinements(server.pipeline)
  })
  memberTimers.every(TREND_SAMPLE_MS, () => server.view.sampleGrowth())
  memberTimers.every(LOAD_SAMPLE_MS, () =>
    server.view.loadMeter.sample(cpuTimes(), systemClock.monotonicMs()),
  )
  // Lock again, because some directories have only just been created.
  await takeDirectories(locks, config, log)
  startSelfReport(server, network)
  const adminSecret = newSecret()
  const member = { config, isLaptop, server, security, log, recentLog, adminSecret }
  clients = await listenToClients(member)
  const secureClients = await listenToSecureClients(member)
  await checkMetricsPort(member)
  try {
    await server.serve()
  } catch (error) {
    if (error instanceof StorageError) {
      log.error('the member cannot recover', { error: error.message })
      process.exit(EXIT_DATA_DIR)
    }
    const isForeign = isSystemError(error) && FOREIGN.has(error.code ?? '')
    const isUnresolved = isForeign && error.code !== 'EADDRNOTAVAIL'
    const ofName = isUnresolved ? 'check that name and its DNS record. Then ' : ''
    const advice = isForeign ? `${ofName}${foreignAddressAdvice(me)}` : undefined
    log.error('the election port cannot be bound', { error: String(error), advice })
    process.exit(EXIT_ELECTION_PORT)
  }
  const { probesOf } = await import('./self-check/probes.ts')
  server.selfChecks.start(
    probesOf({ settings, server, security, kerberos, passwords: logins.ofMembers }),
  )
  // Start the HTTP servers after the client ports are open. Loading the HTTP code takes longer than
  // loading everything that clients need, so it would keep clients waiting.
  const http = await listenToHttp(member, podFacts(settings, server, logins, network, log))
  const listeners: Listeners = { clients, secureClients, ...http }
  if (http.adminPort !== undefined) {
    publishSecret(adminSecret, http.adminPort, config.dataDir, log)
    describeToWatchdog(watchdog, server, adminSecret)
  }
  audit.record({ operation: 'serverStart', result: 'success' })
  stop = () => {
    stop = () => {}
    audit.record({ operation: 'serverStop', result: 'invoked' })
    const isBehindService = settings.pod !== undefined && 'KUBERNETES_SERVICE_HOST' in process.env
    Promise.all([
      finish(member, listeners, closeAudit),
      isBehindService && pause(POD_STAYS_MS),
    ]).then(
      () => process.exit(0),
      (error: unknown) => {
        log.error('stopping failed', { error: String(error) })
        process.exit(EXIT_UNEXPECTED)
      },
    )
  }
  announce(member, listeners)
  if (settings.pod === undefined) signalReadiness(member, listeners)
  reportStarted(log)
}

/** Stops the member and logs the reason when an invariant is violated. */
function stopOnMistakes(log: Log): void {
  process.on('uncaughtException', error => {
    const stack = withSourceLines(error.stack ?? '')
    log.error('internal error, the member stops', { error: error.message, stack })
    process.exit(EXIT_UNEXPECTED)
  })
}

function makeLog(recentLog: RecentLog): LineLog {
  const wanted = process.env['ZK_LOG_LEVEL'] || 'info'
  const level = parseLogLevel(wanted)
  const log: LineLog = new LineLog({
    level: level ?? 'info',
    isTerminal: process.stdout.isTTY,
    isJournal: writesToJournal(),
    write: lineWriter(standardOutput(), lines => log.warn('log lines were lost', { lines })),
    keep: (lineLevel, line) => recentLog.add(lineLevel, line),
    wallMs: () => Date.now(),
    facts: {},
  })
  if (level === undefined) {
    log.warn('ZK_LOG_LEVEL is none of trace, debug, info, warn and error', { wanted })
  }
  return log
}

/**
 * Returns what the AdminServer's page /pod reports. A member in a pod reloads some settings
 * while it runs, and that page shows the values that are in force.
 */
function podFacts(
  { pod, config }: MemberSettings,
  server: Server,
  logins: CurrentLogins,
  network: MemberNetwork | undefined,
  log: LineLog,
): PodFacts | undefined {
  if (pod === undefined) return undefined
  const targets = {
    setLogLevel: (level: LogLevel): void => log.setLevel(level),
    setFourLetterWords: (words: string): void => server.allowFourLetterWords(words),
  }
  const settings = new HotSettings(pod.settingsPath, targets, log)
  settings.watch(memberTimers)
  const { snapshots, logs } = dataDirs(config.dataDir, config.dataLogDir)
  const facts = {
    id: pod.id,
    settings: () => settings.hash,
    loginRevision: logins.revision,
    space: () => diskSpace(snapshots, logs),
  }
  if (pod.migrating === undefined || network === undefined) return facts
  const { election } = network
  const ask = (): void => election.askToCall(host => !host.endsWith(`.${pod.migrating}`))
  ask()
  memberTimers.every(ASK_TO_CALL_MS, ask)
  const migration = (): object => ({
    calledBy: [...election.callers],
    hasComparedDigests: server.view.hasComparedDigests(),
  })
  return { ...facts, migration }
}

/**
 * During a migration, a new member asks the old members to connect to it, in order to test whether
 * they can reach it. This is the interval between those requests. An old member logs a warning each
 * time it fails to connect.
 */
const ASK_TO_CALL_MS = 10_000

/** The size and number of audit log files, as in Apache's example configuration. */
const AUDIT_FILE_BYTES_MAX = 10_000_000
const AUDIT_FILES_KEPT = 10

function makeAudit(
  { audit: { enabled, path } }: Config,
  log: LineLog,
): { readonly audit: AuditRecorder; readonly closeAudit: () => Promise<void> } {
  const done = (): Promise<void> => Promise.resolve()
  if (!enabled) return { audit: NO_AUDIT, closeAudit: done }
  if (path === undefined) return { audit: new LoggedAudit(log, userName()), closeAudit: done }
  const file = new AuditFile({
    path,
    sizeBytesMax: AUDIT_FILE_BYTES_MAX,
    backupCount: AUDIT_FILES_KEPT,
    log,
  })
  return { audit: new AuditLog(systemClock, file, userName()), closeAudit: () => file.close() }
}

async function takeDirectories(
  locks: DirectoryLocks,
  { dataDir, dataLogDir }: Config,
  log: Log,
): Promise<void> {
  const taken = await locks.take([dataDir, dataLogDir])
  if (taken === undefined) return
  log.error('another process uses the data directory', { ...taken })
  process.exit(EXIT_DATA_DIR)
}

function endWithoutData(error: unknown, config: Config, log: Log): never {
  if (error instanceof StorageError) {
    const advice = adviceForStorageError(error, hasOtherVoters(config))
    log.error('the data directory cannot be loaded', { error: error.message, advice })
    const isUnusable = error.kind === 'io' || error.kind === 'misplaced'
    process.exit(isUnusable ? EXIT_DATA_DIR : EXIT_UNEXPECTED)
  }
  if (!isSystemError(error)) throw error
  const { message } = nameSystemError(error)
  log.error('the data directory is not accessible', { error: message, advice: remedyFor(error) })
  process.exit(EXIT_DATA_DIR)
}

async function secure(config: Config, log: Log): Promise<MemberSecurity> {
  try {
    return await memberSecurity(config, log)
  } catch (error) {
    log.error('TLS cannot be used', { error: String(error) })
    process.exit(EXIT_INVALID)
  }
}

async function kerberosOf(config: Config, log: Log): Promise<MemberKerberos | undefined> {
  try {
    return await memberKerberos(config, log)
  } catch (error) {
    log.error('Kerberos cannot be used', { error: (error as Error).message })
    process.exit(EXIT_INVALID)
  }
}

function oracleOf({ quorum, tickTimeMs }: Config): () => Promise<boolean> {
  if (quorum?.oraclePath === undefined) return () => Promise.resolve(false)
  return fileOracle(quorum.oraclePath, memberTimers, tickTimeMs / 2)
}

/**
 * A hash of the source code. tools/bundle.ts defines this constant, so it doesn't exist when the
 * sources are run without bundling.
 */
declare const ZKCLUSTER_BUILD: string | undefined

/**
 * Returns the version in the format `3.9.6-zkcluster-<version>-<build>, built on yyyy-MM-dd HH:mm UTC`.
 * Monitoring tools parse this format, and some allow only letters, digits, dots and hyphens before
 * the comma.
 */
function versionText(version: string): string {
  const built = statSync(fileURLToPath(import.meta.url)).mtime.toISOString()
  const build = typeof ZKCLUSTER_BUILD === 'string' ? `-${ZKCLUSTER_BUILD}` : ''
  return `${PROTOCOL_VERSION}-zkcluster-${version}${build}, built on ${built.slice(0, 16).replace('T', ' ')} UTC`
}

function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && typeof (error as NodeJS.ErrnoException).code === 'string'
}

function announce({ isLaptop, config, server, log }: OpenMember, listeners: Listeners): void {
  const port = listeners.clients?.port
  // A member of an ensemble can't serve clients until it has a role. So it logs `listening` now,
  // and `serving` later.
  log.info(config.quorum === undefined ? 'serving' : 'listening', {
    clientPort: port,
    secureClientPort: listeners.secureClients?.port,
    adminPort: listeners.adminPort,
    metricsPort: listeners.metricsPort,
    zxid: server.pipeline.database.lastZxid,
    startMs: Math.round(performance.now()),
  })
  if (!isLaptop) return
  process.stdout.write(
    [
      '',
      `  ZooKeeper is serving on 127.0.0.1:${port}, its data is in ${config.dataDir}`,
      `  connect:  ${connectCommand(`127.0.0.1:${port}`)}`,
      `  look:     http://127.0.0.1:${listeners.adminPort}/dashboard/`,
      `  admin:    http://127.0.0.1:${listeners.adminPort}/commands`,
      `  metrics:  http://127.0.0.1:${listeners.metricsPort}/metrics`,
      '  stop:     Ctrl-C',
      '',
      '',
    ].join('\n'),
  )
}

async function finish(
  { server, log }: OpenMember,
  listeners: Listeners,
  closeAudit: () => Promise<void>,
): Promise<void> {
  log.info('stopping')
  listeners.clients?.stopAccepting()
  listeners.secureClients?.stopAccepting()
  await server.stop()
  await listeners.clients?.drained()
  await listeners.secureClients?.drained()
  for (const running of listeners.http) await running.close()
  await closeAudit()
  log.info('stopped', { zxid: server.pipeline.database.lastZxid })
}
