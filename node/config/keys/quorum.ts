import type { MemberRole } from '../../../lib/wire/config-string.ts'
import {
  booleanValue,
  both,
  choice,
  integerValue,
  type Key,
  membershipLine,
  optional,
  optionalInteger,
  PORTS,
  property,
  signedInteger,
  text,
  zooCfg,
} from '../key.ts'

export class MembershipKeys {
  /**
   * A member's addresses, role and client address. A secure client address may follow a second `;`,
   * and applies from the next start. Apache 3.9 and zkcluster 0.1 cannot read lines with a secure
   * address.
   */
  servers: Key = zooCfg('server.N', membershipLine())
  /** Members of one group in a hierarchical quorum, such as `1:2:3`. */
  groups: Key = zooCfg('group.N', membershipLine())
  /** Weight of a member in its group. */
  weights: Key = zooCfg('weight.N', membershipLine())
  /** Version of the configuration, in hexadecimal. */
  version: Key = zooCfg('version', membershipLine())
  /** Role of this member. Its `server.N` line takes precedence. */
  peerType: Key<MemberRole> = zooCfg('peerType', choice('participant', ['participant', 'observer']))
  /** Only fast leader election is supported. */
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
  /** Timeout for connecting to another member. The minimum is 1000. */
  // A smaller value was probably meant in seconds, and is too short for a DNS look-up and a TLS
  // handshake.
  connectTimeoutMs: Key<number> = property(
    'cnxTimeout',
    integerValue(5000, 'ms', { raiseTo: 1000 }),
  )
  /** Timeout for the first message on an election connection. -1 uses syncLimit. */
  handshakeTimeoutMs: Key<number> = property('quorumCnxnTimeoutMs', signedInteger(-1, 'ms'))
  /** Enable TCP keep-alive on election connections. */
  tcpKeepAlive: Key<boolean> = property('tcpKeepAlive', booleanValue(false))
  /** Number of attempts to bind the election port, one per second. 0 means no limit. */
  portBindRetries: Key<number> = property('electionPortBindRetry', integerValue(3))
  /** Initial time to wait for votes. It doubles whenever no vote arrives. */
  minNotificationIntervalMs: Key<number> = property(
    'fastleader.minNotificationInterval',
    integerValue(200, 'ms', { min: 1 }),
  )
  /**
   * Maximum time to wait for votes. With Apache's 60000, members take longer to rejoin after a
   * network failure.
   */
  maxNotificationIntervalMs: Key<number> = property(
    'fastleader.maxNotificationInterval',
    integerValue(2000, 'ms', { min: 1 }),
  )
}

class LeaderKeys {
  /**
   * How long a leader may be silent before a majority of the voters replaces it, whether its
   * machine is gone or its process is frozen. The default is two ticks, and the minimum is 1000.
   * With 0, members wait for `initLimit` and `syncLimit` as Apache does, and may elect a broken
   * member again and again. Specific to zkcluster.
   */
  timeoutMs: Key<number | undefined> = both('leader.timeoutMs', optionalInteger('ms', { min: 0 }))
  /**
   * How long an elected leader waits for a quorum while other voters look for a leader. With -1, it
   * waits one or two ticks at first, and longer after each attempt.
   */
  maxTimeToWaitForEpochMs: Key<number> = property(
    'leader.maxTimeToWaitForEpoch',
    signedInteger(-1, 'ms'),
  )
  /** How many learners may receive a snapshot at once. Additional observers must retry. */
  maxConcurrentSnapSyncs: Key<number> = property(
    'leader.maxConcurrentSnapSyncs',
    integerValue(10, '', { min: 1 }),
  )
  /**
   * How many learners may receive missing transactions at once. Additional observers must retry.
   */
  maxConcurrentDiffSyncs: Key<number> = property(
    'leader.maxConcurrentDiffSyncs',
    integerValue(100, '', { min: 1 }),
  )
  /**
   * Under light load, followers that are not needed for a quorum get each write with its commit and
   * log it later, which saves CPU. With `false`, all followers get each write immediately. Specific
   * to zkcluster.
   */
  sparesFollowers: Key<boolean> = property('leader.sparesFollowers', booleanValue(true))
  /**
   * Measure `ack_latency` on every nth transaction. 0 disables this. Followers that log later
   * (`leader.sparesFollowers`) are not measured.
   */
  ackTimedEvery: Key<number> = property('leader.ackLoggingFrequency', integerValue(1000))
  /** Always send learners a snapshot. Intended for tests. */
  forceSnapshotSync: Key<boolean> = property('forceSnapshotSync', booleanValue(false))
}

class ObserverKeys {
  /**
   * An observer keeps its role even if the configuration does not name it. Specific to zkcluster.
   */
  isPinned: Key<boolean> = property('observer.pinned', booleanValue(false))
  /** Maximum random delay after an observer has tried all observer masters. */
  reconnectDelayMs: Key<number> = property('observer.reconnectDelayMs', integerValue(0, 'ms'))
  /** Maximum random delay before an observer looks for the leader again. */
  electionDelayMs: Key<number> = property('observer.election.DelayMs', integerValue(200, 'ms'))
}

/** Links between members, elections, synchronisation. */
export class QuorumKeys {
  /**
   * How long a learner may take to connect and synchronise. A transfer may take longer while it
   * makes progress. Required in an ensemble.
   */
  initLimitTicks: Key<number> = zooCfg('initLimit', integerValue(0, 'ticks'))
  /**
   * How long members may be silent, and how far a learner may lag behind. Required in an ensemble.
   */
  syncLimitTicks: Key<number> = zooCfg('syncLimit', integerValue(0, 'ticks'))
  /** Timeout for a learner to connect to the leader. 0 uses initLimit. */
  connectLimitTicks: Key<number> = zooCfg('connectToLearnerMasterLimit', integerValue(0, 'ticks'))
  /** Quorum and election ports listen on all addresses. */
  listenOnAllIps: Key<boolean> = zooCfg('quorumListenOnAllIPs', booleanValue(false))
  /** File that holds the server, group and weight lines instead of zoo.cfg. */
  dynamicConfigPath: Key<string | undefined> = zooCfg('dynamicConfigFile', optional('path'))
  /**
   * If this file starts with `1`, one of exactly two voters may continue without the other. This
   * can lose acknowledged writes: see [two voters and an oracle](ensemble.md).
   */
  oraclePath: Key<string | undefined> = zooCfg('oraclePath', optional('path'))
  multiAddress: MultiAddressKeys = new MultiAddressKeys()
  election: ElectionKeys = new ElectionKeys()
  leader: LeaderKeys = new LeaderKeys()
  /**
   * Compress synchronisation between zkcluster members. `auto` always compresses snapshots, but
   * transactions only on links below about 200 Mbit/s. Specific to zkcluster.
   */
  compression: Key<'auto' | 'always' | 'never'> = property(
    'quorum.compression',
    choice('auto', ['auto', 'always', 'never']),
  )
  /** Port on which followers accept observers. 0 disables it. */
  observerMasterPort: Key<number> = zooCfg('observerMasterPort', integerValue(0, '', PORTS))
  observer: ObserverKeys = new ObserverKeys()
}

export class QuorumTlsKeys {
  /** Use TLS between members. */
  enabled: Key<boolean> = zooCfg('sslQuorum', booleanValue(false))
  /** Quorum and election ports accept TLS and plaintext. */
  portUnification: Key<boolean> = zooCfg('portUnification', booleanValue(false))
}

export class QuorumSaslKeys {
  /** Enable SASL authentication between members. */
  enabled: Key<boolean> = zooCfg('quorum.auth.enableSasl', booleanValue(false))
  /** Refuse members that do not authenticate. Requires learnerRequireSasl. */
  serverRequired: Key<boolean> = zooCfg('quorum.auth.serverRequireSasl', booleanValue(false))
  /** Authenticate to other members. Requires enableSasl. */
  learnerRequired: Key<boolean> = zooCfg('quorum.auth.learnerRequireSasl', booleanValue(false))
  /** Kerberos principal of the other members. `_HOST` stands for the host of their server line. */
  servicePrincipal: Key<string> = zooCfg(
    'quorum.auth.kerberos.servicePrincipal',
    text('zkquorum/localhost'),
  )
  /** Use canonical host names from reverse DNS in the members' Kerberos principals. */
  canonicalizesHosts: Key<boolean> = property('kerberos.canonicalizeHostNames', booleanValue(false))
}

/** Sections of the JAAS file. */
export class QuorumSectionKeys {
  /** JAAS section for accepting connections from other members. */
  server: Key<string> = zooCfg('quorum.auth.server.saslLoginContext', text('QuorumServer'))
  /** JAAS section for connecting to other members. */
  learner: Key<string> = zooCfg('quorum.auth.learner.saslLoginContext', text('QuorumLearner'))
}
