/** Decides when a follower or observer that is slow sends its clients to the other members. */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { DelayFinding } from '../../lib/wire/slow-members.ts'

/**
 * The percentage of the remaining clients that is disconnected in each round. There are several
 * rounds so that the clients don't all reconnect at once.
 */
const ROUND_PERCENTAGES = [25, 50, 100]
/**
 * The pause before each round of disconnections. The first round is delayed too, so that a member
 * that recovers soon keeps its clients.
 */
const ROUND_EVERY_MS = 6000
/**
 * After all clients have been disconnected, the member waits this long before it disconnects
 * clients again. A client that has only this member's address reconnects to it, and must not be
 * disconnected over and over.
 */
const REPEAT_AFTER_MS = 600_000

export class Evacuation {
  #round = 0
  /**
   * When the next batch of clients is to be disconnected. Undefined while this member isn't slow.
   */
  #dueAtMs: number | undefined = undefined
  #restsUntilMs = Number.NEGATIVE_INFINITY

  /**
   * Returns the percentage of the clients to disconnect now, or undefined if none should be
   * disconnected.
   */
  next(isSlow: boolean, nowMs: number): number | undefined {
    this.#dueAtMs = isSlow ? (this.#dueAtMs ?? nowMs + ROUND_EVERY_MS) : undefined
    if (this.#dueAtMs === undefined || nowMs < Math.max(this.#dueAtMs, this.#restsUntilMs)) {
      return undefined
    }
    const percentage = ROUND_PERCENTAGES[this.#round]
    this.#round = (this.#round + 1) % ROUND_PERCENTAGES.length
    this.#dueAtMs = nowMs + ROUND_EVERY_MS
    if (this.#round === 0) this.#restsUntilMs = nowMs + REPEAT_AFTER_MS
    return percentage
  }
}

/** Checks whether this member has a slow CPU or network, while the leader and most voters don't. */
export function isSlowerThanOthers(
  me: PeerId,
  leader: PeerId,
  voters: readonly PeerId[],
  findings: readonly DelayFinding[],
): boolean {
  const slow = findings
    .filter(({ kind }) => kind === 'cpu' || kind === 'network')
    .map(({ member }) => member)
  const well = voters.filter(id => !slow.includes(id))
  return slow.includes(me) && well.includes(leader) && well.length * 2 > voters.length
}
