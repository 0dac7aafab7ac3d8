/**
 * Reads the two Secrets that the operator manages for each kind of TLS: one for the CA, and one
 * for the members' certificate. Private keys never leave this module.
 */
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { managesClientTls } from '../desired/tls.ts'
import { type KubeApi, type LiveObject, secretText } from '../ports/kube-api.ts'
import type {
  CertificateSecret,
  ObservedCertificates,
  ObservedState,
  PodSetup,
} from '../ports/observed.ts'
import type { Pki } from '../ports/pki.ts'
import { readObject } from './stateful-sets.ts'

interface Ports {
  readonly kube: KubeApi
  readonly pki: Pki
}

/**
 * Reads the certificates, or returns undefined if the operator doesn't manage those of this
 * cluster.
 */
export async function observeCertificates(
  { kube, pki }: Ports,
  { meta: { namespace, name }, spec }: ZkCluster,
  setups: readonly PodSetup[],
): Promise<ObservedCertificates | undefined> {
  const [wanted, own] = [spec.tls?.members, names.managedTls(name)]
  const isWanted = wanted !== undefined && wanted.secretName === undefined
  // The spec may no longer ask for certificates that the operator manages. Pods still mount the
  // Secret with those certificates until the switch back to plaintext is complete.
  const isMounted = setups.some(each => each.memberTls?.secretName === own)
  if (!isWanted && (!isMounted || wanted?.secretName === own)) return undefined
  return await readSecrets({ kube, pki }, namespace, [names.managedCa(name), own])
}

/** Like `observeCertificates`, but for the client port. */
export async function observeCertificatesForClients(
  ports: Ports,
  cluster: ZkCluster,
): Promise<ObservedCertificates | undefined> {
  const { namespace, name } = cluster.meta
  if (!managesClientTls(cluster)) return undefined
  return await readSecrets(ports, namespace, [names.clientCa(name), names.clientTls(name)])
}

async function readSecrets(
  { kube, pki }: Ports,
  namespace: string,
  secrets: readonly [string, string],
): Promise<ObservedCertificates> {
  const [authority, members] = await Promise.all(
    secrets.map(async name => {
      const secret = await kube.get({ ...KINDS.secret, namespace, name })
      return secret && readCertificateSecret(pki, secret)
    }),
  )
  return { authority, members }
}

/** Reads until when clients can connect with the Secret that the members mount for them. */
export async function observeClientCertificate(
  { kube, pki }: Ports,
  namespace: string,
  pods: readonly PodSetup[],
): Promise<ObservedState['clientCertificate']> {
  const tls = pods.find(each => each.clientTls !== undefined)?.clientTls
  if (tls?.secretName === undefined) return undefined
  const secret = await kube.get({ ...KINDS.secret, namespace, name: tls.secretName })
  const [own] = pki.read(secretText(secret, 'tls.crt'))
  if (own === undefined) return undefined
  const authorities = tls.clientAuth === 'need' ? pki.read(secretText(secret, 'ca.crt')) : []
  const trustedMs = Math.max(...authorities.map(each => each.untilMs))
  const untilMs = authorities.length === 0 ? own.untilMs : Math.min(own.untilMs, trustedMs)
  return { secret: tls.secretName, untilMs }
}

export function readCertificateSecret(pki: Pki, secret: LiveObject): CertificateSecret {
  const [first] = pki.read(secretText(secret, 'tls.crt'))
  const certificate = first && pki.hasKey(first, secretText(secret, 'tls.key')) ? first : undefined
  const trusted = pki.read(secretText(secret, 'ca.crt'))
  return {
    ...readObject(secret),
    resourceVersion: secret.metadata.resourceVersion,
    certificate,
    trusted,
    issuer: certificate && trusted.find(each => pki.isIssuedBy(certificate, each)),
    domain: annotationOf(secret, Annotation.domain),
    hosts: annotationOf(secret, Annotation.hosts),
    rotatedAt: annotationOf(secret, Annotation.rotatedAt),
    changedMs: parseTime(annotationOf(secret, Annotation.changedAt)) ?? 0,
  }
}
