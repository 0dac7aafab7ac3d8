import type { MemberRole } from '../../../lib/wire/config-string.ts'
import {
  booleanValue,
  both,
  choice,
  integerValue,
  type Key,
  membershipLine,
  optional,
  PORTS,
  property,
  signedInteger,
  text,
  zooCfg,
} from '../key.ts'

export class MembershipKeys {
  /**
   * A member: its addresses, role and client address. A secure client address may follow a second
   * `;`, and applies from the next start. Apache 3.9 and zkcluster 0.1 cannot read such a line.
   */
  servers: Key = zooCfg('server.N', membershipLine())
  /** Members of a group of a hierarchical quorum: `1:2:3`. */
  groups: Key = zooCfg('group.N', membershipLine())
  /** Weight of a member in its group. */
  weights: Key = zooCfg('weight.N', membershipLine())
  /** Version of the configuration, hexadecimal. */
  version: Key = zooCfg('version', membershipLine())
  /** Role of this member; the role in its server line wins. */
  peerType: Key<MemberRole> = zooCfg('peerType', choice('participant', ['participant', 'observer']))
  /** Fast leader election is the only one. */
  electionAlg: Key<string> = zooCfg('electionAlg', choice('3', ['3']))
}

class MultiAddressKeys {
  /** Server lines may have several addresses, joined by `|`. */
  enabled: Key<boolean> = both('multiAddress.enabled', booleanValue(false))
  /** How long one of several addresses may take to answer. */
  reachabilityCheckTimeoutMs: Key<number> = both(
    'multiAddress.reachabilityCheckTimeoutMs',
    integerValue(1000, 'ms', { min: 1 }),
  )
  /** Replace a connection if its address no longer answers and another one does. */
  reachabilityCheckEnabled: Key<boolean> = both(
    'multiAddress.reachabilityCheckEnabled',
    booleanValue(true),
  )
}

class ElectionKeys {
  /** Time to open a connection to another member; at least 1000. */
  // A smaller value was probably meant in seconds, and is too short for a DNS look-up and a TLS
  // handshake.
  connectTimeoutMs: Key<number> = property(
    'cnxTimeout',
    integerValue(5000, 'ms', { raiseTo: 1000 }),
  )
  /** Time for the first message of an election connection; -1: syncLimit. */
  handshakeTimeoutMs: Key<number> = property('quorumCnxnTimeoutMs', signedInteger(-1, 'ms'))
  /** TCP keep-alive on election connections. */
  tcpKeepAlive: Key<boolean> = property('tcpKeepAlive', booleanValue(false))
  /** Attempts to bind the election port, one per second; 0: unlimited. */
  portBindRetries: Key<number> = property('electionPortBindRetry', integerValue(3))
  /** First wait for votes; it doubles while none comes. */
  minNotificationIntervalMs: Key<number> = property(
    'fastleader.minNotificationInterval',
    integerValue(200, 'ms', { min: 1 }),
  )
  /**
   * Longest wait for votes. With 60000, as in Apache, members return later after a network
   * failure.
   */
  maxNotificationIntervalMs: Key<number> = property(
    'fastleader.maxNotificationInterval',
    integerValue(2000, 'ms', { min: 1 }),
  )
}

class LeaderKeys {
  /**
   * How long an elected leader waits for a quorum while other voters look for a leader; -1: one
   * or two ticks at first, longer after each attempt.
   */
  maxTimeToWaitForEpochMs: Key<number> = property(
    'leader.maxTimeToWaitForEpoch',
    signedInteger(-1, 'ms'),
  )
  /** Snapshots that are sent to learners at the same time. Further observers must retry. */
  maxConcurrentSnapSyncs: Key<number> = property(
    'leader.maxConcurrentSnapSyncs',
    integerValue(10, '', { min: 1 }),
  )
  /** Learners that get missing transactions at the same time. Further observers must retry. */
  maxConcurrentDiffSyncs: Key<number> = property(
    'leader.maxConcurrentDiffSyncs',
    integerValue(100, '', { min: 1 }),
  )
  /**
   * Under light load, followers that are not needed for a quorum get each write with its commit
   * and log it later, which saves CPU. `false`: all followers get it at once. Not a key of
   * Apache.
   */
  sparesFollowers: Key<boolean> = property('leader.sparesFollowers', booleanValue(true))
  /**
   * `ack_latency` measures every n-th transaction; 0: none. Followers that log later
   * (`leader.sparesFollowers`) are not measured.
   */
  ackTimedEvery: Key<number> = property('leader.ackLoggingFrequency', integerValue(1000))
  /** Learners always get a snapshot. For tests. */
  forceSnapshotSync: Key<boolean> = property('forceSnapshotSync', booleanValue(false))
}

class ObserverKeys {
  /** An observer keeps its role even if the configuration does not name it. Not a key of Apache. */
  isPinned: Key<boolean> = property('observer.pinned', booleanValue(false))
  /** Longest random wait of an observer after it has tried all observer masters. */
  reconnectDelayMs: Key<number> = property('observer.reconnectDelayMs', integerValue(0, 'ms'))
  /** Longest random wait of an observer before it looks for the leader again. */
  electionDelayMs: Key<number> = property('observer.election.DelayMs', integerValue(200, 'ms'))
}

/** Links between members, elections, synchronisation. */
export class QuorumKeys {
  /**
   * Time for a learner to connect and to synchronise; required. A long transfer may take longer
   * while it makes progress.
   */
  initLimitTicks: Key<number> = zooCfg('initLimit', integerValue(0, 'ticks'))
  /** How long members may be silent, and how far a learner may lag behind; required. */
  syncLimitTicks: Key<number> = zooCfg('syncLimit', integerValue(0, 'ticks'))
  /** Time for a learner to connect to the leader; 0: initLimit. */
  connectLimitTicks: Key<number> = zooCfg('connectToLearnerMasterLimit', integerValue(0, 'ticks'))
  /** Quorum and election ports listen on all addresses. */
  listenOnAllIps: Key<boolean> = zooCfg('quorumListenOnAllIPs', booleanValue(false))
  /** File with the server, group and weight lines; zoo.cfg then has none. */
  dynamicConfigPath: Key<string | undefined> = zooCfg('dynamicConfigFile', optional('path'))
  /**
   * File whose first character, 1, lets one of exactly two voters continue without the other. It
   * can lose acknowledged writes: see [two voters and an oracle](ensemble.md).
   */
  oraclePath: Key<string | undefined> = zooCfg('oraclePath', optional('path'))
  multiAddress: MultiAddressKeys = new MultiAddressKeys()
  election: ElectionKeys = new ElectionKeys()
  leader: LeaderKeys = new LeaderKeys()
  /**
   * Compress synchronisation between members of zkcluster. `auto`: snapshots, and transactions
   * on links below about 200 Mbit/s. Not a key of Apache.
   */
  compression: Key<'auto' | 'always' | 'never'> = property(
    'quorum.compression',
    choice('auto', ['auto', 'always', 'never']),
  )
  /** Followers accept observers on this port; 0: off. */
  observerMasterPort: Key<number> = zooCfg('observerMasterPort', integerValue(0, '', PORTS))
  observer: ObserverKeys = new ObserverKeys()
}

export class QuorumTlsKeys {
  /** TLS between members. */
  enabled: Key<boolean> = zooCfg('sslQuorum', booleanValue(false))
  /** Quorum and election ports accept TLS and plaintext. */
  portUnification: Key<boolean> = zooCfg('portUnification', booleanValue(false))
}

export class QuorumSaslKeys {
  /** SASL between members. */
  enabled: Key<boolean> = zooCfg('quorum.auth.enableSasl', booleanValue(false))
  /** Refuse members that do not authenticate; needs learnerRequireSasl. */
  serverRequired: Key<boolean> = zooCfg('quorum.auth.serverRequireSasl', booleanValue(false))
  /** Authenticate to other members; needs enableSasl. */
  learnerRequired: Key<boolean> = zooCfg('quorum.auth.learnerRequireSasl', booleanValue(false))
  /** Kerberos principal of the other members. `_HOST` stands for the host of their server line. */
  servicePrincipal: Key<string> = zooCfg(
    'quorum.auth.kerberos.servicePrincipal',
    text('zkquorum/localhost'),
  )
  /** Kerberos principals of members have the canonical names of the hosts, from reverse DNS. */
  canonicalizesHosts: Key<boolean> = property('kerberos.canonicalizeHostNames', booleanValue(false))
}

/** Sections of the JAAS file. */
export class QuorumSectionKeys {
  /** Section of the JAAS file for accepting members. */
  server: Key<string> = zooCfg('quorum.auth.server.saslLoginContext', text('QuorumServer'))
  /** Section of the JAAS file for connecting members. */
  learner: Key<string> = zooCfg('quorum.auth.learner.saslLoginContext', text('QuorumLearner'))
}
