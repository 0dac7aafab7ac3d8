import {
  booleanValue,
  choiceValue,
  integerValue,
  jvmProperty,
  type Key,
  listValue,
  optionalInteger,
  optionalValue,
  PORT_RANGE,
  property,
  signedInteger,
  yesNo,
  zooCfg,
  zooCfgOrProperty,
} from '../key.ts'

export class BasicKeys {
  /** Directory for snapshots, epoch files and `myid`. This key is required. */
  dataDir: Key<string | undefined> = zooCfg('dataDir', optionalValue('path'))
  /** Directory for transaction logs. Defaults to `dataDir`. */
  dataLogDir: Key<string | undefined> = zooCfg('dataLogDir', optionalValue('path'))
  /** Length of a tick, the time unit for heartbeats, initLimit, syncLimit and session timeouts. */
  tickTimeMs: Key<number> = zooCfg('tickTime', integerValue(3000, 'ms', { min: 1 }))
}

const NIO_FACTORY = 'org.apache.zookeeper.server.NIOServerCnxnFactory'
const NETTY_FACTORY = 'org.apache.zookeeper.server.NettyServerCnxnFactory'

/** Where clients connect. */
export class ClientPortKeys {
  /** Port for plaintext client connections. If it is unset or 0, there is no plaintext port. */
  port: Key<number | undefined> = zooCfg('clientPort', optionalInteger('', PORT_RANGE))
  /** Address that clientPort listens on. Defaults to all addresses. */
  host: Key<string | undefined> = zooCfg('clientPortAddress', optionalValue('host'))
  /** Port for TLS client connections. If it is unset or 0, there is no TLS port. */
  securePort: Key<number | undefined> = zooCfg('secureClientPort', optionalInteger('', PORT_RANGE))
  /** Address that secureClientPort listens on. */
  secureHost: Key<string | undefined> = zooCfg('secureClientPortAddress', optionalValue('host'))
  /**
   * This key is accepted only for compatibility with Apache. It makes no difference whether you
   * choose the NIO or the Netty factory.
   */
  factory: Key<string> = property(
    'serverCnxnFactory',
    choiceValue(NIO_FACTORY, [NIO_FACTORY, NETTY_FACTORY]),
  )
}

export class ClientKeys {
  /** How many new connections may wait to be accepted. The default of -1 stands for 1024. */
  listenBacklog: Key<number> = zooCfg('clientPortListenBacklog', signedInteger(-1))
  /** Whether `clientPort` accepts both TLS and plaintext connections. */
  portUnification: Key<boolean> = property('client.portUnification', booleanValue(false))
  /**
   * Whether clients must use TLS. The super user can still connect without it. Specific to
   * zkcluster.
   */
  tlsRequired: Key<boolean> = property('client.tlsRequired', booleanValue(false))
  /** Whether client connections use TCP keep-alive. */
  tcpKeepAlive: Key<boolean> = property('clientTcpKeepAlive', booleanValue(false))
  /** Whether the leader accepts client connections. */
  leaderServes: Key<boolean> = property('leaderServes', yesNo('yes'))
  /** How long a new connection may take to establish a session before the member closes it. */
  sessionlessTimeoutMs: Key<number> = property(
    'nio.sessionlessCnxnTimeout',
    integerValue(10000, 'ms', { min: 1 }),
  )
  /** The four-letter words to allow, or `*` for all. `srvr` is always allowed. */
  fourLetterWords: Key<readonly string[]> = property('4lw.commands.whitelist', listValue('srvr'))
  /**
   * Whether `ruok` fails while this member's data conflicts with the data of the other members. The
   * reply is then an explanation instead of `imok`. Specific to zkcluster.
   */
  failsRuokInConflict: Key<boolean> = property('ruok.failsInConflict', booleanValue(false))
}

export class SessionKeys {
  /** Minimum session timeout. The default of -1 stands for 2 ticks. */
  minTimeoutMs: Key<number> = zooCfg('minSessionTimeout', signedInteger(-1, 'ms'))
  /** Maximum session timeout. The default of -1 stands for 20 ticks. */
  maxTimeoutMs: Key<number> = zooCfg('maxSessionTimeout', signedInteger(-1, 'ms'))
  /** Whether new sessions are local, which means that they exist on only one member. */
  localEnabled: Key<boolean> = zooCfg('localSessionsEnabled', booleanValue(false))
  /** Whether a local session becomes a global session when it creates an ephemeral znode. */
  localUpgradingEnabled: Key<boolean> = zooCfg('localSessionsUpgradingEnabled', booleanValue(false))
  /**
   * Whether the ensemble guarantees that a client learns that it is disconnected before its
   * ephemeral znodes are deleted. With `false`, locks are released sooner after a member crashes,
   * as in Apache. However, two clients can then hold the same lock during a network partition. Use
   * the same value on all members. Specific to zkcluster.
   */
  hasLockGuarantee: Key<boolean> = property('session.lockGuarantee', booleanValue(true))
  /**
   * Whether the member holds back watch notifications when a client's ping is overdue. The client
   * gets them after its next request or ping. Only clients that own ephemeral znodes are affected.
   * With `false`, notifications can make a broken connection look healthy, so the client may notice
   * too late that it is disconnected.
   */
  holdsNotifications: Key<boolean> = property('session.holdNotifications', booleanValue(true))
  /**
   * Where the passwords of sessions come from. With `secret` on all members, they come from a secret
   * of the ensemble. With `public` on any voter, they follow from the session's id, as in Apache, so
   * any client can take over another's session. `secretUntilRollback` is like `secret`, but goes back
   * to `public` when a member of Apache or 0.8.0 wants to join. `unchanged` keeps what the ensemble
   * has, which at first is `public`. Specific to zkcluster.
   */
  passwords: Key<'unchanged' | 'secret' | 'secretUntilRollback' | 'public'> = property(
    'session.passwords',
    choiceValue('unchanged', ['unchanged', 'secret', 'secretUntilRollback', 'public']),
  )
  /** Whether the transaction that closes a session lists the ephemeral znodes that it deletes. */
  closeSessionTxn: Key<boolean> = property('closeSessionTxn.enabled', booleanValue(true))
}

class PauseMonitorKeys {
  /** Whether the member measures pauses of its process, and logs the long ones. */
  enabled: Key<boolean> = zooCfg('jvm.pause.monitor', booleanValue(false))
  /** How often to check for pauses. */
  intervalMs: Key<number> = zooCfg('jvm.pause.sleep.time.ms', integerValue(500, 'ms', { min: 1 }))
  /** The member logs any pause that is longer than this. */
  infoThresholdMs: Key<number> = zooCfg('jvm.pause.info-threshold.ms', integerValue(1000, 'ms'))
  /** The member logs a warning for any pause that is longer than this. */
  warnThresholdMs: Key<number> = zooCfg('jvm.pause.warn-threshold.ms', integerValue(10000, 'ms'))
}

export class FeatureKeys {
  /** Whether the server runs in standalone mode if there is only one voter. */
  standaloneEnabled: Key<boolean> = zooCfg('standaloneEnabled', booleanValue(true))
  /**
   * Confirms that the server may serve alone, although its data was last served by several voters,
   * or `ZOO_SERVERS` lists several servers. Stop the other members for good before you set it.
   */
  allowSingleServer: Key<boolean> = zooCfgOrProperty('allowSingleServer', booleanValue(false))
  /** Whether you can use `reconfig` to change the members of a running ensemble. */
  reconfigEnabled: Key<boolean> = zooCfg('reconfigEnabled', booleanValue(false))
  /** Whether clients can create TTL znodes. If you enable this, server IDs must be 254 or lower. */
  extendedTypes: Key<boolean> = property('extendedTypesEnabled', booleanValue(false))
  /** Whether the member supports TTL znodes in the format of ZooKeeper 3.5.3. */
  emulate353TtlNodes: Key<boolean> = property('emulate353TTLNodes', booleanValue(false))
  /**
   * Whether the member serves reads while there is no quorum. New sessions then need
   * `localSessionsEnabled`, which rejects ephemeral znodes without `localSessionsUpgradingEnabled`.
   */
  readOnlyMode: Key<boolean> = jvmProperty('readonlymode.enabled', booleanValue(false))
  /**
   * Whether the member uses only IPv4, both for listening and for resolving the host names of other
   * members.
   */
  isIpv4Only: Key<boolean> = jvmProperty('java.net.preferIPv4Stack', booleanValue(false))
  /**
   * How long the member's main thread may make no progress before its stack is logged. 0 turns the
   * watchdog off, which saves its memory. Values below 1000 count as 1000.
   */
  watchdogTimeoutMs: Key<number> = property(
    'watchdog.timeoutMs',
    integerValue(3000, 'ms', { min: 0 }),
  )
  pauseMonitor: PauseMonitorKeys = new PauseMonitorKeys()
}
