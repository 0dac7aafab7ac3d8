/**
 * How long a session certainly exists: for its timeout after the leader last heard of the client.
 * A follower answers at once, but tells the leader only with the next ping between them (client.md
 * "Session expiry"). So a request counts only when the same server has answered a much later one.
 */
import { Xid } from '../lib/wire/opcodes.ts'

/**
 * The share of the timeout within which a follower reports a request. It needs half a tick, and a
 * session lasts two ticks unless `minSessionTimeout` is lowered.
 */
const REPORT_SHARE = 0.3
/** The share of the timeout between two probes of a guarded session. */
const PROBE_SHARE = 0.1
/** The share of the timeout for which a guarded session waits for a silent server. */
const SILENCE_SHARE = 0.3
/** Only one request is remembered within this share of the timeout. */
const SAMPLE_SHARE = 0.02

const NEVER = Number.POSITIVE_INFINITY

/** A request that the server has heard. */
interface Touch {
  readonly sentMs: number
  /** The leader knows of it if the server still answers a request of this time. */
  readonly reportedMs: number
}

export class Contact {
  /** The leader heard of the client at this time or later. */
  #confirmedMs = Number.NEGATIVE_INFINITY
  /** The touches of this connection, oldest first. */
  #touches: Touch[] = []
  /** The oldest request whose answer will prove more than is known. 0: none. */
  #xid = 0
  #xidMs = 0
  /** Pings have no numbers, so only the answer to the last open one counts. */
  #openPings = 0
  #pingMs = 0
  /** `#confirmedMs` when `doubts` was true for the last time. */
  #doubtedMs = Number.NEGATIVE_INFINITY
  #guards = 0
  #nextProbeMs = 0

  /**
   * Only answers that come from the leader count. A follower that has lost the leader answers pings
   * and reads until `syncLimit` has passed, which can be longer than the session's timeout.
   */
  get isGuarded(): boolean {
    return this.#guards > 0
  }

  guard(nowMs: number, timeoutMs: number): void {
    if (this.#guards++ > 0) return
    this.#xid = 0
    this.#nextProbeMs = nowMs + timeoutMs * PROBE_SHARE
  }

  unguard(): void {
    this.#guards--
  }

  certainUntilMs(timeoutMs: number): number {
    return this.#confirmedMs + timeoutMs
  }

  /** When the session becomes uncertain. Infinity if that has been reported. */
  doubtMs(timeoutMs: number): number {
    return this.#confirmedMs === this.#doubtedMs ? NEVER : this.certainUntilMs(timeoutMs)
  }

  /** The session has become uncertain. True only once for each contact. */
  doubts(nowMs: number, timeoutMs: number): boolean {
    if (nowMs < this.doubtMs(timeoutMs)) return false
    this.#doubtedMs = this.#confirmedMs
    return true
  }

  /** When the session needs another request to stay certain: a sync if it is guarded, or a ping. */
  probeAtMs(timeoutMs: number): number {
    if (this.#xid !== 0) return NEVER
    if (this.isGuarded) return this.#nextProbeMs
    if (this.#openPings > 0) return NEVER
    const neededMs = this.#confirmedMs + (timeoutMs * 2) / 3
    return Math.max(neededMs, this.#touches[0]?.reportedMs ?? NEVER)
  }

  probed(nowMs: number, timeoutMs: number): void {
    this.#nextProbeMs = nowMs + timeoutMs * PROBE_SHARE
  }

  /** A guarded session leaves a silent server early, so that another one can confirm it in time. */
  giveUpAtMs(heardMs: number, timeoutMs: number): number {
    if (!this.isGuarded || this.#xid === 0) return NEVER
    return Math.max(heardMs, this.#xidMs) + timeoutMs * SILENCE_SHARE
  }

  /** A server has accepted the session, for which it has asked the leader. */
  accepted(sentMs: number, nowMs: number): void {
    if (!this.isGuarded) {
      this.#confirmedMs = sentMs
      return
    }
    // That leader may have been replaced without knowing it.
    this.#touches.push({ sentMs, reportedMs: nowMs })
    this.#nextProbeMs = nowMs
  }

  /** The session has expired, so there is nothing to doubt until the next one. */
  forget(): void {
    this.#confirmedMs = Number.NEGATIVE_INFINITY
    this.#doubtedMs = Number.NEGATIVE_INFINITY
  }

  /** The connection has ended: open requests have no answer, and the server may report nothing. */
  lost(): void {
    this.#xid = 0
    this.#openPings = 0
    this.#touches = []
  }

  asked(xid: number, isForLeader: boolean, nowMs: number): void {
    if (xid === Xid.ping) {
      this.#openPings++
      this.#pingMs = nowMs
    } else if (this.#xid === 0 && (isForLeader || !this.isGuarded)) {
      this.#xid = xid
      this.#xidMs = nowMs
    }
  }

  answered(xid: number, isOk: boolean, nowMs: number, timeoutMs: number): void {
    if (xid === this.#xid) {
      this.#xid = 0
      // A follower refuses some writes without the leader.
      if (isOk || !this.isGuarded) this.#heard(this.#xidMs, nowMs, timeoutMs)
    } else if (xid === Xid.ping && this.#openPings > 0 && --this.#openPings === 0) {
      if (!this.isGuarded) this.#heard(this.#pingMs, nowMs, timeoutMs)
    }
  }

  #heard(sentMs: number, nowMs: number, timeoutMs: number): void {
    const touches = this.#touches
    while (touches.length > 0 && touches[0]!.reportedMs <= sentMs) {
      this.#confirmedMs = Math.max(this.#confirmedMs, touches.shift()!.sentMs)
    }
    const last = touches.at(-1)
    if (last === undefined || sentMs >= last.sentMs + timeoutMs * SAMPLE_SHARE) {
      touches.push({ sentMs, reportedMs: nowMs + timeoutMs * REPORT_SHARE })
    }
    this.probed(nowMs, timeoutMs)
  }
}
