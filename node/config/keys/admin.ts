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
  /** Port of this server. */
  port: Key<number> = property('admin.serverPort', integerValue(8080, '', PORTS))
}

export class AdminKeys {
  /** The HTTP server for commands. */
  // Apache only checks for the word false.
  enabled: Key<boolean> = property('admin.enableServer', booleanValue(true, true))
  address: AdminAddressKeys = new AdminAddressKeys()
  /** Path of the commands. */
  commandUrl: Key<string> = property('admin.commandURL', text('/commands'))
  /** Time after which idle connections are closed. One that waits for the member stays. */
  idleTimeoutMs: Key<number> = property('admin.idleTimeout', integerValue(30000, 'ms', { min: 1 }))
  /** HTTP and HTTPS on its port. */
  portUnification: Key<boolean> = property('admin.portUnification', booleanValue(false))
  /** HTTPS only. */
  forceHttps: Key<boolean> = property('admin.forceHttps', booleanValue(false))
  /** HTTPS clients need a certificate. */
  needClientAuth: Key<boolean> = property('admin.needClientAuth', booleanValue(false))
  /** The snapshot command. */
  snapshotEnabled: Key<boolean> = property('admin.snapshot.enabled', booleanValue(true))
  /** The restore command. */
  restoreEnabled: Key<boolean> = property('admin.restore.enabled', booleanValue(true))
  /** Shortest time between two restores by command; between two snapshots a thousandth of it. */
  rateLimiterIntervalMs: Key<number> = property(
    'admin.rateLimiterIntervalInMS',
    integerValue(300000, 'ms'),
  )
}

/** Pages and WebSockets on the AdminServer's port (docs/operate/dashboard.md). */
export class DashboardKeys {
  /** The dashboard, WebSockets for it and REST for znodes, on the AdminServer's port. */
  isEnabled: Key<boolean> = property('dashboard.enabled', booleanValue(false))
  /** The dashboard and REST may change znodes, as far as ACLs permit. */
  isWritable: Key<boolean> = property('dashboard.writable', booleanValue(false))
  /** Folder with the files `username` and `password`, which browsers must then enter. */
  credentials: Key<string | undefined> = property('dashboard.credentials', optional('path'))
  /** Separate port instead of the AdminServer's; it needs `dashboard.credentials`. */
  port: Key<number | undefined> = property('dashboard.port', optionalInteger('', PORTS))
  /** Additional host names that browsers may use. */
  hostNames: Key<readonly string[]> = property('dashboard.hosts', list())
  /**
   * AdminServers of other members, `2=http://host:port`, if their ports differ from this
   * member's.
   */
  memberUrls: Key<readonly string[]> = property('dashboard.members', list())
  /**
   * Where a browser finds each member's AdminServer, `2=http://localhost:8082`, if the members use
   * other addresses among themselves, as with ports that Docker publishes.
   */
  linkUrls: Key<readonly string[]> = property('dashboard.links', list())
  /** Allow compressed messages (permessage-deflate): for slow networks, at the cost of CPU. */
  isCompressed: Key<boolean> = property('dashboard.compression', booleanValue(false))
}

export const PROMETHEUS_PROVIDER =
  'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'
const DEFAULT_PROVIDER = 'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider'
const NULL_PROVIDER = 'org.apache.zookeeper.metrics.impl.NullMetricsProvider'

class MetricsAddressKeys {
  /** Address of the server for Prometheus. */
  host: Key<string> = zooCfg('metricsProvider.httpHost', host('0.0.0.0'))
  /** Port of this server. */
  port: Key<number> = zooCfg('metricsProvider.httpPort', integerValue(7000, '', PORTS))
}

export class MetricsKeys {
  /** The last one serves `/metrics`; the others have no effect. */
  provider: Key<string> = zooCfg(
    'metricsProvider.className',
    choice(DEFAULT_PROVIDER, [DEFAULT_PROVIDER, NULL_PROVIDER, PROMETHEUS_PROVIDER]),
  )
  address: MetricsAddressKeys = new MetricsAddressKeys()
  /**
   * Port for HTTPS, as in Apache's master branch; -1: none. With it, plain HTTP is served only if
   * `httpPort` is set. Both may be the same port.
   */
  httpsPort: Key<number> = zooCfg(
    'metricsProvider.httpsPort',
    integerValue(-1, '', { ...PORTS, min: -1 }),
  )
  /** Include metrics of the process and of Node.js. */
  exportRuntimeInfo: Key<boolean> = zooCfg('metricsProvider.exportJvmInfo', booleanValue(true))
}
