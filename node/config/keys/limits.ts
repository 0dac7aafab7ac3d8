import {
  booleanValue,
  fraction,
  integerValue,
  jvm,
  type Key,
  optionalInteger,
  property,
  signedInteger,
  zooCfg,
} from '../key.ts'

class ContainerKeys {
  /** Time between two searches for expired containers and TTL znodes. */
  checkIntervalMs: Key<number> = jvm(
    'znode.container.checkIntervalMs',
    integerValue(60000, 'ms', { min: 1 }),
  )
  /** Maximum number of these deletions per minute. */
  maxPerMinute: Key<number> = jvm(
    'znode.container.maxPerMinute',
    integerValue(10000, '', { min: 1 }),
  )
  /** A container that never had a child is deleted after this time; 0: never. */
  maxNeverUsedMs: Key<number> = jvm('znode.container.maxNeverUsedIntervalMs', integerValue(0, 'ms'))
}

class SessionLimitKeys {
  /** Watches of one session; further ones get QuotaExceeded. 0: no limit. */
  maxWatches: Key<number> = property('session.maxWatches', integerValue(0))
  /**
   * Ephemeral znodes of one session; further ones get QuotaExceeded. The leader's value counts. 0:
   * no limit.
   */
  maxEphemerals: Key<number> = property('session.maxEphemerals', integerValue(0))
  /** Requests of one session in a second; further ones wait. 0: no limit. */
  maxRequestsPerSecond: Key<number> = property('session.maxRequestsPerSecond', integerValue(0))
  /** Requests above that rate get ThrottledOp instead of waiting. */
  refuseAboveRate: Key<boolean> = property('session.refuseAboveRate', booleanValue(false))
  /** These limits refuse with BadArguments, which clients before Apache 3.7 know too. */
  oldErrorCodes: Key<boolean> = property('session.oldErrorCodes', booleanValue(false))
}

export class LimitKeys {
  /**
   * The memory that the member may use, if that is less than the limit of its control groups and
   * the memory of the machine. 0: the smaller of those.
   */
  memoryBytes: Key<number> = property('memoryLimitInMb', integerValue(0, 'MB'))
  /** Longest request; 0x and octal forms are understood. */
  maxBufferBytes: Key<number> = jvm('jute.maxbuffer', integerValue(1048575, 'bytes', { min: 1 }))
  /** Allowance on top for records between servers and on disk. Defaults to jute.maxbuffer. */
  maxBufferExtraBytes: Key<number | undefined> = property(
    'jute.maxbuffer.extrasize',
    optionalInteger('bytes', { raiseTo: 1024 }),
  )
  /** Connections of one client address to one port; 0 or less: no limit. */
  maxClientConnections: Key<number> = zooCfg('maxClientCnxns', signedInteger(60))
  /** Connections of one port; 0: no limit. */
  maxConnections: Key<number> = property('maxCnxns', integerValue(0))
  /** Maximum number of requests in progress, divided by the number of other voters. */
  globalOutstandingLimit: Key<number> = property(
    'globalOutstandingLimit',
    integerValue(1000, '', { min: 1 }),
  )
  /** TLS handshakes at a time; 0 or -1: no limit. */
  outstandingHandshakes: Key<number> = property(
    'netty.server.outstandingHandshake.limit',
    signedInteger(-1),
  )
  /** Refuse writes that exceed a quota, instead of only logging them. */
  enforceQuota: Key<boolean> = property('enforceQuota', booleanValue(false))
  /**
   * Limit for unread replies and notifications of all clients together. Near it, large reads wait.
   * Above it, clients that do not read are disconnected. 0: an eighth of the memory.
   */
  unreadMaxBytes: Key<number> = property('client.unreadMaxBytes', integerValue(0, 'bytes'))
  /** Slower requests are logged with their client, path and slowest stage; 0: none is. */
  slowRequestMs: Key<number> = property('slowRequestThresholdMs', integerValue(1000, 'ms'))
  perSession: SessionLimitKeys = new SessionLimitKeys()
  containers: ContainerKeys = new ContainerKeys()
}

class RequestThrottleKeys {
  /** Maximum number of requests in progress; further ones wait. 0: no limit. */
  max: Key<number> = property('request_throttle_max_requests', integerValue(0))
  /** Waiting requests that are stale are dropped. */
  dropStale: Key<boolean> = property('request_throttle_drop_stale', booleanValue(true))
  /** A request is stale when it is older than its session timeout. */
  staleLatencyCheck: Key<boolean> = property('request_stale_latency_check', booleanValue(false))
  /** Requests that waited longer are answered with ThrottledOp; 0: off. */
  throttledOpWaitMs: Key<number> = property('throttled_op_wait_time', integerValue(0, 'ms'))
}

class LargeRequestKeys {
  /** Requests above this size count as large; -1: none. */
  thresholdBytes: Key<number> = property('largeRequestThreshold', signedInteger(-1, 'bytes'))
  /** Total size of large requests in progress. A connection that would exceed it is closed. */
  maxBytes: Key<number> = property(
    'largeRequestMaxBytes',
    integerValue(104857600, 'bytes', { min: 1 }),
  )
}

class ConnectionThrottleKeys {
  /** Tokens for new connections; 0: off. */
  tokens: Key<number> = property('connection_throttle_tokens', integerValue(0))
  /** Time between refills. */
  fillTimeMs: Key<number> = property(
    'connection_throttle_fill_time',
    integerValue(1, 'ms', { min: 1 }),
  )
  /** Tokens of a refill. */
  fillCount: Key<number> = property(
    'connection_throttle_fill_count',
    integerValue(1, '', { min: 1 }),
  )
  /** Time between changes of the drop probability; -1: no early drop. */
  freezeTimeMs: Key<number> = property('connection_throttle_freeze_time', signedInteger(-1, 'ms'))
  /** Step up of the probability. */
  dropIncrease: Key<number> = property('connection_throttle_drop_increase', fraction(0.02))
  /** Step down of the probability. */
  dropDecrease: Key<number> = property('connection_throttle_drop_decrease', fraction(0.002))
  /** Share of free tokens above which the probability goes down. */
  decreaseRatio: Key<number> = property('connection_throttle_decrease_ratio', fraction(0))
  /** Connections cost tokens by the kind of their session. */
  weightEnabled: Key<boolean> = property('connection_throttle_weight_enabled', booleanValue(false))
  /** Tokens for a new global session. */
  globalSessionWeight: Key<number> = property(
    'connection_throttle_global_session_weight',
    integerValue(3, '', { min: 1 }),
  )
  /** Tokens for a new local session. */
  localSessionWeight: Key<number> = property(
    'connection_throttle_local_session_weight',
    integerValue(1, '', { min: 1 }),
  )
  /** Tokens for a reconnecting session. */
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
