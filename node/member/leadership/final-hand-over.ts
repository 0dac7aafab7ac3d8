/**
 * Hands over the leadership before a leader shuts down. This avoids an election and nearly all of
 * the outage. Requests that arrive during the hand-over are handled once this member has become a
 * follower.
 */
import type { Log } from '../../../lib/base/ports.ts'
import type { Ensemble } from '../ensemble.ts'

/** How long a stopping leader waits until another member leads. */
const SUCCESSOR_MAX_MS = 3000
/**
 * The limit for the whole hand-over. It leaves enough time to drain the clients within the ten
 * seconds that `docker stop` allows.
 */
const TOTAL_MAX_MS = 5500
/**
 * If any follower runs Apache, a stopping leader keeps running for at least this long. An Apache
 * member asks the other members who the new leader is, and joins that leader only if a quorum gives
 * the same answer. So it may need the former leader's answer.
 */
const APACHE_JOINS_MS = 2000

export class FinalHandOver {
  readonly #ensemble: Ensemble
  readonly #log: Log
  readonly #startedMs: number
  readonly #leastMs: number
  #hadSuccessor = false
  #endsAfterMs = TOTAL_MAX_MS

  /**
   * Begins the hand-over. Returns undefined if no hand-over takes place, so that the shutdown can
   * continue at once.
   */
  static begin(ensemble: Ensemble, log: Log, nowMs: number): FinalHandOver | undefined {
    // Don't hand over if the other voters aren't a quorum without this member. The successor would
    // accept clients and writes, but could never commit those writes.
    if (!ensemble.isQuorumWithoutThis) return undefined
    const handOver = new FinalHandOver(ensemble, log, nowMs)
    const hasBegun = ensemble.describe().phase === 'handingOver' || ensemble.handOver(undefined)
    return hasBegun ? handOver : undefined
  }

  private constructor(ensemble: Ensemble, log: Log, nowMs: number) {
    this.#ensemble = ensemble
    this.#log = log
    this.#startedMs = nowMs
    this.#leastMs = ensemble.hasApacheFollower ? APACHE_JOINS_MS : 0
  }

  /** Returns true when the member may stop waiting and continue its shutdown. */
  poll(nowMs: number): boolean {
    const { role, isServing } = this.#ensemble.describe()
    const tookMs = nowMs - this.#startedMs
    if (role === 'following' || role === 'observing') {
      this.#hadSuccessor = true
      // Don't stop as soon as this member follows the new leader. The other voters learned of that
      // leader later, and until they follow it, it may need this member for its quorum. So keep
      // running for as long again as it took to join the new leader.
      if (isServing) this.#endsAfterMs = Math.min(this.#endsAfterMs, 2 * tookMs)
      return tookMs >= Math.max(this.#leastMs, this.#endsAfterMs)
    }
    // This member had joined the new leader, but has lost it again. Don't wait for yet another
    // leader. If all members are shutting down at once, none would come.
    if (this.#hadSuccessor || !this.#ensemble.isQuorumWithoutThis) return true
    if (tookMs < SUCCESSOR_MAX_MS) return false
    this.#log.warn('no other voter has taken the leadership over', { waitedMs: SUCCESSOR_MAX_MS })
    return true
  }
}
