/** A client gets the event of its watch before any reply that reveals the change. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Answer } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class WatchesFirst implements Property {
  readonly name = 'events before the replies that reveal them'
  checks = 0

  onAnswer({ client, error, path, kind, stat, watchedSince, zxid }: Answer): void {
    if (error !== ErrorCode.ok || kind === 'sync' || watchedSince === undefined) return
    this.checks++
    const changed = kind === 'children' ? stat?.pzxid : stat?.mzxid
    // The answer to a write without a Stat reveals the write itself.
    if ((changed ?? zxid) <= watchedSince) return
    throw new Violation(this.name, `${kind} ${path} of client ${client} came before its event`)
  }
}
