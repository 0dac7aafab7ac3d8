/**
 * The durations of the session lease (docs/internals/sessions.md). The member that sends to a
 * client and the leader that expires its session rely on each other, so both use these functions.
 */

/** A time before all others. */
export const NEVER: number = Number.NEGATIVE_INFINITY
export const FOR_EVER: number = Number.POSITIVE_INFINITY

/** A client gives up its connection when it has received nothing for this long. */
export function readTimeoutMs(timeoutMs: number): number {
  return (timeoutMs * 2) / 3
}

/**
 * A session expires at least this long after its timeout. That covers the time that the last frame
 * takes to reach the client, and the 100 ms that the Java client takes to report a lost connection.
 */
export function expiryMarginMs(tickMs: number): number {
  return tickMs / 4
}

/**
 * A member sends to a client for this long after the client's last request. An idle client pings
 * after a third of its timeout, and a part of the margin allows for a ping that is a little late.
 */
export function sendWindowMs(timeoutMs: number, tickMs: number): number {
  return timeoutMs / 3 + expiryMarginMs(tickMs) / 5
}

/**
 * The leader expires a session only if reports show that its client was silent for this long. So
 * after a shorter silence a learner knows that the session lives, and need not ask.
 */
export function provenSilenceMs(timeoutMs: number): number {
  return timeoutMs / 2
}

/** After the lease of a lost member has ended, its client has this long to notice it and move. */
export function moveTimeMs(timeoutMs: number, tickMs: number): number {
  return readTimeoutMs(timeoutMs) + tickMs
}

/**
 * How long the renewal of a lease can take. Pings pass it on every half tick, and it takes three
 * steps to reach an observer through an observer master.
 */
export const RENEWAL_TICKS = 1.5

/**
 * How long a member serves after a ping that a quorum has answered. A learner hears of that answer
 * with the next ping. So it serves for syncLimit after the last ping, as long as Apache's does.
 */
export function serviceMs(syncLimitTicks: number, tickMs: number): number {
  return (Math.max(syncLimitTicks, 2 * RENEWAL_TICKS) + 0.5) * tickMs
}

/** The longest lease, which is the syncLimit of Apache's sample configuration (decision 15). */
const LEASE_MAX_TICKS = 5

/**
 * The length of a lease. It is the first part of `serviceMs`, and the only part in which a member
 * serves the owners of ephemeral znodes.
 */
export function leaseMs(syncLimitTicks: number, tickMs: number): number {
  return serviceMs(Math.min(syncLimitTicks, LEASE_MAX_TICKS), tickMs)
}

/**
 * After the lease has ended, an owner of ephemeral znodes may wait this long for a new one. The
 * rest of `moveTimeMs` is left for reaching another member.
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
