/** An epoch has at most one leader that serves. */
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class OneLeader implements Property {
  readonly name = 'one leader an epoch'
  checks = 0
  #leaders = new Map<number, number>()
  readonly #seen = new Map<Machine, number>()

  afterEvent(machines: readonly Machine[]): void {
    for (const machine of machines) {
      const ensemble = machine.server?.ensemble
      const sinceMs = ensemble?.roleSinceMs
      if (ensemble === undefined || sinceMs === undefined) continue
      if (machine.serving === undefined || this.#seen.get(machine) === sinceMs) continue
      this.#seen.set(machine, sinceMs)
      const { role, epoch, isServing } = ensemble.describe()
      if (role !== 'leading' || !isServing) continue
      this.checks++
      const known = this.#leaders.get(epoch)
      if (known === undefined) this.#leaders.set(epoch, machine.id)
      else if (known !== machine.id) {
        throw new Violation(this.name, `${machine.id} and ${known} lead epoch ${epoch}`)
      }
    }
  }

  forget(): void {
    this.#leaders = new Map()
  }
}
