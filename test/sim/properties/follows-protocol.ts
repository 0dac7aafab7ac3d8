/**
 * Members follow the protocol under all faults. Links preserve the order of packets, so no fault
 * explains a packet that does not fit. The receiver of such a packet closes the link and
 * synchronises again, which repairs the mistake and would hide it.
 */
import type { LogFacts, Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

/** Reasons that accuse the other member of a protocol error. */
const BLAME = [
  'is missing',
  'never proposed',
  ', but ',
  'unexpected',
  'out of turn',
  'twice',
  'cannot be read:',
  'cannot repair',
  'without a transaction',
  'does not follow',
]

export class Conduct implements Property {
  readonly name = 'no member gets a packet that does not fit'
  checks = 0

  onLog({ id }: Machine, event: string, { reason }: LogFacts): void {
    if (event !== 'quorum link closed' && event !== 'role') return
    this.checks++
    const text = String(reason)
    if (BLAME.some(words => text.includes(words))) {
      throw new Violation(this.name, `member ${id}: ${text}`)
    }
  }
}
