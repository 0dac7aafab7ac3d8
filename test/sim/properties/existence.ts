/** What was created is there until it is deleted, and does not come back. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Answer } from '../clients/history.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Existence implements Property {
  readonly name = 'znodes exist until they are deleted'
  checks = 0
  /** Whether a path must exist; undefined: the outcome of its deletion is unknown. */
  readonly #must = new Map<string, boolean | undefined>()

  onAnswer({ kind, error, madePath = '', mustFail, path }: Answer): void {
    if (kind === 'create' && error === ErrorCode.ok) this.#must.set(madePath, true)
    if (kind !== 'delete' || mustFail !== undefined || !this.#must.has(path)) return
    if (error === undefined) this.#must.set(path, undefined)
    else if (error === ErrorCode.ok) this.#must.set(path, false)
    else if (error === ErrorCode.noNode) throw new Violation(this.name, `${path} is gone already`)
  }

  atRest(machines: readonly Machine[]): void {
    for (const { id, serving } of machines) {
      if (serving === undefined) continue
      const { tree } = serving.pipeline.database
      for (const [path, must] of this.#must) {
        if (must === undefined) continue
        this.checks++
        if (tree.find(path) >= 0 === must) continue
        throw new Violation(this.name, `member ${id} ${must ? 'lacks' : 'still has'} ${path}`)
      }
    }
  }

  forget(): void {
    this.#must.clear()
  }
}
