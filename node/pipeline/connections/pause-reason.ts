/**
 * The reasons why a member stops reading requests from a connection. For each reason, one component
 * is responsible for calling `Connection.pause` and `Connection.resume`. The connection resumes
 * when no reason is left.
 */
export const PauseReason = {
  /** The member applies back-pressure to the connection. `PipelineLimits.mustHold` decides when. */
  backPressure: 1,
  /** The connection is waiting for its turn in the `FairQueue`. */
  turn: 2,
  /** The connection's session is above `session.maxRequestsPerSecond`. */
  requestRate: 4,
  /**
   * The client is being slowed down, so that a voter that is catching up isn't overwhelmed by new
   * writes.
   */
  writePace: 8,
  /** The connection's SASL token is waiting to be checked. */
  login: 16,
  /** The member has no role at the moment. */
  noRole: 32,
  /** The member is about to close the connection. */
  drain: 64,
  /** The client's writes cause events faster than their watchers take them (`EventLag`). */
  watchers: 128,
} as const
export type PauseReason = (typeof PauseReason)[keyof typeof PauseReason]
