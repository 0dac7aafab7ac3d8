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
  /**
   * The client has exceeded a rate, and waits for a timer (`Connection.delay`). The rates are those
   * of `session.maxRequestsPerSecond`, `WritePace` and `EventPace`.
   */
  rate: 4,
  /** The connection's SASL token is waiting to be checked. */
  login: 8,
  /** The member has no role at the moment. */
  noRole: 16,
  /** The member is about to close the connection. */
  drain: 32,
  /** The session's previous connection has writes in flight (`earlier-writes.ts`). */
  earlierWrites: 64,
} as const
export type PauseReason = (typeof PauseReason)[keyof typeof PauseReason]
