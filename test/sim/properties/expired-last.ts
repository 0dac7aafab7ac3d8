/**
 * A member tells a client that its session has expired only after the session's ephemeral znodes
 * are gone. So the client can create them again in its next session.
 */
import { sessionId } from '../../../lib/wire/ids.ts'
import type { Client } from '../clients/client.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class ExpiredLast implements Property {
  readonly name = 'a client learns of its expiry after its ephemeral znodes are gone'
  checks = 0
  readonly #clients: () => readonly Client[]

  constructor(clients: () => readonly Client[]) {
    this.#clients = clients
  }

  onSessionEnd(session: bigint): void {
    const machine = this.#clients().find(each => each.session === session)?.machine
    const tree = machine?.serving?.pipeline.database.tree
    if (tree === undefined) return
    this.checks++
    if (tree.ephemerals.countOf(sessionId(session)) === 0) return
    throw new Violation(this.name, `member ${machine?.id} still has znodes of session ${session}`)
  }
}
