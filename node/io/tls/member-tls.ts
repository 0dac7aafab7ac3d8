/**
 * Loads the TLS settings of all ports. This module is slow to import, so it is imported only if TLS
 * is configured.
 */
import type { RequestOptions } from 'node:https'
import type { Socket } from 'node:net'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import type { AdminView, CertificateView } from '../../admin/view.ts'
import type { Config, TlsConfig } from '../../config/config.ts'
import { type LinkSecurity, PLAINTEXT } from '../links/link-security.ts'
import { peerSubject } from '../net/peer-subject.ts'
import { AcceptedClients } from './accepted-clients.ts'
import { type PeerRules, type TlsPort, tlsPort } from './acceptor.ts'
import { TlsCredentials } from './credentials.ts'
import { secureLinks } from './secure-links.ts'

/** Security of a member's ports. */
export interface MemberSecurity {
  readonly links: LinkSecurity
  /** The TLS port for clients, or undefined if they can only use plaintext. */
  readonly clients: TlsPort | undefined
  readonly acceptedClients?: AcceptedClients | undefined
  readonly admin: TlsPort | undefined
  /** The present settings for HTTPS requests to the AdminServers of other members. */
  readonly adminClient?: (() => RequestOptions) | undefined
  readonly metrics: TlsPort | undefined
  /**
   * Returns the subject under which a client certificate may use the AdminServer, or undefined if
   * it may not.
   */
  readonly adminSubject: (socket: Socket) => string | undefined
  readonly certificate: AdminView['certificate']
}

/**
 * Loads the keys and certificates for the member's TLS ports. Rejects with KeyStoreError if a store
 * can't be used, or with OpenSSL's error if a key can't be used.
 */
export async function loadMemberTls(
  config: Config,
  timers: Timers,
  log: Log,
): Promise<MemberSecurity> {
  const { client, quorum, admin, tls } = config
  const load = (of: TlsConfig, prefix: string): Promise<TlsCredentials> =>
    TlsCredentials.load(of, prefix, timers, log)
  const hasClients = client.secure !== undefined || client.portUnification
  const hasLinks = quorum !== undefined && (quorum.tls.enabled || quorum.tls.portUnification)
  const own = hasClients ? await load(tls.client, 'ssl.') : undefined
  // The AdminServer has no key store of its own, and uses the one for the links between members.
  const peer = admin.hasTls || hasLinks ? await load(tls.quorum, 'ssl.quorum.') : undefined
  // The AdminServer doesn't verify the host names of its clients. The certificates of members may
  // name a host, but the certificates of users and their tools don't.
  const clientAuth = admin.needClientAuth ? 'need' : 'none'
  const neededBy = 'admin.needClientAuth=true'
  const adminRules: PeerRules = { clientAuth, clientHostnameVerification: false, neededBy }
  const metrics = config.metrics.tls && (await load(config.metrics.tls, 'metricsProvider.ssl.'))
  const acceptedClients = own && new AcceptedClients(own)
  return {
    links: hasLinks && peer !== undefined ? secureLinks(peer, quorum.tls, log) : PLAINTEXT,
    clients: own && acceptedClients?.watch(tlsPort(own, log)),
    acceptedClients,
    admin: admin.hasTls && peer ? tlsPort(peer, log, adminRules) : undefined,
    adminClient: admin.hasTls && peer ? () => requestOptionsOf(peer) : undefined,
    metrics:
      metrics &&
      tlsPort(metrics, log, {
        ...metrics.config,
        neededBy: 'metricsProvider.ssl.need.client.auth=true',
      }),
    // The members' trust store (the keys `ssl.quorum.*`) decides who may connect to the
    // AdminServer. But a certificate's subject gets permissions only if the clients' trust store
    // (the keys `ssl.*`) also accepts the certificate.
    adminSubject: socket => (own?.vouchFor(socket) === true ? peerSubject(socket) : undefined),
    certificate: use =>
      firstToEnd(
        { members: [peer], clients: [own], any: [own, peer, metrics] }[use ?? 'any'].filter(
          each => each !== undefined,
        ),
      ),
  }
}

function requestOptionsOf({ options, authorities, config }: TlsCredentials): RequestOptions {
  const { key, cert } = options
  const ca = authorities.length === 0 ? {} : { ca: authorities.map(String) }
  const name = config.hostnameVerification ? {} : { checkServerIdentity: () => undefined }
  return { key, cert, ...ca, ...name }
}

function firstToEnd(all: readonly TlsCredentials[]): CertificateView | undefined {
  const [first] = all
    .map(({ certificate, authorities }) => ({
      fingerprints: [certificate, ...authorities].map(each => each.fingerprint256),
      fromMs: certificate.validFromDate.getTime(),
      untilMs: certificate.validToDate.getTime(),
    }))
    .sort((a, b) => a.untilMs - b.untilMs)
  return first
}
