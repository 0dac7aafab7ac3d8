/**
 * The lease: when a member shows that a session with an ephemeral znode has expired, its client
 * knows that it is disconnected. So no other client can take a lock that this one believes to hold.
 * Apache's members take no part in leases, so nothing is promised in an ensemble with one, or
 * with `session.lockGuarantee=false`.
 */
import { type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import type { Client } from '../clients/client.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class ToldFirst implements Property {
  readonly name = 'a client is told before its session expires'
  checks = 0
  readonly #clients: () => readonly Client[]
  /** Sessions whose end a leader has proposed, and the zxid before that proposal. */
  readonly #ending = new Map<SessionId, bigint>()

  constructor(clients: () => readonly Client[]) {
    this.#clients = clients
  }

  onLog({ server }: Machine, event: string, { isLocal, session }: LogFacts): void {
    if (event !== 'session expired' || isLocal === true || server === undefined) return
    if (!server.pipeline.config.sessions.hasLockGuarantee) return
    this.#ending.set(sessionId(BigInt(String(session))), server.pipeline.lastProposed)
  }

  afterEvent(machines: readonly Machine[]): void {
    if (this.#ending.size === 0 || machines.some(({ isApache }) => isApache)) return
    for (const [session, zxid] of this.#ending) {
      const client = this.#clients().find(each => each.session === session)
      this.checks++
      if (client === undefined) this.#ending.delete(session)
      if (client?.reliesOnSession !== true) continue
      for (const { id, serving } of machines) {
        const database = serving?.pipeline.database
        if (database === undefined || database.lastZxid <= zxid) continue
        if (database.sessions.has(session)) continue
        const where = `client ${client.id} at member ${client.machine?.id}`
        throw new Violation(this.name, `${where} relies on ${session}, which ${id} has ended`)
      }
    }
  }

  forget(): void {
    this.#ending.clear()
  }
}
