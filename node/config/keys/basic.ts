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
  /** Directory for snapshots, epoch files and `myid`. This key is required. */
  dataDir: Key<string | undefined> = zooCfg('dataDir', optional('path'))
  /** Directory for transaction logs. Defaults to `dataDir`. */
  dataLogDir: Key<string | undefined> = zooCfg('dataLogDir', optional('path'))
  /** Length of a tick, the time unit for heartbeats, initLimit, syncLimit and session timeouts. */
  tickTimeMs: Key<number> = zooCfg('tickTime', integerValue(3000, 'ms', { min: 1 }))
}

const NIO_FACTORY = 'org.apache.zookeeper.server.NIOServerCnxnFactory'
const NETTY_FACTORY = 'org.apache.zookeeper.server.NettyServerCnxnFactory'

/** Where clients connect. */
export class ClientPortKeys {
  /** Port for plaintext client connections. If it is unset or 0, there is no plaintext port. */
  port: Key<number | undefined> = zooCfg('clientPort', optionalInteger('', PORTS))
  /** Address that clientPort listens on. Defaults to all addresses. */
  host: Key<string | undefined> = zooCfg('clientPortAddress', optional('host'))
  /** Port for TLS client connections. If it is unset or 0, there is no TLS port. */
  securePort: Key<number | undefined> = zooCfg('secureClientPort', optionalInteger('', PORTS))
  /** Address that secureClientPort listens on. */
  secureHost: Key<string | undefined> = zooCfg('secureClientPortAddress', optional('host'))
  /** Accepted for compatibility. Both values behave the same. */
  factory: Key<string> = property(
    'serverCnxnFactory',
    choice(NIO_FACTORY, [NIO_FACTORY, NETTY_FACTORY]),
  )
}

export class ClientKeys {
  /** How many new connections may wait to be accepted. The default of -1 stands for 1024. */
  listenBacklog: Key<number> = zooCfg('clientPortListenBacklog', signedInteger(-1))
  /** Accept both TLS and plaintext connections on `clientPort`. */
  portUnification: Key<boolean> = property('client.portUnification', booleanValue(false))
  /** Allow only the super user to connect without TLS. Specific to zkcluster. */
  tlsRequired: Key<boolean> = property('client.tlsRequired', booleanValue(false))
  /** Enable TCP keep-alive on client connections. */
  tcpKeepAlive: Key<boolean> = property('clientTcpKeepAlive', booleanValue(false))
  /** Whether the leader accepts client connections. */
  leaderServes: Key<boolean> = property('leaderServes', yesNo('yes'))
  /** Close a connection that hasn't established a session after this time. */
  sessionlessTimeoutMs: Key<number> = property(
    'nio.sessionlessCnxnTimeout',
    integerValue(10000, 'ms', { min: 1 }),
  )
  /** The four-letter words to allow, or `*` for all. `srvr` is always allowed. */
  fourLetterWords: Key<readonly string[]> = property('4lw.commands.whitelist', list('srvr'))
  /**
   * Make `ruok` fail while this member's data conflicts with that of the other members. The reply
   * is then an explanation instead of `imok`. Specific to zkcluster.
   */
  failsRuokInConflict: Key<boolean> = property('ruok.failsInConflict', booleanValue(false))
}

export class SessionKeys {
  /** Minimum session timeout. The default of -1 stands for 2 ticks. */
  minTimeoutMs: Key<number> = zooCfg('minSessionTimeout', signedInteger(-1, 'ms'))
  /** Maximum session timeout. The default of -1 stands for 20 ticks. */
  maxTimeoutMs: Key<number> = zooCfg('maxSessionTimeout', signedInteger(-1, 'ms'))
  /** Create local sessions, which exist on only one member. */
  localEnabled: Key<boolean> = zooCfg('localSessionsEnabled', booleanValue(false))
  /** Upgrade a local session to a global one when it creates an ephemeral znode. */
  localUpgradingEnabled: Key<boolean> = zooCfg('localSessionsUpgradingEnabled', booleanValue(false))
  /**
   * Make sure that a client notices its disconnection before its ephemeral znodes are deleted. With
   * `false`, locks are released sooner after a member crashes, as in Apache, but a lock can have
   * two holders during a network partition. Use the same value on all members. Specific to
   * zkcluster.
   */
  hasLockGuarantee: Key<boolean> = property('session.lockGuarantee', booleanValue(true))
  /**
   * Delay watch notifications for a client that owns ephemeral znodes and has missed a ping, until
   * the member hears from it again. With `false`, notifications can make a broken connection look
   * healthy, so the client may notice too late that it is disconnected.
   */
  holdsNotifications: Key<boolean> = property('session.holdNotifications', booleanValue(true))
  /** List the deleted ephemeral znodes in the transaction that closes their session. */
  closeSessionTxn: Key<boolean> = property('closeSessionTxn.enabled', booleanValue(true))
}

class PauseMonitorKeys {
  /** Measure pauses of the process and log long ones. */
  enabled: Key<boolean> = zooCfg('jvm.pause.monitor', booleanValue(false))
  /** How often to check for pauses. */
  intervalMs: Key<number> = zooCfg('jvm.pause.sleep.time.ms', integerValue(500, 'ms', { min: 1 }))
  /** Log pauses longer than this. */
  infoThresholdMs: Key<number> = zooCfg('jvm.pause.info-threshold.ms', integerValue(1000, 'ms'))
  /** Warn about pauses longer than this. */
  warnThresholdMs: Key<number> = zooCfg('jvm.pause.warn-threshold.ms', integerValue(10000, 'ms'))
}

export class FeatureKeys {
  /** Run in standalone mode if there is only one voter. */
  standaloneEnabled: Key<boolean> = zooCfg('standaloneEnabled', booleanValue(true))
  /** Allow `reconfig` to change the members of a running ensemble. */
  reconfigEnabled: Key<boolean> = zooCfg('reconfigEnabled', booleanValue(false))
  /** Enable TTL znodes. Server ids must then be 254 or lower. */
  extendedTypes: Key<boolean> = property('extendedTypesEnabled', booleanValue(false))
  /** Support TTL znodes in the format of ZooKeeper 3.5.3. */
  emulate353TtlNodes: Key<boolean> = property('emulate353TTLNodes', booleanValue(false))
  /** Serve reads while there is no quorum. */
  readOnlyMode: Key<boolean> = jvm('readonlymode.enabled', booleanValue(false))
  /** Use only IPv4, both for listening and for resolving the host names of other members. */
  isIpv4Only: Key<boolean> = jvm('java.net.preferIPv4Stack', booleanValue(false))
  pauseMonitor: PauseMonitorKeys = new PauseMonitorKeys()
}
