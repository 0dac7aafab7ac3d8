/** Derives the options of a member's parts from its configuration. */

import type { Crc32, Hash, Random } from '../../lib/base/ports.ts'
import type { GssAcceptor } from '../../lib/kerberos/ports.ts'
import { votersOf } from '../../lib/wire/config-string.ts'
import { ProtocolFeature } from '../../lib/wire/records/quorum.ts'
import type { CertificateLogins } from '../auth/certificate-logins.ts'
import { ClientSasl, type PasswordOf } from '../auth/sasl.ts'
import { AuthSchemes, saslScheme } from '../auth/schemes.ts'
import type { AllowedSubtreesLookup } from '../auth/subtrees.ts'
import { x509Scheme } from '../auth/x509.ts'
import type { Config, QuorumConfig } from '../config/config.ts'
import type { DataDirs } from '../storage/file-names.ts'
import type { RecoveryOptions } from '../storage/recovery/recovery.ts'
import { Database } from '../tree/database.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from '../zab/options.ts'
import { writeConfigZnode } from './consensus/config-in-force.ts'

export function newDatabase(config: Config, hashSeed: number, crc32: Crc32 | undefined): Database {
  return new Database({
    extendedTypes: config.features.extendedTypes,
    emulate353: config.features.emulate353TtlNodes,
    digestEnabled: config.storage.digestEnabled,
    hashSeed,
    crc32,
  })
}

/** What is needed to check the logins of clients. */
export interface LoginPorts {
  readonly hash: Hash
  /**
   * Looks up the password of a SASL user. Set it if passwords can change while the member runs. By
   * default, the passwords in the configuration are used.
   */
  readonly passwordOf?: PasswordOf | undefined
  /**
   * Looks up the subtrees that a user is restricted to. Set it if those restrictions can change
   * while the member runs.
   */
  readonly subtreesOf?: AllowedSubtreesLookup | undefined
  /** Returns the users of certificates, if they can change while the member runs. */
  readonly currentCertificates?: (() => CertificateLogins) | undefined
  /** The member's Kerberos keys, if the configuration names some for clients. */
  readonly acceptor?: GssAcceptor | undefined
}

export function buildAuthSchemes(
  config: Config,
  { hash, passwordOf, subtreesOf, currentCertificates, acceptor }: LoginPorts,
): AuthSchemes {
  const { digest, sasl, x509, ensembleNames, hasEnsembleScheme, skipAcl, fipsMode } = config.auth
  const { users } = sasl
  const { rules, removesHost, removesRealm } = config.auth.kerberos
  const schemes = new AuthSchemes({
    hash,
    digestEnabled: digest.enabled,
    digestAlgorithm: digest.algorithm,
    superDigest: digest.superDigest?.reveal(),
    ensembleNames: hasEnsembleScheme ? ensembleNames : undefined,
    skipAcl,
    sasl:
      (users ?? acceptor) &&
      new ClientSasl({
        ...sasl,
        hash,
        kerberos: acceptor && { acceptor, naming: { rules, removesHost, removesRealm } },
        isFipsMode: fipsMode,
        passwordOf: passwordOf ?? (user => users?.get(user)?.reveal()),
        subtreesOf: subtreesOf ?? (user => sasl.subtrees.get(user)),
        currentCertificates: currentCertificates ?? (() => sasl.certificates),
      }),
  })
  if (sasl.isInAcls) schemes.add(saslScheme(sasl.letAnySaslUserDoX))
  if (x509.isServed) schemes.add(x509Scheme(x509.superUser))
  return schemes
}

const HASH_SEED_BELOW: number = 2 ** 31 - 1

/** The interfaces that are needed to load the database from disk. */
type RecoveryPorts = Pick<RecoveryOptions, 'disk' | 'compression' | 'timers' | 'clock' | 'log'> & {
  readonly random: Random
  readonly crc32?: Crc32
}

/** Checks whether the configuration that this member started with has any other voter. */
export function hasOtherVoters({ quorum }: Config): boolean {
  return (
    quorum !== undefined && votersOf(quorum.membership).some(({ id }) => id !== quorum.serverId)
  )
}

export function recoveryOptions(
  config: Config,
  ports: RecoveryPorts,
  dirs: DataDirs,
): RecoveryOptions {
  const seed = ports.random.int(HASH_SEED_BELOW)
  const { storage, quorum } = config
  return {
    disk: ports.disk,
    dirs,
    compression: ports.compression,
    timers: ports.timers,
    clock: ports.clock,
    log: ports.log,
    newDatabase: () => newDatabase(config, seed, ports.crc32),
    // Write the configuration into `/zookeeper/config` of a new database, so that it is in the
    // first snapshot. This is for an Apache server that may later start on this directory, because
    // Apache serves that znode as it finds it in the snapshot.
    onNew: database => quorum && writeConfigZnode(database, quorum.membership, ports.clock),
    createDirs: storage.createDataDir,
    // A standalone server always accepts an empty directory, because there is no other member that
    // could have its data.
    autocreate: quorum === undefined || storage.createDatabase,
    hasOthers: hasOtherVoters(config),
    trustEmptySnapshot: storage.trustEmptySnapshot,
    snapshotMethod: storage.snapshotCompression || 'plain',
  }
}

const LONGEST_TIMER_MS: number = 2 ** 31 - 1
const COMPRESSED_TRANSFERS = ProtocolFeature.compressedSnap | ProtocolFeature.compressedDiff

export function zabOptions(
  config: Config,
  quorum: QuorumConfig,
  isEmptyTrusted: boolean,
  random: Random,
): ZabOptions {
  const epochWaitMs = quorum.leader.maxTimeToWaitForEpochMs
  return {
    ...DEFAULT_ZAB_OPTIONS,
    me: quorum.serverId,
    tickTimeMs: config.tickTimeMs,
    initLimitTicks: quorum.initLimitTicks,
    syncLimitTicks: quorum.syncLimitTicks,
    connectLimitTicks: quorum.connectLimitTicks,
    leaderTimeoutMs: leaderTimeoutMs(config.tickTimeMs, quorum.leader.timeoutMs),
    epochWaitMs: epochWaitMs < 0 ? undefined : epochWaitMs,
    minNotificationMs: quorum.election.minNotificationIntervalMs,
    maxNotificationMs: quorum.election.maxNotificationIntervalMs,
    isReconfigEnabled: config.features.reconfigEnabled,
    historyCount: config.storage.commitLogCount,
    isLogSynced: config.storage.snapshotSizeFactor >= 0,
    ...(quorum.leader.sparesFollowers ? {} : { deferAfterCommits: 0 }),
    ackTimedEvery: quorum.leader.ackTimedEvery,
    features:
      DEFAULT_ZAB_OPTIONS.features & (quorum.compression === 'never' ? ~COMPRESSED_TRANSFERS : -1),
    isSnapshotForced: quorum.leader.forceSnapshotSync,
    snapSyncsMax: quorum.leader.maxConcurrentSnapSyncs,
    diffSyncsMax: quorum.leader.maxConcurrentDiffSyncs,
    isEmptyTrusted,
    ...(quorum.awaitsAllVoters === true ? { emptyWaitMs: LONGEST_TIMER_MS } : {}),
    isPinnedObserver: quorum.observer.isPinned,
    observerElectionDelayMs: quorum.observer.electionDelayMs,
    observerReconnectDelayMs: quorum.observer.reconnectDelayMs,
    hasObserverMasters: quorum.observerMasterPort > 0,
    hasOracle: quorum.oraclePath !== undefined,
    hasReadOnlyMode: config.features.readOnlyMode,
    freshId: randomEnsembleId(random),
  }
}

/**
 * The minimum value of `leader.timeoutMs`. It doesn't depend on the tick time, because even a
 * healthy process can pause for several hundred milliseconds.
 */
const LEADER_TIMEOUT_LEAST_MS = 1000

export function leaderTimeoutMs(tickTimeMs: number, configuredMs: number): number {
  if (configuredMs === 0) return 0
  return Math.max(configuredMs < 0 ? 2 * tickTimeMs : configuredMs, LEADER_TIMEOUT_LEAST_MS)
}

/**
 * Returns a random ensemble id of 62 bits, with the two lowest bits set. The lowest bit marks an id
 * as final, meaning that no later leader may choose another id. The second-lowest bit is set so
 * that the id is never 0, even when the lowest bit is cleared.
 */
export function randomEnsembleId(random: Random): bigint {
  const half = 2 ** 31
  return (BigInt(random.int(half)) << 31n) | BigInt(random.int(half)) | 3n
}
