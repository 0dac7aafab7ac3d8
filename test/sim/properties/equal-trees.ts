/** Members that serve have equal trees at equal zxids. */
import { hex, type Zxid } from '../../../lib/wire/ids.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class EqualTrees implements Property {
  readonly name = 'equal trees at equal zxid'
  checks = 0
  #digests = new Map<Zxid, bigint>()
  /** The last zxid at which each member was checked. */
  readonly #seen = new Map<Machine, Zxid>()

  afterEvent(machines: readonly Machine[]): void {
    for (const machine of machines) {
      const { serving } = machine
      if (serving === undefined) {
        this.#seen.delete(machine)
        continue
      }
      const { lastZxid, tree } = serving.pipeline.database
      if (this.#seen.get(machine) === lastZxid) continue
      this.#seen.set(machine, lastZxid)
      const known = this.#digests.get(lastZxid)
      if (known === undefined) this.#digests.set(lastZxid, tree.digest)
      else if (known === tree.digest) this.checks++
      else throw new Violation(this.name, `member ${machine.id} at ${hex(lastZxid)}`)
    }
  }

  forget(): void {
    this.#digests = new Map()
    this.#seen.clear()
  }
}
