/**
 * Issues the certificates of ZkUsers. Members log a certificate in as the user that the JAAS file
 * gives its subject, and refuse any other subject of ours (node/auth/certificate-logins.ts). So a
 * certificate is revoked with its user. Its subject has the ZkUser's uid, which nobody can choose.
 */
import type { Random } from '../../lib/base/ports.ts'
import { newPassword } from '../act/credentials.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels } from '../api/manifest.ts'
import type { ZkCluster } from '../api/objects.ts'
import { controllerUid } from '../api/read.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { managesClientTls } from '../desired/tls.ts'
import { Validity } from '../plan/security/validity.ts'
import { type ConditionFinding, conditionFalse } from '../plan/status/finding.ts'
import { type KubeApi, type LiveObject, secretText } from '../ports/kube-api.ts'
import type { Certificate, KeyPair, Pki } from '../ports/pki.ts'
import type { ZkUser } from './objects.ts'

const ORGANIZATION = 'ZkUser'
/** How the subject of every ZkUser's certificate ends. */
export const USER_SUBJECT_SUFFIX: string = `,O=${ORGANIZATION}`

const ID = /^\w{8}$/

interface Ports {
  readonly kube: KubeApi
  readonly pki: Pki
  readonly random: Random
}

/** What a ZkUser's Secret holds for its certificate. */
export interface UserCertificate {
  readonly subject?: string
  readonly files?: Labels
  readonly annotations?: Labels
  readonly problem?: ConditionFinding
}

interface Authorities {
  /** The CAs that the members trust. */
  readonly trusted: readonly Certificate[]
  /** The CA for new certificates. Undefined until the members' Secret trusts it. */
  readonly issuer: KeyPair | undefined
}

/** Issues the certificates for one pass over a cluster's users. */
export class UserCertificates {
  readonly #ports: Ports
  readonly #cluster: ZkCluster
  readonly #validity: Validity
  #authorities: Promise<Authorities> | undefined

  constructor(ports: Ports, cluster: ZkCluster, nowMs: number) {
    this.#ports = ports
    this.#cluster = cluster
    this.#validity = new Validity(nowMs, cluster.spec.tls?.clients?.lifetimeSeconds)
  }

  /** `kept` is the user's Secret, or undefined if its credentials are being replaced. */
  async of({ meta, spec }: ZkUser, kept: LiveObject | undefined): Promise<UserCertificate> {
    if (spec.certificate !== true) return {}
    if (!managesClientTls(this.#cluster)) {
      const message = 'expected tls.clients without a secretName in the ZkCluster'
      return { problem: conditionFalse('NoCertificateAuthority', message) }
    }
    const { pki, random } = this.#ports
    const { trusted, issuer } = await (this.#authorities ??= this.#readAuthorities())
    // A restored Secret has lost its owner, and its certificate has the uid of the original.
    const own = kept && controllerUid(kept) === meta.uid ? kept : undefined
    const known = ID.exec(own?.metadata.annotations?.[Annotation.certificateId] ?? '')?.[0]
    const id = known ?? newPassword(random).slice(0, 8)
    const name = `${meta.uid}.${id}`
    const present = known === undefined ? undefined : pairIn(own)
    const request = { ...this.#validity.ofCertificate, name, organization: ORGANIZATION }
    const isDue = present === undefined || this.#isDue(present, trusted)
    const pair = isDue && issuer !== undefined ? await pki.issue(request, [], issuer) : present
    if (pair === undefined) {
      return { problem: conditionFalse('ClusterNotReady', 'waiting for the CA of the ZkCluster') }
    }
    const files = {
      'tls.key': pair.key,
      'tls.crt': pair.certificate,
      'tls-combined.pem': pair.key + pair.certificate,
      'ca.crt': trusted.map(each => each.pem).join('') || secretText(own, 'ca.crt'),
    }
    const annotations = { [Annotation.certificateId]: id }
    return { subject: `CN=${name}${USER_SUBJECT_SUFFIX}`, files, annotations }
  }

  #isDue(pair: KeyPair, trusted: readonly Certificate[]): boolean {
    const { pki } = this.#ports
    const [certificate] = pki.read(pair.certificate)
    return (
      certificate === undefined ||
      this.#validity.isDue(certificate) ||
      !pki.hasKey(certificate, pair.key) ||
      !trusted.some(each => pki.isIssuedBy(certificate, each))
    )
  }

  async #readAuthorities(): Promise<Authorities> {
    const { kube, pki } = this.#ports
    const { namespace, name, uid } = this.#cluster.meta
    const [ofCa, ofMembers] = await Promise.all(
      [names.clientCa(name), names.clientTls(name)].map(async each => {
        const secret = await kube.get({ ...KINDS.secret, namespace, name: each })
        return secret && controllerUid(secret) === uid ? secret : undefined
      }),
    )
    const trusted = pki.read(secretText(ofMembers, 'ca.crt'))
    const pair = pairIn(ofCa)
    const isTrusted = trusted.some(each => pki.hasKey(each, pair.key))
    return { trusted, issuer: isTrusted ? pair : undefined }
  }
}

function pairIn(secret: LiveObject | undefined): KeyPair {
  return { key: secretText(secret, 'tls.key'), certificate: secretText(secret, 'tls.crt') }
}
