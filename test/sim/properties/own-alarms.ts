/**
 * Members compare their trees with the digests of the leader, and replace a tree that differs. With
 * the right disks no tree ever differs, so this repair would only hide a mistake.
 */
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export const DIGEST_ALARM = 'tree digest differs'

export class OwnAlarms implements Property {
  readonly name = 'no member finds its tree wrong'
  checks = 0
  #alarmed: Machine | undefined = undefined

  onLog(machine: Machine, event: string): void {
    if (event === DIGEST_ALARM && !machine.isHarmed && !machine.hasRot) this.#alarmed ??= machine
  }

  afterEvent(): void {
    this.checks++
    if (this.#alarmed === undefined) return
    throw new Violation(this.name, `member ${this.#alarmed.id} does`)
  }
}
