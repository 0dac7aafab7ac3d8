/**
 * The durations of the session lease (docs/internals/sessions.md). A member must stop answering a
 * client before the leader expires that client's session. Both use these functions, so that they
 * agree on the timing.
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
 * Returns how long after a client's last request a member may still send to that client. An idle
 * client pings after a third of its timeout. A part of the expiry margin is added, to allow for a
 * ping that is a little late.
 */
export function sendWindowMs(timeoutMs: number, tickMs: number): number {
  return timeoutMs / 3 + expiryMarginMs(tickMs) / 5
}

/**
 * The leader expires a session only if reports show that its client was silent for this long. So
 * after a shorter silence, a learner knows that the session is alive, and doesn't need to ask the
 * leader.
 */
export function provenSilenceMs(timeoutMs: number): number {
  return timeoutMs / 2
}

/**
 * Returns how long a client has to notice that its member is cut off and to move to another one,
 * after that member's lease has ended.
 */
export function moveTimeMs(timeoutMs: number, tickMs: number): number {
  return readTimeoutMs(timeoutMs) + tickMs
}

/**
 * How many ticks the renewal of a lease can take. Pings are sent every half tick, and it takes
 * three pings in a row for a renewal to reach an observer through an observer master.
 */
export const RENEWAL_TICKS = 1.5

/**
 * Returns how long a member may serve clients, counted from the last ping that a quorum has
 * answered. A learner hears that the ping was answered only with the next ping, half a tick later.
 * The result includes that half tick, so a learner keeps serving for syncLimit after the last ping
 * that it received, just like an Apache learner.
 */
export function serviceMs(syncLimitTicks: number, tickMs: number): number {
  return (Math.max(syncLimitTicks, 2 * RENEWAL_TICKS) + 0.5) * tickMs
}

/**
 * The longest lease, in ticks. It equals the syncLimit of Apache's sample configuration (decision
 * 15).
 */
const LEASE_MAX_TICKS = 5

/**
 * Returns the length of a lease. When its lease ends, a member stops serving sessions that own
 * ephemeral znodes. It serves other sessions until `serviceMs` has passed, which may be later.
 */
export function leaseMs(syncLimitTicks: number, tickMs: number): number {
  return serviceMs(Math.min(syncLimitTicks, LEASE_MAX_TICKS), tickMs)
}

/**
 * Returns how long a session with ephemeral znodes may stay on a member whose lease has ended,
 * waiting for the lease to be renewed. The rest of `moveTimeMs` is left for reaching another
 * member.
 */
export function renewalWaitMs(timeoutMs: number): number {
  return timeoutMs / 2
}

/**
 * Rounds a duration for a ping note, which holds only unsigned whole numbers. It rounds up, because
 * assuming a longer lease is safe.
 */
export function wholeMs(durationMs: number): number {
  return Math.max(0, Math.ceil(durationMs))
}
