/**
 * The operator's credentials in an ensemble. Reconfigurations need the super user. Its random
 * password is created once and kept in a Secret beside the cluster. Members get only its digest.
 */

import type { Hash, Random } from '../../lib/base/ports.ts'
import { encodeBase64, textOfBase64 } from '../../lib/wire/base64.ts'
import { digestId } from '../../lib/wire/digest-id.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import type { Kind } from '../api/kinds.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels, Manifest } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { annotationOf, secretOf, textAt } from '../api/read.ts'
import { Annotation, commonLabels } from '../desired/labels.ts'
import { ownerReferenceTo } from '../desired/manifest.ts'
import { names } from '../desired/names.ts'
import { TlsVolume } from '../desired/tls.ts'
import type { Credentials } from '../ports/ensemble-api.ts'
import { type KubeApi, type LiveObject, secretText } from '../ports/kube-api.ts'

const USER = 'super'
const ALPHABET = 'ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789'
/** The length of the password, which gives it more than 190 bits of entropy. */
const PASSWORD_LENGTH = 33

export function newPassword(random: Random): string {
  return Array.from(
    { length: PASSWORD_LENGTH },
    () => ALPHABET[random.int(ALPHABET.length)] ?? '',
  ).join('')
}

/** A ZkCluster, with the labels that its new Secrets get from `spec.labels`. */
export interface SecretOwner extends ObjectMeta {
  readonly givenLabels?: Labels
}

export function credentialsManifest(cluster: SecretOwner, password: string, hash: Hash): Manifest {
  const digest = utf8Bytes(`${USER}:${password}`)
  const flag = `-Dzookeeper.DigestAuthenticationProvider.superDigest=${digestId(hash, 'SHA1', digest)}`
  return {
    ...KINDS.secret,
    metadata: {
      name: names.secret(cluster.name),
      namespace: cluster.namespace,
      labels: { ...cluster.givenLabels, ...commonLabels(cluster.name) },
      ownerReferences: [ownerReferenceTo('ZkCluster', cluster)],
    },
    type: 'Opaque',
    data: { digest: encodeBase64(digest), 'server-jvmflags': encodeBase64(utf8Bytes(flag)) },
  }
}

/** Reads the credentials. Returns undefined if there is no Secret, or if it holds no digest. */
export function readCredentials(secret: LiveObject | undefined): Credentials | undefined {
  const digest = textAt(secret, 'data', 'digest')
  return digest === undefined ? undefined : { digest: textOfBase64(digest) }
}

/**
 * Reads what the operator needs to log in to the member in a pod. Only the pod decides whether TLS
 * is used, because a member's own answer could be forged. Returns undefined if the pod or the
 * password is gone.
 */
export async function credentialsForPod(
  kube: KubeApi,
  { namespace, name }: ObjectMeta,
  podName: string,
): Promise<Credentials | undefined> {
  const [secret, pod] = await Promise.all([
    kube.get({ ...KINDS.secret, namespace, name: names.secret(name) }),
    kube.get({ ...KINDS.pod, namespace, name: podName }),
  ])
  const login = readCredentials(secret)
  if (login === undefined || pod === undefined) return undefined
  const secretName = secretOf(pod, TlsVolume.members)
  if (secretName === undefined || annotationOf(pod, Annotation.adminTls) !== 'true') return login
  const tls = await kube.get({ ...KINDS.secret, namespace, name: secretName })
  const [certificate, authorities] = [secretText(tls, 'tls.crt'), secretText(tls, 'ca.crt')]
  return { ...login, trust: { secretName, certificate, authorities } }
}

export function passwordOf({ digest }: Credentials): string {
  return digest.slice(digest.indexOf(':') + 1)
}

/**
 * Reports that a generated Secret was deleted or emptied, and that the operator has therefore
 * generated a new password.
 */
export function reportNewPassword(
  kube: KubeApi,
  kind: Kind,
  { name, namespace, uid }: ObjectMeta,
  secret: string,
  effect: string,
): Promise<void> {
  const about = { ...kind, namespace, name, uid }
  const message = `the password in Secret ${secret} was missing, and a new one replaces it: ${effect}`
  return kube.record({ about, type: 'Warning', reason: 'PasswordReplaced', message })
}
