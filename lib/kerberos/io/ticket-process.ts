/**
 * The program that asks the KDC for tickets. It runs as a separate process because the library
 * blocks while it waits for the KDC. A blocked thread couldn't be cancelled, and would keep its
 * process from exiting. The program's argument is a TicketRequest and its output is a
 * TicketResponse, both as JSON.
 */
import { KerberosError, type KerberosLogin } from '../ports.ts'
import { ClientContext, logIn, openAcceptor, type PackedTickets, withDefaultRealm } from './gss.ts'
import { loadGssLibrary } from './library.ts'
import type { Ticket, TicketRequest, TicketResponse } from './ticket-messages.ts'

function firstTicket({ principal, keytab, ticketCache }: KerberosLogin): PackedTickets {
  if (keytab !== undefined) {
    // Open the keytab first, so that a bad keytab gives a useful error. `logIn` would only report
    // an empty ticket cache.
    openAcceptor({ principal, keytab })
    return logIn(principal, { client_keytab: `FILE:${keytab}`, ccache: 'MEMORY:own' })
  }
  return logIn(principal, ticketCache === undefined ? {} : { ccache: ticketCache })
}

/**
 * Adds the realm to a service principal. As in Java, `[domain_realm]` in krb5.conf takes precedence
 * over the default realm.
 */
function fullName(service: string): string {
  const host = /^[^/@]*\/([^/@]+)$/.exec(service)?.[1]
  const realm = host === undefined ? '' : loadGssLibrary().realmOfHost(host)
  return withDefaultRealm(realm === '' ? service : `${service}@${realm}`)
}

function ticketFor(first: PackedTickets, service: string): Ticket {
  const context = new ClientContext(first, service)
  context.step(new Uint8Array(0))
  const { client, tickets, lifeMs } = context
  return { service, client, tickets, endsAtMs: Date.now() + lifeMs }
}

function failureOf(error: unknown): { readonly failure: string } {
  if (!(error instanceof KerberosError)) throw error
  return { failure: error.message }
}

function deliver({ login, services }: TicketRequest): TicketResponse {
  try {
    const first = firstTicket(login)
    return services.map(service => {
      try {
        return ticketFor(first, fullName(service))
      } catch (error) {
        return failureOf(error)
      }
    })
  } catch (error) {
    return services.map(() => failureOf(error))
  }
}

process.stdout.write(JSON.stringify(deliver(JSON.parse(process.argv[2] ?? '') as TicketRequest)))
