/** A multi is applied as a whole or not at all. */
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import type { Answer } from '../clients/history.ts'
import { PAIR } from '../clients/workload.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Multis implements Property {
  readonly name = 'multis are whole'
  checks = 0
  /** Values of multis that must not be applied. */
  readonly #refused = new Set<string>()

  onAnswer({ kind, mustFail, path, value = '', data = '' }: Answer): void {
    if (kind === 'multi' && mustFail !== undefined) this.#refused.add(value)
    if (kind !== 'read' || !PAIR.includes(path)) return
    this.checks++
    if (this.#refused.has(data)) throw new Violation(this.name, `${path} has ${data}, which failed`)
  }

  atRest(machines: readonly Machine[]): void {
    for (const { id, serving } of machines) {
      if (serving === undefined) continue
      const { tree } = serving.pipeline.database
      const [first, second] = PAIR.map(path => {
        const bytes = tree.data(tree.find(path)) ?? new Uint8Array(0)
        return decodeUtf8(bytes, 0, bytes.length)
      })
      this.checks++
      if (first === second) continue
      throw new Violation(this.name, `member ${id} has ${first} and ${second}`)
    }
  }
}
