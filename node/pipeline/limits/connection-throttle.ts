import type { Random } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'

/**
 * The kind of session that a ConnectRequest asks for. `renewed` means that the client resumes an
 * existing session.
 */
export type WantedSession = 'global' | 'local' | 'renewed'

/**
 * Limits the rate of ConnectRequests with a token bucket, which is refilled over time. In addition,
 * some connections are refused at random. The probability of such a refusal rises while the bucket
 * is empty, as in the BLUE algorithm for queue management.
 */
export class ConnectionThrottle {
  readonly #options: Config['throttle']['connections']
  readonly #random: Random
  #tokens: number
  #filledAtMs: number
  #frozenUntilMs = 0
  #dropProbability = 0

  constructor(options: Config['throttle']['connections'], random: Random, nowMs: number) {
    this.#options = options
    this.#random = random
    this.#tokens = options.tokens
    this.#filledAtMs = nowMs
  }

  get dropProbability(): number {
    return this.#dropProbability
  }

  /** Tokens missing from a full bucket. */
  get deficit(): number {
    return this.#options.tokens - this.#tokens
  }

  /** Decides whether to admit a connection, and takes its tokens if so. */
  admit(wanted: WantedSession, nowMs: number): boolean {
    const { tokens, weightEnabled } = this.#options
    if (tokens <= 0) return true
    const weight = weightEnabled ? this.#weightOf(wanted) : 1
    this.#refill(nowMs)
    this.#adjust(nowMs)
    if (this.#random.int(RANDOM_RANGE) < this.#dropProbability * RANDOM_RANGE) return false
    if (this.#tokens < weight) return false
    this.#tokens -= weight
    return true
  }

  #weightOf(wanted: WantedSession): number {
    const { globalSessionWeight, localSessionWeight, renewSessionWeight } = this.#options
    if (wanted === 'renewed') return renewSessionWeight
    return wanted === 'local' ? localSessionWeight : globalSessionWeight
  }

  #refill(nowMs: number): void {
    const { fillTimeMs, fillCount, tokens } = this.#options
    const steps = Math.floor((nowMs - this.#filledAtMs) / Math.max(1, fillTimeMs))
    if (steps <= 0) return
    this.#filledAtMs += steps * Math.max(1, fillTimeMs)
    this.#tokens = Math.min(tokens, this.#tokens + steps * fillCount)
  }

  #adjust(nowMs: number): void {
    const { freezeTimeMs, dropIncrease, dropDecrease, decreaseRatio, tokens } = this.#options
    if (freezeTimeMs < 0 || nowMs < this.#frozenUntilMs) return
    const before = this.#dropProbability
    if (this.#tokens <= 0) this.#dropProbability = Math.min(1, before + dropIncrease)
    else if (this.#tokens > tokens * decreaseRatio) {
      this.#dropProbability = Math.max(0, before - dropDecrease)
    }
    if (this.#dropProbability !== before) this.#frozenUntilMs = nowMs + freezeTimeMs
  }
}

const RANDOM_RANGE = 1_000_000
