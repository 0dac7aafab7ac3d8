/**
 * The durations of the session lease (docs/internals/leases.md). A member must stop answering a
 * client before the leader expires that client's session. The member and the leader both use these
 * functions, so that they agree on the timing.
 */

/** A time before all others. */
export const NEVER: number = Number.NEGATIVE_INFINITY
export const FOR_EVER: number = Number.POSITIVE_INFINITY

/** A client gives up its connection when it has received nothing for this long. */
export function readTimeoutMs(timeoutMs: number): number {
  return (timeoutMs * 2) / 3
}

/**
 * Returns the minimum extra time that the leader waits after a session's timeout before it expires
 * the session. The margin covers the time that the last frame takes to reach the client, and the
 * 100 ms that the Java client takes to report a lost connection.
 */
export function expiryMarginMs(tickMs: number): number {
  return tickMs / 4
}

/**
 * Returns how long a member may keep sending to a client after that client's last request. This is
 * a third of the session timeout, because an idle client pings after that time. A fifth of
 * `expiryMarginMs` is added, in case the ping is a little late.
 */
export function sendWindowMs(timeoutMs: number, tickMs: number): number {
  return timeoutMs / 3 + expiryMarginMs(tickMs) / 5
}

/**
 * Returns how long a client must have been silent before the leader may expire its session. The
 * leader needs its learners' reports as proof of that silence. So if a learner has heard from a
 * client within this time, it knows that the session is alive without asking the leader.
 */
export function provenSilenceMs(timeoutMs: number): number {
  return timeoutMs / 2
}

/**
 * Returns how much time a client has to move to another member after the lease of its current
 * member has ended. This includes the time that the client takes to notice that its member is cut
 * off.
 */
export function moveTimeMs(timeoutMs: number, tickMs: number): number {
  return readTimeoutMs(timeoutMs) + tickMs
}

/**
 * The longest time that renewing a lease can take, in ticks. The slowest case is an observer that
 * is connected through an observer master. Its renewal takes three consecutive pings, and pings are
 * sent every half tick.
 */
export const RENEWAL_TICKS = 1.5

/**
 * Returns how long a member may serve clients without new proof that its leader has a quorum. The
 * time counts from when the leader sent the last ping that a quorum answered.
 *
 * The result is syncLimit (at least three ticks) plus half a tick. The half tick is the time until
 * the next ping, which tells the learners that a quorum has answered. So a learner keeps serving
 * for syncLimit after the last ping that it received, just as in Apache.
 */
export function serviceLeaseMs(syncLimitTicks: number, tickMs: number): number {
  return (Math.max(syncLimitTicks, 2 * RENEWAL_TICKS) + 0.5) * tickMs
}

/**
 * The longest lease, in ticks. It equals the syncLimit of Apache's sample configuration (decision
 * 15).
 */
const LEASE_MAX_TICKS = 5

/**
 * Returns the length of a lease. When its lease ends, a member stops serving sessions that own
 * ephemeral znodes. It serves other sessions until `serviceLeaseMs` has passed, which may be later.
 */
export function leaseMs(syncLimitTicks: number, tickMs: number): number {
  return serviceLeaseMs(Math.min(syncLimitTicks, LEASE_MAX_TICKS), tickMs)
}

/**
 * Returns how long a member waits for a renewal after its lease has ended. After this time, the
 * member disconnects the clients whose sessions own ephemeral znodes. The wait is shorter than
 * `moveTimeMs`, so those clients still have time to reach another member.
 */
export function renewalWaitMs(timeoutMs: number): number {
  return timeoutMs / 2
}

/**
 * Rounds a duration to a non-negative whole number, so that it can be sent with a ping
 * (lib/wire/records/ping-notes.ts). It rounds up, because assuming a longer lease is safe.
 */
export function toWholeMs(durationMs: number): number {
  return Math.max(0, Math.ceil(durationMs))
}
