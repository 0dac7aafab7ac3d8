/**
 * Decides when a follower or observer that keeps pausing sends its clients to the other members.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import { type DelayFinding, shouldHaveClients } from '../../lib/wire/status/slow-members.ts'
import type { DelayReports } from './estimate.ts'

/**
 * The percentage of the remaining clients that is disconnected in each round. There are several
 * rounds so that the clients don't all reconnect at once.
 */
const ROUND_PERCENTAGES = [25, 50, 100]
const ROUND_EVERY_MS = 6000
/**
 * How long a member waits before the first round, once its problem counts as lasting. A shorter
 * stall isn't worth a disconnect. If a job such as a backup stalls one machine after another, a
 * client that moves may even be hit twice.
 */
const FIRST_ROUND_AFTER_MS = 30_000
/**
 * No client is disconnected twice within this time. A client that has only this member's address
 * comes back, and gains nothing from another attempt.
 */
const REPEAT_AFTER_MS = 600_000

export interface EvacuationRound {
  readonly percentage: number
  /** Younger connections are spared, because their clients may have been sent away already. */
  readonly olderThanMs: number
}

export class ClientEvacuation {
  /** The next round of the present episode. Undefined while this member is well. */
  #next: { readonly round: number; readonly dueAtMs: number } | undefined = undefined
  /** When clients were first disconnected within the last `REPEAT_AFTER_MS`. */
  #beganAtMs = Number.NEGATIVE_INFINITY

  /**
   * Returns the clients to disconnect now, if any. `hasLasted` stays true while a problem fades,
   * whereas `isPausing` says whether the member has paused just now.
   */
  next(hasLasted: boolean, isPausing: boolean, nowMs: number): EvacuationRound | undefined {
    const mayRepeat = nowMs - this.#beganAtMs >= REPEAT_AFTER_MS
    if (!hasLasted || (mayRepeat && this.#next?.round !== 0)) this.#next = undefined
    if (!hasLasted) return undefined
    const { dueAtMs, round } = (this.#next ??= { round: 0, dueAtMs: nowMs + FIRST_ROUND_AFTER_MS })
    const percentage = ROUND_PERCENTAGES[round]
    if (!isPausing || percentage === undefined || nowMs < dueAtMs) return undefined
    if (mayRepeat) this.#beganAtMs = nowMs
    this.#next = { round: round + 1, dueAtMs: nowMs + ROUND_EVERY_MS }
    return { percentage, olderThanMs: Math.round(nowMs - this.#beganAtMs) }
  }
}

/**
 * Checks whether this member's clients are certain to be better off with the other members. A
 * member can't see where its clients are, and they choose their next member at random and stay
 * there. So this requires that:
 * - Its own process is slow. A slow network may be a line that its clients would have to cross too.
 * - The leader and most voters should have clients.
 * - No member is in another site, where a client would have slower reads for good.
 */
export function areClientsBetterOffElsewhere(
  me: PeerId,
  leader: PeerId,
  voters: readonly PeerId[],
  findings: readonly DelayFinding[],
  reports: DelayReports,
): boolean {
  if (!findings.some(({ kind, member }) => kind === 'cpu' && member === me)) return false
  const well = voters.filter(id => shouldHaveClients(id, findings))
  const isInOneSite = reports.get(leader)?.areAllNear === true
  return isInOneSite && well.includes(leader) && well.length * 2 > voters.length
}
