/**
 * Tracks how long a session is certain to exist: until one session timeout after the leader last
 * heard from the client.
 *
 * An answer alone doesn't prove that the leader has heard from the client. A follower answers a
 * request at once, but tells the leader only when the two servers next exchange pings (client.md
 * "Session expiry"). So the client sends a second request once the follower should have told the
 * leader. If the same server answers that request too, the client assumes that the leader knows of
 * the first request.
 */
import { Xid } from '../lib/wire/opcodes.ts'

/**
 * How long a follower may take to tell the leader that a session is active, as a fraction of the
 * session timeout. It takes up to half a tick. That is at most a quarter of the timeout, because a
 * timeout is at least two ticks unless `minSessionTimeout` is lowered.
 */
const REPORT_SHARE = 0.3
/**
 * How often a guarded session (see `ZkClient.guardSession`) sends a sync to confirm that the leader
 * still knows it. The interval is given as a fraction of the session timeout.
 */
const PROBE_SHARE = 0.1
/**
 * How long a guarded session (see `isGuarded`) waits for a server that doesn't answer, as a
 * fraction of the session timeout.
 */
const SILENCE_SHARE = 0.3
/**
 * Answered requests are evidence that the session is alive, but the client records only some of
 * them. This is the minimum time between two recorded requests, as a fraction of the session
 * timeout.
 */
const SAMPLE_SHARE = 0.02

const NEVER = Number.POSITIVE_INFINITY

/** A request that the server has received, and that keeps the session alive. */
interface Touch {
  readonly sentMs: number
  /**
   * The time by which the server should have told the leader about this request. The client assumes
   * that the leader knows once the server has answered another request that was sent at or after
   * this time.
   */
  readonly reportedMs: number
}

export class LeaderContact {
  /**
   * The latest time at which the leader is known to have heard from the client. It may also have
   * heard from the client since then.
   */
  #confirmedMs = Number.NEGATIVE_INFINITY
  /** The answered requests of this connection that the leader may not know of yet, oldest first. */
  #touches: Touch[] = []
  /**
   * The xid of the request that the client is tracking, or 0 if there is none. The answer to that
   * request will serve as evidence that the session is alive. Only one request is tracked at a
   * time.
   */
  #xid = 0
  #xidMs = 0
  /**
   * The number of unanswered pings. All pings have the same xid, so an answer doesn't say which
   * ping it belongs to. An answer is therefore used only if it leaves no ping unanswered.
   */
  #openPings = 0
  #pingMs = 0
  /**
   * The value of `#confirmedMs` at the time when `doubts()` last returned true. It keeps `doubts()`
   * from reporting the same possible expiry twice.
   */
  #doubtedMs = Number.NEGATIVE_INFINITY
  #guards = 0
  #nextProbeMs = 0

  /**
   * True if the session is guarded, which means that only answers that involve the leader prove
   * that the session is alive. Other answers can mislead. A follower that has lost its leader keeps
   * answering pings and reads until `syncLimit` has passed, which can take longer than the
   * session's timeout.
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

  /**
   * Returns the earliest time at which the session can expire if the leader doesn't hear from the
   * client again. If `doubts()` has already reported this possible expiry, returns Infinity
   * instead.
   */
  doubtMs(timeoutMs: number): number {
    return this.#confirmedMs === this.#doubtedMs ? NEVER : this.certainUntilMs(timeoutMs)
  }

  /**
   * Returns true if the session may have expired by now. Each possible expiry is reported just
   * once. After a true result, this method returns false until the leader has confirmed the session
   * again and a new timeout has passed.
   */
  doubts(nowMs: number, timeoutMs: number): boolean {
    if (nowMs < this.doubtMs(timeoutMs)) return false
    this.#doubtedMs = this.#confirmedMs
    return true
  }

  /**
   * Returns the time at which the client must send another request to stay sure that its session is
   * alive. That request is a sync if the session is guarded (see `isGuarded`), and a ping
   * otherwise.
   */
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

  /**
   * Returns the time at which a guarded session (see `isGuarded`) gives up on a server that doesn't
   * answer. That is earlier than for other sessions, to leave time for another server to confirm
   * the session before it can expire.
   */
  giveUpAtMs(heardMs: number, timeoutMs: number): number {
    if (!this.isGuarded || this.#xid === 0) return NEVER
    return Math.max(heardMs, this.#xidMs) + timeoutMs * SILENCE_SHARE
  }

  /** Records that a server has accepted the session, which it does only after asking the leader. */
  accepted(sentMs: number, nowMs: number): void {
    if (!this.isGuarded) {
      this.#confirmedMs = sentMs
      return
    }
    // The server asked its leader before it accepted the session. But that leader may not have
    // noticed yet that a newer leader has replaced it. A guarded session (see `isGuarded`) needs
    // better proof, so send a sync at once.
    this.#touches.push({ sentMs, reportedMs: nowMs })
    this.#nextProbeMs = nowMs
  }

  /**
   * Resets the state after the session has expired. Until the next session begins, `doubts` returns
   * false.
   */
  forget(): void {
    this.#confirmedMs = Number.NEGATIVE_INFINITY
    this.#doubtedMs = Number.NEGATIVE_INFINITY
  }

  /**
   * Forgets the requests that were sent on a lost connection, because the server may never report
   * them to the leader.
   */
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
      // For a guarded session (see `isGuarded`), an error reply doesn't count as contact with the
      // leader, because a follower refuses some writes without asking the leader.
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
