/**
 * Writes are linearizable, and so is a read behind `sync`: whatever was acknowledged to any client
 * before the question is older than the write, and visible to the read.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { type Answer, isWrite } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Linearizable implements Property {
  readonly name = 'linearizable'
  checks = 0
  readonly #writes = new Map<bigint, string>()

  onAnswer(answer: Answer): void {
    const { client, kind, path, error, zxid, known, isSynced = false } = answer
    if (error !== ErrorCode.ok || kind === 'sync') return
    const what = `${kind} ${path} of client ${client} at ${hex(zxid)}`
    if (!isWrite(answer)) {
      if (isSynced && zxid < known) {
        throw new Violation(this.name, `${what}, after ${hex(known)} was acknowledged`)
      }
      this.checks++
      return
    }
    if (zxid <= known) throw new Violation(this.name, `${what}, asked after ${hex(known)}`)
    const other = this.#writes.get(zxid)
    if (other !== undefined) throw new Violation(this.name, `${what} and ${other}`)
    this.#writes.set(zxid, what)
    this.checks++
  }

  forget(): void {
    this.#writes.clear()
  }
}
