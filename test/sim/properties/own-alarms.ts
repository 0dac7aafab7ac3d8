/**
 * Members compare their trees with the digests of the leader, and replace a tree that differs. With
 * the right disks no tree ever differs, so this repair would only hide a mistake.
 */
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class OwnAlarms implements Property {
  readonly name = 'no member finds its tree wrong'
  checks = 0
  #hadWrongDisk = false

  afterEvent(machines: readonly Machine[]): void {
    if (this.#hadWrongDisk) return
    for (const { hasRot, id, isHarmed, server } of machines) {
      if (isHarmed || hasRot) this.#hadWrongDisk = true
      else if (server !== undefined) {
        this.checks++
        if (server.metrics.digest_mismatches_count.value === 0) continue
        throw new Violation(this.name, `member ${id} does`)
      }
    }
  }
}
