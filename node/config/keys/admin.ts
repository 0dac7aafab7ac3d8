import {
  booleanValue,
  choiceValue,
  hostValue,
  integerValue,
  type Key,
  listValue,
  optionalInteger,
  optionalValue,
  PORT_RANGE,
  property,
  textValue,
  zooCfg,
} from '../key.ts'

class AdminAddressKeys {
  /** Address of the AdminServer. */
  host: Key<string> = property('admin.serverAddress', hostValue('0.0.0.0'))
  /** Port of the AdminServer. */
  port: Key<number> = property('admin.serverPort', integerValue(8080, '', PORT_RANGE))
}

export class AdminKeys {
  /** Whether to run the AdminServer, which serves commands over HTTP. */
  // Apache treats every value other than "false" as true.
  enabled: Key<boolean> = property('admin.enableServer', booleanValue(true, true))
  address: AdminAddressKeys = new AdminAddressKeys()
  /** URL path of the commands. */
  commandUrl: Key<string> = property('admin.commandURL', textValue('/commands'))
  /**
   * How long a connection may be idle before the AdminServer closes it. A connection that is
   * waiting for a response stays open.
   */
  idleTimeoutMs: Key<number> = property('admin.idleTimeout', integerValue(30000, 'ms', { min: 1 }))
  /** Whether the AdminServer accepts HTTP and HTTPS on the same port. */
  portUnification: Key<boolean> = property('admin.portUnification', booleanValue(false))
  /** Whether the AdminServer accepts only HTTPS. */
  forceHttps: Key<boolean> = property('admin.forceHttps', booleanValue(false))
  /** Whether HTTPS clients must present a certificate. */
  needClientAuth: Key<boolean> = property('admin.needClientAuth', booleanValue(false))
  /** Whether the `snapshot` command is available. */
  snapshotEnabled: Key<boolean> = property('admin.snapshot.enabled', booleanValue(true))
  /** Whether the `restore` command is available. */
  restoreEnabled: Key<boolean> = property('admin.restore.enabled', booleanValue(true))
  /**
   * Minimum time between two `restore` commands. For `snapshot` commands, the minimum is this time
   * divided by 1,000.
   */
  rateLimiterIntervalMs: Key<number> = property(
    'admin.rateLimiterIntervalInMS',
    integerValue(300000, 'ms'),
  )
}

/** Pages and WebSockets on the AdminServer's port (docs/operate/dashboard.md). */
export class DashboardKeys {
  /**
   * Whether the member serves the dashboard, its WebSockets and the REST API on the AdminServer's
   * port.
   */
  isEnabled: Key<boolean> = property('dashboard.enabled', booleanValue(false))
  /** Whether the dashboard and the REST API can change znodes. ACLs still apply. */
  isWritable: Key<boolean> = property('dashboard.writable', booleanValue(false))
  /**
   * Directory with the files `username` and `password`, which protect the dashboard with a login.
   */
  credentials: Key<string | undefined> = property('dashboard.credentials', optionalValue('path'))
  /**
   * A separate port for the dashboard, which is used instead of the AdminServer's port. This needs
   * `dashboard.credentials`.
   */
  port: Key<number | undefined> = property('dashboard.port', optionalInteger('', PORT_RANGE))
  /** Additional host names under which browsers may open the dashboard. */
  hostNames: Key<readonly string[]> = property('dashboard.hosts', listValue())
  /**
   * URLs of the other members' AdminServers, such as `2=http://host:port`. You need this key if
   * their AdminServers use a different port than this member's.
   */
  memberUrls: Key<readonly string[]> = property('dashboard.members', listValue())
  /**
   * URLs at which browsers can reach the other members, such as `2=http://localhost:8082`. You need
   * them if browsers can't use the members' own addresses, as with Docker's published ports.
   */
  linkUrls: Key<readonly string[]> = property('dashboard.links', listValue())
  /**
   * Whether WebSockets may use compression (permessage-deflate). Compression helps on slow networks
   * but costs CPU.
   */
  isCompressed: Key<boolean> = property('dashboard.compression', booleanValue(false))
}

export const PROMETHEUS_PROVIDER =
  'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'
const DEFAULT_PROVIDER = 'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider'
const NULL_PROVIDER = 'org.apache.zookeeper.metrics.impl.NullMetricsProvider'

class MetricsAddressKeys {
  /** Address of the Prometheus endpoint. */
  host: Key<string> = zooCfg('metricsProvider.httpHost', hostValue('0.0.0.0'))
  /** Port of the Prometheus endpoint. */
  port: Key<number> = zooCfg('metricsProvider.httpPort', integerValue(7000, '', PORT_RANGE))
}

export class MetricsKeys {
  /**
   * The metrics provider. With `PrometheusMetricsProvider`, the member serves `/metrics`. The other
   * providers have no effect.
   */
  provider: Key<string> = zooCfg(
    'metricsProvider.className',
    choiceValue(DEFAULT_PROVIDER, [DEFAULT_PROVIDER, NULL_PROVIDER, PROMETHEUS_PROVIDER]),
  )
  address: MetricsAddressKeys = new MetricsAddressKeys()
  /**
   * HTTPS port of the Prometheus endpoint, or -1 for none. Setting it turns off plain HTTP, unless
   * you also set `httpPort`. Both keys may name the same port. This key comes from Apache's master
   * branch.
   */
  httpsPort: Key<number> = zooCfg(
    'metricsProvider.httpsPort',
    integerValue(-1, '', { ...PORT_RANGE, min: -1 }),
  )
  /** Whether `/metrics` includes metrics about the process and Node.js. */
  exportRuntimeInfo: Key<boolean> = zooCfg('metricsProvider.exportJvmInfo', booleanValue(true))
}
