/** A conditional write succeeds only on the version that it names, and no version occurs twice. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { Answer } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Versions implements Property {
  readonly name = 'conditional writes'
  checks = 0
  /** The transaction that made a version of a path. */
  readonly #made = new Map<string, bigint>()

  onAnswer({ client, error, expected, kind, path, stat }: Answer): void {
    if (error !== ErrorCode.ok || stat === undefined || kind === 'children') return
    const { mzxid, version } = stat
    const key = `${path} ${version}`
    const known = this.#made.get(key)
    if (known !== undefined && known !== mzxid) {
      throw new Violation(this.name, `version ${key} is of ${hex(known)} and of ${hex(mzxid)}`)
    }
    this.#made.set(key, mzxid)
    if (expected === undefined) return
    this.checks++
    if (version === expected + 1) return
    throw new Violation(this.name, `client ${client} wrote ${key} and expected ${expected}`)
  }

  forget(): void {
    this.#made.clear()
  }
}
