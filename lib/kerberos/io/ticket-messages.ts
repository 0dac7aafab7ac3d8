/** The messages between tickets.ts and ticket-process.ts. */
import type { KerberosLogin } from '../ports.ts'
import type { PackedTickets } from './gss.ts'

export interface TicketRequest {
  readonly login: KerberosLogin
  /** The principals of the services for which tickets are requested. The realm may be omitted. */
  readonly services: readonly string[]
}

export interface Ticket {
  /** The principal, with its realm. */
  readonly service: string
  /** The principal that the ticket was issued to, with its realm. */
  readonly client: string
  readonly tickets: PackedTickets
  /** When the ticket expires. This is wall-clock time, which the library also uses. */
  readonly endsAtMs: number
}

/** One result for each service of the request. */
export type TicketResponse = readonly (Ticket | { readonly failure: string })[]
