/** Numbered znodes are created in the order of their numbers, each once. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Answer } from '../clients/history.ts'
import { QUEUE } from '../clients/workload.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Numbered implements Property {
  readonly name = 'numbers of sequential znodes'
  checks = 0
  #made: Answer[] = []

  onAnswer(answer: Answer): void {
    if (answer.error !== ErrorCode.ok || answer.kind !== 'create') return
    if (answer.path.startsWith(`${QUEUE}/`)) this.#made.push(answer)
  }

  atRest(): void {
    const made = this.#made.toSorted((a, b) => (a.zxid < b.zxid ? -1 : 1))
    let last = ''
    for (const { madePath = '' } of made) {
      if (madePath <= last) throw new Violation(this.name, `${madePath} came after ${last}`)
      last = madePath
      this.checks++
    }
  }

  forget(): void {
    this.#made = []
  }
}
