/** The Kerberos tickets of a client (security.md "Kerberos clients"). */
import { canonicalHost } from '../../lib/kerberos/io/canonical-host.ts'
import { TicketCache } from '../../lib/kerberos/io/tickets.ts'
import { expandHostPlaceholder } from '../../lib/kerberos/names.ts'
import { KerberosError, type KerberosLogin } from '../../lib/kerberos/ports.ts'
import type { GssapiClientStart } from '../../lib/kerberos/sasl-gssapi.ts'
import { checkOptions, FLAG_RULE, type OptionRules } from '../arguments.ts'
import { type Asked, ZkError } from '../errors.ts'
import type { TicketSource } from '../login.ts'

export interface KerberosOptions {
  /**
   * The principal to log in as. Default: the principal of the ticket cache, or the first one in the
   * keytab.
   */
  readonly principal?: string | undefined
  /** The path of a keytab file, which the client uses to get and renew its tickets. */
  readonly keytab?: string | undefined
  /**
   * The ticket cache that `kinit` has filled. The client uses it if no keytab is given. Default:
   * the current user's cache.
   */
  readonly ticketCache?: string | undefined
  /**
   * The principal of the servers. `_HOST` is replaced by the host name of each server. Default:
   * `zookeeper/_HOST`.
   */
  readonly serverPrincipal?: string | undefined
  /**
   * Whether `_HOST` is replaced by the name from a reverse DNS lookup, as in Java clients. Default:
   * true.
   */
  readonly canonicalizeHostName?: boolean | undefined
}

const CONNECT: Asked = { operation: 'connect', path: undefined }
const TEXT: OptionRules[string] = value => (typeof value === 'string' ? undefined : 'text')
const RULES: Readonly<Record<keyof KerberosOptions, OptionRules[string]>> = {
  principal: TEXT,
  keytab: TEXT,
  ticketCache: TEXT,
  serverPrincipal: TEXT,
  canonicalizeHostName: FLAG_RULE,
}

/**
 * Clients with the same keytab share their tickets. Tickets from a ticket cache aren't shared,
 * because the cache may later hold the tickets of a different user.
 */
const BY_KEYTAB = new Map<string, TicketCache>()

function ticketsOf(login: KerberosLogin): TicketCache {
  if (login.keytab === undefined) return new TicketCache(login)
  const key = JSON.stringify(login)
  const tickets = BY_KEYTAB.get(key) ?? new TicketCache(login)
  BY_KEYTAB.set(key, tickets)
  return tickets
}

export class ServerTickets implements TicketSource {
  /** Why the last attempt to log in failed, for error messages. */
  failures: readonly string[] = []
  readonly #options: KerberosOptions
  readonly #host: () => string
  readonly #tickets: TicketCache

  /**
   * `host` returns the host name of the current server. Throws ZkError if the options are unusable.
   */
  constructor(options: KerberosOptions, host: () => string) {
    checkOptions(options, RULES, CONNECT)
    const { principal, keytab, ticketCache } = options
    this.#options = options
    this.#host = host
    try {
      this.#tickets = ticketsOf({ principal, keytab, ticketCache })
    } catch (error) {
      if (!(error instanceof KerberosError)) throw error
      throw new ZkError('badArguments', CONNECT, { reason: error.message })
    }
  }

  open(done: (opening: GssapiClientStart | string) => void): void {
    void this.#open().then(done, ({ message }: Error) => done(message))
  }

  async #open(): Promise<GssapiClientStart> {
    const { serverPrincipal = 'zookeeper/_HOST', canonicalizeHostName = true } = this.#options
    const given = this.#host()
    const isLookedUp = canonicalizeHostName && serverPrincipal.includes('/_HOST')
    const host = isLookedUp ? await canonicalHost(given) : undefined
    const service = expandHostPlaceholder(serverPrincipal, host ?? given)
    this.failures = [`the KDC has sent no ticket for ${service} in time`]
    const opening = await this.#tickets.open(service)
    this.failures = [`the server has not accepted the ticket for ${service}`]
    return opening
  }
}
