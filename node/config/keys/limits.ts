import {
  booleanValue,
  fractionValue,
  integerValue,
  jvmProperty,
  type Key,
  optionalInteger,
  property,
  signedInteger,
  zooCfg,
} from '../key.ts'

class ContainerKeys {
  /** How often to look for expired container and TTL znodes. */
  checkIntervalMs: Key<number> = jvmProperty(
    'znode.container.checkIntervalMs',
    integerValue(60000, 'ms', { min: 1 }),
  )
  /** Maximum number of expired znodes to delete per minute. */
  maxPerMinute: Key<number> = jvmProperty(
    'znode.container.maxPerMinute',
    integerValue(10000, '', { min: 1 }),
  )
  /** How long a container znode that has never had a child is kept. With 0, it is kept forever. */
  maxNeverUsedMs: Key<number> = jvmProperty(
    'znode.container.maxNeverUsedIntervalMs',
    integerValue(0, 'ms'),
  )
}

class SessionLimitKeys {
  /**
   * Maximum number of watches per session, or 0 for no limit. Additional watches fail with
   * QuotaExceeded.
   */
  maxWatches: Key<number> = property('session.maxWatches', integerValue(0))
  /**
   * Maximum number of ephemeral znodes per session, or 0 for no limit. Creating more fails with
   * QuotaExceeded. Only the value that is set on the leader counts.
   */
  maxEphemerals: Key<number> = property('session.maxEphemerals', integerValue(0))
  /** Maximum request rate per session, or 0 for no limit. Additional requests wait. */
  maxRequestsPerSecond: Key<number> = property('session.maxRequestsPerSecond', integerValue(0))
  /**
   * Whether requests above `session.maxRequestsPerSecond` fail with ThrottledOp. With `false`, they
   * are delayed instead.
   */
  refuseAboveRate: Key<boolean> = property('session.refuseAboveRate', booleanValue(false))
  /**
   * Whether a request that exceeds a session limit fails with the error BadArguments. Use it for
   * clients older than Apache 3.7, which don't know the newer errors.
   */
  oldErrorCodes: Key<boolean> = property('session.oldErrorCodes', booleanValue(false))
}

export class LimitKeys {
  /**
   * How much memory the member may use. With 0, it uses the cgroup limit or the machine's memory,
   * whichever is smaller. You can't use this key to raise the limit above that amount.
   */
  memoryBytes: Key<number> = property('memoryLimitInMb', integerValue(0, 'MB'))
  /**
   * Maximum size of a request, which also limits the size of a znode's data. You can write it in
   * decimal, hexadecimal (`0x`) or octal.
   */
  maxBufferBytes: Key<number> = jvmProperty(
    'jute.maxbuffer',
    integerValue(1048575, 'bytes', { min: 1 }),
  )
  /**
   * Extra bytes that are allowed on top of `jute.maxbuffer` for records on disk and messages
   * between servers. Defaults to the value of `jute.maxbuffer`.
   */
  maxBufferExtraBytes: Key<number | undefined> = property(
    'jute.maxbuffer.extrasize',
    optionalInteger('bytes', { raiseTo: 1024 }),
  )
  /**
   * Maximum number of connections from one client address to one port. 0 or less means no limit.
   */
  maxClientConnections: Key<number> = zooCfg('maxClientCnxns', signedInteger(60))
  /** Maximum number of connections per port, or 0 for no limit. */
  maxConnections: Key<number> = property('maxCnxns', integerValue(0))
  /**
   * Maximum number of requests in progress in the whole ensemble. Each member's share is this
   * number divided by the number of other voters.
   */
  globalOutstandingLimit: Key<number> = property(
    'globalOutstandingLimit',
    integerValue(1000, '', { min: 1 }),
  )
  /** Maximum number of concurrent TLS handshakes. 0 or -1 means no limit. */
  outstandingHandshakes: Key<number> = property(
    'netty.server.outstandingHandshake.limit',
    signedInteger(-1),
  )
  /**
   * Whether members reject writes that exceed a quota. With `false`, they only log these writes.
   */
  enforceQuota: Key<boolean> = property('enforceQuota', booleanValue(false))
  /**
   * Maximum total size of the replies and notifications that clients haven't read yet. Near this
   * limit, large reads have to wait. Above it, the member disconnects clients that aren't reading,
   * and the watchers that are furthest behind. The default of 0 stands for an eighth of the memory
   * limit.
   */
  unreadMaxBytes: Key<number> = property('client.unreadMaxBytes', integerValue(0, 'bytes'))
  /**
   * The member logs each request that takes longer than this, together with its client, its path
   * and its slowest stage. Use 0 to turn this off.
   */
  slowRequestMs: Key<number> = property('slowRequestThresholdMs', integerValue(1000, 'ms'))
  multiRead: MultiReadKeys = new MultiReadKeys()
  perSession: SessionLimitKeys = new SessionLimitKeys()
  containers: ContainerKeys = new ContainerKeys()
}

class RequestThrottleKeys {
  /** Maximum number of requests in progress, or 0 for no limit. Additional requests wait. */
  max: Key<number> = property('request_throttle_max_requests', integerValue(0))
  /** Whether the member drops queued requests that have become stale, instead of executing them. */
  dropStale: Key<boolean> = property('request_throttle_drop_stale', booleanValue(true))
  /** Whether a request counts as stale once it has waited for longer than its session's timeout. */
  staleLatencyCheck: Key<boolean> = property('request_stale_latency_check', booleanValue(false))
  /**
   * A request fails with ThrottledOp if a limit such as `request_throttle_max_requests` has held it
   * back for longer than this. 0 means no limit.
   */
  throttledOpWaitMs: Key<number> = property('throttled_op_wait_time', integerValue(0, 'ms'))
}

class MultiReadKeys {
  /**
   * A multiRead with more operations than this fails with BadArguments. 0 or less means no limit.
   * Apache's default is 1000 since 3.9.7.
   */
  maxOps: Key<number> = property('multiRead.maxOps', signedInteger(0))
  /**
   * A multiRead fails with BadArguments if its values and names of children exceed this size. 0 or
   * less means no limit. A reply above 64 MiB always fails, and that is also Apache's default since
   * 3.9.7.
   */
  maxResponseBytes: Key<number> = property(
    'multiRead.maxResponseBytes',
    integerValue(0, 'bytes', { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER }),
  )
}

class LargeRequestKeys {
  /**
   * Requests above this size count as large, and are limited by `largeRequestMaxBytes`. With -1, no
   * request counts as large.
   */
  thresholdBytes: Key<number> = property('largeRequestThreshold', signedInteger(-1, 'bytes'))
  /**
   * Maximum total size of large requests in progress. If a request would exceed this limit, the
   * member closes its connection.
   */
  maxBytes: Key<number> = property(
    'largeRequestMaxBytes',
    integerValue(104857600, 'bytes', { min: 1 }),
  )
}

class ConnectionThrottleKeys {
  /** Size of the token bucket for new connections. 0 disables connection throttling. */
  tokens: Key<number> = property('connection_throttle_tokens', integerValue(0))
  /** How often the token bucket for new connections is refilled. */
  fillTimeMs: Key<number> = property(
    'connection_throttle_fill_time',
    integerValue(1, 'ms', { min: 1 }),
  )
  /** How many tokens each refill adds to the bucket. */
  fillCount: Key<number> = property(
    'connection_throttle_fill_count',
    integerValue(1, '', { min: 1 }),
  )
  /** How often to adjust the probability of dropping a new connection. -1 disables random drops. */
  freezeTimeMs: Key<number> = property('connection_throttle_freeze_time', signedInteger(-1, 'ms'))
  /** How much the probability of dropping a new connection rises at each adjustment. */
  dropIncrease: Key<number> = property('connection_throttle_drop_increase', fractionValue(0.02))
  /** How much the probability of dropping a new connection falls at each adjustment. */
  dropDecrease: Key<number> = property('connection_throttle_drop_decrease', fractionValue(0.002))
  /**
   * How full the token bucket must be, as a fraction, before the member lowers the probability of
   * dropping a new connection.
   */
  decreaseRatio: Key<number> = property('connection_throttle_decrease_ratio', fractionValue(0))
  /** Whether global, local and reconnecting sessions cost different numbers of tokens. */
  weightEnabled: Key<boolean> = property('connection_throttle_weight_enabled', booleanValue(false))
  /** Token cost of a new global session. */
  globalSessionWeight: Key<number> = property(
    'connection_throttle_global_session_weight',
    integerValue(3, '', { min: 1 }),
  )
  /** Token cost of a new local session. */
  localSessionWeight: Key<number> = property(
    'connection_throttle_local_session_weight',
    integerValue(1, '', { min: 1 }),
  )
  /** Token cost of a reconnecting session. */
  renewSessionWeight: Key<number> = property(
    'connection_throttle_renew_session_weight',
    integerValue(2, '', { min: 1 }),
  )
}

export class ThrottleKeys {
  requests: RequestThrottleKeys = new RequestThrottleKeys()
  largeRequests: LargeRequestKeys = new LargeRequestKeys()
  connections: ConnectionThrottleKeys = new ConnectionThrottleKeys()
}
