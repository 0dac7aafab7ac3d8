/**
 * Implements `Network`, the connections between members on the quorum port and the election port.
 */
import type { Log } from '../../../lib/base/ports.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { OnRefusal } from '../../../lib/wire/status/refusals.ts'
import { encodePortAnswer } from '../../../lib/wire/status/self-check-messages.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import type { Network, NetworkEvents, NetworkMemory } from '../../member/ports.ts'
import type { LinkKerberos } from '../kerberos/member-tickets.ts'
import { ElectionPort } from './election-port.ts'
import { type CurrentPasswords, linkAuthOf, withLinkAuth } from './link-auth.ts'
import type { LinkSecurity } from './link-security.ts'
import { QuorumLinks } from './quorum-links.ts'

export class MemberNetwork extends QuorumLinks implements Network {
  /** `sink` is told of the connections that are refused because of TLS or SASL. */
  readonly refusals: { sink?: OnRefusal }
  readonly #election: ElectionPort
  readonly #kerberos: LinkKerberos | undefined
  #inForce: Membership

  constructor(
    config: Config,
    quorum: QuorumConfig,
    { open, receiver }: LinkSecurity,
    memory: NetworkMemory,
    log: Log,
    kerberos?: LinkKerberos,
    passwords?: CurrentPasswords,
  ) {
    const { serverId: me, listenOnAllIps, election, membership, multiAddress } = quorum
    const refusals: MemberNetwork['refusals'] = {}
    const onRefusal: OnRefusal = (...refusal) => refusals.sink?.(...refusal)
    const security: LinkSecurity = { open, receiver: onReady => receiver(onReady, onRefusal) }
    const auth = linkAuthOf(config, quorum, log, kerberos, passwords, onRefusal)
    const portAnswer = (): Uint8Array =>
      encodePortAnswer({
        id: me,
        isQuorumPortOpen: this.isQuorumPortOpen,
        isMasterPortOpen: this.isMasterPortOpen,
        callsWithTls: quorum.tls.enabled,
        callsWithSasl: quorum.sasl.enabled && quorum.sasl.learnerRequired,
      })
    const { connectTimeoutMs, handshakeTimeoutMs, portBindRetries } = election
    const both = { me, listenOnAllIps, connectTimeoutMs, multiAddress, portAnswer, log }
    super(
      {
        ...both,
        maxFieldBytes: config.limits.maxBufferBytes + config.limits.maxBufferExtraBytes,
        observerMasterPort: quorum.observerMasterPort,
        // The leader pings twice per tick, so one tick of silence is two ping intervals.
        silentMs: config.tickTimeMs,
        isAlwaysPacked: quorum.compression === 'always',
        security: withLinkAuth(security, auth),
        ...memory,
      },
      membership,
    )
    this.refusals = refusals
    this.#kerberos = kerberos
    this.#inForce = membership
    this.#election = new ElectionPort(
      {
        ...both,
        handshakeTimeoutMs,
        portBindRetries,
        keepAlive: election.tcpKeepAlive,
        security,
        auth,
      },
      membership,
    )
  }

  async start(events: NetworkEvents, lastSeen: () => Membership): Promise<void> {
    this.reportTo(events)
    this.#kerberos?.start(() => [this.#inForce, lastSeen()])
    await this.#election.start(events, lastSeen)
  }

  notify(to: PeerId, content: Uint8Array): void {
    this.#election.notify(to, content)
  }

  tell(to: PeerId, content: Uint8Array): void {
    this.#election.tell(to, content)
  }

  keepOpen(to: PeerId): void {
    this.#election.keepOpen(to)
  }

  /**
   * Gives access to the election port's reachability test. During a migration, it shows whether the
   * old members can reach this member.
   */
  get election(): Pick<ElectionPort, 'askToCall' | 'callers'> {
    return this.#election
  }

  override reconfigure(membership: Membership): void {
    this.#inForce = membership
    this.#election.reconfigure(membership)
    super.reconfigure(membership)
  }

  async stop(): Promise<void> {
    this.#kerberos?.stop()
    this.#election.stop()
    await this.finish()
  }
}
