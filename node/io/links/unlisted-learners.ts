/**
 * Logs the learners that the configuration doesn't list. They aren't refused, because a new member
 * connects before the reconfig that adds it, and some observers are never in the configuration.
 */
import type { Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { findMember, type Membership } from '../../../lib/wire/config-string.ts'
import { systemClock } from '../clock.ts'

/** How long a new member has to copy the data and be added, before it causes a warning. */
export const JOIN_MS = 120_000
/** More learners than this at a time are no planned growth. */
const WAITING_MAX = 16

export class UnlistedLearners {
  readonly #log: Log
  readonly #warnings: WarningLimiter
  readonly #waiting = new Map<number, NodeJS.Timeout>()

  constructor(log: Log) {
    this.#log = log
    this.#warnings = new WarningLimiter(log, systemClock)
  }

  /** The warning comes even if the learner has left by then, because it has copied the data. */
  joined(id: number, address: string | undefined, role: 'observer' | 'follower'): void {
    if (this.#waiting.has(id)) return
    const hasId = Number.isSafeInteger(id)
    const facts = { learner: hasId ? id : 'without an id', address, role }
    const warn = (): void => {
      this.#waiting.delete(id)
      this.#warnings.warn('a learner joins that no configuration lists', {
        ...facts,
        advice:
          'unless it is a member of yours, protect this port: its requests for clients are trusted',
      })
    }
    if (!hasId || this.#waiting.size >= WAITING_MAX) return warn()
    this.#log.info('a learner joins that is not in the configuration yet', facts)
    this.#waiting.set(id, setTimeout(warn, JOIN_MS).unref())
  }

  reconfigure(membership: Membership): void {
    for (const [id, timer] of this.#waiting) {
      if (findMember(membership, id) === undefined) continue
      clearTimeout(timer)
      this.#waiting.delete(id)
    }
  }
}
