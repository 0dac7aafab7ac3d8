/**
 * How long a learner waits for a silent leader. A live leader sends something every half tick.
 * After a whole tick of silence the learner tries another connection. A machine without power or
 * network does not answer it, so the learner need not wait for syncLimit. For a paused process the
 * kernel answers, and the process has until syncLimit.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { Core } from './core.ts'
import type { LinkId } from './inputs.ts'
import { Silence } from './liveness.ts'

/** Half ticks of silence before another connection is tried. Its answer may take as long again. */
const SILENT_HALF_TICKS = 2
const OUT_OF_REACH = 'is silent and out of reach'

export class LeaderContact extends Silence {
  readonly #core: Core
  /** The member on the other end: the leader, or a voter that serves observers in its place. */
  #to: PeerId
  #port: 'quorum' | 'observerMaster' = 'quorum'
  /** The connection attempt that tests a silent leader and has no answer yet; -1: none. */
  #attempt = -1
  /**
   * Whether pings arrive at about the time of this member's checks. A ping that is a little late
   * would then miss two checks, so the next check is shifted by a quarter tick.
   */
  #isInStep = true

  constructor(core: Core, leader: PeerId) {
    super(core.options.connectLimitTicks || core.options.initLimitTicks)
    this.#core = core
    this.#to = leader
    // Leader and learner both started when the election ended.
  }

  /** Called when something was received. */
  override reset(): void {
    if (this.halfTicks === SILENT_HALF_TICKS) this.#isInStep = true
    super.reset()
  }

  /** Time until the next check. */
  nextTickMs(): number {
    const { tickTimeMs } = this.#core.options
    const afterMs = this.#isInStep ? tickTimeMs * 0.75 : tickTimeMs / 2
    this.#isInStep = false
    return afterMs
  }

  /** Opens a connection, whose outcome comes as `connected` or `connectFailed`. */
  connect(to: PeerId, port: 'quorum' | 'observerMaster'): number {
    this.#to = to
    this.#port = port
    return this.#call(false)
  }

  /**
   * Called every half tick, with a link or while connecting. Returns the reason to give up, if any.
   */
  problem(isLinked: boolean): string | undefined {
    if (this.tick()) return 'was silent too long'
    const { halfTicks } = this
    if (!isLinked || halfTicks % SILENT_HALF_TICKS !== 0) return undefined
    // An attempt from an earlier silence says nothing about this one.
    if (halfTicks > SILENT_HALF_TICKS && this.#attempt >= 0) return OUT_OF_REACH
    this.#attempt = this.#call(true)
    return undefined
  }

  /** Whether this connection only tested that the leader can be reached; if so, closes it. */
  isProof(attempt: number, link: LinkId): boolean {
    if (attempt !== this.#attempt) return false
    this.#attempt = -1
    this.#core.emit({
      do: 'close',
      link,
      reason: 'this second link only checked that the leader is up',
    })
    return true
  }

  /** Returns the reason to give up, if any. */
  onConnectFailed(attempt: number): string | undefined {
    if (attempt !== this.#attempt) return undefined
    this.#attempt = -1
    return this.halfTicks > 0 ? OUT_OF_REACH : undefined
  }

  #call(isProof: boolean): number {
    const attempt = this.#core.nextNumber()
    this.#core.emit({ do: 'connect', to: this.#to, attempt, port: this.#port, isProof })
    return attempt
  }
}
