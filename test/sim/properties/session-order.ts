/** What a client sees never goes back, on whatever member. */
import { hex } from '../../../lib/wire/ids.ts'
import type { Answer } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class SessionOrder implements Property {
  readonly name = 'no client sees an older state'
  checks = 0
  readonly #seen = new Map<number, bigint>()

  onAnswer({ client, error, zxid, kind, path }: Answer): void {
    if (error === undefined) return
    const seen = this.#seen.get(client) ?? 0n
    if (zxid < seen) {
      throw new Violation(this.name, `${kind} ${path} of ${client} at ${hex(zxid)} < ${hex(seen)}`)
    }
    this.#seen.set(client, zxid)
    this.checks++
  }

  forget(): void {
    this.#seen.clear()
  }
}
