import {
  booleanValue,
  choice,
  integerValue,
  jvm,
  type Key,
  list,
  optional,
  optionalInteger,
  PORTS,
  property,
  signedInteger,
  yesNo,
  zooCfg,
} from '../key.ts'

export class BasicKeys {
  /** Directory of snapshots, epoch files and `myid`; required. */
  dataDir: Key<string | undefined> = zooCfg('dataDir', optional('path'))
  /** Directory of transaction logs. Defaults to dataDir. */
  dataLogDir: Key<string | undefined> = zooCfg('dataLogDir', optional('path'))
  /** Length of a tick: heartbeats, and the unit of initLimit, syncLimit and session timeouts. */
  tickTimeMs: Key<number> = zooCfg('tickTime', integerValue(3000, 'ms', { min: 1 }))
}

const NIO_FACTORY = 'org.apache.zookeeper.server.NIOServerCnxnFactory'
const NETTY_FACTORY = 'org.apache.zookeeper.server.NettyServerCnxnFactory'

/** Where clients connect. */
export class ClientPortKeys {
  /** Plaintext client port. It is off if unset or 0. */
  port: Key<number | undefined> = zooCfg('clientPort', optionalInteger('', PORTS))
  /** Address that clientPort listens on. Defaults to all addresses. */
  host: Key<string | undefined> = zooCfg('clientPortAddress', optional('host'))
  /** TLS client port. It is off if unset or 0. */
  securePort: Key<number | undefined> = zooCfg('secureClientPort', optionalInteger('', PORTS))
  /** Address that secureClientPort listens on. */
  secureHost: Key<string | undefined> = zooCfg('secureClientPortAddress', optional('host'))
  /** Both have the same effect. */
  factory: Key<string> = property(
    'serverCnxnFactory',
    choice(NIO_FACTORY, [NIO_FACTORY, NETTY_FACTORY]),
  )
}

export class ClientKeys {
  /** Connections that may wait to be accepted; -1: 1024. */
  listenBacklog: Key<number> = zooCfg('clientPortListenBacklog', signedInteger(-1))
  /** The plaintext client port also accepts TLS, which it detects by the first byte. */
  portUnification: Key<boolean> = property('client.portUnification', booleanValue(false))
  /** Plaintext connections are only for the super user. Not a key of Apache. */
  tlsRequired: Key<boolean> = property('client.tlsRequired', booleanValue(false))
  /** TCP keep-alive on client connections. */
  tcpKeepAlive: Key<boolean> = property('clientTcpKeepAlive', booleanValue(false))
  /** `no`: the leader accepts no clients. */
  leaderServes: Key<boolean> = property('leaderServes', yesNo('yes'))
  /** A connection without a session is closed after this time. */
  sessionlessTimeoutMs: Key<number> = property(
    'nio.sessionlessCnxnTimeout',
    integerValue(10000, 'ms', { min: 1 }),
  )
  /** Four-letter words that are answered; `*`: all. `srvr` always is. */
  fourLetterWords: Key<readonly string[]> = property('4lw.commands.whitelist', list('srvr'))
  /**
   * While this member's data conflicts with that of others, `ruok` is answered with the reason
   * instead of `imok`. Not a key of Apache.
   */
  failsRuokInConflict: Key<boolean> = property('ruok.failsInConflict', booleanValue(false))
}

export class SessionKeys {
  /** Shortest timeout; -1: 2 ticks. */
  minTimeoutMs: Key<number> = zooCfg('minSessionTimeout', signedInteger(-1, 'ms'))
  /** Longest timeout; -1: 20 ticks. */
  maxTimeoutMs: Key<number> = zooCfg('maxSessionTimeout', signedInteger(-1, 'ms'))
  /** New sessions are local: they exist on one member. */
  localEnabled: Key<boolean> = zooCfg('localSessionsEnabled', booleanValue(false))
  /** A local session becomes global when it creates an ephemeral node. */
  localUpgradingEnabled: Key<boolean> = zooCfg('localSessionsUpgradingEnabled', booleanValue(false))
  /**
   * A client learns that it is disconnected before its ephemeral znodes are deleted. `false` gives
   * Apache's timing: locks are released sooner after a member crashes, but a lock can have two
   * holders during a network partition. Use the same value on all members. Not a key of Apache.
   */
  hasLockGuarantee: Key<boolean> = property('session.lockGuarantee', booleanValue(true))
  /**
   * If a client owns ephemeral znodes and its ping is overdue, its notifications wait for its next
   * request. With `false`, a client whose requests are lost may be told too late that it is
   * disconnected.
   */
  holdsNotifications: Key<boolean> = property('session.holdNotifications', booleanValue(true))
  /** The transaction that closes a session lists the ephemeral nodes it deletes. */
  closeSessionTxn: Key<boolean> = property('closeSessionTxn.enabled', booleanValue(true))
}

class PauseMonitorKeys {
  /** Measure pauses of the process and log long ones. */
  enabled: Key<boolean> = zooCfg('jvm.pause.monitor', booleanValue(false))
  /** Time between measurements. */
  intervalMs: Key<number> = zooCfg('jvm.pause.sleep.time.ms', integerValue(500, 'ms', { min: 1 }))
  /** Longer pauses are logged. */
  infoThresholdMs: Key<number> = zooCfg('jvm.pause.info-threshold.ms', integerValue(1000, 'ms'))
  /** Longer pauses are logged as warnings. */
  warnThresholdMs: Key<number> = zooCfg('jvm.pause.warn-threshold.ms', integerValue(10000, 'ms'))
}

export class FeatureKeys {
  /** `true`: a single voter runs without a quorum. */
  standaloneEnabled: Key<boolean> = zooCfg('standaloneEnabled', booleanValue(true))
  /** Members may be changed while the ensemble runs. */
  reconfigEnabled: Key<boolean> = zooCfg('reconfigEnabled', booleanValue(false))
  /** TTL nodes; server ids up to 254. */
  extendedTypes: Key<boolean> = property('extendedTypesEnabled', booleanValue(false))
  /** TTL nodes in the form of 3.5.3. */
  emulate353TtlNodes: Key<boolean> = property('emulate353TTLNodes', booleanValue(false))
  /** Serve reads while there is no quorum. */
  readOnlyMode: Key<boolean> = jvm('readonlymode.enabled', booleanValue(false))
  pauseMonitor: PauseMonitorKeys = new PauseMonitorKeys()
}
