/**
 * The reasons to take no requests from a connection. Each reason has one owner, which calls
 * `Connection.pause` and `Connection.resume`. The connection continues when no reason is left.
 */
export const Pause = {
  /** The member holds the connection back (`Limits.mustHold`). */
  backPressure: 1,
  /** The connection waits for its turn in the `FairQueue`. */
  turn: 2,
  /** The connection's session is above `session.maxRequestsPerSecond`. */
  requestRate: 4,
  /** The connection writes too fast for a voter that is catching up. */
  writePace: 8,
  /** The connection's SASL token is waiting to be checked. */
  login: 16,
  /** The member has no role at the moment. */
  noRole: 32,
  /** The member is about to close the connection. */
  drain: 64,
} as const
export type Pause = (typeof Pause)[keyof typeof Pause]
