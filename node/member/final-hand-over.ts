/**
 * A stopping leader first hands over its leadership, which saves an election and nearly all of the
 * outage. Requests that arrive meanwhile are handled once this member has become a follower.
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
 * How long the former leader keeps running for the sake of Apache's members. Such a member finds
 * the new leader by asking the others, and joins only if a quorum names that leader. So the former
 * leader must still be there to answer.
 */
const APACHE_JOINS_MS = 2000

export class FinalHandOver {
  readonly #ensemble: Ensemble
  readonly #log: Log
  readonly #startedMs: number
  readonly #leastMs: number
  #hadSuccessor = false
  #endsAfterMs = TOTAL_MAX_MS

  /** Begins the hand-over. Returns undefined if there is nothing to wait for. */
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

  /** Returns true when the member should continue stopping. */
  poll(nowMs: number): boolean {
    const { role, isServing } = this.#ensemble.describe()
    const tookMs = nowMs - this.#startedMs
    if (role === 'following' || role === 'observing') {
      this.#hadSuccessor = true
      // The other voters learned of the new leader later than this member. Until they follow it,
      // the new leader's quorum may depend on this member. To give them time, keep running until
      // twice the time that this member needed to join the new leader.
      if (isServing) this.#endsAfterMs = Math.min(this.#endsAfterMs, 2 * tookMs)
      return tookMs >= Math.max(this.#leastMs, this.#endsAfterMs)
    }
    // If all members stop at once, the successor has stopped too, and no leader will come.
    if (this.#hadSuccessor) return true
    if (role === 'leading' && !this.#ensemble.isQuorumWithoutThis) return true
    if (tookMs < SUCCESSOR_MAX_MS) return false
    this.#log.warn('no other voter has taken the leadership over', { waitedMs: SUCCESSOR_MAX_MS })
    return true
  }
}
