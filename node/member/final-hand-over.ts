/**
 * Hands over the leadership before a leader shuts down. This avoids an election and nearly all of
 * the outage. Requests that arrive during the hand-over are handled once this member has become a
 * follower.
 */
import type { Log } from '../../lib/base/ports.ts'
import type { Ensemble } from './ensemble.ts'

/** How long a stopping leader waits until another member leads. */
const SUCCESSOR_MAX_MS = 3000
/**
 * The limit for the whole hand-over. It leaves enough time to drain the clients within the ten
 * seconds that `docker stop` allows.
 */
const TOTAL_MAX_MS = 5500
/**
 * The minimum time for which a stopping leader keeps running if one of its followers runs Apache.
 * An Apache member finds the new leader by asking the other members, and joins only if a quorum
 * names that leader. So the former leader must still be there to answer.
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
      // The other voters learned of the new leader later than this member did. Until they follow
      // it, the new leader may need this member for its quorum. So don't stop at once. If it took
      // one second to join the new leader, for example, keep running for one more second.
      if (isServing) this.#endsAfterMs = Math.min(this.#endsAfterMs, 2 * tookMs)
      return tookMs >= Math.max(this.#leastMs, this.#endsAfterMs)
    }
    // This member was following its successor, but no longer is. Don't wait for another leader,
    // because none will come if all members are shutting down at once.
    if (this.#hadSuccessor) return true
    if (role === 'leading' && !this.#ensemble.isQuorumWithoutThis) return true
    if (tookMs < SUCCESSOR_MAX_MS) return false
    this.#log.warn('no other voter has taken the leadership over', { waitedMs: SUCCESSOR_MAX_MS })
    return true
  }
}
