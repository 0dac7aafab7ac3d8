/**
 * The durations of the session lease (docs/internals/sessions.md). The member that sends to a
 * client and the leader that expires its session rely on each other, so both use these functions.
 */

/** A client gives up its connection when it has received nothing for this long. */
export function readTimeoutMs(timeoutMs: number): number {
  return (timeoutMs * 2) / 3
}

/**
 * A session expires at least this long after its timeout. That covers the way of the last frame to
 * the client, and the 100 ms that the Java client takes to report a lost connection.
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

/** Pings pass a lease on every half tick, through an observer master in three steps. */
export const RENEWAL_TICKS = 1.5

/**
 * The length of a member's lease, from a ping that a quorum has answered. A learner gets it with
 * the next ping. So it serves for syncLimit after the last ping, as long as Apache's does.
 */
export function leaseMs(syncLimitTicks: number, tickMs: number): number {
  return (Math.max(syncLimitTicks, 2 * RENEWAL_TICKS) + 0.5) * tickMs
}
