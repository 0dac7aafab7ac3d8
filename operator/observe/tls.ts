/** Reads how pods use TLS and Kerberos, and whether the Secrets for them exist. */

import { KERBEROS_STAGES, type KerberosSetup } from '../api/kerberos-setup.ts'
import { KINDS } from '../api/kinds.ts'
import { MEMBER_TLS_STAGES, type MemberTls } from '../api/member-tls.ts'
import type { ZkCluster } from '../api/objects.ts'
import { objectAt, secretOf, textAt } from '../api/read.ts'
import { CLIENT_AUTH_MODES } from '../api/tls-fields.ts'
import type { ClientTls } from '../api/types.ts'
import { KEYTAB_VOLUME } from '../desired/kerberos.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { TlsVolume } from '../desired/tls.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod } from '../ports/observed.ts'

/**
 * Reads the settings for TLS between members from a pod or from a StatefulSet's pod template.
 * Returns undefined if the members use plaintext.
 */
export function readMemberTls(pod: unknown): MemberTls | undefined {
  const said = textAt(pod, 'metadata', 'annotations', Annotation.memberTls)
  const stage = MEMBER_TLS_STAGES.find(each => each === said)
  const secretName = secretOf(pod, TlsVolume.members)
  return stage === undefined || secretName === undefined ? undefined : { stage, secretName }
}

/**
 * Reads the TLS settings for clients from a pod or from a StatefulSet's pod template. Returns
 * undefined if there is no TLS port for clients.
 */
export function readClientTls(pod: unknown): ClientTls | undefined {
  const said = textAt(pod, 'metadata', 'annotations', Annotation.clientTls)
  const clientAuth = CLIENT_AUTH_MODES.find(each => each === said)
  const secretName = secretOf(pod, TlsVolume.clients)
  if (clientAuth === undefined || secretName === undefined) return undefined
  const plaintext = textAt(pod, 'metadata', 'annotations', Annotation.plaintext) !== 'false'
  return { secretName, clientAuth, plaintext }
}

/**
 * Reads the Kerberos settings from a pod or from a StatefulSet's pod template. Returns undefined if
 * the operator hasn't given the pod a keytab.
 */
export function readKerberos(pod: unknown): KerberosSetup | undefined {
  const krb5Conf = textAt(pod, 'metadata', 'annotations', Annotation.krb5Conf)
  const secretName = secretOf(pod, KEYTAB_VOLUME)
  if (krb5Conf === undefined || secretName === undefined) return undefined
  const said = textAt(pod, 'metadata', 'annotations', Annotation.memberKerberos) ?? ''
  const [word, principal = ''] = said.split(' ')
  const stage = KERBEROS_STAGES.find(each => each === word)
  return { secretName, krb5Conf, members: stage && { stage, principal } }
}

/**
 * Returns a map from the name of each Secret to its keys. It covers the TLS and Kerberos Secrets
 * that the spec names or that members use. Missing Secrets are left out.
 */
export async function observeSecrets(
  kube: KubeApi,
  { meta: { namespace, name: cluster }, spec: { tls, kerberos } }: ZkCluster,
  sets: readonly LiveObject[],
  pods: readonly LiveObject[],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const users = [...sets.map(set => objectAt(set, 'spec', 'template')), ...pods]
  const used = users.flatMap(pod => Object.values(TlsVolume).map(each => secretOf(pod, each)))
  const keytabs = [kerberos, ...users.map(readKerberos)].map(each => each?.secretName)
  const members = tls?.members && (tls.members.secretName ?? names.managedTls(cluster))
  const all = new Set(
    [tls?.clients?.secretName, members, ...used, ...keytabs].filter(name => name !== undefined),
  )
  const found = await Promise.all(
    [...all].map(name => kube.get({ ...KINDS.secret, namespace, name })),
  )
  return new Map(
    found.flatMap(secret => (secret === undefined ? [] : [[secret.metadata.name, keysOf(secret)]])),
  )
}

/**
 * If a pod is waiting for a missing Secret, adds that to its `problem`, because Kubernetes reports
 * it only in an event. Running pods aren't affected, because they have their own copy of the
 * Secret.
 */
export function withMissingSecretProblem(
  pod: ObservedPod,
  secrets: ReadonlyMap<string, unknown>,
): ObservedPod {
  const used = [pod.memberTls?.secretName, pod.clientTls?.secretName, pod.kerberos?.secretName]
  const missing = used.find(name => name !== undefined && !secrets.has(name))
  if (missing === undefined || pod.isReady || pod.answer !== undefined) return pod
  return {
    ...pod,
    problem: [`Secret ${missing} does not exist`, pod.problem ?? []].flat().join('; '),
  }
}

function keysOf(secret: unknown): ReadonlySet<string> {
  const data = objectAt(secret, 'data')
  return new Set(Object.keys(data).filter(key => textAt(data, key) !== ''))
}
