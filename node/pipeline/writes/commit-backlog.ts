/**
 * Applies a long run of committed transactions in pieces. Between two pieces, the event loop serves
 * clients, answers pings and acknowledges proposals. A transaction that is committed but not yet
 * applied is invisible to this member's clients, as if its commit were still on the way.
 */
import type { EventLoop } from '../../../lib/base/ports.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import type { TxnEntry } from '../../zab/inputs.ts'

/** The usual length of a piece. A transaction is never interrupted. */
export const COMMIT_PIECE_MS = 5
/**
 * A piece may last as long as the other work since the previous piece, up to this limit. So commits
 * get about half of the time even if each round of the event loop is long. That work is measured in
 * CPU time, because a throttled process would otherwise spend its whole quota on one piece.
 */
const PIECE_MAX_MS = 20
/** Above this size, the member stops reading from other members until it has caught up. */
export const BACKLOG_MAX_BYTES: number = 4 << 20
/** The memory of a waiting transaction in addition to its bytes. */
const ENTRY_BYTES = 256

export class CommitBacklog {
  readonly #loop: EventLoop
  readonly #cycle: (work: () => void) => void
  readonly #apply: (entry: TxnEntry) => void
  /** The transactions, and the work that must follow them, in order. */
  readonly #waiting = new RingQueue<TxnEntry | (() => void)>()
  #bytes = 0
  /** Undefined until the first transaction of the current `Pipeline.cycle`. */
  #pieceEndMs: number | undefined = undefined
  /** The CPU time at which the next piece was scheduled. Undefined if none is. */
  #pausedAtMs: number | undefined = undefined
  #isApplying = false

  constructor(
    loop: EventLoop,
    cycle: (work: () => void) => void,
    apply: (entry: TxnEntry) => void,
  ) {
    this.#loop = loop
    this.#cycle = cycle
    this.#apply = apply
  }

  get length(): number {
    return this.#waiting.length
  }

  get isFull(): boolean {
    return this.#bytes > BACKLOG_MAX_BYTES
  }

  /** True while a later piece runs. Consensus must not take a step in the middle of a commit. */
  get isApplying(): boolean {
    return this.#isApplying
  }

  /** Applies the transaction now if there is time, and otherwise in a later piece. */
  add(entry: TxnEntry): void {
    if (this.#waiting.length === 0 && this.#hasTime()) return this.#apply(entry)
    this.#waiting.push(entry)
    this.#bytes += entry.bytes.length + ENTRY_BYTES
    this.#schedule()
  }

  /** Runs `work` as soon as all transactions that were added before it are applied. */
  afterwards(work: () => void): void {
    if (this.#waiting.length === 0) work()
    else this.#waiting.push(work)
  }

  /** Applies everything that is waiting, for a caller that needs the tree to be up to date. */
  finish(): void {
    while (this.#waiting.length > 0) this.#takeNext()
  }

  onCycleEnd(): void {
    this.#pieceEndMs = undefined
  }

  #hasTime(): boolean {
    const nowMs = this.#loop.monotonicMs()
    return nowMs < (this.#pieceEndMs ??= nowMs + COMMIT_PIECE_MS)
  }

  #takeNext(): void {
    const next = this.#waiting.shift()!
    if (typeof next === 'function') return next()
    this.#bytes -= next.bytes.length + ENTRY_BYTES
    this.#apply(next)
  }

  #schedule(): void {
    if (this.#pausedAtMs !== undefined) return
    this.#pausedAtMs = this.#loop.cpuMs()
    this.#loop.nextRound(() => this.#cycle(this.#applyPiece))
  }

  readonly #applyPiece = (): void => {
    const nowMs = this.#loop.monotonicMs()
    const pausedMs = this.#loop.cpuMs() - this.#pausedAtMs!
    this.#pausedAtMs = undefined
    this.#pieceEndMs = nowMs + Math.max(COMMIT_PIECE_MS, Math.min(pausedMs, PIECE_MAX_MS))
    this.#isApplying = true
    try {
      while (this.#waiting.length > 0) {
        this.#takeNext()
        if (!this.#hasTime()) break
      }
    } finally {
      this.#isApplying = false
    }
    if (this.#waiting.length > 0) this.#schedule()
  }
}
