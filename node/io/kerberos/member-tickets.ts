/**
 * Kerberos between members (kerberos.md "Members"). A member keeps a ticket for every other member,
 * so that an election works even while the KDC is down.
 */
import type { Alarm, Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { canonicalHost } from '../../../lib/kerberos/io/canonical-host.ts'
import { withDefaultRealm } from '../../../lib/kerberos/io/gss.ts'
import { TicketCache } from '../../../lib/kerberos/io/tickets.ts'
import { expandHostPlaceholder } from '../../../lib/kerberos/names.ts'
import type { GssAcceptor } from '../../../lib/kerberos/ports.ts'
import { type GssapiClientStart, GssapiServer } from '../../../lib/kerberos/sasl-gssapi.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import type { SaslSide } from '../../../lib/wire/digest-md5.ts'
import { admitMember, type MemberPrincipals } from '../../auth/quorum-auth.ts'
import type { QuorumConfig } from '../../config/config.ts'
import { memberTimers, systemClock } from '../clock.ts'

export interface LinkKerberos {
  /**
   * Starts fetching tickets. `known` returns the ensemble configurations that this member knows.
   * Any member in those configurations may connect to this one, and this one needs a ticket for
   * each of them.
   */
  start(known: () => readonly Membership[]): void
  stop(): void
  /**
   * Starts authenticating a member that has connected to this one. Returns undefined if other
   * members log in with a password.
   */
  accept(): SaslSide | undefined
  /**
   * Starts logging in to the member at `host`. Returns undefined if this member uses a password.
   * Rejects if there is no ticket for that host.
   */
  open(host: string): Promise<GssapiClientStart> | undefined
}

const CHECK_MS = 1000
/**
 * The interval at which host names are resolved again. DNS records may change, and a new member may
 * not be in DNS yet.
 */
const LOOK_UP_AGAIN_MS = 30_000

interface CanonicalName {
  name: string | undefined
  askedAtMs: number
  answered: Promise<void>
}

export class MemberTickets implements LinkKerberos {
  readonly #quorum: QuorumConfig
  readonly #acceptor: GssAcceptor | undefined
  readonly #tickets: TicketCache | undefined
  readonly #principals: MemberPrincipals
  readonly #names = new Map<string, CanonicalName>()
  #known: () => readonly Membership[]
  #alarm: Alarm | undefined = undefined

  constructor(quorum: QuorumConfig, acceptor: GssAcceptor | undefined, log: Log) {
    const { kerberosLogin: login, learnerRequired } = quorum.sasl
    const { service, servicePrincipal, memberPrincipals } = quorum.sasl
    const warnings = new WarningLimiter(log, systemClock)
    const report = (services: readonly string[], reason: string | undefined): void => {
      if (reason === undefined) log.info('Kerberos tickets received', { services })
      else warnings.warn('Kerberos tickets cannot be obtained', { services, reason }, reason)
    }
    this.#quorum = quorum
    this.#acceptor = acceptor
    this.#tickets =
      login !== undefined && learnerRequired ? new TicketCache(login, report) : undefined
    this.#principals = {
      learner: login?.principal === undefined ? undefined : withDefaultRealm(login.principal),
      // With `principal="*"`, only the name by which the other members ask for this one is known.
      server: withDefaultRealm(service?.principal ?? servicePrincipal),
      listed: memberPrincipals,
    }
    this.#known = () => [quorum.membership]
  }

  start(known: () => readonly Membership[]): void {
    this.#known = known
    this.#alarm = memberTimers.every(CHECK_MS, () => void this.#renew())
    void this.#renew()
  }

  stop(): void {
    this.#alarm?.cancel()
  }

  accept(): SaslSide | undefined {
    if (this.#acceptor === undefined) return undefined
    return new GssapiServer(this.#acceptor.begin(), principal => {
      const hosts = this.#members.flatMap(({ addresses }) => addresses.map(({ host }) => host))
      const names = hosts.map(host => this.#names.get(host)?.name ?? host)
      // A section that takes its tickets from a cache need not name their principal.
      const learner = this.#principals.learner ?? this.#tickets?.principal
      return admitMember(principal, { ...this.#principals, learner }, [...hosts, ...names])
    })
  }

  open(host: string): Promise<GssapiClientStart> | undefined {
    const tickets = this.#tickets
    return tickets && this.#serviceAt(host).then(service => tickets.open(service))
  }

  get #members(): Membership['members'] {
    return this.#known().flatMap(({ members }) => members)
  }

  async #renew(): Promise<void> {
    const others = this.#members.filter(({ id }) => id !== this.#quorum.serverId)
    const hosts = others.flatMap(({ addresses }) => addresses.at(-1)?.host ?? [])
    const services = await Promise.all(hosts.map(host => this.#serviceAt(host)))
    this.#tickets?.renew(services)
  }

  /**
   * Returns the principal of the member at a host. For a member with several addresses, Apache uses
   * the last one.
   */
  async #serviceAt(host: string): Promise<string> {
    const { servicePrincipal, canonicalizesHosts } = this.#quorum.sasl
    const member = this.#members.find(({ addresses }) => addresses.some(at => at.host === host))
    const last = member?.addresses.at(-1)?.host ?? host
    return expandHostPlaceholder(
      servicePrincipal,
      canonicalizesHosts ? await this.#canonical(last) : last,
    )
  }

  /**
   * Returns a host's canonical name. It waits for DNS only the first time, and keeps the last name
   * if DNS fails.
   */
  async #canonical(host: string): Promise<string> {
    const nowMs = performance.now()
    const before = this.#names.get(host)
    const entry = before ?? { name: undefined, askedAtMs: nowMs, answered: Promise.resolve() }
    if (before === undefined || nowMs - entry.askedAtMs >= LOOK_UP_AGAIN_MS) {
      entry.askedAtMs = nowMs
      const answered = canonicalHost(host).then(name => void (entry.name = name ?? entry.name))
      if (before === undefined) entry.answered = answered
      this.#names.set(host, entry)
    }
    await entry.answered
    return entry.name ?? host
  }
}
