/**
 * Decides whose work runs next on a busy member (docs/internals/pipeline.md "Sharing the thread").
 *
 * Connections with work wait in one queue, and each gets a short turn. Most of the time goes to the
 * connection that has waited longest, so that no connection waits forever. The rest goes to
 * the connection that has used the least time lately, so that a client with few requests hardly
 * notices the others. In this file, "turn" always means a connection's turn in this queue, and not
 * `Pipeline.turn`.
 *
 * New connections need many rounds of the event loop: libuv accepts only one connection per port in
 * each round, and every step of a handshake needs another round. So the queue alternates between
 * "slices", in which it serves clients, and "breaks", in which the event loop runs quickly to
 * accept connections.
 */
import type { EventLoop } from '../../lib/base/ports.ts'
import { Ring } from '../../lib/base/ring.ts'

/**
 * The length of a slice, which is the time for which clients are served before the event loop
 * continues. Each round of the event loop has a fixed cost, including one write to the transaction
 * log. A slice is long enough to make that cost negligible.
 */
export const SLICE_MS = 5
/**
 * The minimum length of a turn, which is the time that one connection is served for. The waiting
 * connections share each slice (`SLICE_MS`), so more connections mean shorter turns. With turns
 * below this minimum, most of the time would go to system calls.
 */
export const TURN_MIN_MS = 0.25
/**
 * The time for connections that overtake, as a fraction of the time for those that have waited
 * longest. A client with few requests needs very little of it. A larger share would only go to
 * clients that loop over small requests, and would lengthen the silence of all others.
 */
const OVERTAKING_PER_ORDER: number = 1 / 4
/**
 * Connected clients are served in periods called slices, and new connections are accepted in the
 * breaks between them. This is the length of a slice, as a fraction of the length of the break
 * before it. So while new connections are waiting, connected clients get a quarter of the time.
 *
 * New connections get the larger share because waiting harms them more. A connected client is
 * merely slowed down. A client in the listen backlog may lose its session, and a health probe that
 * is queued behind it may time out.
 */
const SLICE_PER_BREAK: number = 1 / 3
/**
 * The maximum length of a slice. A slice grows with the length of the break before it. Without a
 * limit, new connections could wait too long for the next break, in which they are accepted.
 */
const SLICE_MAX_MS = 500
/**
 * A break between two slices ends when no new connection is waiting. It also ends when it reaches
 * one of these limits on CPU time and on elapsed time.
 */
const BREAK_MAX_CPU_MS = 15
export const BREAK_MAX_MS = 250
/**
 * Raises the CPU limit of a break whose first round of the event loop was long. After that round,
 * the break may use this fraction of the round's CPU time, if that is more than `BREAK_MAX_CPU_MS`.
 * Otherwise only a few new connections would be accepted after a long first round.
 */
const BREAK_PER_FIRST_ROUND: number = 1 / 4
/**
 * How long connected clients are still served during each break, which is the period in which new
 * connections are accepted. Without this time, a reconnect storm would block connected clients for
 * the whole break.
 */
const SERVED_PER_BREAK_MS = 1

/**
 * A connection's recorded usage decays exponentially, and falls to about a third within this
 * period. The decay must be fast. Otherwise a client with a low request rate would pile up usage
 * over time, and would rank behind a client that has just begun to flood the member.
 */
const FADE_MS = 200
/**
 * The fixed time that a connection is charged for the system calls of one turn. We don't measure
 * those calls. During a call that sends data, the kernel may switch to the process that receives
 * it, and the measurement would then include that process's time.
 */
const SYSTEM_CALLS_MS = 0.05
/**
 * The maximum time that a client is charged for each byte that was handled in its turn. If a turn
 * takes longer, we assume that a garbage collection or a pause of the process is the cause. That
 * isn't the client's fault, so it must not lower the client's priority.
 */
const CHARGED_MAX_MS_PER_BYTE = 0.0002
/**
 * A connection's rank depends on how much time it has used. Each byte of its waiting requests adds
 * this much to that time. Otherwise a client that has just started to flood the member would get
 * the best rank, because it has used no time yet.
 */
const MS_PER_WAITING_BYTE = 0.00003
/**
 * Waiting connections are ranked by how much of the thread's time they have used recently. A
 * connection that has used less than this gets the best rank, 0. The threshold doubles with each
 * further rank.
 */
const FIRST_RANK_MS = 0.032
const CROWD_RANK = 10
/**
 * Thousands of clients may send small requests at once, after a notification to all of them or in a
 * reconnect storm. They have used little time, so they would all be served ahead of other clients.
 * To prevent that, a connection that is new or was just notified gets the worst rank (`CROWD_RANK`)
 * for this many turns.
 */
const CROWD_TURNS = 2
/**
 * A few such connections aren't a crowd. In each `FADE_MS`, the first `FEW_CLIENTS` of them get
 * this rank, unless they have sent much. Otherwise a client that reconnects to a saturated member
 * would wait behind every heavy client, and might give up its connection again.
 */
const NEWCOMER_RANK = 2
const FEW_CLIENTS = 8
const FEW_BYTES = 2048

/** What the queue knows about one connection. */
export class Usage {
  usedMs = 0
  usedAtMs = 0
  crowdTurns: number = CROWD_TURNS
  /**
   * The connection's position in the order of arrival. A connection that joined the queue earlier
   * has a lower number.
   */
  place = 0

  joinCrowd(): void {
    this.crowdTurns = CROWD_TURNS
  }

  fadedMs(nowMs: number): number {
    return this.usedMs * Math.exp((this.usedAtMs - nowMs) / FADE_MS)
  }
}

interface Client {
  readonly usage: Usage
  /** The total size of the client's executed requests and of its output. */
  readonly handledBytes: number
}

/**
 * An event loop whose clock never advances. Work seems to take no time, so no client ever has to
 * wait for its turn.
 */
export const TIMELESS_LOOP: EventLoop = {
  monotonicMs: () => 0,
  cpuMs: () => 0,
  acceptedCount: () => 0,
  soon: () => {},
  nextRound: () => {},
}

export class FairQueue<T extends Client> {
  readonly #loop: EventLoop
  readonly #serve: (client: T) => void
  /** One queue of waiting clients for each rank. Within a rank, clients are in order of arrival. */
  readonly #ranks = Array.from({ length: CROWD_RANK + 1 }, () => new Ring<T>())
  #length = 0
  #nextPlace = 0
  /** How many connections have asked for `NEWCOMER_RANK` in the period that ends at this time. */
  #newcomers = 0
  #newcomersUntilMs = 0
  /**
   * Keeps the balance between the two ways of choosing the next client. It is the time spent on
   * clients that were chosen for their rank, minus the time that they have earned
   * (`OVERTAKING_PER_ORDER`). While it is positive, the client that has waited longest goes next.
   */
  #overtakingMs = 0
  /** The client that is being served now. `#beganMs` is the time at which its turn began. */
  #running: T | undefined = undefined
  #beganMs = 0
  #beganBytes = 0
  #turnEndMs = 0
  /** When the first input of this round of the event loop was read. */
  #readFromMs: number | undefined = undefined
  /** When `serveBetweenReads` next serves clients in this round. */
  #betweenReadsAtMs: number | undefined = undefined
  /** Whenever the state isn't `idle`, a call of `#endRound` is scheduled. */
  #state: 'idle' | 'slice' | 'break' = 'idle'
  #sliceEndMs = 0
  #breakBeganCpuMs = 0
  #breakEndCpuMs = 0
  #breakEndMs = 0
  #breakRounds = 0
  #breakLeftMs = 0
  #acceptedCount = 0

  /** The callback `serve` must do a client's work for one turn, and then call `end`. */
  constructor(loop: EventLoop, serve: (client: T) => void) {
    this.#loop = loop
    this.#serve = serve
  }

  get length(): number {
    return this.#length
  }

  /**
   * Checks whether the caller may do work for a client now. That is allowed during the client's
   * turn. If no other client is waiting, it is allowed until the end of the slice.
   */
  hasTime(nowMs: number = this.#loop.monotonicMs()): boolean {
    if (this.#state === 'idle') {
      this.#beginSlice(nowMs, SLICE_MS)
      this.#loop.soon(this.#endRound)
    }
    return nowMs < this.#turnEndMs || (this.#length === 0 && nowMs < this.#sliceEndMs)
  }

  /**
   * Starts measuring the time spent on a client whose input has arrived. Returns the result of
   * `hasTime`. The caller must call `end` afterwards.
   */
  begin(client: T): boolean {
    this.#run(client, this.#loop.monotonicMs())
    this.#readFromMs ??= this.#beganMs
    return this.hasTime(this.#beganMs)
  }

  /**
   * Returns how long the current client's input has waited in its socket while other sockets were
   * being read. Call `begin` first.
   */
  get unreadMs(): number {
    return this.#beganMs - this.#readFromMs!
  }

  /**
   * Stops measuring the time spent on the current client, and adds that time to the client's usage.
   * The measurement began at `begin`, or at the start of the client's turn. The measured time is
   * capped (`CHARGED_MAX_MS_PER_BYTE`), and a fixed cost for system calls is added. Call this
   * before the client's output is sent.
   */
  end(hasWorked: boolean): void {
    const client = this.#running!
    const { usage } = client
    this.#running = undefined
    if (!hasWorked) return
    const nowMs = this.#loop.monotonicMs()
    usage.usedMs = usage.fadedMs(nowMs) + this.#costMs(client, nowMs) + SYSTEM_CALLS_MS
    usage.usedAtMs = nowMs
    if (usage.crowdTurns > 0) usage.crowdTurns--
  }

  /**
   * Adds the client to the queue, where it waits for one turn. Call this only after `hasTime` has
   * returned false.
   */
  add(client: T, waitingBytes: number): void {
    this.#ranks[this.#rankOf(client, waitingBytes)]!.push(client)
    client.usage.place = this.#nextPlace++
    this.#length++
  }

  /**
   * Call this after each read from a socket. One round of the event loop reads every socket that
   * has input, which can be thousands. During such a round, this method serves the clients with the
   * best ranks for a moment after every `SLICE_MS`.
   */
  serveBetweenReads(): void {
    if (this.#length === 0) return
    this.#betweenReadsAtMs ??= this.#loop.monotonicMs() + SLICE_MS
    if (this.#beganMs < this.#betweenReadsAtMs) return
    this.#breakLeftMs = SERVED_PER_BREAK_MS
    this.#serveInBreak()
    this.#betweenReadsAtMs = this.#loop.monotonicMs() + SLICE_MS
  }

  #rankOf(client: T, waitingBytes: number): number {
    if (client.usage.crowdTurns > 0) {
      if (this.#beganMs >= this.#newcomersUntilMs) {
        this.#newcomersUntilMs = this.#beganMs + FADE_MS
        this.#newcomers = 0
      }
      const areFew = waitingBytes < FEW_BYTES && this.#newcomers++ < FEW_CLIENTS
      return areFew ? NEWCOMER_RANK : CROWD_RANK
    }
    const nowMs = this.#loop.monotonicMs()
    const runningMs = client === this.#running ? this.#costMs(client, nowMs) : 0
    const costMs = client.usage.fadedMs(nowMs) + runningMs + waitingBytes * MS_PER_WAITING_BYTE
    return Math.min(CROWD_RANK - 1, 32 - Math.clz32(costMs / FIRST_RANK_MS))
  }

  #run(client: T, nowMs: number): void {
    this.#running = client
    this.#beganMs = nowMs
    this.#beganBytes = client.handledBytes
  }

  #costMs({ handledBytes }: T, nowMs: number): number {
    const bytes = Math.max(0, handledBytes - this.#beganBytes)
    return Math.min(nowMs - this.#beganMs, bytes * CHARGED_MAX_MS_PER_BYTE)
  }

  #serveSlice(): void {
    for (let nowMs = this.#loop.monotonicMs(); this.#length > 0 && nowMs < this.#sliceEndMs; ) {
      const oldest = this.#oldestRank()
      const rank = this.#overtakingMs > 0 ? oldest : this.#bestRank()
      const tookMs = this.#serveFirst(
        rank,
        nowMs,
        Math.max(TURN_MIN_MS, SLICE_MS / 2 / this.#length),
      )
      const overtakingMs =
        this.#overtakingMs + (rank === oldest ? -tookMs * OVERTAKING_PER_ORDER : tookMs)
      this.#overtakingMs = Math.max(-SLICE_MS / 2, overtakingMs)
      nowMs += tookMs
    }
  }

  #serveInBreak(): void {
    while (this.#breakLeftMs > 0 && this.#length > this.#ranks[CROWD_RANK]!.length) {
      this.#breakLeftMs -= this.#serveFirst(this.#bestRank(), this.#loop.monotonicMs(), TURN_MIN_MS)
    }
  }

  /**
   * Serves the first client in the queue `rank` for one turn. Returns the time that the turn took.
   */
  #serveFirst(rank: Ring<T>, nowMs: number, turnMs: number): number {
    this.#length--
    this.#turnEndMs = nowMs + turnMs
    const client = rank.shift()!
    this.#run(client, nowMs)
    this.#serve(client)
    this.#turnEndMs = 0
    return this.#loop.monotonicMs() - nowMs
  }

  #bestRank(): Ring<T> {
    return this.#ranks.find(rank => rank.length > 0)!
  }

  #oldestRank(): Ring<T> {
    let oldest = this.#ranks[0]!
    let oldestPlace = Number.POSITIVE_INFINITY
    for (const rank of this.#ranks) {
      const first = rank.peek()
      if (first === undefined || first.usage.place > oldestPlace) continue
      oldest = rank
      oldestPlace = first.usage.place
    }
    return oldest
  }

  #beginSlice(nowMs: number, lengthMs: number): void {
    this.#state = 'slice'
    this.#sliceEndMs = nowMs + lengthMs
  }

  /**
   * Runs at the end of each round of the event loop, and serves the waiting clients. It also
   * switches between slices, in which clients are served, and breaks, in which new connections are
   * accepted. A slice or a break can span several rounds, as long as a new connection is accepted
   * in each round.
   */
  readonly #endRound = (): void => {
    this.#readFromMs = this.#betweenReadsAtMs = undefined
    const acceptedCount = this.#loop.acceptedCount()
    const hasAccepted = acceptedCount !== this.#acceptedCount
    this.#acceptedCount = acceptedCount
    if (!hasAccepted && this.#length === 0) {
      this.#state = 'idle'
      return
    }
    if (this.#state === 'break') this.#endBreakIfDue(hasAccepted)
    if (this.#state === 'slice') this.#serveSlice()
    if (this.#state === 'slice' && this.#loop.monotonicMs() >= this.#sliceEndMs) {
      this.#state = 'break'
      this.#breakBeganCpuMs = this.#loop.cpuMs()
      this.#breakRounds = 0
      this.#breakLeftMs = SERVED_PER_BREAK_MS
    } else if (this.#state === 'break') this.#serveInBreak()
    this.#loop.nextRound(this.#endRound)
  }

  #endBreakIfDue(hasAccepted: boolean): void {
    const nowMs = this.#loop.monotonicMs()
    const cpuMs = this.#loop.cpuMs()
    // A break is the pause between two slices, in which new connections are accepted. Its time
    // limits start only after its first round of the event loop. That round handles all input that
    // arrived during the preceding slice, so it could use up the whole break by itself.
    if (this.#breakRounds++ === 0) {
      this.#breakEndMs = nowMs + BREAK_MAX_MS
      const firstRoundMs = cpuMs - this.#breakBeganCpuMs
      this.#breakEndCpuMs = cpuMs + Math.max(BREAK_MAX_CPU_MS, firstRoundMs * BREAK_PER_FIRST_ROUND)
    }
    if (hasAccepted && cpuMs < this.#breakEndCpuMs && nowMs < this.#breakEndMs) return
    // No socket is read during a slice, so keep it short unless new connections took the time.
    const hasHadAccepts = hasAccepted || this.#breakRounds > 1
    const earnedMs = hasHadAccepts ? (cpuMs - this.#breakBeganCpuMs) * SLICE_PER_BREAK : 0
    this.#beginSlice(nowMs, Math.max(SLICE_MS, Math.min(earnedMs, SLICE_MAX_MS)))
  }
}
