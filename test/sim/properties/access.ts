/** Only an administrator reads or writes what the ACL of a znode does not allow. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Answer } from '../clients/history.ts'
import { SEALED, SECRET } from '../clients/workload.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Access implements Property {
  readonly name = 'ACLs hold'
  checks = 0

  onAnswer({ client, error, isSuper, kind, path }: Answer): void {
    const isForbidden = path === SEALED ? kind === 'set' : path === SECRET && kind === 'read'
    if (!isForbidden || isSuper || error === undefined) return
    this.checks++
    if (error !== ErrorCode.ok) return
    throw new Violation(this.name, `client ${client} may not ${kind} ${path}`)
  }

  atRest(machines: readonly Machine[]): void {
    for (const path of [SEALED, SECRET]) {
      const lists = machines.map(({ serving }) => {
        const tree = serving?.pipeline.database.tree
        const node = tree?.find(path) ?? -1
        return node < 0 ? 'none' : JSON.stringify(tree?.acl(node))
      })
      if (new Set(lists).size < 2) continue
      throw new Violation(this.name, `members have different ACLs for ${path}: ${lists.join(', ')}`)
    }
  }
}
