/** Nothing happens without a reason, and no message accuses a member falsely. */
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Property } from '../properties/property.ts'
import { Violation } from '../violation.ts'

/**
 * No run of the liveness check has a second process with one id, or a wrong disk. A member that
 * imitates Apache lacks our records, and logs what a real one would not.
 */
const ACCUSATIONS = ['id is in use', 'member of another ensemble', 'data is set aside']

export class NothingNeedless implements Property {
  readonly name = 'nothing needless happens'
  checks = 0
  /** Returns true for a line of the log that has no reason at present. */
  isNeedless: (machine: Machine, event: string, isWarning: boolean) => boolean = () => false
  #found: string | undefined = undefined

  onLog(machine: Machine, event: string, facts: LogFacts, _: number, isWarning: boolean): void {
    this.checks++
    const isAccusation = ACCUSATIONS.includes(event) && !machine.isApache
    if (!isAccusation && !this.isNeedless(machine, event, isWarning)) return
    this.#found ??= `member ${machine.id} logs "${event}" ${Object.values(facts).join(' ')}`
  }

  afterEvent(): void {
    if (this.#found !== undefined) throw new Violation(this.name, this.#found)
  }
}
