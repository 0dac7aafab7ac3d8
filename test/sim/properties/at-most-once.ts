/** A request is executed at most once, even if its member sends it to a second leader. */
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { QUEUE } from '../clients/workload.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Once implements Property {
  readonly name = 'a request is executed once'
  checks = 0

  /** Each numbered znode has a value of its own. The trees are equal, so one is enough. */
  atRest(machines: readonly Machine[]): void {
    const tree = machines.find(({ serving }) => serving)?.serving?.pipeline.database.tree
    if (tree === undefined) return
    const made = new Map<string, string>()
    for (const name of tree.childNames(tree.find(QUEUE))) {
      const data = tree.data(tree.find(`${QUEUE}/${name}`)) ?? new Uint8Array(0)
      const value = decodeUtf8(data, 0, data.length)
      const other = made.get(value)
      if (other !== undefined) throw new Violation(this.name, `${value} made ${other} and ${name}`)
      made.set(value, name)
      this.checks++
    }
  }
}
