import type { MemberRole } from '../../../lib/wire/config-string.ts'
import {
  booleanValue,
  choiceValue,
  integerValue,
  type Key,
  listValue,
  membershipLine,
  optionalValue,
  PORT_RANGE,
  property,
  signedInteger,
  textValue,
  zooCfg,
  zooCfgOrProperty,
} from '../key.ts'

export class MembershipKeys {
  /**
   * The addresses and role of the member with ID `N`, followed by `;` and its client address. You
   * can add a TLS client address after a second `;`, which takes effect at the member's next start.
   * Apache 3.9 can't read lines that have a TLS client address.
   */
  servers: Key = zooCfg('server.N', membershipLine())
  /** Members of one group in a hierarchical quorum, such as `1:2:3`. */
  groups: Key = zooCfg('group.N', membershipLine())
  /** Weight of a member in its group. */
  weights: Key = zooCfg('weight.N', membershipLine())
  /** Version of the dynamic configuration, in hexadecimal. */
  version: Key = zooCfg('version', membershipLine())
  /** Role of this member. If its `server.N` line gives a different role, that role applies. */
  peerType: Key<MemberRole> = zooCfg(
    'peerType',
    choiceValue('participant', ['participant', 'observer']),
  )
  /** The election algorithm. Only fast leader election (3) is supported. */
  electionAlg: Key<string> = zooCfg('electionAlg', choiceValue('3', ['3']))
}

class MultiAddressKeys {
  /** Whether a `server.N` line may have several addresses, separated by `|`. */
  enabled: Key<boolean> = zooCfgOrProperty('multiAddress.enabled', booleanValue(false))
  /** How long to wait for a response when probing one of a member's addresses. */
  reachabilityCheckTimeoutMs: Key<number> = zooCfgOrProperty(
    'multiAddress.reachabilityCheckTimeoutMs',
    integerValue(1000, 'ms', { min: 1 }),
  )
  /**
   * Whether this member tries a peer's other addresses when the current address stops responding.
   */
  reachabilityCheckEnabled: Key<boolean> = zooCfgOrProperty(
    'multiAddress.reachabilityCheckEnabled',
    booleanValue(true),
  )
}

class ElectionKeys {
  /** Timeout for connecting to another member. The minimum is 1000. */
  // A value below 1000 was probably meant in seconds. In milliseconds, it is too short for a DNS
  // look-up and a TLS handshake.
  connectTimeoutMs: Key<number> = property(
    'cnxTimeout',
    integerValue(5000, 'ms', { raiseTo: 1000 }),
  )
  /** Timeout for the first message on an election connection. With -1, `syncLimit` applies. */
  handshakeTimeoutMs: Key<number> = property('quorumCnxnTimeoutMs', signedInteger(-1, 'ms'))
  /** Whether election connections use TCP keep-alive. */
  tcpKeepAlive: Key<boolean> = property('tcpKeepAlive', booleanValue(false))
  /** Number of attempts to bind the election port, one per second. 0 means no limit. */
  portBindRetries: Key<number> = property('electionPortBindRetry', integerValue(3))
  /** Initial time to wait for votes. It doubles whenever no vote arrives. */
  minNotificationIntervalMs: Key<number> = property(
    'fastleader.minNotificationInterval',
    integerValue(200, 'ms', { min: 1 }),
  )
  /**
   * Maximum time that a member waits for votes before it sends its own vote again. Apache's default
   * of 60000 makes members slower to rejoin after a network failure.
   */
  maxNotificationIntervalMs: Key<number> = property(
    'fastleader.maxNotificationInterval',
    integerValue(2000, 'ms', { min: 1 }),
  )
}

class LeaderKeys {
  /**
   * How long the voters wait for a leader that has stopped responding before they replace it. The
   * default of -1 means 2 ticks. The wait is always at least 1000 ms. With 0, members instead use
   * `initLimit` and `syncLimit` as Apache does, and may elect the same broken member repeatedly.
   * Specific to zkcluster.
   */
  timeoutMs: Key<number> = zooCfgOrProperty('leader.timeoutMs', integerValue(-1, 'ms', { min: -1 }))
  /**
   * Whether the leader hands over to a faster voter when its own network is slow or its process
   * keeps pausing. This has no effect while a voter runs Apache. Specific
   * to zkcluster.
   */
  autoHandOver: Key<boolean> = zooCfgOrProperty('leader.autoHandOver', booleanValue(true))
  /**
   * How long a newly elected leader waits for a quorum of followers before it gives up. This limit
   * only applies while other voters are still looking for a leader, or read-only mode could begin.
   * With -1, it waits one or two ticks at first, and longer after each failed attempt.
   */
  maxTimeToWaitForEpochMs: Key<number> = property(
    'leader.maxTimeToWaitForEpoch',
    signedInteger(-1, 'ms'),
  )
  /**
   * How many members the leader sends a snapshot to at the same time. Observers above this limit
   * have to retry.
   */
  maxConcurrentSnapSyncs: Key<number> = property(
    'leader.maxConcurrentSnapSyncs',
    integerValue(10, '', { min: 1 }),
  )
  /**
   * How many members the leader sends missing transactions to at the same time. Observers above
   * this limit have to retry.
   */
  maxConcurrentDiffSyncs: Key<number> = property(
    'leader.maxConcurrentDiffSyncs',
    integerValue(100, '', { min: 1 }),
  )
  /**
   * Whether the leader saves CPU time under light load by delaying writes to some followers. The
   * followers that it needs for a quorum get each write immediately, and the others get it a few
   * milliseconds later. With `false`, all followers get each write immediately. Specific to
   * zkcluster.
   */
  sparesFollowers: Key<boolean> = property('leader.sparesFollowers', booleanValue(true))
  /**
   * How often the leader measures the metric `ack_latency`. For example, 1000 means once in 1,000
   * transactions, and 0 means never. Followers whose writes are delayed by `leader.sparesFollowers`
   * aren't measured.
   */
  ackTimedEvery: Key<number> = property('leader.ackLoggingFrequency', integerValue(1000))
  /**
   * Whether the leader always synchronises members with a full snapshot. This is only meant for
   * tests.
   */
  forceSnapshotSync: Key<boolean> = property('forceSnapshotSync', booleanValue(false))
}

class ObserverKeys {
  /**
   * Whether this observer stays in the ensemble even if the dynamic configuration doesn't list it.
   * Specific to zkcluster.
   */
  isPinned: Key<boolean> = property('observer.pinned', booleanValue(false))
  /**
   * Maximum random delay before an observer tries again when it couldn't connect to any observer
   * master (a follower that accepts observers).
   */
  reconnectDelayMs: Key<number> = property('observer.reconnectDelayMs', integerValue(0, 'ms'))
  /** Maximum random delay before an observer looks for the leader again. */
  electionDelayMs: Key<number> = property('observer.election.DelayMs', integerValue(200, 'ms'))
}

/** Links between members, elections, synchronisation. */
export class QuorumKeys {
  /**
   * How long a follower or observer may take to connect to the leader and synchronise. A snapshot
   * transfer may take longer as long as it makes progress. This key is required in an ensemble.
   */
  initLimitTicks: Key<number> = zooCfg('initLimit', integerValue(0, 'ticks'))
  /**
   * How long the leader and another member wait for each other before they drop their connection.
   * This key is required in an ensemble.
   */
  syncLimitTicks: Key<number> = zooCfg('syncLimit', integerValue(0, 'ticks'))
  /**
   * How long a follower or observer tries to connect to the leader. With 0, `initLimit` applies.
   */
  connectLimitTicks: Key<number> = zooCfg('connectToLearnerMasterLimit', integerValue(0, 'ticks'))
  /** Whether the member listens on all local addresses for quorum and election connections. */
  listenOnAllIps: Key<boolean> = zooCfg('quorumListenOnAllIPs', booleanValue(false))
  /**
   * Whether a firewall lets only members and archivers reach the quorum and election ports. Without
   * this key, a member whose clients need a login or a certificate
   * [refuses to start](security.md#the-ports-between-members) unless members need one too. Specific
   * to zkcluster.
   */
  isFirewalled: Key<boolean> = property('quorum.firewalled', booleanValue(false))
  /** File that holds the server, group and weight lines instead of zoo.cfg. */
  dynamicConfigPath: Key<string | undefined> = zooCfg('dynamicConfigFile', optionalValue('path'))
  /**
   * Path of a file that can allow one of exactly two voters to continue without the other. This can
   * lose acknowledged writes, so read about [oracles](ensemble.md#two-voters-and-an-oracle) first.
   */
  oraclePath: Key<string | undefined> = zooCfg('oraclePath', optionalValue('path'))
  multiAddress: MultiAddressKeys = new MultiAddressKeys()
  election: ElectionKeys = new ElectionKeys()
  leader: LeaderKeys = new LeaderKeys()
  /**
   * When the leader compresses the data that it sends to a zkcluster member that is catching up.
   * `auto` always compresses snapshots, but only compresses transactions on links slower than about
   * 200 Mbit/s. Specific to zkcluster.
   */
  compression: Key<'auto' | 'always' | 'never'> = property(
    'quorum.compression',
    choiceValue('auto', ['auto', 'always', 'never']),
  )
  /**
   * Which clients a follower or observer [disconnects](../operate/rebalance.md#a-slow-member) when
   * its process has kept pausing for a while. Specific to zkcluster.
   */
  moveClientsWhenSlow: Key<'withoutEphemerals' | 'all' | 'none'> = zooCfgOrProperty(
    'moveClientsWhenSlow',
    choiceValue('withoutEphemerals', ['withoutEphemerals', 'all', 'none']),
  )
  /** Port on which followers accept observers. 0 disables it. */
  observerMasterPort: Key<number> = zooCfg('observerMasterPort', integerValue(0, '', PORT_RANGE))
  observer: ObserverKeys = new ObserverKeys()
}

export class QuorumTlsKeys {
  /** Whether members use TLS to connect to each other. */
  enabled: Key<boolean> = zooCfg('sslQuorum', booleanValue(false))
  /** Whether the quorum and election ports accept both TLS and plaintext. */
  portUnification: Key<boolean> = zooCfg('portUnification', booleanValue(false))
}

export class QuorumSaslKeys {
  /** Whether members can authenticate each other with SASL. */
  enabled: Key<boolean> = zooCfg('quorum.auth.enableSasl', booleanValue(false))
  /**
   * Whether this member rejects other members that don't authenticate. This needs
   * `quorum.auth.learnerRequireSasl`.
   */
  serverRequired: Key<boolean> = zooCfg('quorum.auth.serverRequireSasl', booleanValue(false))
  /**
   * Whether this member logs in when it connects to other members. This needs
   * `quorum.auth.enableSasl`.
   */
  learnerRequired: Key<boolean> = zooCfg('quorum.auth.learnerRequireSasl', booleanValue(false))
  /**
   * Kerberos principal of the other members. `_HOST` is replaced by the host name in that member's
   * `server.N` line.
   */
  servicePrincipal: Key<string> = zooCfg(
    'quorum.auth.kerberos.servicePrincipal',
    textValue('zkquorum/localhost'),
  )
  /**
   * Further Kerberos principals that may join the ensemble, such as `zk/_HOST@OTHER.REALM`. `_HOST`
   * stands for any host in a `server.N` line. You don't need to list the service and realm of this
   * member's own principals. Specific to zkcluster.
   */
  memberPrincipals: Key<readonly string[]> = zooCfg(
    'quorum.auth.kerberos.memberPrincipals',
    listValue(),
  )
  /** Whether the members' Kerberos principals use canonical host names from reverse DNS. */
  canonicalizesHosts: Key<boolean> = property('kerberos.canonicalizeHostNames', booleanValue(false))
}

/** Sections of the JAAS file. */
export class QuorumSectionKeys {
  /** JAAS section for accepting connections from other members. */
  server: Key<string> = zooCfg('quorum.auth.server.saslLoginContext', textValue('QuorumServer'))
  /** JAAS section for connecting to other members. */
  learner: Key<string> = zooCfg('quorum.auth.learner.saslLoginContext', textValue('QuorumLearner'))
}
