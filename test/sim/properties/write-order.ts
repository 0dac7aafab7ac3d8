/**
 * Writes of a session are applied in the order in which the client sent them, also when the session
 * has moved to another member meanwhile.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { Answer } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class WriteOrder implements Property {
  readonly name = 'writes of a session keep their order'
  checks = 0
  /** Acknowledged writes of each session, in the order of the client. */
  readonly #written = new Map<bigint, Answer[]>()
  /** Writes without an answer, by their value. */
  readonly #lost = new Map<string, Answer>()

  onAnswer(answer: Answer): void {
    const { data, error, kind, session, stat, value } = answer
    if (kind === 'set' && value !== undefined) {
      if (error === undefined) this.#lost.set(value, answer)
      else if (error === ErrorCode.ok) {
        const written = this.#written.get(session)
        if (written === undefined) this.#written.set(session, [answer])
        else written.push(answer)
      }
    }
    const lost = kind === 'read' && data !== undefined ? this.#lost.get(data) : undefined
    if (lost === undefined || stat === undefined) return
    this.checks++
    const later = this.#written.get(lost.session)?.find(({ order }) => order > lost.order)
    if (later === undefined || later.zxid > stat.mzxid) return
    const what = `${lost.value} of ${hex(stat.mzxid)} was sent before ${later.value}`
    throw new Violation(this.name, `${what} of ${hex(later.zxid)}`)
  }

  forget(): void {
    this.#written.clear()
    this.#lost.clear()
  }
}
