/**
 * A session does not expire before its time-out, because its client may rely on locks until then.
 * The leader hears late of requests that other members answer, so only those that it answered
 * itself count here.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Answer } from '../clients/history.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

interface Heard {
  readonly leader: PeerId
  readonly atMs: number
}

export class TimeOuts implements Property {
  readonly name = 'sessions live until their time-out'
  checks = 0
  readonly #heard = new Map<bigint, Heard>()

  onAnswer({ askedAtMs, error, leader, session }: Answer): void {
    if (error === undefined || leader === undefined) return
    // Each answer moves the time before which the session must not expire.
    this.checks++
    this.#heard.set(session, { leader, atMs: askedAtMs })
  }

  onLog({ id }: Machine, event: string, { session, timeoutMs }: LogFacts, nowMs: number): void {
    if (event !== 'session expired') return
    const heard = this.#heard.get(BigInt(String(session)))
    // Another leader may have counted from an earlier time.
    if (heard?.leader !== id) return
    const afterMs = nowMs - heard.atMs
    if (afterMs >= Number(timeoutMs)) return
    throw new Violation(this.name, `session ${String(session)} expired after ${afterMs} ms`)
  }
}
