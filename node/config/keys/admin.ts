import {
  booleanValue,
  choice,
  host,
  integerValue,
  type Key,
  list,
  optional,
  optionalInteger,
  PORTS,
  property,
  text,
  zooCfg,
} from '../key.ts'

class AdminAddressKeys {
  /** Address of the AdminServer. */
  host: Key<string> = property('admin.serverAddress', host('0.0.0.0'))
  /** Port of the AdminServer. */
  port: Key<number> = property('admin.serverPort', integerValue(8080, '', PORTS))
}

export class AdminKeys {
  /** Enable the AdminServer, which serves commands over HTTP. */
  // Apache only checks for the word false.
  enabled: Key<boolean> = property('admin.enableServer', booleanValue(true, true))
  address: AdminAddressKeys = new AdminAddressKeys()
  /** URL path of the commands. */
  commandUrl: Key<string> = property('admin.commandURL', text('/commands'))
  /** Close idle connections after this time, unless they are waiting for a response. */
  idleTimeoutMs: Key<number> = property('admin.idleTimeout', integerValue(30000, 'ms', { min: 1 }))
  /** Accept HTTP and HTTPS on the same port. */
  portUnification: Key<boolean> = property('admin.portUnification', booleanValue(false))
  /** Accept only HTTPS. */
  forceHttps: Key<boolean> = property('admin.forceHttps', booleanValue(false))
  /** Require a certificate from HTTPS clients. */
  needClientAuth: Key<boolean> = property('admin.needClientAuth', booleanValue(false))
  /** Enable the `snapshot` command. */
  snapshotEnabled: Key<boolean> = property('admin.snapshot.enabled', booleanValue(true))
  /** Enable the `restore` command. */
  restoreEnabled: Key<boolean> = property('admin.restore.enabled', booleanValue(true))
  /**
   * Minimum time between two `restore` commands. Two `snapshot` commands must be a thousandth of
   * this time apart.
   */
  rateLimiterIntervalMs: Key<number> = property(
    'admin.rateLimiterIntervalInMS',
    integerValue(300000, 'ms'),
  )
}

/** Pages and WebSockets on the AdminServer's port (docs/operate/dashboard.md). */
export class DashboardKeys {
  /** Serve the dashboard, its WebSockets and the REST API on the AdminServer's port. */
  isEnabled: Key<boolean> = property('dashboard.enabled', booleanValue(false))
  /** Let the dashboard and the REST API change znodes, subject to ACLs. */
  isWritable: Key<boolean> = property('dashboard.writable', booleanValue(false))
  /**
   * Directory with the files `username` and `password`, which protect the dashboard with a login.
   */
  credentials: Key<string | undefined> = property('dashboard.credentials', optional('path'))
  /**
   * Serve the dashboard on this port instead of the AdminServer's. Requires
   * `dashboard.credentials`.
   */
  port: Key<number | undefined> = property('dashboard.port', optionalInteger('', PORTS))
  /** Additional host names under which browsers may open the dashboard. */
  hostNames: Key<readonly string[]> = property('dashboard.hosts', list())
  /**
   * URLs of the other members' AdminServers, such as `2=http://host:port`. Needed if their ports
   * differ from this member's.
   */
  memberUrls: Key<readonly string[]> = property('dashboard.members', list())
  /**
   * URLs at which browsers can reach the other members, such as `2=http://localhost:8082`. You need
   * them if browsers can't use the members' own addresses, as with Docker's published ports.
   */
  linkUrls: Key<readonly string[]> = property('dashboard.links', list())
  /**
   * Allow WebSocket compression (permessage-deflate), which helps on slow networks but costs CPU.
   */
  isCompressed: Key<boolean> = property('dashboard.compression', booleanValue(false))
}

export const PROMETHEUS_PROVIDER =
  'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'
const DEFAULT_PROVIDER = 'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider'
const NULL_PROVIDER = 'org.apache.zookeeper.metrics.impl.NullMetricsProvider'

class MetricsAddressKeys {
  /** Address of the Prometheus endpoint. */
  host: Key<string> = zooCfg('metricsProvider.httpHost', host('0.0.0.0'))
  /** Port of the Prometheus endpoint. */
  port: Key<number> = zooCfg('metricsProvider.httpPort', integerValue(7000, '', PORTS))
}

export class MetricsKeys {
  /** `PrometheusMetricsProvider` serves `/metrics`. The other providers have no effect. */
  provider: Key<string> = zooCfg(
    'metricsProvider.className',
    choice(DEFAULT_PROVIDER, [DEFAULT_PROVIDER, NULL_PROVIDER, PROMETHEUS_PROVIDER]),
  )
  address: MetricsAddressKeys = new MetricsAddressKeys()
  /**
   * HTTPS port of the Prometheus endpoint, as in Apache's master branch, or -1 for none. If you set
   * it, plain HTTP is only served if you also set `httpPort`, which may be the same port.
   */
  httpsPort: Key<number> = zooCfg(
    'metricsProvider.httpsPort',
    integerValue(-1, '', { ...PORTS, min: -1 }),
  )
  /** Include metrics of the process and of Node.js. */
  exportRuntimeInfo: Key<boolean> = zooCfg('metricsProvider.exportJvmInfo', booleanValue(true))
}
